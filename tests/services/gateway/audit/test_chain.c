/* audit/chain_io.h and audit/record.h: what a verification finds, and what a search returns. */
#include "tests/lib/test.h"

#include <string.h>

#include "audit/chain_io.h"
#include "base/mem.h"

#define NOW_MS 1769846400000 /* 2026-01-31T08:00:00Z */

struct fixture {
	struct chain_head head;
	struct pk_buf file;
};

static void add(struct fixture *f, const char *records)
{
	const struct record_sender sender = { "master", "n1", NOW_MS };
	char *body = pk_asprintf("{\"node\": \"h1\", \"records\": [%s]}", records);
	struct record_batch batch = { 0 };
	struct pk_err err = PK_ERR_INIT;

	assert_int_equal(record_batch_add(&batch, pk_bytes_str(body), &sender, &err), 0);
	chain_extend(&f->head, &batch, &f->file);
	pk_buf_release(&batch.lines);
	free(body);
}

static int three_records(void **state)
{
	struct fixture *f = *state = pk_alloc(sizeof(*f));

	f->head = chain_begin("h1", NOW_MS);
	add(f, "{\"id\": \"a\", \"time\": 1000, \"who\": \"alice\", \"action\": \"PUT\", "
	       "\"status\": 200},"
	       "{\"id\": \"b\", \"time\": 2000, \"who\": \"bob\", \"object\": \"/shop\\n\", "
	       "\"status\": 403}");
	add(f, "{\"id\": \"c\", \"time\": 3000, \"who\": \"alice\", \"action\": \"DELETE\"}");
	return 0;
}

static int release(void **state)
{
	struct fixture *f = *state;

	pk_buf_release(&f->file);
	free(f);
	return 0;
}

/* Returns the offset of a line, counted from 1. */
static size_t line_at(struct fixture *f, int number)
{
	const char *at = pk_buf_str(&f->file);

	while (--number > 0)
		at = strchr(at, '\n') + 1;
	return (size_t)(at - pk_buf_str(&f->file));
}

static void alter(struct fixture *f, const char *word)
{
	f->file.data[strstr(pk_buf_str(&f->file), word) - pk_buf_str(&f->file)] ^= 1;
}

static void assert_problems(struct fixture *f, bool may_lag, const char *expected)
{
	json_auto_t *problems = json_array();
	struct pk_buf text = PK_BUF_INIT;

	chain_verify(&f->head, pk_buf_bytes(&f->file), may_lag, problems);
	value_format(problems, &text);
	assert_string_equal(pk_buf_str(&text), expected);
	pk_buf_release(&text);
}

static void an_untouched_chain_has_no_problem(void **state)
{
	struct fixture *f = *state;

	assert_problems(f, false, "[]");
	assert_int_equal(f->head.end.bytes, f->file.len);
}

static void a_change_of_any_byte_is_found(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < f->file.len; i++) {
		json_auto_t *problems = json_array();

		f->file.data[i] ^= 1;
		chain_verify(&f->head, pk_buf_bytes(&f->file), false, problems);
		assert_true(json_array_size(problems) > 0);
		f->file.data[i] ^= 1;
	}
}

static void a_changed_record_is_named_alone(void **state)
{
	alter(*state, "bob");
	assert_problems(*state, true, "[\"record 2 is changed\"]");
}

static void a_removed_record_is_named(void **state)
{
	struct fixture *f = *state;
	size_t from = line_at(f, 2), to = line_at(f, 3);

	memmove(f->file.data + from, f->file.data + to, f->file.len - to);
	f->file.len -= to - from;
	assert_problems(f, true, "[\"record 2 is missing\"]");
}

static void a_cut_off_end_is_missing_unless_it_is_still_being_copied(void **state)
{
	struct fixture *f = *state;

	f->file.len = line_at(f, 2);
	assert_problems(f, false, "[\"records 2 to 3 are missing\"]");
	assert_problems(f, true, "[]");
}

static void a_chain_that_was_written_again_with_the_key_differs_from_its_head(void **state)
{
	struct fixture *f = *state;
	const struct chain_head true_head = f->head;

	f->head.end = (struct chain_end){ 0 };
	pk_buf_clear(&f->file);
	add(f, "{}, {}, {}");
	f->head = true_head;
	assert_problems(f, false, "[\"the last record is not the one that the store names\"]");
}

static void lines_behind_the_head_do_not_count(void **state)
{
	struct fixture *f = *state;
	const struct chain_head confirmed = f->head;
	json_auto_t *found = json_array();

	add(f, "{\"id\": \"d\"}");
	f->head = confirmed;
	assert_problems(f, false, "[]");
	chain_search(&f->head, pk_buf_bytes(&f->file), &(struct record_query){ .limit = 9 }, found);
	assert_int_equal(json_array_size(found), 3);
}

