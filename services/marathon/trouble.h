/*
 * marathon/trouble.h - the verdict on each app and pod that needs a person: GET /v2/verdicts.
 *
 * A service is failing while its tasks keep ending, also when all of them run at this moment. Its streak counts the
 * ends of the present configuration. The streak is over when the service has been complete for a calm time.
 */
#ifndef PK_MARATHON_TROUBLE_H
#define PK_MARATHON_TROUBLE_H

#include "marathon/model.h"

#define TROUBLE_CALM_MS    300000 /* or twice the mean time between the ends, if that is longer */
#define TROUBLE_STREAK_MS  900000 /* so long after the backoff, an end begins a new streak */
#define TROUBLE_WAITING_MS 3000   /* an instance without an offer for so long waits */
#define TROUBLE_UNREADY_MS 60000  /* a task that runs for so long should be ready */
#define TROUBLE_STALLED_MS 300000 /* a step of a deployment that takes longer has stalled */

/* Counts the end of a task that nobody has asked for. The caller stores the service. */
void trouble_note_end(struct marathon *m, const struct instance *i, Mesos__TaskState state);
/* These two write and read the member `streak` of a service's record. */
void trouble_record_streak(struct pk_json *j, const struct service *s);
void trouble_recover_streak(struct service *s, const json_t *record);

#endif
