/*
 * discovery/lb/watchdog_io.h - notices a HAProxy that holds its ports but answers nobody.
 *
 * It asks at HAProxy's own socket once a second, and counts the seconds of this process without an answer. So
 * a pause of the whole machine does not count. A configuration without that socket is not watched.
 */
#ifndef PK_DISCOVERY_WATCHDOG_IO_H
#define PK_DISCOVERY_WATCHDOG_IO_H

#include "net/loop.h"

struct watchdog;

/* Returns owned. `folder` is HAProxy's working directory, borrowed for life. `hung` is called once, after 20 s of
 * silence. */
struct watchdog *watchdog_new(struct net_loop *l, int folder, net_call_f *hung, void *owner);
void watchdog_free(struct watchdog *w); /* NULL is allowed */
/* Returns whether the silence has lasted for 3 s. NULL gives false. */
bool watchdog_is_silent(const struct watchdog *w);

#endif
