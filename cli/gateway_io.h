/*
 * cli/gateway_io.h - commands that reach a cluster through its gateway.
 *
 * The gateway meant is the first that is named:
 *
 *     --gateway    --context    --dir    $PADDOCK_GATEWAY    $PADDOCK_CONTEXT    $PADDOCK_DIR
 *     the cluster in the default folder    the current context    this machine's cluster (for root)
 *
 * --login and $PADDOCK_LOGIN take the place of a context's token or certificate. Failures are as in
 * cli/remote_io.h.
 */
#ifndef PK_CLI_GATEWAY_IO_H
#define PK_CLI_GATEWAY_IO_H

#include "cli/remote_io.h"

/* Sends the request to one of the gateways, as remote_ask_any does. The target has the whole path. */
PK_CHECKED int remote_gateway(struct remote *r, const struct request *q, json_t **answer);
/* Fills r->gateways and prepares TLS, for a caller that opens a stream with remote_connect. */
PK_CHECKED int gateway_find(struct remote *r);

/* Sends all further requests, also those for masters, schedulers and agents, to the context's gateways.
 * Takes *c, also on failure. */
PK_CHECKED int gateway_use_context(struct remote *r, struct context *c);
/* Uses the gateway or context that a flag or variable names. Returns 1 if so, 0 if none is named. */
PK_CHECKED int gateway_use_named(struct remote *r);
/* Uses the current context, or else this machine's cluster. Returns 1 if so, 0 if there is neither. */
PK_CHECKED int gateway_use_saved(struct remote *r);
/* Fetches the addresses of all gateways and the present authorities, and saves r->context. */
PK_CHECKED int gateway_refresh(struct remote *r);
/* Tells the user if a local cluster comes before the context of this name. */
void gateway_warn_of_local_cluster(const char *name);
/* Makes the first of several gateways that answers the current one, so that a hung machine costs no timeout. It does
 * nothing if one is current already. If none answers, the next request tells why. */
void gateway_choose(struct remote *r);

#endif
