/*
 * jobs/schedule.h - when a job is due: a cron line or an ISO 8601 repeating interval, in a time zone.
 *
 *     30 2 * * mon-fri                minute, hour, day, month, weekday; see jobs/cron.h
 *     R5/2026-01-01T02:30:00Z/P1D     five times (R: for ever), from then (empty: now), daily
 *
 * Where clocks change, a fixed time of day is due once: the first time if it occurs twice, and by the
 * old clock if it is skipped. Lines for every hour, and the hours, minutes and seconds of a period,
 * follow elapsed time. Times are in milliseconds since 1970.
 */
#ifndef PK_JOBS_SCHEDULE_H
#define PK_JOBS_SCHEDULE_H

#include "jobs/cron.h"
#include "jobs/iso8601.h"

#define SCHEDULE_NEVER INT64_MAX

/* Sets how far the zone's clocks are ahead of UTC at that time. Returns false if the zone does not
 * exist. */
typedef bool zone_offset_f(const char *name, int64_t at_ms, int64_t *offset_ms);

struct zone {
	const char *name; /* borrowed */
	zone_offset_f *offset;
};

struct schedule {
	struct zone zone;
	int64_t repetitions; /* -1: no limit; counting them is the caller's task */
	bool is_cron;
	struct cron cron;
	int64_t start_ms;
	int64_t start_offset_ms; /* as written; it stands for the zone if none is named */
	struct period period;
	/* For stored schedules, which were accepted under the rules of their time: */
	const char *objection; /* why a new definition may not have this schedule, or NULL */
	const char
		*correction; /* how its meaning differs from that under the first rules, or NULL */
	bool extended;       /* a scheduler that knows only the first rules cannot read it */
};

/* Parses a new schedule. Returns PK_EINVAL with the reason if it is wrong. A line that names no
 * existing day is wrong. */
PK_CHECKED int schedule_parse(struct schedule *s, const char *text, struct zone zone,
			      int64_t now_ms, struct pk_err *err);
/* Parses a schedule that was once accepted. It may have an objection, and still runs. */
PK_CHECKED int schedule_parse_stored(struct schedule *s, const char *text, struct zone zone,
				     int64_t since_ms, struct pk_err *err);
/* Returns the first due time after `after_ms`, or SCHEDULE_NEVER. */
int64_t schedule_next(const struct schedule *s, int64_t after_ms);

#endif
