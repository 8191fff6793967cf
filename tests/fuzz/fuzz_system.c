/*
 * tests/fuzz/fuzz_system.c - the input as a log file, a line of the journal, a parameter of a log's query, and an
 * agent's figures.
 */
#include "api/value.h"
#include "system/datapoints.h"
#include "system/entries.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Whatever a task prints, each entry is one line of JSON. */
static void check_entries(struct pk_bytes in)
{
	struct log_writer w = { .form = LOG_JSON_LINES, .to_write = -1 };
	struct pk_buf out = PK_BUF_INIT;

	log_writer_add_file(&w, in, in.len, 0, &out);
	log_writer_finish(&w, in.len, 0, &out);
	log_writer_add_journal(&w, in, &out);
	for (const char *line = pk_buf_str(&out), *end; (end = strchr(line, '\n')) != NULL;
	     line = end + 1) {
		json_auto_t *entry = json_loadb(line, (size_t)(end - line), JSON_ALLOW_NUL, NULL);

		PK_ASSERT(json_is_string(value_at(entry, "fields.MESSAGE")));
	}
	log_writer_release(&w);
	pk_buf_release(&out);
}

static void check_query(struct pk_bytes in)
{
	static const char *const names[] = { "cursor", "skip", "limit", "filter" };
	struct pk_buf text = PK_BUF_INIT;
	struct log_query q = { 0 };
	uint64_t offset;

	pk_buf_add_bytes(&text, in);
	for (size_t i = 0; i < PK_COUNT(names); i++)
		pk_ignore(log_query_set(&q, names[i], pk_buf_str(&text), &PK_ERR_INIT),
			  "either is right");
	pk_ignore(log_query_offset(&q, &offset, &PK_ERR_INIT), "either is right");
	PK_ASSERT(q.limit >= 0 && (q.filters.count == 0 || q.filters.items[0][0] != '-'));
	log_query_release(&q);
	pk_buf_release(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct pk_bytes in = pk_bytes(data, size);
	json_auto_t *answer = value_parse(in, &PK_ERR_INIT), *dimensions = json_object();

	check_entries(in);
	check_query(in);
	json_decref(datapoints_of_machine(NULL, answer, dimensions, 0));
	json_decref(datapoints_container_ids(answer));
	json_decref(datapoints_of_container(answer, "c", dimensions, 0));
	return 0;
}
