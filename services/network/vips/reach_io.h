/*
 * vips/reach_io.h - makes the probes that vips/reach.h asks for.
 */
#ifndef PK_VIPS_REACH_IO_H
#define PK_VIPS_REACH_IO_H

#include "net/loop.h"
#include "vips/reach.h"

struct prober;

/* Returns owned, and borrows `reach` for life. `changed` is called when reach->unreachable has changed. */
struct prober *prober_new(struct net_loop *l, struct reach *reach, net_call_f *changed,
			  void *owner);
void prober_free(struct prober *p); /* NULL is allowed */

#endif
