/*
 * cli/machines/founders_io.h - the seeds that `paddock cluster create DIR ADDRESS...` makes. Failures are in r->err.
 */
#ifndef PK_CLI_FOUNDERS_IO_H
#define PK_CLI_FOUNDERS_IO_H

#include "cli/remote_io.h"

/* Returns an owned array with a checked seed for each address among the arguments, or NULL. It writes nothing. */
json_t *founders_plan(struct remote *r);
/* Adds the keys of the key folder, writes each seed into it, and prints the next steps. */
PK_CHECKED int founders_write(struct remote *r, json_t *seeds);
/* Reads the arguments after the first, and the options of image_gather. KEY=VALUE goes into `common`, the rest into `nodes`. */
PK_CHECKED int founders_read_arguments(struct remote *r, struct pk_strs *nodes, json_t *common);

#endif
