/*
 * node/daemons.h - the daemons that a node can run, in the order of their start.
 */
#ifndef PK_NODE_DAEMONS_H
#define PK_NODE_DAEMONS_H

#include "seed/seed.h"

/* Has a security directory for each kind. Each belongs to root and to the group of the daemon's user. */
#define DAEMONS_SECURITY_DIR "/var/lib/paddock/security"

struct daemon {
	const char *service; /* its name in the seed */
	const char *kind;    /* its name in certificates, and that of its security directory */
	const char *unit;
	const char *program;
	const char *
		user; /* in a secure cluster; its group has the same name. With root, the unit decides */
};

enum daemon_id {
	DAEMON_STORE,
	DAEMON_MASTER,
	DAEMON_MARATHON,
	DAEMON_AGENT,
	DAEMON_GATEWAY,
	DAEMON_DNS,
	DAEMON_LB,
	DAEMON_LOGS,
	DAEMON_SCOPE,
	DAEMON_PROBE,
	DAEMON_NETWORK,
	DAEMON_COUNT
};
extern const struct daemon daemons[DAEMON_COUNT];

/* Returns whether a node with this seed runs the daemon. Gateway and map need a secure node. The balancer
 * also depends on the other nodes: see node/placement.h. */
bool daemon_runs(enum daemon_id id, const json_t *seed, bool secure);

#endif
