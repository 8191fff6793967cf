/*
 * discovery/lb/acme_client_io.h - runs dehydrated, the ACME client, in a folder that exists only for that run.
 *
 * The client does not answer challenges. HAProxy does that on every balancer, from the account's thumbprint.
 */
#ifndef PK_DISCOVERY_ACME_CLIENT_IO_H
#define PK_DISCOVERY_ACME_CLIENT_IO_H

#include "discovery/lb/lb_config.h"
#include "net/loop.h"

#define ACME_CLIENT_TIMEOUT_MS 240000

struct acme_client;

/* Is called once, from the loop. Either `pem` has the result, or `failure` is not NULL. Both are borrowed. */
typedef void acme_client_done_f(void *owner, struct pk_bytes pem, const char *failure);

/* Returns owned. Borrows `cfg` for life. */
struct acme_client *acme_client_new(struct net_loop *l, const struct lb_config *cfg,
				    acme_client_done_f *done, void *owner);
void acme_client_free(struct acme_client *c); /* ends a run; NULL is allowed */

/* Start one run at a time. The first gives a new key for an account, and the second a chain with its key. */
void acme_client_make_key(struct acme_client *c);
void acme_client_order(struct acme_client *c, const char *host, struct pk_bytes account_key);

#endif
