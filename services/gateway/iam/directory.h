/*
 * iam/directory.h - all users, groups, permissions and providers, as one JSON document. A core.
 *
 *     {"format": 1, "revision": N, "key": {"id", "private", "public"}, "cluster_keys": [ID],
 *      "users": {UID: USER}, "groups": {GID: HOLDER}, "acls": {RID: {"description"}}, "providers": {ID: PROVIDER}}
 *
 *     HOLDER  {"description", "roles": ["operator:/shop"], "permissions": {RID: [ACTION]}}
 *     USER    HOLDER with "stamp", "groups": [GID], "ended": {SESSION: EXPIRY_S}, and one kind of login:
 *             "password_hash"; "public_key", perhaps with "tokens_without_exp": true;
 *             or "provider_id" with "subject" and "provider_groups"
 *
 * Empty members are left out. One document makes every change atomic, also across gateways. A revision is a time
 * in milliseconds, or one more than the last, so that no stamp is used twice even after a restore.
 */
#ifndef PK_IAM_DIRECTORY_H
#define PK_IAM_DIRECTORY_H

#include <jansson.h>

#include "auth/identity.h"
#include "base/err.h"

#define DIRECTORY_FORMAT 1
#define USERS_MAX        2000
#define GROUPS_MAX       1000
#define ACLS_MAX         4000
#define PROVIDERS_MAX    16
#define HOLDER_ITEMS_MAX 256 /* roles, permissions or groups of one user or group */
#define SESSIONS_MAX     64  /* logged out and not expired, for each user; one more ends all */

struct signing_key { /* borrowed */
	const char *id, *private_pem, *public_pem;
};

/* Returns owned: a copy of the directory with a new revision, for changes. NULL gives a new directory. */
json_t *directory_draft(const json_t *directory, int64_t now_ms);
/* Returns whether the signing key must be made or replaced, because this cluster key is new. */
bool directory_needs_key(const json_t *directory, const char *cluster_key_id);
/* Replaces the signing key, and so ends every login. */
void directory_set_key(json_t *draft, const struct signing_key *key, const char *cluster_key_id);

/* Returns the member `name` of "users", "groups", "acls" or "providers", borrowed; or NULL. */
json_t *directory_find(const json_t *directory, const char *table, const char *name);
/* Returns owned: the names of the user's groups, with those that its provider maps it to. */
json_t *directory_groups_of(const json_t *directory, const json_t *user);
/* Returns owned: {PATH: RIGHTS} of a group, or of a user with its groups. */
json_t *directory_grants(const json_t *directory, const json_t *holder);
/* Returns owned: what daemons know (auth/policy.h). */
json_t *directory_policy(const json_t *directory);
/* Returns whether a person, not a service account, is an admin of the whole cluster. */
bool directory_has_admin(const json_t *directory);

void directory_end_logins(const json_t *draft, json_t *user); /* gives the user a new stamp */
void directory_end_session(json_t *draft, const struct auth_identity *id, int64_t expiry_s,
			   int64_t now_s);

/* These two keep a member of `object` as a set of strings, and return whether it has changed. */
bool member_set_add(json_t *object, const char *member, const char *item);
bool member_set_remove(json_t *object, const char *member, const char *item);

void directory_check(const json_t *directory); /* asserts the invariants of README.md */

#endif
