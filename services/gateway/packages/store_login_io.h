/*
 * packages/store_login_io.h - gives a service its znode, and registers its login (trust/service_login.h).
 *
 * The login is the service's generated secret ID-store-login, "user:password". That secret is the only record, so a
 * backup needs nothing else: each gateway makes what the store lacks for such a secret.
 */
#ifndef PK_PACKAGES_STORE_LOGIN_IO_H
#define PK_PACKAGES_STORE_LOGIN_IO_H

#include "packages/operation_io.h"
#include "packages/store_login.h"

struct store_login;

/* Returns owned; free it also after `done`. The failures are PK_EEXIST (the znode is foreign), PK_EINVAL (the secret
 * is no such login), PK_ETIMEDOUT and PK_EIO. */
struct store_login *store_login_provide(const struct packages *p, const char *id,
					enum store_login_mode mode, documents_done_f *done,
					void *owner);
/* Returns, after a success, whether anybody may still write the znode of a secure cluster. */
bool store_login_is_open(const struct store_login *l);
void store_login_free(struct store_login *l); /* NULL is allowed */

struct store_logins;

/* Begins to provide for all such secrets. Returns owned, and borrows `p` for life. */
struct store_logins *store_logins_open(const struct packages *p);
void store_logins_close(struct store_logins *all);

#endif
