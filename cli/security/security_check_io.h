/*
 * cli/security/security_check_io.h - the parts of paddock security check that read the flags of daemons, and try the store.
 */
#ifndef PK_CLI_SECURITY_CHECK_IO_H
#define PK_CLI_SECURITY_CHECK_IO_H

#include "cli/remote_io.h"

/* security_flags_io.c: adds the flags to each daemon of the gateway's list, for cli/security/security_teams.h. Appends a
 * sentence to `notes` for each daemon whose flags could not be read, and returns false then. */
bool security_read_flags(struct remote *r, json_t *daemon_list, json_t *notes);

/*
 * security_store_io.c: opens a session without a login at "HOST:PORT", and adds a text such as "read /mesos/records" to the
 * array `open` for each thing that it may do to Paddock's own nodes. Changes nothing. `tls` may be NULL. Runs the loop.
 * Returns false if the server did not answer every question.
 */
bool security_store_ask(struct net_loop *l, const char *server, struct net_tls *tls,
			int64_t timeout_ms, json_t *open);

#endif
