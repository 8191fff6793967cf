#include "tests/lib/test.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "past/archive_io.h"
#include "past/files_io.h"

#define T0            INT64_C(1769827380000)
#define STEP_MS       15000
#define CONTENT_BYTES 20000

struct fixture {
	char dir[40];
	struct net_loop *loop;
	struct worker *worker;
	struct archive *archive;
	int result; /* of a read; 1 while it runs */
	int64_t time_ms;
};

static void close_archive(struct fixture *f)
{
	worker_free(f->worker);
	archive_close(f->archive);
}

static void open_archive(struct fixture *f)
{
	struct pk_err err = PK_ERR_INIT;

	f->worker = worker_new(f->loop, &err);
	f->archive = archive_open(f->worker, f->dir, 1u << 30, &err);
	assert_non_null(f->archive);
	past_index_check(archive_index(f->archive));
}

static int begin(void **state)
{
	struct fixture *f = *state = pk_alloc(sizeof(*f));
	struct pk_err err = PK_ERR_INIT;

	snprintf(f->dir, sizeof(f->dir), "/tmp/paddock-past-XXXXXX");
	assert_non_null(mkdtemp(f->dir));
	f->loop = net_loop_new(&err);
	open_archive(f);
	return 0;
}

static int end(void **state)
{
	struct fixture *f = *state;

	close_archive(f);
	net_loop_free(f->loop);
	for (uint64_t number = 1; number < 10; number++)
		segment_cut(f->dir, &(struct cut){ number, 0 });
	assert_int_equal(rmdir(f->dir), 0);
	free(f);
	return 0;
}

/* Each moment is its time, followed by the same bytes that do not compress. */
static void add(struct fixture *f, int64_t time_ms)
{
	struct pk_buf raw = PK_BUF_INIT;
	uint64_t noise = 1;

	pk_buf_add_le64(&raw, (uint64_t)time_ms);
	while (raw.len < CONTENT_BYTES) {
		noise = noise * UINT64_C(6364136223846793005) + 1;
		pk_buf_add_u8(&raw, (uint8_t)(noise >> 56));
	}
	archive_add(f->archive, time_ms, (struct moment_summary){ 0 }, &raw);
	while (archive_is_writing(f->archive))
		net_loop_turn(f->loop, true);
}

static void *decode(struct pk_bytes raw, struct pk_err *err)
{
	pk_ignore(err, "any bytes will do");
	return pk_memdup(raw.data, raw.len);
}

static void on_read(void *owner, void *decoded, const struct pk_err *err)
{
	struct fixture *f = owner;

	f->result = decoded != NULL ? 0 : err->code;
	f->time_ms = decoded != NULL ? (int64_t)pk_get_le64(decoded) : 0;
	free(decoded);
}

/* Returns the time in the moment that is read, or the error's code. */
static int64_t look_up(struct fixture *f, int64_t time_ms)
{
	static const struct archive_reader reader = { decode, free, on_read };
	struct pk_err err = PK_ERR_INIT;

	f->result = archive_read(f->archive, time_ms, &reader, f, &err) == 0 ? 1 : err.code;
	while (f->result == 1)
		net_loop_turn(f->loop, true);
	return f->result == 0 ? f->time_ms : f->result;
}

static void overwrite(struct fixture *f, uint64_t number, uint64_t offset, const char *text)
{
	char *path = segment_path(f->dir, number);
	struct pk_err err = PK_ERR_INIT;

	assert_int_equal(file_write_at(path, offset, pk_bytes_str(text), &err), 0);
	free(path);
}

static void test_later_moments_cost_little_and_are_read_after_a_restart(void **state)
{
	struct fixture *f = *state;

	for (int64_t i = 0; i < 10; i++)
		add(f, T0 + i * STEP_MS);
	assert_in_range(archive_index(f->archive)->bytes, CONTENT_BYTES, CONTENT_BYTES * 3 / 2);
	close_archive(f);
	open_archive(f);
	assert_int_equal(look_up(f, T0), T0);
	assert_int_equal(look_up(f, T0 + INT64_C(4) * STEP_MS - 1), T0 + INT64_C(3) * STEP_MS);
	assert_int_equal(look_up(f, T0 - ARCHIVE_AHEAD_MS), T0);
	assert_int_equal(look_up(f, T0 - ARCHIVE_AHEAD_MS - 1), PK_ENOENT);
	assert_int_equal(look_up(f, T0 + PAST_FINE_MS), PK_ENOENT);
}

static void test_a_torn_tail_loses_only_its_moment(void **state)
{
	struct fixture *f = *state;

	add(f, T0);
	add(f, T0 + STEP_MS);
	const struct moment last = archive_index(f->archive)->segments[0].moments[1];

	close_archive(f);
	segment_cut(f->dir, &(struct cut){ 1, moment_end(&last) - 1 });
	open_archive(f);
	assert_int_equal(look_up(f, T0 + STEP_MS), T0);
	add(f, T0 + STEP_MS);
	assert_int_equal(look_up(f, T0 + STEP_MS), T0 + STEP_MS);
}

