#include "tests/lib/test.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/json.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/utf8.h"

#define SEEDS 3000

static void expect(struct pk_buf *have, const char *want)
{
	assert_string_equal(pk_buf_str(have), want);
	pk_buf_release(have);
}

static void write_sample(struct pk_json *j)
{
	pk_json_object(j, NULL);
	pk_json_str(j, "name", "web");
	pk_json_array(j, "ports");
	pk_json_int(j, NULL, 31000);
	pk_json_int(j, NULL, -1);
	pk_json_end(j);
	pk_json_object(j, "none");
	pk_json_end(j);
	pk_json_name(j, pk_bytes("x\0y", 3));
	pk_json_bool(j, NULL, true);
	pk_json_printf(j, "zxid", "0x%x \"%s\"", 255, "é");
	pk_json_end(j);
}

static void test_a_document_is_written_as_it_is_called(void **state)
{
	struct pk_buf b = PK_BUF_INIT;
	struct pk_json j = { .out = &b };

	(void)state;
	assert_false(pk_json_whole(&j));
	write_sample(&j);
	assert_true(pk_json_whole(&j));
	expect(&b, "{\"name\":\"web\",\"ports\":[31000,-1],\"none\":{},\"x\\u0000y\":true,"
		   "\"zxid\":\"0xff \\\"é\\\"\"}");
}

static void test_people_get_a_line_for_each_value(void **state)
{
	struct pk_buf b = PK_BUF_INIT;
	struct pk_json j = { .out = &b, .indent = 2 };

	(void)state;
	write_sample(&j);
	expect(&b, "{\n  \"name\": \"web\",\n  \"ports\": [\n    31000,\n    -1\n  ],\n"
		   "  \"none\": {},\n  \"x\\u0000y\": true,\n  \"zxid\": \"0xff \\\"é\\\"\"\n}");
}

static void test_numbers_keep_their_value_and_kind(void **state)
{
	struct pk_buf b = PK_BUF_INIT;
	struct pk_json j = { .out = &b };

	(void)state;
	pk_json_array(&j, NULL);
	pk_json_int(&j, NULL, INT64_MIN);
	pk_json_int(&j, NULL, INT64_MAX);
	pk_json_uint(&j, NULL, UINT64_MAX);
	pk_json_int(&j, NULL, 0);
	pk_json_real(&j, NULL, 0);
	pk_json_real(&j, NULL, 0.1);
	pk_json_real(&j, NULL, 1e300);
	pk_json_real(&j, NULL, (double)NAN);
	pk_json_real(&j, NULL, -INFINITY);
	pk_json_str(&j, NULL, NULL);
	pk_json_end(&j);
	expect(&b, "[-9223372036854775808,9223372036854775807,18446744073709551615,0,0.0,0.1,"
		   "1E+300,null,null,null]");
}

static void test_reals_are_short_and_read_back(void **state)
{
	static const struct {
		double v;
		const char *text;
	} rows[] = {
		{ 0, "0.0" },          { -0.0, "-0.0" },      { 5, "5.0" },
		{ -17.25, "-17.25" },  { 0.1, "0.1" },        { 1.0 / 3, "0.3333333333333333" },
		{ 1e7, "10000000.0" }, { 1e300, "1E+300" },   { 5e-324, "4.94065645841247E-324" },
		{ INFINITY, "+Inf" },  { -INFINITY, "-Inf" }, { (double)NAN, "NaN" },
	};
	char text[PK_REAL_TEXT_BYTES];
	struct pk_rng rng;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(rows); i++)
		assert_string_equal(pk_real_text(rows[i].v, text), rows[i].text);
	pk_rng_seed(&rng, 1);
	for (int i = 0; i < 100000; i++) {
		uint64_t bits = pk_rng_next(&rng);
		double v;

		memcpy(&v, &bits, sizeof(v));
		assert_true(isnan(v) || strtod(pk_real_text(v, text), NULL) == v);
	}
}

