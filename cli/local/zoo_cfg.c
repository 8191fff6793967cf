#include "cli/local/zoo_cfg.h"

#include <stdlib.h>

#include "base/config/properties.h"
#include "base/mem.h"

char *zoo_cfg_get(struct pk_bytes text, const char *key)
{
	struct pk_properties p = PK_PROPERTIES_INIT;
	const char *found = NULL;

	if (pk_properties_parse(&p, text, NULL) != 0)
		return NULL;
	for (size_t i = 0; i < p.count; i++) {
		if (strcmp(p.rows[i].key, key) == 0)
			found = p.rows[i].value;
	}
	char *out = found != NULL ? pk_strdup(found) : NULL;
	pk_properties_release(&p);
	return out;
}

/* The file's form is that of Java properties: a backslash stands for two. */
static void put_line(struct pk_buf *out, const char *key, const char *value)
{
	pk_buf_printf(out, "%s=", key);
	for (const char *c = value; *c != '\0'; c++)
		pk_buf_printf(out, *c == '\\' ? "\\\\" : "%c", *c);
	pk_buf_add_str(out, "\n");
}

/* Bytes of the first line with its end; one that an odd number of backslashes closes goes on,
 * unless it is a comment. */
static size_t line_bytes(struct pk_bytes text)
{
	size_t at = 0, backslashes = 0;

	while (at < text.len && (text.data[at] == ' ' || text.data[at] == '\t'))
		at++;
	bool comment = at < text.len && (text.data[at] == '#' || text.data[at] == '!');
	for (; at < text.len; at++) {
		if (text.data[at] == '\n' && (comment || backslashes % 2 == 0))
			return at + 1;
		if (text.data[at] != '\r')
			backslashes = text.data[at] == '\\' ? backslashes + 1 : 0;
	}
	return at;
}

int zoo_cfg_edit(struct pk_bytes text, zoo_cfg_edit_f *edit, void *owner, struct pk_buf *out,
		 struct pk_err *err)
{
	pk_buf_auto_t value = PK_BUF_INIT;
	int changed = 0, rc = 0;

	while (rc == 0 && text.len > 0) {
		struct pk_bytes line = pk_bytes(text.data, line_bytes(text));
		struct pk_properties p = PK_PROPERTIES_INIT;

		rc = pk_properties_parse(&p, line, err);
		pk_buf_clear(&value);
		if (rc == 0 && p.count == 1 &&
		    edit(owner, p.rows[0].key, p.rows[0].value, &value)) {
			put_line(out, p.rows[0].key, pk_buf_str(&value));
			changed++;
		} else {
			pk_buf_add_bytes(out, line);
		}
		pk_properties_release(&p);
		text = pk_bytes(text.data + line.len, text.len - line.len);
	}
	return rc == 0 ? changed : rc;
}
