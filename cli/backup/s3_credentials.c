#include "cli/backup/s3_credentials.h"

#include <ctype.h>
#include <strings.h>

#include "base/mem.h"
#include "base/opt.h"
#include "base/text.h"

#define REQUIRED_VARIABLES 2

const char *const s3_variables[] = { "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
				     "AWS_DEFAULT_REGION", "AWS_SESSION_TOKEN", NULL };

static bool is_word(struct pk_bytes text, const char *word)
{
	return text.len == strlen(word) &&
	       strncasecmp((const char *)text.data, word, text.len) == 0;
}

static const char *variable_named(struct pk_bytes name)
{
	const char *const *each = s3_variables;

	if (is_word(name, "region") || is_word(name, "AWS_REGION"))
		return "AWS_DEFAULT_REGION";
	while (*each != NULL && !is_word(name, *each))
		each++;
	return *each;
}

static int read_line(const char *line, json_t *all, struct pk_err *err)
{
	line += strspn(line, " \t");
	if (*line == '\0' || strchr("#;[", *line) != NULL)
		return 0;
	if (strncmp(line, "export ", strlen("export ")) == 0)
		line += strlen("export ");
	size_t len = strcspn(line, "=");
	const char *name = line[len] == '=' ? variable_named(pk_text_trim(pk_bytes(line, len)))
					    : NULL;

	if (name == NULL)
		return pk_err_set(err, PK_EINVAL, "each line must be NAME=VALUE, for %s, %s or %s",
				  s3_variables[0], s3_variables[1], s3_variables[2]);
	if (json_object_get(all, name) != NULL)
		return pk_err_set(err, PK_EINVAL, "%s is set twice: keep only one profile", name);
	struct pk_bytes value = pk_text_trim(pk_bytes_str(line + len + 1));
	if (value.len >= 2 && strchr("\"'", value.data[0]) != NULL &&
	    value.data[value.len - 1] == value.data[0])
		value = pk_bytes(value.data + 1, value.len - 2);
	for (size_t i = 0; i < value.len; i++)
		if (value.data[i] > '~' || !isgraph(value.data[i]))
			return pk_err_set(
				err, PK_EINVAL,
				"the value of %s has a blank, or a character that is not ASCII",
				name);
	json_object_set_new(all, name, json_stringn((const char *)value.data, value.len));
	return 0;
}

json_t *s3_credentials_parse(struct pk_bytes text, struct pk_err *err)
{
	if (pk_text_unmark(&text, err) != 0)
		return NULL;
	pk_text_auto_t *copy = pk_strndup(text.len > 0 ? (const char *)text.data : "", text.len);
	pk_strs_auto_t lines = pk_strs_split(copy, "\r\n");
	json_auto_t *all = json_object();
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < lines.count; i++)
		rc = read_line(lines.items[i], all, err);
	for (size_t i = 0; rc == 0 && i < REQUIRED_VARIABLES; i++)
		if (*value_str(all, s3_variables[i]) == '\0')
			rc = pk_err_set(err, PK_EINVAL, "%s is missing", s3_variables[i]);
	return rc == 0 ? json_incref(all) : NULL;
}
