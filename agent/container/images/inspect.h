/*
 * container/images/inspect.h - the input and output of `paddock-pull --inspect`, which downloads no layer.
 *
 * The output has no variable and no command, because those can hold secrets:
 *
 *     pinned        the name with its present digest; absent if it must not be used
 *     volumes       the paths of VOLUME
 *     ports         those of EXPOSE, such as "80/tcp"
 *     workingDir    WORKDIR, or ""
 *     healthcheck   HEALTHCHECK with Compose's keys, and times in milliseconds; absent if there is none
 */
#ifndef PK_CONTAINER_INSPECT_H
#define PK_CONTAINER_INSPECT_H

#include "api/value.h"
#include "container/container.h"

#define INSPECT_OPTION           "--inspect"
#define INSPECT_UNREACHED_STATUS 3 /* the exit status if the registry has said neither yes nor no */
#define INSPECT_SECONDS          45 /* then SIGALRM ends the program */

/* Appends the input, which holds the agent's logins. Returns false if the agent pulls no images. */
bool inspect_write_input(const struct containerizer *z, const char *name, struct pk_buf *out);
/* Returns the owned output for an image's configuration file, which may hold anything. `pinned` may be NULL. */
json_t *inspect_describe(const json_t *file, const char *pinned);

#endif
