/*
 * tests/fuzz/fuzz_logs.c - any bytes as a daemon's line, and as a receiver's answer. The line is encoded as valid
 * JSON, and the answer accounts for every record.
 */
#include "logs/relp.h"
#include "logs/verdict.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_relp(const struct batch *b, struct pk_bytes answer)
{
	struct pk_buf commands = PK_BUF_INIT;
	struct relp session = { 0 };
	int rc = 0;

	relp_open(&session, &commands);
	relp_send(&session, pk_buf_bytes(&b->data), &commands);
	for (size_t i = 0; rc == 0 && i < answer.len; i++)
		rc = relp_receive(&session, pk_bytes(answer.data + i, 1), NULL);
	PK_ASSERT(session.sent > b->count && session.confirmed <= session.sent);
	relp_release(&session);
	pk_buf_release(&commands);
}

static void check_json_lines(struct pk_bytes text)
{
	while (text.len > 0) {
		size_t len = (size_t)((const uint8_t *)memchr(text.data, '\n', text.len) -
				      text.data);
		json_auto_t *line = json_loadb((const char *)text.data, len, JSON_ALLOW_NUL, NULL);

		PK_ASSERT(json_is_object(line));
		text = pk_bytes(text.data + len + 1, text.len - len - 1);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const unsigned statuses[] = { 200, 400, 401, 413, 503 };
	struct record r = { .line = pk_bytes(data, size), .node = "node", .component = "master" };
	json_auto_t *fields = record_parse(r.line);

	record_set_fields(&r, fields);
	for (enum format_kind kind = 0; kind < FORMAT_COUNT; kind++) {
		struct batch *b = batch_new();

		for (int i = 0; i < 3; i++)
			format_record(&(struct format){ .kind = kind,
							.index = "paddock",
							.message_bytes_max = 2048 },
				      &r, b);
		if (kind != FORMAT_SYSLOG) {
			check_json_lines(batch_front(b, 1));
			struct verdict v = verdict_apply(kind, statuses[size % PK_COUNT(statuses)],
							 r.line, b, 2);
			PK_ASSERT(v.accepted + v.rejected + b->count == 3 && b->count > 0);
			PK_ASSERT(b->count < 3 || v.must_wait || v.is_too_large || v.is_rewritten ||
				  b->unindexed == 2);
			PK_ASSERT(strpbrk(v.reason, "\"\n") == NULL);
			check_json_lines(pk_buf_bytes(&b->data));
		} else {
			check_relp(b, r.line);
		}
		batch_free(b);
	}
	return 0;
}
