/*
 * secrets/secrets_io.h - the gateway's secrets: DC/OS's API for people, and the routes for the scheduler.
 */
#ifndef PK_SECRETS_SECRETS_IO_H
#define PK_SECRETS_SECRETS_IO_H

#include "api/router_io.h"
#include "documents/documents_io.h"

#define SECRETS_PREFIX "/secrets/v1"

struct secrets;

struct secrets_rules {             /* copied; its pointers are borrowed for life */
	const struct trust *trust; /* or NULL */
	const char *balancers;     /* see trust/balancers_io.h */
	bool strict_sharing;       /* The rules of secrets/sharing.h hold. */
};

/* Opens the tables "secrets" and "vault". Returns owned. Borrows `documents` for life. */
struct secrets *secrets_open(struct net_loop *l, struct documents *documents,
			     const struct secrets_rules *rules);
/* Returns a sentence, borrowed, while a balancer lacks keys because the owner has chosen none, or has too many; else NULL. */
const char *secrets_trouble(const struct secrets *s);
/* Call it after the port is closed, and before documents_close. NULL is allowed. */
void secrets_close(struct secrets *s);
/* Returns the router for SECRETS_PREFIX, to which the caller attaches the logins. */
struct router *secrets_router(struct secrets *s);

#endif
