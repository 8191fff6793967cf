/*
 * packages/store_login.h - the ACL of the znode of a service that has a login to the store. Pure.
 */
#ifndef PK_PACKAGES_STORE_LOGIN_H
#define PK_PACKAGES_STORE_LOGIN_H

#include "zkproto/wire.h"

/* The treatment of an existing znode. A znode without the service's login in its ACL is foreign, unless it is adopted. */
enum store_login_mode {
	STORE_LOGIN_CHECK,
	STORE_LOGIN_ADOPT, /* tasks of a version without the login use it, and keep their rights */
	STORE_LOGIN_CLOSE, /* those tasks are gone, so only the service and the gateway keep rights */
};

enum store_login_verdict { STORE_LOGIN_READY, STORE_LOGIN_WRITE, STORE_LOGIN_FOREIGN };

struct store_login_facts {
	const char *digest; /* the login's id in an ACL */
	enum store_login_mode mode;
	bool is_secure; /* else the gateway has no identity, and the znode stays open */
	const struct zk_acls *present; /* NULL: the znode is missing */
};

/* For STORE_LOGIN_WRITE, *wanted is the ACL. It borrows `memory`, which must be empty. */
enum store_login_verdict store_login_judge(const struct store_login_facts *f, struct pk_buf *memory,
					   struct zk_acls *wanted);

#endif
