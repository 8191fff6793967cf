#include "logs/verdict.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/utf8.h"

#define QUOTE_BYTES_MAX 160

/* Sets the reason. The receiver's own words, which may be NULL, are made safe for a quoted value of the log. */
static void explain(struct verdict *v, int64_t status, const char *words)
{
	struct pk_buf quote = PK_BUF_INIT;

	pk_utf8_add_line(&quote,
			 pk_utf8_cut(pk_bytes_str(words != NULL ? words : ""), QUOTE_BYTES_MAX));
	for (size_t i = 0; i < quote.len; i++) {
		if (quote.data[i] == '"' || quote.data[i] == '\\')
			quote.data[i] = '\'';
	}
	snprintf(v->reason, sizeof(v->reason), "status %d%s%s", (int)status,
		 quote.len > 0 ? ": " : "", pk_buf_str(&quote));
	pk_buf_release(&quote);
}

/* Returns the only member of an item, which is named after the action. */
static const json_t *result_of(const json_t *item)
{
	return json_object_iter_value(json_object_iter((json_t *)item));
}

/* Returns whether Elasticsearch refuses the record itself. It also answers 400 for every record when the index cannot
 * be made or written: at the cluster's limit of shards, if the index is closed, or if a template makes it a data stream. */
static bool blames_record(const json_t *result)
{
	struct pk_bytes reason = pk_bytes_str(value_str(result, "error.reason"));

	if (value_int(result, "status") != 400 ||
	    value_is(result, "error.type", "validation_exception") ||
	    value_is(result, "error.type", "index_closed_exception") ||
	    value_is(result, "error.type", "invalid_index_name_exception"))
		return false;
	/* Errors of other types may quote the record, whose text must decide nothing. */
	return !value_is(result, "error.type", "illegal_argument_exception") ||
	       (!pk_bytes_starts(reason, pk_bytes_str("Validation Failed")) &&
		!pk_bytes_starts(reason, pk_bytes_str("only write ops with an op_type of create")));
}

/* Returns false if the answer is not one of the bulk API. */
static bool judge_bulk(const json_t *answer, struct batch *b, size_t sent, struct verdict *v)
{
	const json_t *items = value_at(answer, "items");

	if (json_is_false(value_at(answer, "errors"))) {
		batch_remove(b, v->accepted = sent, NULL);
		return true;
	}
	if (json_array_size(items) != sent)
		return false;
	bool *stays = pk_alloc(sent * sizeof(*stays));

	for (size_t i = 0; i < sent; i++) {
		const json_t *result = result_of(json_array_get(items, i));
		int64_t status = value_int(result, "status");

		if (status >= 200 && status < 300) {
			v->accepted++;
			continue;
		}
		if (v->reason[0] == '\0')
			explain(v, status, value_text(result, "error.reason"));
		stays[i] = !blames_record(result);
		v->rejected += !stays[i];
		v->must_wait = v->must_wait || stays[i];
	}
	batch_remove(b, sent, stays);
	free(stays);
	return true;
}

/* Returns false if the answer settles no record. The collector stops at the first event that it cannot take. */
static bool judge_collector(unsigned status, const json_t *answer, struct batch *b, size_t sent,
			    struct verdict *v)
{
	enum {
		SUCCESS = 0,
		INVALID_DATA = 6,
		EVENT_MISSING = 12,
		EVENT_BLANK = 13,
		BAD_FIELDS = 15
	};
	const json_t *number = value_at(answer, "invalid-event-number");
	int64_t code = json_is_integer(value_at(answer, "code")) ? value_int(answer, "code") : -1;
	int64_t bad = json_is_integer(number) ? json_integer_value(number) : -1;

	if (status == 200 && code == SUCCESS && json_is_integer(value_at(answer, "ackId"))) {
		b->unindexed = sent;
		b->ack_id = value_int(answer, "ackId");
		return true;
	}
	if (status == 200 && code == SUCCESS) {
		batch_remove(b, v->accepted = sent, NULL);
		return true;
	}
	if (status != 400 || bad < 0 || (uint64_t)bad >= sent ||
	    (code != INVALID_DATA && code != EVENT_MISSING && code != EVENT_BLANK &&
	     code != BAD_FIELDS))
		return false;
	v->accepted = (size_t)bad;
	v->rejected = 1;
	explain(v, status, value_text(answer, "text"));
	batch_remove(b, v->accepted + 1, NULL);
	return true;
}

/* Elasticsearch before 7.5 takes `create` only with an id. Returns whether that is the answer, and the records have got
 * the action `index` instead. */
static bool fall_back_to_index(const json_t *answer, struct batch *b)
{
	static const char refused[] = "{\"create\"", taken[sizeof(refused)] = "{ \"index\"";

	if (strstr(value_str(answer, "error.reason"), "an id must be provided") == NULL ||
	    !pk_bytes_starts(pk_buf_bytes(&b->data), pk_bytes_str(refused)))
		return false;
	for (size_t i = 0; i < b->count; i++)
		memcpy(b->data.data + batch_front(b, i).len, taken, sizeof(taken) - 1);
	return true;
}

/* A refusal of the login is not quoted, since it may repeat the credentials. */
static const char *failure_words(unsigned status, const json_t *answer)
{
	if (status == 401 || status == 403)
		return "the receiver refuses the credentials, or they lack a permission";
	if (status < 400 || status == 404 || status == 405)
		return "this is not the receiver's API; check the URL";
	return value_text_or(answer, "error.reason", value_text(answer, "text"));
}

struct verdict verdict_apply(enum format_kind kind, unsigned status, struct pk_bytes body,
			     struct batch *b, size_t sent)
{
	json_auto_t *answer = body.len > 0 ? value_parse(body, &PK_ERR_INIT) : NULL;
	struct verdict v = { 0 };

	PK_ASSERT(sent > 0 && sent <= b->count);
	if (status == 400 && fall_back_to_index(answer, b)) {
		v.is_rewritten = true;
	} else if (status == 413) {
		v.is_too_large = sent > 1;
		v.rejected = sent == 1;
		explain(&v, status, "the line is too large");
		batch_remove(b, v.rejected, NULL);
	} else if (!(kind == FORMAT_SPLUNK ? judge_collector(status, answer, b, sent, &v)
					   : status == 200 && judge_bulk(answer, b, sent, &v))) {
		v.must_wait = true;
		explain(&v, status, failure_words(status, answer));
	}
	return v;
}

size_t verdict_ask_indexed(const struct batches *all, struct pk_buf *out)
{
	size_t count = 0;

	pk_buf_add_str(out, "{\"acks\":[");
	for (const struct batch *b = STAILQ_FIRST(all); b != NULL; b = STAILQ_NEXT(b, link))
		if (b->unindexed > 0)
			pk_buf_printf(out, "%s%lld", count++ > 0 ? "," : "", (long long)b->ack_id);
	pk_buf_add_str(out, "]}");
	return count;
}

size_t verdict_apply_indexed(struct pk_bytes body, struct batches *all)
{
	json_auto_t *answer = body.len > 0 ? value_parse(body, &PK_ERR_INIT) : NULL;
	size_t count = 0;
	char path[32];

	for (struct batch *b = STAILQ_FIRST(all); b != NULL; b = STAILQ_NEXT(b, link)) {
		snprintf(path, sizeof(path), "acks.%lld", (long long)b->ack_id);
		if (b->unindexed > 0 && json_is_true(value_at(answer, path))) {
			count += b->unindexed;
			batch_remove(b, b->unindexed, NULL);
			b->unindexed = 0;
		}
	}
	return count;
}
