/*
 * store/guard.h - applies the zones of trust/zones.h to a client's request. Pure.
 */
#ifndef PK_STORE_GUARD_H
#define PK_STORE_GUARD_H

#include "trust/zones.h"

/* Returns the path of a request, borrowed. Every request that names a path begins with it. */
struct pk_bytes guard_path_of(struct pk_bytes body);
/* Returns whether a client of that kind may send this request.
 */
bool guard_allows(enum trust_kind kind, int32_t opcode, struct pk_bytes body);
/* Returns whether a write can make the tree larger only inside the daemons' own paths. */
bool guard_grows_only_zones(int32_t opcode, struct pk_bytes body);
/* Rewrites the answer to a getACL request, which begins at `at` in `reply`: if the stored ACL is open to
 * all and the path has a zone, the client is shown the zone's rules as an x509 ACL. */
void guard_show_acl(struct pk_bytes request, struct pk_buf *reply, size_t at);

#endif
