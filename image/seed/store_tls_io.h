/*
 * seed/store_tls_io.h - checks of the store's TLS keys that need more than one key's value.
 */
#ifndef PK_SEED_STORE_TLS_IO_H
#define PK_SEED_STORE_TLS_IO_H

#include "seed/seed.h"

/* Refuses the keys of a seed or a change that a secure store would ignore or not start with. PK_EINVAL. */
PK_CHECKED int seed_store_check_keys(const json_t *keys, struct pk_err *err);
/* Loads the client port's files that lie in the seed, as the store will. A first seed has no rollback. */
PK_CHECKED int seed_store_check_files(const json_t *seed, struct pk_err *err);

/* Returns whether a certificate of the cluster may carry this host name or address. */
bool seed_name_is_certifiable(const char *name);

#endif
