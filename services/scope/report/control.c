#include "report/control.h"

#include "base/utf8.h"

#define SERVICE_METHOD "control.Handle"

static const char *const members[] = {
	[CONTROL_REQUEST] = "Request", [CONTROL_RESPONSE] = "Response"
};

int control_read(struct control_reader *r, struct pk_bytes message, json_t **value,
		 struct pk_err *err)
{
	json_auto_t *parsed = value_parse(message, err);

	if (parsed == NULL) {
		err->code = PK_EPROTO;
		return pk_err_wrap(err, "a message about a control");
	}
	if (r->head == NULL) {
		json_t *head = value_at(parsed, members[r->direction]);

		if (!json_is_integer(value_at(head, "Seq")))
			return pk_err_set(err, PK_EPROTO, "expected a message with %s.Seq",
					  members[r->direction]);
		r->head = json_incref(head);
		return 0;
	}
	json_t *given = value_at(parsed, "Value");

	*value = json_is_object(given) ? json_incref(given) : json_object();
	if (value_str(r->head, "Error")[0] != '\0')
		json_object_set(*value, "error", value_at(r->head, "Error"));
	r->sequence = value_int(r->head, "Seq");
	control_reader_release(r);
	return 1;
}

void control_reader_release(struct control_reader *r)
{
	json_decref(r->head);
	r->head = NULL;
}

void control_write(enum control_direction direction, int64_t sequence, const json_t *value,
		   struct pk_buf *head, struct pk_buf *body)
{
	struct pk_json first = { .out = head }, second = { .out = body };

	pk_json_object(&first, NULL);
	pk_json_object(&first, members[direction]);
	pk_json_str(&first, "ServiceMethod", SERVICE_METHOD);
	pk_json_int(&first, "Seq", sequence);
	if (direction == CONTROL_RESPONSE)
		pk_json_str(&first, "Error", "");
	pk_json_end(&first);
	pk_json_end(&first);

	pk_json_object(&second, NULL);
	value_write(&second, "Value", value);
	pk_json_end(&second);
}

static json_t *text_of_output(struct pk_bytes in)
{
	struct pk_buf text = PK_BUF_INIT;

	for (size_t at = 0, len; at < in.len; at += len) {
		size_t bad = 1;

		len = in.data[at] != '\0' ? pk_utf8_char(pk_bytes(in.data + at, in.len - at), &bad)
					  : 0;
		pk_buf_add_bytes(&text, len > 0 ? pk_bytes(in.data + at, len)
						: pk_bytes_str("\xef\xbf\xbd"));
		len = len > 0 ? len : bad;
	}
	json_t *value = json_string_nocheck(pk_buf_str(&text));

	pk_buf_release(&text);
	return value;
}

json_t *control_run_result(int exit_code, struct pk_bytes out, struct pk_bytes errors,
			   bool is_truncated)
{
	return json_pack("{si so so so*}", "exit_code", exit_code, "stdout", text_of_output(out),
			 "stderr", text_of_output(errors), "truncated",
			 is_truncated ? json_true() : NULL);
}
