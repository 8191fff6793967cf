/*
 * executor/store_relay_io.h - ports on loopback that lead a task to the store, with TLS and its service's login.
 *
 * Many programs have no setting for either. A task asks for the relay by the variable PADDOCK_STORE_LOGIN, and finds
 * its ports in PADDOCK_STORE_RELAY. Each connection reads the agent's security directory anew, so the task follows a
 * new authority and new control machines. The relay never shows the agent's certificate.
 */
#ifndef PK_EXECUTOR_STORE_RELAY_IO_H
#define PK_EXECUTOR_STORE_RELAY_IO_H

#include "net/loop.h"

struct store_relay;

/* Sets *out to an owned relay, also after a failure, or to NULL if the container's command asks for none. */
PK_CHECKED int store_relay_open(struct store_relay **out, struct net_loop *loop,
				const char *container_dir, struct pk_err *err);
/* Returns "PADDOCK_STORE_RELAY=...", borrowed. NULL gives NULL. */
const char *store_relay_variable(struct store_relay *r);
void store_relay_close(struct store_relay *r); /* NULL is allowed */

#endif
