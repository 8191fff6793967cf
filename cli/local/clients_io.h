/*
 * cli/local/clients_io.h - the certificates of the store's clients in a cluster of `paddock up --secure`.
 *
 * Such a cluster has no paddock-node, so security/clients.json holds the members `clients` and `revoked` of a
 * trust document. Each function returns what a control machine would answer, owned; or NULL with `err` set.
 */
#ifndef PK_CLI_LOCAL_CLIENTS_IO_H
#define PK_CLI_LOCAL_CLIENTS_IO_H

#include "api/value.h"
#include "cli/cmd.h"

/* Returns whether --dir, or its default, names a secure local cluster. */
bool local_clients_available(const struct cli *cli);
json_t *local_clients_list(const struct cli *cli, struct pk_err *err);
/* `wish` has the members name, request and life_s. */
json_t *local_clients_add(const struct cli *cli, const json_t *wish, struct pk_err *err);
json_t *local_clients_revoke(const struct cli *cli, const char *name_or_id, struct pk_err *err);

#endif
