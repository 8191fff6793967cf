/* zkproto/client_audit.h - for programs that test a server: its faults that the client hides by connecting again. */
#ifndef PK_ZKPROTO_CLIENT_AUDIT_H
#define PK_ZKPROTO_CLIENT_AUDIT_H

#include "zkproto/client.h"

/* Returns whether the client gave up its last connection because a reply did not belong to its oldest request. */
bool zkc_saw_reply_out_of_order(const struct zkc *c);

#endif