static void test_a_damaged_key_is_never_shown_and_recording_goes_on(void **state)
{
	struct fixture *f = *state;

	add(f, T0);
	overwrite(f, 1, 1000, "damage");
	assert_int_equal(look_up(f, T0), PK_ECORRUPT);
	add(f, T0 + 1);
	assert_non_null(archive_problem(f->archive));
	add(f, T0 + 2);
	assert_null(archive_problem(f->archive));
	assert_int_equal(look_up(f, T0 + 2), T0 + 2);
}

static void test_a_file_of_a_later_format_is_left_alone(void **state)
{
	struct fixture *f = *state;
	char *path = segment_path(f->dir, 1);
	struct stat st;

	add(f, T0);
	close_archive(f);
	overwrite(f, 1, 6, "\2");
	open_archive(f);
	assert_int_equal(look_up(f, T0), PK_ENOENT);
	add(f, T0 + 1);
	assert_int_equal(stat(path, &st), 0);
	assert_true(st.st_size > CONTENT_BYTES);
	free(path);
}

static void test_a_clock_that_is_set_back_loses_nothing(void **state)
{
	struct fixture *f = *state;

	add(f, T0);
	add(f, T0 - 3600000);
	assert_int_equal(look_up(f, T0), T0);
	assert_int_equal(look_up(f, T0 - 3600000), T0 - 3600000);
}

static void test_after_a_day_only_the_key_of_a_file_remains(void **state)
{
	struct fixture *f = *state;

	add(f, T0);
	add(f, T0 + STEP_MS);
	add(f, T0 + PAST_FINE_MS + 60000);
	assert_int_equal(look_up(f, T0 + STEP_MS), T0);
	close_archive(f);
	open_archive(f);
	assert_int_equal(archive_index(f->archive)->segments[0].count, 1);
}

/* Records 31 days in the index alone, with keys of 100 kB and other moments of 10 kB. */
static struct past_index month(uint64_t bytes_max, int64_t *now_ms)
{
	struct past_index x = { 0 };
	struct cut cut;

	*now_ms = T0;
	for (uint64_t number = 1; *now_ms < T0 + 31 * PAST_FINE_MS; number++) {
		struct moment m = { .offset = SEGMENT_START_BYTES };

		for (int i = 0; i < PAST_SEGMENT_MS / STEP_MS; i++, m.offset = moment_end(&m)) {
			m.time_ms = *now_ms += STEP_MS;
			m.packed_bytes = i == 0 ? 100000 : 10000;
			past_index_add(&x, number, &m);
		}
		while (past_index_cut(&x, *now_ms, bytes_max, number, &cut))
			continue;
		assert_true(x.bytes <= bytes_max);
	}
	past_index_check(&x);
	return x;
}

/* Returns how much older than asked the moment is that stands for a time; -1 if there is none. */
static int64_t lag_ms(const struct past_index *x, int64_t time_ms)
{
	struct moment_place place;

	return past_index_find(x, time_ms, &place) ? time_ms - place.moment.time_ms : -1;
}

static void test_a_day_is_fine_and_thirty_days_are_coarse(void **state)
{
	int64_t now_ms;
	struct past_index x = month(1u << 30, &now_ms);

	(void)state;
	assert_in_range(lag_ms(&x, now_ms - PAST_FINE_MS + 1), 0, STEP_MS);
	assert_in_range(lag_ms(&x, now_ms - PAST_KEPT_MS + INT64_C(2) * PAST_SEGMENT_MS), STEP_MS,
			PAST_SEGMENT_MS);
	assert_int_equal(lag_ms(&x, now_ms - PAST_KEPT_MS - PAST_SEGMENT_MS), -1);
	past_index_release(&x);
}

static void test_a_small_limit_keeps_both_hours_and_days(void **state)
{
	int64_t now_ms;
	struct past_index x = month(64u << 20, &now_ms);

	(void)state;
	assert_in_range(lag_ms(&x, now_ms - INT64_C(8) * 3600000), 0, STEP_MS);
	assert_in_range(lag_ms(&x, now_ms - 2 * PAST_FINE_MS), 0, PAST_SEGMENT_MS);
	assert_int_equal(lag_ms(&x, now_ms - 4 * PAST_FINE_MS), -1);
	past_index_release(&x);
}

#define ON_DISK(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ON_DISK(test_later_moments_cost_little_and_are_read_after_a_restart),
		ON_DISK(test_a_torn_tail_loses_only_its_moment),
		ON_DISK(test_a_damaged_key_is_never_shown_and_recording_goes_on),
		ON_DISK(test_a_file_of_a_later_format_is_left_alone),
		ON_DISK(test_a_clock_that_is_set_back_loses_nothing),
		ON_DISK(test_after_a_day_only_the_key_of_a_file_remains),
		cmocka_unit_test(test_a_day_is_fine_and_thirty_days_are_coarse),
		cmocka_unit_test(test_a_small_limit_keeps_both_hours_and_days),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
