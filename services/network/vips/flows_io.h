/*
 * vips/flows_io.h - the kernel's table of tracked connections.
 *
 * A rule decides only where a flow's first packet goes. A UDP flow would therefore stay with a backend that has
 * left, and a flow that began before its VIP existed would never reach one. A sweep deletes such flows.
 */
#ifndef PK_VIPS_FLOWS_IO_H
#define PK_VIPS_FLOWS_IO_H

#include "vips/drain.h"

/* Passes each IPv4 flow to sweep_judge, and deletes those that it condemns. It blocks, so it must not run on
 * the loop. */
PK_CHECKED int flows_sweep(struct sweep *s, struct pk_err *err);
/* Appends the TCP backends (struct endpoint) that were called in the last second, but have accepted no call. It
 * appends none if the kernel lacks the table. It blocks, and may run on any thread. */
void flows_list_unanswered(struct pk_buf *out);

#endif
