#include "migrate/common.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/utf8.h"

#define CURE_SEPARATOR '\x1f'

int mig_fail(struct pk_err *err, int code, const char *cure, const char *fmt, ...)
{
	char cause[PK_ERR_TEXT_BYTES];
	va_list args;

	PK_ASSERT(strlen(cure) < sizeof(cause) / 2);
	va_start(args, fmt);
	vsnprintf(cause, sizeof(cause) - strlen(cure) - 1, fmt, args);
	va_end(args);
	return pk_err_set(err, code, "%s%c%s", cause, CURE_SEPARATOR, cure);
}

const char *mig_take_cure(struct pk_err *err)
{
	char *separator = strrchr(err->text, CURE_SEPARATOR);

	if (separator != NULL) {
		*separator = '\0';
		return separator + 1;
	}
	if (err->code == PK_EINVAL)
		return "Correct it; `zk-migrate --help` and `man zk-migrate` say what is allowed.";
	return "Remove the cause and run the command again.";
}

void mig_copy_cause(const struct pk_err *err, char *to, size_t bytes)
{
	snprintf(to, bytes, "%.*s", (int)(strchrnul(err->text, CURE_SEPARATOR) - err->text),
		 err->text);
}

json_t *mig_error_json(const struct pk_err *err)
{
	struct pk_err copy = *err;
	const char *cure = mig_take_cure(&copy);

	return json_pack("{so so ss}", "error", mig_json_text(copy.text), "cure",
			 mig_json_text(cure), "code", pk_code_name(err->code));
}

json_t *mig_json_bytes(struct pk_bytes text)
{
	struct pk_buf line = PK_BUF_INIT;

	pk_utf8_add_line(&line, text);
	json_t *string = json_string(pk_buf_str(&line));
	pk_buf_release(&line);
	return string;
}

json_t *mig_json_text(const char *text)
{
	return text != NULL ? mig_json_bytes(pk_bytes_str(text)) : json_null();
}

json_t *mig_json_time(int64_t wall_ms)
{
	char text[PK_TIME_TEXT_BYTES];

	return wall_ms > 0 ? json_string(pk_time_text(wall_ms, text)) : json_null();
}

json_t *mig_json_hex(int64_t number)
{
	return json_sprintf("0x%" PRIx64, (uint64_t)number);
}

json_t *mig_json_list(const struct pk_strs *list)
{
	json_t *array = json_array();

	for (size_t i = 0; i < list->count; i++)
		json_array_append_new(array, mig_json_text(list->items[i]));
	return array;
}

static int append(const char *data, size_t len, void *out)
{
	pk_buf_add(out, data, len);
	return 0;
}

void mig_json_dump(const json_t *doc, size_t flags, struct pk_buf *out)
{
	int rc = json_dump_callback(doc, append, out,
				    flags | JSON_ENCODE_ANY | JSON_REAL_PRECISION(12));

	PK_ASSERT(rc == 0);
}

void mig_escape_markup(struct pk_buf *out, const char *text)
{
	for (; *text != '\0'; text++) {
		if (strchr("&<>", *text) == NULL)
			pk_buf_add(out, text, 1);
		else
			pk_buf_add_str(out, *text == '&'   ? "&amp;"
					    : *text == '<' ? "&lt;"
							   : "&gt;");
	}
}

char *mig_list_join(const struct pk_strs *list)
{
	struct pk_buf text = PK_BUF_INIT;

	for (size_t i = 0; i < list->count; i++)
		pk_buf_printf(&text, "%s%s", i > 0 ? "," : "", list->items[i]);
	pk_buf_add_u8(&text, 0);
	return (char *)text.data;
}
