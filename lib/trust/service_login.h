/*
 * trust/service_login.h - how the gateway tells the store of a package's login.
 *
 * The service /shop/db has the znode /dcos-service-shop__db, and the digest user dcos-service-shop__db. The gateway
 * registers it by a znode of that name below SERVICE_LOGINS, whose data is the login's id in an ACL.
 */
#ifndef PK_TRUST_SERVICE_LOGIN_H
#define PK_TRUST_SERVICE_LOGIN_H

#include "base/bytes.h"
#include "base/err.h"

#define SERVICE_ZNODE_PREFIX "/dcos-service-"
#define SERVICE_LOGINS       "/paddock/store-logins"

/* Appends the id that "user:password" has in an ACL: the user, a colon, and the SHA-1 of the login in base64. */
PK_CHECKED int service_login_id(const char *login, struct pk_buf *out, struct pk_err *err);

#endif
