/*
 * executor/store_handshake.h - what the store relay says to a server before its client may speak. Pure.
 *
 *     the client's connect request ──> greeting ──> addAuth for each login, getACL ──> the client gets the greeting
 *
 * The ACL is that of the service's znode. Without that check, a program could create the znode without an ACL before
 * a restored cluster's gateway has made it, or use one that a stranger has made.
 */
#ifndef PK_EXECUTOR_STORE_HANDSHAKE_H
#define PK_EXECUTOR_STORE_HANDSHAKE_H

#include "base/opt.h"

struct store_handshake {
	const struct pk_strs *logins; /* borrowed: "user:password", the service's own first */
	struct pk_buf greeting;       /* the body of that frame; the owner releases it */
	bool is_done;
};

/* Takes the body of a server's frame, and appends whole frames for the server. PK_EAUTH or PK_EPROTO. */
PK_CHECKED int store_handshake_step(struct store_handshake *h, struct pk_bytes body,
				    struct pk_buf *requests, struct pk_err *err);

#endif
