/*
 * cli/compose/compose.h - reads Compose files as `docker compose config` does.
 */
#ifndef PK_CLI_COMPOSE_H
#define PK_CLI_COMPOSE_H

#include "cli/compose/source.h"

#define COMPOSE_EXTENDS_MAX  16  /* services in a chain of `extends` */
#define COMPOSE_INCLUDES_MAX 200 /* files that `include` reads */
#define COMPOSE_UNNAMED                                                                            \
	"@unnamed" /* true in the long form if only its directory names the project */

/*
 * Returns the owned long form (keys.h) of the files, each merged over those before it. Variables, `extends`, `include`, env files
 * and profiles are applied. The result has a `name`, and its `depends_on` name only services that it has.
 */
json_t *compose_read(struct project *p, struct source *files, size_t count);

#endif
