#include "tests/lib/test.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "output/files_io.h"
#include "output/reader_io.h"

struct sandbox {
	char root[32];
	int folder;
	struct output_position position;
	struct pk_buf lines;
};

static int set_up(void **state)
{
	struct sandbox *s = pk_alloc(sizeof(*s));

	strcpy(s->root, "/tmp/paddock-output-XXXXXX");
	assert_non_null(mkdtemp(s->root));
	s->folder = open(s->root, O_RDONLY | O_DIRECTORY);
	*state = s;
	return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st, (void)type, (void)ftw;
	return remove(path);
}

static int tear_down(void **state)
{
	struct sandbox *s = *state;
	int rc = nftw(s->root, remove_one, 4, FTW_DEPTH | FTW_PHYS);

	close(s->folder);
	pk_buf_release(&s->lines);
	free(s);
	return rc;
}

static void put(const struct sandbox *s, const char *name, int how, const char *text)
{
	int fd = openat(s->folder, name, O_WRONLY | O_CREAT | how, 0600);

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
}

static void move(const struct sandbox *s, const char *from, const char *to)
{
	assert_int_equal(renameat(s->folder, from, s->folder, to), 0);
}

static struct output_reader *open_reader(const struct sandbox *s)
{
	return output_reader_open(&(struct output_stream){ s->root, "", "stdout", NULL },
				  &(struct output_reading){ s->position, 8, 0 });
}

/* Returns the lines up to the stream's end, each followed by | or, if it continues, by +. */
static const char *drain(struct sandbox *s, struct output_reader *r)
{
	struct output_line line;
	int rc;

	pk_buf_clear(&s->lines);
	while ((rc = output_reader_next(r, &line, &PK_ERR_INIT)) > 0) {
		pk_buf_add_bytes(&s->lines, line.text);
		pk_buf_add_u8(&s->lines, line.continues ? '+' : '|');
	}
	assert_int_equal(rc, 0);
	s->position = output_reader_position(r);
	return pk_buf_str(&s->lines);
}

static const char *read_on(struct sandbox *s)
{
	struct output_reader *r = open_reader(s);
	const char *lines = drain(s, r);

	output_reader_close(r);
	return lines;
}

static void test_a_line_that_a_rotation_has_split_is_one_line(void **state)
{
	put(*state, "stdout", O_APPEND, "one\ntw");
	assert_string_equal(read_on(*state), "one|");
	move(*state, "stdout", "stdout.1");
	assert_string_equal(read_on(*state), "");
	put(*state, "stdout", O_APPEND, "o");
	assert_string_equal(read_on(*state), "");
	put(*state, "stdout", O_APPEND, "\nthree\r\n");
	assert_string_equal(read_on(*state), "two|three|");
	assert_string_equal(read_on(*state), "");
}

static void test_a_long_line_is_cut_between_characters(void **state)
{
	put(*state, "stdout", O_APPEND, "12345678\n1234567\xc3\xa9\n");
	assert_string_equal(read_on(*state), "12345678|1234567+\xc3\xa9|");
}

static void test_an_open_reader_gets_what_was_written_just_before_a_rotation(void **state)
{
	struct sandbox *s = *state;
	struct output_reader *r = open_reader(s);

	put(s, "stdout", O_APPEND, "a\n");
	assert_string_equal(drain(s, r), "a|");
	put(s, "stdout", O_APPEND, "b\n");
	put(s, "stdout.1", O_APPEND, "c\n");
	assert_int_equal(unlinkat(s->folder, "stdout", 0), 0);
	put(s, "stdout", O_APPEND, "d\n");
	assert_string_equal(drain(s, r), "b|c|d|");
	output_reader_close(r);
}

static void test_a_position_holds_in_a_compressed_file_during_a_rotation(void **state)
{
	struct sandbox *s = *state;
	struct output_file file;
	atomic_bool cancelled = false;

	put(s, "stdout", O_APPEND, "same\n");
	assert_string_equal(read_on(s), "same|");
	put(s, "stdout", O_APPEND, "a\n");
	int from = openat(s->folder, "stdout", O_RDONLY);
	int to = openat(s->folder, "stdout.3.gz", O_WRONLY | O_CREAT, 0600);
	assert_true(output_file_describe(from, &file));
	assert_true(output_file_compress(from, &file, to, &cancelled));
	assert_int_equal(unlinkat(s->folder, "stdout", 0), 0);
	put(s, "stdout.1", O_APPEND, "same\nb\n");
	put(s, "stdout", O_APPEND, "same\nc\n");
	assert_string_equal(read_on(s), "a|same|b|same|c|");
	close(from);
	close(to);
}

static void test_a_truncated_file_is_read_from_its_beginning(void **state)
{
	put(*state, "stdout", O_APPEND, "old\n");
	assert_string_equal(read_on(*state), "old|");
	put(*state, "stdout", O_TRUNC, "new\nlonger\n");
	assert_string_equal(read_on(*state), "new|longer|");
}

static void test_links_pipes_and_damaged_files_are_passed_over(void **state)
{
	struct sandbox *s = *state;

	put(s, "private", O_APPEND, "secret\n");
	put(s, "stdout.4", O_APPEND, "a\n");
	put(s, "stdout.3.gz", O_APPEND, "\x1f\x8b\x08\x01 is not deflated\n");
	assert_int_equal(linkat(s->folder, "private", s->folder, "stdout.2", 0), 0);
	assert_int_equal(mkfifoat(s->folder, "stdout.1.gz", 0600), 0);
	put(s, "stdout", O_APPEND, "b\n");
	assert_string_equal(read_on(s), "a|b|");
	move(s, "stdout", "stdout.1");
	assert_int_equal(symlinkat("private", s->folder, "stdout"), 0);
	assert_string_equal(read_on(s), "");
	assert_int_equal(symlinkat(".", s->folder, "link"), 0);
	assert_int_equal(output_folder_open(s->root, "link"), -1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_a_line_that_a_rotation_has_split_is_one_line),
		TEST(test_a_long_line_is_cut_between_characters),
		TEST(test_an_open_reader_gets_what_was_written_just_before_a_rotation),
		TEST(test_a_position_holds_in_a_compressed_file_during_a_rotation),
		TEST(test_a_truncated_file_is_read_from_its_beginning),
		TEST(test_links_pipes_and_damaged_files_are_passed_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
