/*
 * tests/agent/container/fixture.h - the default flags, and messages from JSON.
 */
#ifndef PK_TESTS_CONTAINER_FIXTURE_H
#define PK_TESTS_CONTAINER_FIXTURE_H

#include "container/plan/plan.h"
#include "mesosproto/json.h"

static const struct pk_opt option_rows[] = {
#define KEY(field, ...) PK_OPT_ROW(struct container_options, field, __VA_ARGS__)
#include "container/options.tbl"
};

/* Single quotes stand for double ones. */
static inline void *from_json(struct pk_arena *a, const ProtobufCMessageDescriptor *kind,
			      const char *text)
{
	char *json = arena_printf(a, "%s", text);

	for (char *c = json; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	void *message = message_from_json(kind, pk_bytes_str(json), a, &PK_ERR_INIT);

	PK_ASSERT(message != NULL);
	return message;
}

#define assert_contains(text, part)                                                                \
	do {                                                                                       \
		if (strstr((text), (part)) == NULL)                                                \
			fail_msg("\"%s\" lacks \"%s\"", (text), (part));                           \
	} while (0)

#endif
