/*
 * iam/rights.h - the two ways to write rights: roles, and DC/OS's permission strings. Pure.
 */
#ifndef PK_IAM_RIGHTS_H
#define PK_IAM_RIGHTS_H

#include "base/bytes.h"
#include "base/err.h"

#define RIGHTS_PATH_BYTES 256
#define ROLE_BYTES        (RIGHTS_PATH_BYTES + 16)

struct path_rights {
	unsigned rights; /* a set of enum right */
	char path[RIGHTS_PATH_BYTES];
};

/* Reads "operator:/shop", or "admin" for the whole cluster. The first slash is optional, and the role's case does
 * not matter. PK_EINVAL with a sentence for the user. */
PK_CHECKED int role_parse(const char *text, struct path_rights *out, struct pk_err *err);
/* Returns the owned, canonical text of what role_parse has read: "operator:/shop", "admin:/". */
char *role_format(const struct path_rights *role);

/* Reads a resource such as "dcos:secrets:default:/shop" with one of the actions create, read, update, delete and
 * full. PK_EINVAL if the pair would have no effect; the sentence says what to use instead. */
PK_CHECKED int permission_parse(const char *resource, const char *action, struct path_rights *out,
				struct pk_err *err);

#endif
