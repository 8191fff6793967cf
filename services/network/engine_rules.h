/*
 * network/engine_rules.h - the Docker Engine's standing rules in iptables. Pure.
 *
 * The Engine writes them only when it starts. After a reload of the firewall has flushed them, its containers cannot
 * connect out, and it cannot publish a port. The rules of single containers are not kept, because a container may have
 * ended; the Engine's proxy serves their ports.
 */
#ifndef PK_NETWORK_ENGINE_RULES_H
#define PK_NETWORK_ENGINE_RULES_H

#include "base/opt.h"

struct engine_rules { /* zero at first */
	struct engine_table {
		struct pk_strs lines; /* of the last listing that had the Engine's chains */
		bool was_missing;
	} filter, nat;
};

/* Takes the output of iptables-save. If a table lacks the Engine's chains for the second time in a row, which it does not
 * while an Engine starts, this appends the input for `iptables-restore --noflush`. */
void engine_rules_plan(struct engine_rules *known, const char *listing, struct pk_buf *out);
void engine_rules_release(struct engine_rules *known); /* makes it zero again */

#endif