static void test_thousandths_are_written_as_printf_writes_them(void **state)
{
	char have[PK_REAL_TEXT_BYTES], want[PK_REAL_TEXT_BYTES];

	(void)state;
	for (int64_t milli = 0; milli < 1000000000000000; milli += 1 + milli / 2000) {
		double v = (double)milli / 1000;

		snprintf(want, sizeof(want), milli % 1000 == 0 ? "%.1f" : "%.15G", v);
		assert_string_equal(pk_real_text(v, have), want);
	}
}

static void test_bytes_that_are_no_text_are_replaced(void **state)
{
	static const struct {
		const char *in, *out;
	} rows[] = {
		{ "", "\"\"" },
		{ "\b\f\n\r\t\x01\x1f\x7f/\\\"", "\"\\b\\f\\n\\r\\t\\u0001\\u001f\x7f/\\\\\\\"\"" },
		/* The Unicode Standard, table 3-8 */
		{ "a\xf1\x80\x80\xe1\x80\xc2"
		  "b\x80"
		  "c\x80\xbf"
		  "d",
		  "\"a\uFFFD\uFFFD\uFFFDb\uFFFDc\uFFFD\uFFFDd\"" },
		{ "cut \xe2\x82", "\"cut \uFFFD\"" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(rows); i++) {
		struct pk_buf b = PK_BUF_INIT;
		struct pk_json j = { .out = &b };

		pk_json_str(&j, NULL, rows[i].in);
		expect(&b, rows[i].out);
		j = (struct pk_json){ .out = &b };
		pk_json_printf(&j, NULL, "%s", rows[i].in);
		expect(&b, rows[i].out);
	}
}

/* ---- what is wrong in the caller ---- */

static void name_in_an_array(struct pk_json *j)
{
	pk_json_array(j, NULL);
	pk_json_int(j, "a", 1);
}

static void no_name_in_an_object(struct pk_json *j)
{
	pk_json_object(j, NULL);
	pk_json_int(j, NULL, 1);
}

static void name_without_value(struct pk_json *j)
{
	pk_json_object(j, NULL);
	pk_json_name(j, pk_bytes_str("a"));
	pk_json_end(j);
}

static void end_too_many(struct pk_json *j)
{
	pk_json_object(j, NULL);
	pk_json_end(j);
	pk_json_end(j);
}

static void two_documents(struct pk_json *j)
{
	pk_json_int(j, NULL, 1);
	pk_json_int(j, NULL, 2);
}

static void too_deep(struct pk_json *j)
{
	for (int i = 0; i <= PK_JSON_DEPTH_MAX; i++)
		pk_json_array(j, NULL);
}

static void test_wrong_nesting_is_a_defect(void **state)
{
	static void (*const wrong[])(struct pk_json *) = {
		name_in_an_array, no_name_in_an_object, name_without_value,
		end_too_many,     two_documents,        too_deep,
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(wrong); i++) {
		int status = 0;
		pid_t child = fork();

		if (child == 0) {
			struct pk_buf b = PK_BUF_INIT;
			struct pk_json j = { .out = &b };

			signal(SIGABRT, SIG_DFL);
			pk_ignore(freopen("/dev/null", "w", stderr), "the message is expected");
			wrong[i](&j);
			_exit(0);
		}
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
	}
}

/* ---- anything, read back by a reader that is not ours ---- */

struct any {
	struct pk_json j;
	struct pk_rng rng;
	int left; /* values, so that it ends */
};

/* Half of it text, half of it any bytes. What jansson should read is built with the decoder of
 * base/utf8.h, whose table is tested by itself. */
static json_t *any_text(struct pk_rng *rng, char *text, size_t *len)
{
	static const char *const parts[] = { "a",  "\"", "\\", "\n", "é",    "€",
					     "\0", "\t", "/",  " ",  "\x7f", "\xf0\x9f\x90\xa2" };
	struct pk_buf want = PK_BUF_INIT;
	size_t count = pk_rng_below(rng, 12), at = 0;
	bool bytes = pk_rng_chance(rng, 500000);

	for (size_t i = 0; i < count; i++) {
		const char *part = parts[pk_rng_below(rng, PK_COUNT(parts))];
		size_t n = *part == 0 ? 1 : strlen(part);

		memcpy(text + at, part, n);
		if (bytes)
			pk_rng_fill(rng, text + at, n);
		at += n;
	}
	*len = at;
	for (size_t i = 0; i < at;) {
		size_t bad = 0, n = pk_utf8_char(pk_bytes(text + i, at - i), &bad);

		if (n > 0)
			pk_buf_add(&want, text + i, n);
		else
			pk_buf_add_str(&want, "\uFFFD");
		i += n + bad;
	}
	json_t *value = json_stringn(pk_buf_str(&want), want.len);
	pk_buf_release(&want);
	assert_non_null(value);
	return value;
}

static json_t *any_value(struct any *a)
{
	struct pk_json *j = &a->j;
	bool object = pk_rng_chance(&a->rng, 500000);
	char text[64], name[24];
	size_t len;
	json_t *v;
	double d;
	int64_t i;

	a->left--;
	switch (pk_rng_below(&a->rng, a->left > 0 && j->depth < 100 ? 10 : 6)) {
	case 0:
		v = any_text(&a->rng, text, &len);
		pk_json_bytes(j, NULL, pk_bytes(text, len));
		return v;
	case 1:
		i = (int64_t)pk_rng_next(&a->rng) >> pk_rng_below(&a->rng, 64);
		pk_json_int(j, NULL, i);
		return json_integer(i);
	case 2:
		d = ldexp((double)(int64_t)pk_rng_next(&a->rng),
			  (int)pk_rng_range(&a->rng, -900, 900));
		pk_json_real(j, NULL, d);
		return json_real(d);
	case 3:
		pk_json_bool(j, NULL, object);
		return json_boolean(object);
	case 4:
		pk_json_null(j, NULL);
		return json_null();
	case 5:
		i = (int64_t)(pk_rng_next(&a->rng) >> 1);
		pk_json_uint(j, NULL, (uint64_t)i);
		return json_integer(i);
	default:
		break;
	}
	v = object ? json_object() : json_array();
	if (object)
		pk_json_object(j, NULL);
	else
		pk_json_array(j, NULL);
	for (size_t n = pk_rng_below(&a->rng, 8); n > 0; n--) {
		json_t *one;

		if (object) {
			snprintf(name, sizeof(name), "%zu\n", n);
			pk_json_name(j, pk_bytes_str(name));
		}
		one = any_value(a);
		assert_int_equal(object ? json_object_set_new(v, name, one)
					: json_array_append_new(v, one),
				 0);
	}
	pk_json_end(j);
	return v;
}

static void test_jansson_reads_what_was_written(void **state)
{
	struct pk_buf b = PK_BUF_INIT;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct any a = { .j = { .out = &b, .indent = seed % 3 }, .left = 200 };
		json_error_t error;
		json_t *want, *have;

		pk_buf_clear(&b);
		pk_rng_seed(&a.rng, seed);
		want = any_value(&a);
		assert_true(pk_json_whole(&a.j));
		have = json_loadb((char *)b.data, b.len,
				  JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES,
				  &error);
		if (have == NULL || !json_equal(want, have))
			fail_msg("seed %d: %s: %s", (int)seed, have == NULL ? error.text : "other",
				 pk_buf_str(&b));
		json_decref(want);
		json_decref(have);
	}
	pk_buf_release(&b);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_document_is_written_as_it_is_called),
		cmocka_unit_test(test_people_get_a_line_for_each_value),
		cmocka_unit_test(test_numbers_keep_their_value_and_kind),
		cmocka_unit_test(test_reals_are_short_and_read_back),
		cmocka_unit_test(test_thousandths_are_written_as_printf_writes_them),
		cmocka_unit_test(test_bytes_that_are_no_text_are_replaced),
		cmocka_unit_test(test_wrong_nesting_is_a_defect),
		cmocka_unit_test(test_jansson_reads_what_was_written),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
