/*
 * cli/status/diagnose_io.h - why there is no session: asks the servers once more, for a person, and tells
 * a mistake in the command line from servers that are not there (yet).
 */
#ifndef PK_CLI_DIAGNOSE_IO_H
#define PK_CLI_DIAGNOSE_IO_H

#include "cli/cmd.h"
#include "cli/status/health_io.h"

#define DIAGNOSE_MS 1000 /* the longest that diagnose takes */

struct diagnosis {
	bool mistake;   /* the options for TLS do not fit a server, which `text` names */
	bool is_final;  /* they fit no server, so waiting does not help */
	char text[400]; /* one sentence */
};

/* Probes the servers and fills *out. h->servers[..count] must have host and port. tls is what the
 * options gave, NULL without --tls. */
void diagnose(const struct cli *c, const struct health *h, struct net_loop *l, struct net_tls *tls,
	      struct diagnosis *out);

#endif
