/*
 * cli/machines/recovery_key_io.h - copies of the keys that open appliances' data partitions when their TPMs refuse to.
 */
#ifndef PK_CLI_RECOVERY_KEY_IO_H
#define PK_CLI_RECOVERY_KEY_IO_H

#include "cli/remote_io.h"

/* If the node's status offers a key that the key folder lacks, saves it there as recovery-NAME.N.key, with the first free
 * N. No file is replaced, because an earlier disk may still need its key. A failure is only noted. */
void recovery_key_save(struct remote *r, const char *node, const json_t *status);

#endif
