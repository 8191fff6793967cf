/*
 * tests/services/gateway/iam/json.h - JSON that is written with single quotes.
 */
#ifndef PK_TESTS_IAM_JSON_H
#define PK_TESTS_IAM_JSON_H

#include "api/value.h"
#include "base/mem.h"

static inline json_t *parse(const char *text) /* returns owned */
{
	char *copy = pk_strdup(text);

	for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	json_t *value = value_parse(pk_bytes_str(copy), NULL);

	free(copy);
	PK_ASSERT(value != NULL);
	return value;
}

#endif
