/*
 * system/units.h - the systemd unit of each kind of daemon, and the names that DC/OS had for it. Pure.
 */
#ifndef PK_SYSTEM_UNITS_H
#define PK_SYSTEM_UNITS_H

#include "base/bytes.h"

struct system_unit {
	const char *kind; /* as in a daemon list */
	const char *id;   /* "paddock-master.service" */
	const char *title, *description;
	const char *aliases[2]; /* without ".service" */
};

/* Both return a static unit, or NULL. A name may be an alias, and may lack ".service". */
const struct system_unit *system_unit_of_kind(const char *kind);
const struct system_unit *system_unit_named(const char *name);

#endif
