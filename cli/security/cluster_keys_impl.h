/*
 * cli/security/cluster_keys_impl.h - the files of the key folder (cli/security/cluster_keys_io.h), for the commands that change them.
 */
#ifndef PK_CLI_CLUSTER_KEYS_IMPL_H
#define PK_CLI_CLUSTER_KEYS_IMPL_H

#include <limits.h>

#include "cli/security/cluster_keys_io.h"

#define SECRETS_CLUSTER_ID "cluster.id"
#define SECRETS_PASSWORD   "admin.password"
/* This empty file says that the cluster began with an encrypted overlay. Without it, seeds do not turn that on. */
#define SECRETS_ENCRYPTION "overlay-encrypted"

struct secrets_path {
	char text[PATH_MAX];
};
struct secrets_path secrets_path(const char *folder, const char *name);

const char *secrets_folder(const struct remote *r);
bool secrets_has(const struct remote *r, const char *name);
PK_CHECKED int secrets_require(struct remote *r, const char *name);
PK_CHECKED int secrets_load(struct remote *r, const char *name, struct pk_buf *out);
PK_CHECKED int secrets_load_line(struct remote *r, const char *name, struct pk_buf *out);
PK_CHECKED int secrets_store(struct remote *r, const char *name, const struct pk_buf *content);

/* ---- secure_folder_io.c ---- */

/* Makes the keys of a new secure cluster, and appends the first password of the user admin. */
PK_CHECKED int secure_folder_create(struct remote *r, struct pk_buf *password);
/* Saves a context for the folder with these gateways alone, and makes it the current one. */
PK_CHECKED int secure_folder_use_gateways(struct remote *r, const struct pk_strs *gateways);
PK_CHECKED int secure_folder_remove_context(struct remote *r); /* if the folder has one */
/* Adds the credentials of a secure cluster to a resolved seed. */
PK_CHECKED int secure_folder_issue(struct remote *r, json_t *seed);
/* Gives the folder of an open cluster an id and a first password, unless it has them. Returns the body of
 * POST /v1/trust/begin, owned; or NULL. */
json_t *secure_folder_convert(struct remote *r);
/* Brings the folder, if there is one, and this user's contexts of the cluster up to date with the trust
 * document. `secrets` is the answer of GET /v1/trust/secrets. */
PK_CHECKED int secure_folder_follow(struct remote *r, const json_t *trust_document,
				    const json_t *secrets);

#endif
