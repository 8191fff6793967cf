#include "tests/lib/test.h"

#include "base/mem.h"
#include "output/index.h"
#include "output/position.h"

#define DAY_MS   INT64_C(86400000)
#define START_MS INT64_C(1769846400000)

/* Adds a mark as the executor does. */
static size_t add(struct output_mark *marks, size_t count, struct output_mark mark)
{
	if (count == OUTPUT_MARKS_MAX) {
		count = output_marks_thin(marks, count, mark.first_ms);
		assert_true(count <= OUTPUT_MARKS_MAX / 2);
	}
	marks[count] = mark;
	return count + 1;
}

static void test_a_day_of_marks_is_thinned_and_every_byte_keeps_its_time(void **state)
{
	struct output_mark *marks = pk_alloc(OUTPUT_MARKS_MAX * sizeof(*marks));
	size_t count = 0;

	(void)state;
	for (int64_t ms = 0; ms < DAY_MS; ms += 250) /* one byte for each millisecond */
		count = add(marks, count,
			    (struct output_mark){ START_MS + ms, START_MS + ms + OUTPUT_MARK_MS, 7,
						  ms, 0 });
	for (int64_t ms = 0; ms < DAY_MS; ms += 250 * 97) {
		const struct output_mark *m = output_marks_find(marks, count, ms);

		assert_in_range(START_MS + ms, m->first_ms, m->last_ms);
		assert_true(m->last_ms - m->first_ms <= OUTPUT_MARK_MS + (DAY_MS - ms) / 128);
		assert_true(output_marks_offset_since(marks, count, START_MS + ms) <= ms);
	}
	free(marks);
}

static void test_thinning_keeps_the_first_mark_of_each_file_when_the_clock_runs_back(void **state)
{
	struct output_mark *marks = pk_alloc(OUTPUT_MARKS_MAX * sizeof(*marks));
	size_t count = 0, firsts = 0;

	(void)state;
	for (int64_t i = 0; i < 20000; i++)
		count = add(marks, count,
			    (struct output_mark){ START_MS - i, START_MS - i, (uint64_t)(1 + i / 5),
						  i % 5, i });
	for (size_t i = 0; i < count; i++)
		firsts += marks[i].offset == 0 && marks[i].file > 4000 - OUTPUT_FILES_MAX;
	assert_int_equal(firsts, OUTPUT_FILES_MAX);
	free(marks);
}

static void test_only_the_marks_since_a_truncation_count(void **state)
{
	struct output_mark marks[] = { { 1, 1, 7, 0, 0 },
				       { 2, 2, 7, 50, 5 },
				       { 3, 3, 7, 0, 9 },
				       { 4, 4, 7, 20, 11 },
				       { 5, 5, 8, 0, 12 } };

	(void)state;
	assert_int_equal(output_marks_select(marks, PK_COUNT(marks), 7), 2);
	assert_int_equal(output_marks_find(marks, 2, 19)->first_ms, 3);
	assert_int_equal(output_marks_find(marks, 2, 20)->first_ms, 4);
}

/* Later versions must read these bytes. */
static void test_the_stored_forms_stay(void **state)
{
	static const char index[] = "PKOUTIX1\x09\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0"
				    "\x01\0\0\0\0\0\0\0\x65\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\xf0"
				    "\0\x01\0\0\0\0\0\0\x03\0\0\0\0\0\0\0";
	const struct output_mark wanted = { 1, 101, UINT64_C(0xf000000000000007), 256, 3 };
	struct output_totals totals;
	struct output_position p;
	struct output_mark mark;

	(void)state;
	assert_true(output_head_decode(pk_bytes(index, OUTPUT_HEAD_BYTES), &totals));
	assert_true(totals.lines == 9 && totals.refused_lines == 2);
	assert_int_equal(
		output_marks_decode(pk_bytes(index + OUTPUT_HEAD_BYTES, OUTPUT_MARK_BYTES), &mark),
		1);
	assert_memory_equal(&mark, &wanted, sizeof(mark));
	assert_true(output_position_parse("f7-100-3-abc-ff", &p));
	assert_true(p.file == 0xf7 && p.offset == 256 && p.lines == 3 && p.fingerprint == 0xabc &&
		    p.fingerprint_bytes == 255);
	assert_false(output_position_parse("f7-100-3-abc-101", &p));
	assert_false(output_position_parse("f7-100-3-abc", &p));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_day_of_marks_is_thinned_and_every_byte_keeps_its_time),
		cmocka_unit_test(
			test_thinning_keeps_the_first_mark_of_each_file_when_the_clock_runs_back),
		cmocka_unit_test(test_only_the_marks_since_a_truncation_count),
		cmocka_unit_test(test_the_stored_forms_stay),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
