/*
 * marathon/definition/audit.h - stored definitions that today's rules would refuse.
 *
 * An earlier release may have accepted such a definition. It keeps running, and can be scaled,
 * restarted and returned to. Its faults are warnings until anything else in it changes.
 */
#ifndef PK_MARATHON_AUDIT_H
#define PK_MARATHON_AUDIT_H

#include "marathon/engine.h"

/* Names each such definition in the log. It reads a few in each turn, so a takeover does not wait. */
void audit_begin(struct marathon *m);

/*
 * If `in` repeats a stored version of c->id but for the number of instances, returns that version's
 * definition (owned) and adds the faults that it has to `f`. Otherwise returns NULL.
 */
json_t *audit_find(struct marathon *m, const json_t *in, const struct definition_context *c,
		   bool pod, struct faults *f);

#endif
