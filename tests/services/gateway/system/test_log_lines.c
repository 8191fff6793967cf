/* system/tail.h and system/entries.h: the lines that a client gets from a file or a journal. */
#include "tests/lib/test.h"

#include <sys/param.h>

#include "api/value.h"
#include "base/rng.h"
#include "system/entries.h"
#include "system/tail.h"

#define ROUNDS 60

/* Serves the tail's reads from the two files until it ends or has to wait. */
static void serve(struct tail *t, struct pk_bytes file, struct pk_bytes rotated,
		  struct log_writer *w, struct pk_buf *out)
{
	do {
		struct tail_read asked = tail_next(t);
		struct pk_bytes source = asked.is_rotated ? rotated : file;
		size_t from = MIN(asked.offset, source.len);
		struct pk_bytes piece = pk_bytes(source.data + from,
						 MIN(asked.length, source.len - from));

		if (tail_take(t, source.len, piece))
			log_writer_add_file(w, piece, t->offset, 0, out);
	} while (t->step != TAIL_DONE && !t->is_idle);
	if (t->step == TAIL_DONE)
		log_writer_finish(w, t->offset, 0, out);
}

static void the_last_lines_are_those_that_tail_prints(void **state)
{
	struct pk_rng rng;

	pk_ignore(state, "no fixture");
	pk_rng_seed(&rng, 1);
	for (int round = 0; round < ROUNDS; round++) {
		size_t count = 1 + pk_rng_below(&rng, 40), wanted = pk_rng_below(&rng, 45),
		       start = 0;
		struct log_writer w = { .form = LOG_TEXT, .to_write = -1 };
		struct pk_buf file = PK_BUF_INIT, out = PK_BUF_INIT;
		struct tail t = tail_begin(TAIL_END, (int64_t)wanted, false);

		for (size_t i = 0; i < count; i++) {
			pk_buf_printf(
				&file, "%*s\n",
				(int)pk_rng_below(&rng, i % 5 == 0 ? 3 * TAIL_PIECE_BYTES / 2 : 3),
				i + 1 == count ? "x" : "");
			start = i + wanted < count ? file.len : start;
		}
		serve(&t, pk_bytes(file.data, file.len - (size_t)round % 2), pk_bytes_str(""), &w,
		      &out);
		assert_string_equal(pk_buf_str(&out), pk_buf_str(&file) + start);
		log_writer_release(&w);
		pk_buf_release(&file);
		pk_buf_release(&out);
	}
}

static void a_line_survives_a_rotation_in_its_middle(void **state)
{
	struct log_writer w = { .form = LOG_TEXT, .to_write = -1 };
	struct tail t = tail_begin(0, 0, true);
	struct pk_buf out = PK_BUF_INIT;

	pk_ignore(state, "no fixture");
	serve(&t, pk_bytes_str("first\nsec"), pk_bytes_str(""), &w, &out);
	assert_string_equal(pk_buf_str(&out), "first\n");
	serve(&t, pk_bytes_str("rd\n"), pk_bytes_str("first\nsecond\nthi"), &w, &out);
	assert_string_equal(pk_buf_str(&out), "first\nsecond\nthird\n");
	log_writer_release(&w);
	pk_buf_release(&out);
}

static void a_journal_gives_entries_and_its_remarks_give_none(void **state)
{
	struct log_writer w = { .form = LOG_EVENTS, .to_write = -1 };
	struct pk_buf out = PK_BUF_INIT;

	pk_ignore(state, "no fixture");
	log_writer_add_journal(&w, pk_bytes_str("-- No entries --"), &out);
	log_writer_add_journal(
		&w, pk_bytes_str("{\"__CURSOR\":\"s=1\\ndata: x\",\"MESSAGE\":\"forged\"}"), &out);
	log_writer_add_journal(&w,
			       pk_bytes_str("{\"__CURSOR\":\"s=1;i=2\",\"__REALTIME_TIMESTAMP\":"
					    "\"7\",\"_PID\":\"9\",\"MESSAGE\":[97,10,98]}"),
			       &out);
	assert_string_equal(
		pk_buf_str(&out),
		"id: s=1;i=2\ndata: "
		"{\"fields\":{\"MESSAGE\":\"a\\nb\",\"_PID\":\"9\"},\"cursor\":\"s=1;i=2\","
		"\"monotonic_timestamp\":0,\"realtime_timestamp\":7}\n\n");
	assert_string_equal(w.cursor, "s=1;i=2");
	log_writer_release(&w);
	pk_buf_release(&out);
}

static void a_filter_cannot_become_an_option_of_journalctl(void **state)
{
	static const char *const refused[] = { "--root:/", "/usr/bin/x:1", ":1", "_PID", "pid:1" };
	struct log_query q = { 0 };

	pk_ignore(state, "no fixture");
	for (size_t i = 0; i < PK_COUNT(refused); i++)
		assert_int_equal(log_query_set(&q, "filter", refused[i], &PK_ERR_INIT), PK_EINVAL);
	assert_int_equal(log_query_set(&q, "filter", "MESSAGE:a:b", &PK_ERR_INIT), 0);
	assert_string_equal(q.filters.items[0], "MESSAGE=a:b");
	log_query_release(&q);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_last_lines_are_those_that_tail_prints),
		cmocka_unit_test(a_line_survives_a_rotation_in_its_middle),
		cmocka_unit_test(a_journal_gives_entries_and_its_remarks_give_none),
		cmocka_unit_test(a_filter_cannot_become_an_option_of_journalctl),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
