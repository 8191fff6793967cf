/*
 * agent/volumes/fullness_io.h - how full each persistent volume is.
 *
 * One helper at a time walks one volume. A volume that takes long is measured less often.
 */
#ifndef PK_AGENT_FULLNESS_IO_H
#define PK_AGENT_FULLNESS_IO_H

#include "agent/volumes/table_io.h"

struct fullness;

struct fullness *fullness_new(struct agent_server *s); /* returns owned */
void fullness_free(struct fullness *f);
void fullness_forget(struct fullness *f,
		     const struct volume *v); /* the volume is about to be freed */

route_f fullness_route;
void fullness_expose(struct agent_server *s,
		     struct pk_buf *out); /* appends Prometheus's families */

#endif
