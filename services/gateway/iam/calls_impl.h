/*
 * iam/calls_impl.h - what the handlers share. Each function that returns false or NULL has refused the call.
 */
#ifndef PK_IAM_CALLS_IMPL_H
#define PK_IAM_CALLS_IMPL_H

#include "api/value.h"
#include "iam/calls.h"

#define ERR_INVALID "ERR_INVALID_DATA"

struct body_member {
	const char *name;
	enum { BODY_TEXT, BODY_LIST, BODY_MAP, BODY_FLAG } type; /* a list or a map holds strings */
	size_t bytes_max;                                        /* of each string */
};
#define DESCRIPTION_MEMBER                                                                         \
	{                                                                                          \
		"description", BODY_TEXT, 512                                                      \
	}

/* calls.c */
bool call_refuse(struct iam_call *c, unsigned status, const char *code, const char *fmt, ...)
	PK_PRINTF(4, 5);
/* Checks the body against the members, of which the last has no name. */
bool call_read_body(struct iam_call *c, const struct body_member *members);
/* Returns the entry of "users", "groups", "acls" or "providers", borrowed. */
json_t *call_find(struct iam_call *c, const char *table, const char *name);
/* Adds an empty entry with the body's description, sets the status 201, and returns the entry, borrowed. */
json_t *call_create(struct iam_call *c, const char *table, const char *name);
/* Copies a member of the body, if the body has it. */
void call_copy(const struct iam_call *c, json_t *to, const char *member);
void call_list(struct iam_call *c, json_t *array); /* answers {"array": ...}, and takes it */
bool call_is_admin(const struct iam_call *c);
/* Applies the body's roles, add_roles and remove_roles to a user or a group. */
bool call_change_roles(struct iam_call *c, json_t *holder);
/* Refuses a caller who is no admin of the cluster, unless the body has nothing but roles to add or remove. */
bool call_may_patch(struct iam_call *c);
/* These two return owned. A resource in a URL is encoded twice, as in DC/OS. */
json_t *call_url(const char *table, const char *name);
json_t *call_url_below(const char *table, const char *name, const char *below, const char *member);

/* users.c and groups.c; each returns owned */
json_t *user_show(const json_t *directory, const char *name);
json_t *group_show(const json_t *directory, const char *name);
/* acls.c: appends the permissions of a user or a group; `member` is the user who has them by that group */
void permissions_show(const json_t *directory, const char *table, const char *name,
		      const char *member, json_t *out);

#define CALL(method, path, handler, need, help) void handler(struct iam_call *c);
#include "iam/calls.tbl"

#endif
