/*
 * gateway/migrations_io.h - the prefix /migrate/, which leads to the `zk-migrate serve` of --migrate.
 *
 * zk-migrate knows no users of the cluster. The gateway therefore checks the caller's role and writes the audit record
 * itself, and then sends the token of --migrate_token.
 */
#ifndef PK_GATEWAY_MIGRATIONS_IO_H
#define PK_GATEWAY_MIGRATIONS_IO_H

#include "gateway/gateway_io.h"
#include "survey/daemon_query_io.h"

#define MIGRATIONS_PREFIX "/migrate"

/* Reads the two flags. Call migrations_close also after a failure. */
PK_CHECKED int migrations_open(struct gateway *g, struct pk_err *err);
void migrations_close(struct gateway *g); /* call it after net_http_close */

route_f migrations_pass; /* its owner is the struct gateway */

/* Fills in the host, the port and TLS, which are borrowed for life. Returns false without --migrate. */
bool migrations_aim(const struct gateway *g, struct daemon_query *q);
/* Returns the value of the field Authorization, borrowed for life; or NULL without a token. */
const char *migrations_authorization(const struct gateway *g);

#endif
