/*
 * past/past_io.h - the parts of the app that keep the past, and that find broken links.
 */
#ifndef PK_PAST_PAST_IO_H
#define PK_PAST_PAST_IO_H

#include "cause/history.h"
#include "hub/hub_io.h"

/* It records moments, and serves timestamp=, /api/past, /api/incidents and /api/compare. */
extern const struct hub_part past_part;
/* It must stand behind past_part, the links, and all parts that give containers their services. */
extern const struct hub_part observer_part;

/* Returns the history, to which a part that knows a scheduler adds the changes of services. */
struct history *past_history(const struct hub *h);

#endif