static void a_copy_goes_on_from_its_last_whole_line_and_stops_at_a_forgery(void **state)
{
	struct fixture *f = *state;
	size_t torn = line_at(f, 2) + 20;
	struct chain_end end;

	assert_true(chain_end_of(pk_bytes(f->file.data, torn), (int64_t)torn, &end));
	assert_int_equal(end.bytes, line_at(f, 2));
	alter(f, "DELETE");
	chain_follow(&f->head, &end,
		     pk_bytes(f->file.data + end.bytes, f->file.len - (size_t)end.bytes));
	assert_int_equal(end.count, 2);
	assert_int_equal(end.bytes, line_at(f, 3));
}

static void assert_finds(struct fixture *f, const char *name, const char *value, const char *ids)
{
	struct record_query q = { .limit = QUERY_LIMIT_DEFAULT };
	struct pk_err err = PK_ERR_INIT;
	struct pk_buf text = PK_BUF_INIT;
	json_auto_t *found = json_array();

	assert_int_equal(record_query_set(&q, name, value, &err), 0);
	chain_search(&f->head, pk_buf_bytes(&f->file), &q, found);
	json_auto_t *newest = records_newest(found, q.limit);
	for (size_t i = 0; i < json_array_size(newest); i++)
		pk_buf_add_str(&text, value_str(json_array_get(newest, i), "id"));
	assert_string_equal(pk_buf_str(&text), ids);
	pk_buf_release(&text);
	record_query_release(&q);
}

static void each_parameter_narrows_a_search(void **state)
{
	assert_finds(*state, "who", "alice", "ac");
	assert_finds(*state, "action", "delete", "c");
	assert_finds(*state, "node", "h2", "");
	assert_finds(*state, "text", "/sho", "b");
	assert_finds(*state, "refused", "true", "b");
	assert_finds(*state, "since", "1970-01-01T00:00:02Z", "bc");
	assert_finds(*state, "until", "1970-01-01T01:00:02+01:00", "ab");
	assert_finds(*state, "limit", "2", "bc");
	add(*state, "{\"id\": \"d\", \"time\": 4000, \"status\": 429}");
	assert_finds(*state, "refused", "true", "bd");
}

static void a_record_that_was_sent_twice_is_found_once(void **state)
{
	add(*state, "{\"id\": \"c\", \"time\": 3000, \"who\": \"alice\"}");
	assert_finds(*state, "who", "alice", "ac");
}

static void a_sender_cannot_choose_its_kind_or_a_future_time(void **state)
{
	struct fixture *f = *state;

	add(f,
	    "{\"daemon\": \"gateway\", \"node_id\": \"n2\", \"seq\": 1, \"time\": 9999999999999}");
	json_auto_t *last = json_loads(pk_buf_str(&f->file) + line_at(f, 4), 0, NULL);
	assert_string_equal(value_str(last, "daemon"), "master");
	assert_string_equal(value_str(last, "node_id"), "n1");
	assert_string_equal(value_str(last, "time"), "2026-01-31T08:00:00.000Z");
	assert_int_equal(value_int(last, "seq"), 4);
}

static void a_head_survives_the_store_and_only_true_ids_name_files(void **state)
{
	struct fixture *f = *state;
	const struct chain_head before = f->head;
	json_auto_t *doc = chain_head_format(&before);

	assert_true(chain_head_parse(before.id, doc, &f->head));
	assert_problems(f, false, "[]");
	assert_int_equal(chain_id_time_ms(before.id), NOW_MS);
	assert_int_equal(chain_id_time_ms("20260131T080000Z-../../ab"), 0);
	assert_int_equal(chain_id_time_ms("20260131T080000Z-0123abcd/"), 0);
}

int main(void)
{
#define CHAIN_TEST(name) cmocka_unit_test_setup_teardown(name, three_records, release)
	const struct CMUnitTest tests[] = {
		CHAIN_TEST(an_untouched_chain_has_no_problem),
		CHAIN_TEST(a_change_of_any_byte_is_found),
		CHAIN_TEST(a_changed_record_is_named_alone),
		CHAIN_TEST(a_removed_record_is_named),
		CHAIN_TEST(a_cut_off_end_is_missing_unless_it_is_still_being_copied),
		CHAIN_TEST(a_chain_that_was_written_again_with_the_key_differs_from_its_head),
		CHAIN_TEST(lines_behind_the_head_do_not_count),
		CHAIN_TEST(a_copy_goes_on_from_its_last_whole_line_and_stops_at_a_forgery),
		CHAIN_TEST(each_parameter_narrows_a_search),
		CHAIN_TEST(a_record_that_was_sent_twice_is_found_once),
		CHAIN_TEST(a_sender_cannot_choose_its_kind_or_a_future_time),
		CHAIN_TEST(a_head_survives_the_store_and_only_true_ids_name_files),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
