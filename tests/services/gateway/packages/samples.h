/* Helpers for the tests of packages. Their JSON is written with single quotes. */
#ifndef PK_TESTS_PACKAGES_SAMPLES_H
#define PK_TESTS_PACKAGES_SAMPLES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/value.h"
#include "base/mem.h"

/* Returns an owned copy in which ' has become ". */
static inline char *requoted(const char *text)
{
	char *copy = pk_strdup(text);

	for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	return copy;
}

static inline json_t *sample(const char *text)
{
	char *json = requoted(text);
	json_t *value = json_loads(json, JSON_DECODE_ANY, NULL);

	free(json);
	assert_non_null(value);
	return value;
}

static inline void assert_json(const json_t *value, const char *expected)
{
	json_auto_t *wanted = sample(expected);
	char *got = json_dumps(value, JSON_ENCODE_ANY | JSON_SORT_KEYS),
	     *want = json_dumps(wanted, JSON_ENCODE_ANY | JSON_SORT_KEYS);

	assert_non_null(got);
	assert_string_equal(got, want);
	free(got);
	free(want);
}

static inline void assert_has(const char *text, const char *part)
{
	if (text == NULL || strstr(text, part) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", text != NULL ? text : "", part);
}

static inline void assert_json_has(const json_t *value, const char *part)
{
	char *text = json_dumps(value, JSON_ENCODE_ANY);

	assert_has(text, part);
	free(text);
}

#endif
