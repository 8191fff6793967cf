/*
 * base/daemons.h - the daemons of a cluster and their ports (base/daemons.tbl). All results are static.
 */
#ifndef PK_BASE_DAEMONS_H
#define PK_BASE_DAEMONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum daemon_id {
#define DAEMON(id, ...) DAEMON_##id,
#include "base/daemons.tbl"
	DAEMON_ROWS
};
#define DAEMON_COUNT DAEMON_NODE /* the number of daemons that paddock-node can run */

enum daemon_trait {
	DAEMON_ESSENTIAL = 1 << 0,     /* its failure undoes an update or a changed setting */
	DAEMON_ON_CONTROL = 1 << 1,    /* the role worker does not run it */
	DAEMON_ON_WORKER = 1 << 2,     /* the role control does not run it */
	DAEMON_ALWAYS = 1 << 3,        /* the seed's `services` cannot leave it out */
	DAEMON_SECURE_ONLY = 1 << 4,   /* a node of an open cluster does not run it */
	DAEMON_JUDGES_ITSELF = 1 << 5, /* its health path can fail while it answers other paths */
};

struct pk_daemon {
	const char *prefix;      /* of its flags in a seed: "marathon." */
	const char *service;     /* its name in a seed and in a local cluster: "marathon" */
	const char *run_key;     /* the seed's key that switches it on or off; or NULL */
	const char *kind;        /* its name in a daemon list: "scheduler" */
	const char *certificate; /* the kind that it shows (trust/kind.h) */
	const char *program;
	const char *unit; /* without ".service" */
	const char *user; /* and group, in a secure cluster. With root, the unit decides */
	unsigned traits;
	const char *health;  /* the path that answers 200 while it works; or NULL */
	const char *report;  /* the path that tells its version and ports; or NULL */
	const char *aliases; /* further names, such as DC/OS's units, separated by spaces */
	const char *title, *description;
};
extern const struct pk_daemon pk_daemons[DAEMON_ROWS];

/* Both return NULL for an unknown name. The second takes any name of a daemon, with or without ".service". */
const struct pk_daemon *pk_daemon_of_kind(const char *kind);
const struct pk_daemon *pk_daemon_named(const char *name);

enum port_trait {
	PORT_TCP = 1 << 0,
	PORT_UDP = 1 << 1,
	PORT_OPTIONAL = 1 << 2, /* the daemon usually starts although the port is taken */
	PORT_FOR_APPS = 1 << 3, /* it leads to the users' apps, so ports.allow leaves it open */
};

struct pk_port {
	enum daemon_id daemon;
	const char *key; /* the seed's key that moves it; or NULL */
	uint16_t usual;  /* 0: it is closed unless the key is set */
	unsigned traits;
	const char *hint; /* advice for a person who finds it taken; or NULL */
};
extern const struct pk_port pk_ports[];
extern const size_t pk_port_count;

/* Returns the port at which the daemon is asked, or NULL if it listens on none. */
const struct pk_port *pk_daemon_port(const struct pk_daemon *daemon);
/* Returns whether `number` is the usual port of some daemon. */
bool pk_port_is_usual(long number);

#endif
