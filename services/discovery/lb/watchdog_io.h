/*
 * discovery/lb/watchdog_io.h - notices a HAProxy that answers nobody, or whose timers may have stopped.
 *
 * It asks at HAProxy's own socket once a second, and counts the seconds of this process without an answer. So
 * a pause of the whole machine does not count. A configuration without that socket is not watched.
 *
 * HAProxy 2.6 takes a jump of the wall clock for elapsed time if it is busy at that moment. Its timers wrap after
 * 49 days, so a jump of 25 days or more can stop its health checks for weeks.
 */
#ifndef PK_DISCOVERY_WATCHDOG_IO_H
#define PK_DISCOVERY_WATCHDOG_IO_H

#include "net/loop.h"

struct watchdog;

struct watchdog_owner {
	void *owner;
	net_call_f *hung;         /* called once, after 20 s of silence */
	net_call_f *clock_jumped; /* by more than a day */
};

/* Returns owned. `folder` is HAProxy's working directory, borrowed for life. */
struct watchdog *watchdog_new(struct net_loop *l, int folder, const struct watchdog_owner *o);
void watchdog_free(struct watchdog *w); /* NULL is allowed */
/* Returns whether the silence has lasted for 3 s. NULL gives false. */
bool watchdog_is_silent(const struct watchdog *w);

#endif
