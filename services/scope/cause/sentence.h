/*
 * cause/sentence.h - incidents and changes in words. Pure. Each function appends.
 */
#ifndef PK_CAUSE_SENTENCE_H
#define PK_CAUSE_SENTENCE_H

#include "api/caller.h"
#include "api/value.h"

#define ZONE_MINUTES_MAX (16 * 60)

/* The reader's place in time. An incident that ended before `time_ms` is told in the past tense. */
struct viewpoint {
	int64_t time_ms;
	bool has_zone;               /* without it, clock times are followed by "UTC" */
	int zone_minutes;            /* east of UTC */
	const struct caller *caller; /* borrowed; NULL sees every incident */
};

/* "payments went to version 18", without a full stop. */
void sentence_change(const json_t *change, struct pk_buf *out);
/* "checkout cannot reach payments." */
void sentence_headline(const json_t *incident, const struct viewpoint *v, struct pk_buf *out);
/* "Refused since 02:43, when payments went to version 18: it listens on port 9443 now, and checkout still calls 8443." */
void sentence_detail(const json_t *incident, const struct viewpoint *v, struct pk_buf *out);

#endif
