/*
 * secrets/external.h - what the external sources of secrets, Vault and AWS, share. A core.
 *
 * Their settings have the list "allow" of rules such as {"path": "secret/shop", "group": "/shop"}. A rule gives
 * everything below a path of the source to everything below a group. A segment that is a star matches any name in the
 * path, and stands for that name in the group.
 */
#ifndef PK_SECRETS_EXTERNAL_H
#define PK_SECRETS_EXTERNAL_H

#include <jansson.h>

#include "base/bytes.h"
#include "base/err.h"

#define EXTERNAL_RULES_MAX         1000
#define EXTERNAL_REFRESH_S_DEFAULT 30

struct external_reference { /* owns both */
	char *path;
	char *field; /* NULL: the name has no #FIELD */
};

/* Gets the value, borrowed for the call, if result->code is 0. It must not close the connection to the source. */
typedef void external_done_f(void *owner, struct pk_bytes value, const struct pk_err *result);

/* Reads "PATH" or "PATH#FIELD". Release *out after a success. */
PK_CHECKED bool external_reference_parse(struct external_reference *out, const char *text);
void external_reference_release(struct external_reference *r);
/* Returns whether every segment is a name, so that no server can read the path as another one. */
bool external_path_is_plain(const char *path);

/* Returns the checked rules, owned; NULL with PK_EINVAL. Without any, `usual_path`, which has a star, goes to the group
 * of the star's name. */
json_t *external_rules_read(const json_t *in, const char *usual_path, struct pk_err *err);
/* Returns an owned array of the groups to which the rules give a path. */
json_t *external_groups(const json_t *settings, const char *path);
/* Returns whether the rules give the path to the app or job `user`. */
bool external_rules_allow(const json_t *settings, const char *path, const char *user);

bool external_is_word(const char *text); /* printable ASCII without blanks, and not empty */
/* Returns the name of a member that the list, which ends with NULL, lacks; or NULL. */
const char *external_unknown_member(const json_t *in, const char *const *known);
const char *external_refresh_fault(
	const json_t *in); /* says what is wrong with refresh_s, or returns NULL */

#endif
