/*
 * marathon/server/probe_io.h - runs the core's health and readiness checks, each on a new connection.
 *
 * Checks beyond the limit wait in order, and their timeout begins when they do. As in Marathon,
 * certificates are not verified and redirects are not followed.
 */
#ifndef PK_MARATHON_PROBE_IO_H
#define PK_MARATHON_PROBE_IO_H

#include "marathon/marathon.h"
#include "net/loop.h"

struct prober;

typedef void prober_result_f(void *owner, const char *task_id, size_t index,
			     const struct marathon_probe_result *result);

/* Returns owned; NULL if TLS cannot be set up. */
struct prober *prober_new(struct net_loop *l, size_t running_max, prober_result_f *done,
			  void *owner, struct pk_err *err);
void prober_free(struct prober *p); /* no result follows; NULL is allowed */
void prober_add(struct prober *p, const struct marathon_probe *check); /* copies `check` */

#endif
