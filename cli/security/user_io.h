/*
 * cli/security/user_io.h - what the commands of `paddock user` share. Failures are as in cli/remote_io.h.
 */
#ifndef PK_CLI_USER_IO_H
#define PK_CLI_USER_IO_H

#include "cli/gateway_io.h"
#include "cli/local/cluster_io.h"

/* Sends a request to /acs/api/v1/COLLECTION, or with `name` (may be NULL) to one of its members. */
PK_CHECKED int user_ask(struct remote *r, const char *method, const char *collection,
			const char *name, const json_t *body, json_t **answer);
/* Returns an owned array of the words from `first` on. Commas separate words too. */
json_t *user_words(const struct pk_strs *words, size_t first);
/* Sets a member of the body to a text, unless that is NULL. */
void user_set_text(json_t *body, const char *member, const char *text);
/* Sets a member of the body to the text of a file, unless `path` is NULL. */
PK_CHECKED int user_set_file(struct remote *r, json_t *body, const char *member, const char *path);
/* Sets a member of the body to a password, as password_read gets it. */
PK_CHECKED int user_set_password(struct remote *r, json_t *body, const char *member,
				 const char *file, const char *what, bool repeat);
/* Appends roles as people write them: "admin", "operator:/shop". */
void user_add_roles(const json_t *roles, struct pk_buf *out);

/* Creates the user admin in a secure local cluster that has no user, and appends its password. */
PK_CHECKED int user_first_admin(const struct cli *cli, const struct cluster *c, struct net_loop *l,
				int64_t timeout_ms, struct pk_buf *password, struct pk_err *err);

#endif
