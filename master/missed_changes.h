/*
 * master/missed_changes.h - whether an agent has missed changes of its reservations and volumes.
 *
 * An agent that differs from an unconfirmed record is either behind it, or the store has gone back to an older state.
 * In the second case the record must not be sent: it would destroy newer volumes, and make moved ones again without
 * their data. So the record has a checksum of each total that the unconfirmed changes have replaced.
 */
#ifndef PK_MASTER_MISSED_CHANGES_H
#define PK_MASTER_MISSED_CHANGES_H

#include "master/model.h"

#define EARLIER_TOTALS_MAX 256 /* an agent whose total is not among them keeps that total */

/* Notes that the agent may still have the total `earlier`, and makes its record unconfirmed. */
void missed_changes_note(struct agent *g, const struct resources *earlier);
/* Returns whether the record is unconfirmed, and at least as new as the total that the agent reports. */
bool missed_changes_explain(const struct agent *g, const struct resources *reported);

#endif
