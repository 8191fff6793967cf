#include "audit/reading_io.h"

#include <stdlib.h>
#include <string.h>

#include "api/answer_io.h"
#include "api/stamp.h"
#include "audit/copier_io.h"
#include "audit/files_io.h"

/* A chain that has just begun may have got its file after the heads were read. */
#define YOUNG_MS 60000

static void answer_with(struct reading *r, const json_t *doc)
{
	r->status = 200;
	r->media = MEDIA_JSON;
	value_format(doc, &r->answer);
}

static void fail_with(struct reading *r, const struct pk_err *err)
{
	r->status = err->code == PK_ENOENT ? 404 : 500;
	r->media = "text/plain";
	pk_buf_add_str(&r->answer, err->text);
}

/* A missing file is read as an empty one. */
static int read_whole(const struct reading *r, const char *id, struct pk_buf *out,
		      struct pk_err *err)
{
	pk_buf_clear(out);
	int rc = chain_file_read(r->dir, id, 0, CHAIN_FILE_BYTES_MAX, out, err);

	return rc == PK_ENOENT ? 0 : rc;
}

/* ---- search ---- */

static int latest_first(const void *left, const void *right)
{
	int64_t a = ((const struct reading_chain *)left)->head.until_ms;
	int64_t b = ((const struct reading_chain *)right)->head.until_ms;

	return (a < b) - (a > b);
}

/* Returns whether this chain and all earlier ones are too old to change the result. */
static bool is_too_old(const struct record_query *q, const json_t *found,
		       const struct chain_head *h)
{
	const char *least = json_array_size(found) >= q->limit
				    ? value_str(json_array_get(found, 0), "time")
				    : q->since;

	return least != NULL && strcmp(stamp_time(h->until_ms).text, least) < 0;
}

void reading_search(struct reading *r)
{
	const struct record_query *q = &r->query;
	struct pk_buf text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *found = json_array();
	int rc = 0;

	qsort(r->chains, r->chain_count, sizeof(*r->chains), latest_first);
	for (size_t i = 0; rc == 0 && i < r->chain_count; i++) {
		const struct chain_head *h = &r->chains[i].head;

		if (is_too_old(q, found, h))
			break;
		if (q->until != NULL && strcmp(stamp_time(h->from_ms).text, q->until) > 0)
			continue;
		rc = read_whole(r, h->id, &text, &err);
		chain_search(h, pk_buf_bytes(&text), q, found);
		json_t *newest = records_newest(found, q->limit);
		json_decref(found);
		found = newest;
	}
	json_auto_t *answer = json_pack("{s:O}", "records", found);
	if (rc == 0)
		answer_with(r, answer);
	else
		fail_with(r, &err);
	pk_buf_release(&text);
}

/* ---- verification ---- */

static void add_problem(json_t *problems, const char *id, const char *writer, json_t *sentence)
{
	if (json_array_size(problems) < READING_PROBLEMS_MAX)
		json_array_append_new(problems,
				      json_pack("{s:s, s:o, s:O}", "chain", id, "writer",
						value_string(writer), "problem", sentence));
}

static void find_files_without_head(const struct reading *r, json_t *problems)
{
	json_auto_t *sentence = json_string("its head is missing from the store");
	json_auto_t *known = json_object();
	struct pk_strs ids = chain_file_ids(r->dir);

	for (size_t i = 0; i < r->chain_count; i++)
		value_set_add(known, r->chains[i].head.id);
	for (size_t i = 0; i < ids.count; i++) {
		int64_t began_ms = chain_id_time_ms(ids.items[i]);

		if (json_object_get(known, ids.items[i]) == NULL && began_ms >= r->expired_ms &&
		    began_ms < r->now_ms - YOUNG_MS)
			add_problem(problems, ids.items[i], "", sentence);
	}
	pk_strs_release(&ids);
}

void reading_verify(struct reading *r)
{
	struct pk_buf text = PK_BUF_INIT;
	json_t *problems = json_array();
	json_int_t records = 0, copying = 0;

	for (size_t i = 0; i < r->chain_count; i++) {
		const struct reading_chain *c = &r->chains[i];
		struct pk_err err = PK_ERR_INIT;
		json_auto_t *sentences = json_array();
		int64_t good = 0;

		if (read_whole(r, c->head.id, &text, &err) == 0)
			good = chain_verify(&c->head, pk_buf_bytes(&text), c->may_lag, sentences);
		else
			json_array_append_new(sentences, value_string(err.text));
		for (size_t k = 0; k < json_array_size(sentences); k++)
			add_problem(problems, c->head.id, c->head.node,
				    json_array_get(sentences, k));
		records += good;
		copying += json_array_size(sentences) == 0 ? c->head.end.count - good : 0;
	}
	find_files_without_head(r, problems);
	json_auto_t *answer = json_pack("{s:I, s:I, s:I, s:o}", "chains",
					(json_int_t)r->chain_count, "records", records, "copying",
					copying, "problems", problems);
	answer_with(r, answer);
	pk_buf_release(&text);
}

/* ---- the rest ---- */

void reading_piece(struct reading *r)
{
	struct pk_err err = PK_ERR_INIT;

	r->status = 200;
	r->media = "application/x-ndjson";
	if (chain_file_read(r->dir, r->chains[0].head.id, r->offset, COPIER_PIECE_BYTES, &r->answer,
			    &err) == 0)
		return;
	pk_buf_clear(&r->answer);
	fail_with(r, &err);
}

void reading_sweep(struct reading *r)
{
	struct pk_strs ids = chain_file_ids(r->dir);

	for (size_t i = 0; i < ids.count; i++)
		if (chain_id_time_ms(ids.items[i]) < r->expired_ms)
			chain_file_remove(r->dir, ids.items[i]);
	pk_strs_release(&ids);
}

void reading_release(struct reading *r)
{
	record_query_release(&r->query);
	pk_buf_release(&r->answer);
	free(r->chains);
	free(r->dir);
}
