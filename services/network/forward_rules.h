/*
 * network/forward_rules.h - the iptables rules that let the overlay's packets through the chain FORWARD. Pure.
 *
 * The Docker Engine and many firewalls drop forwarded packets there, and no verdict in a table of our own
 * can undo another table's drop. The rules only accept, so our own tables still decide who may pass.
 */
#ifndef PK_NETWORK_FORWARD_RULES_H
#define PK_NETWORK_FORWARD_RULES_H

#include "base/bytes.h"

/*
 * Takes the output of `iptables -S`, and appends the input for `iptables-restore --noflush` that adds the
 * missing rules. It appends nothing if none is missing, or if FORWARD drops nothing. With an Engine the
 * rules go to the end of DOCKER-USER, so they follow the administrator's and precede the Engine's.
 */
void forward_rules_plan(const char *listing, struct pk_buf *out);
/* Takes the same listing, and appends the input that deletes those rules from both chains, if it has any. */
void forward_rules_plan_removal(const char *listing, struct pk_buf *out);

#endif
