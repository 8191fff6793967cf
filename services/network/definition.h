/*
 * network/definition.h - the file that tells this machine's agents how a container joins the overlay. Pure.
 *
 * It is a CNI configuration with two more members, which container/published.h reads. `dockerNetwork` is
 * the body of the Docker Engine's POST /networks/create. `unavailable` stands alone, and says why no
 * container can join. Both containerizers use one bridge. CNI hands out the lower half of the subnet, and
 * the Engine the upper half.
 */
#ifndef PK_NETWORK_DEFINITION_H
#define PK_NETWORK_DEFINITION_H

#include "network/kernel.h"

#define RUN_DIR         "/run/paddock-net"
#define DEFINITION_DIR  RUN_DIR "/networks"
#define DEFINITION_FILE DEFINITION_DIR "/" OVERLAY_NAME ".conf"

/* Both append the file's text. */
void definition_write(const struct lease *self, struct pk_buf *out);
void definition_write_unavailable(const char *reason, struct pk_buf *out);

#endif
