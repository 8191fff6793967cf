/*
 * jobs/cron.h - cron lines as Metronome reads them: which days and minutes a line names. Pure.
 *
 *     minute  hour  day  month  weekday  [year]          or @hourly, @daily, @weekly, ...
 *
 * Each field is a list of values, ranges and steps. A range may wrap around, as in fri-mon.
 * The day may also be L (the last), L-3 (three days before it), LW (the last working day) or 15W (the
 * working day nearest to the 15th). The weekday may also be 5L (the last Friday) or 1#2 (the second
 * Monday). Unlike in crontab(5), the day and the weekday must both match.
 */
#ifndef PK_JOBS_CRON_H
#define PK_JOBS_CRON_H

#include <time.h>

#include "base/err.h"

#define CRON_YEAR_FIRST 1970
#define CRON_YEAR_LAST  2199

struct cron_set { /* a bit for each value; years count from CRON_YEAR_FIRST */
	uint64_t bits[4];
};

struct cron {
	struct cron_set minutes, hours, days, months, weekdays, years;
	struct cron_set days_before_last;  /* L is 0, L-3 is 3 */
	struct cron_set near_days;         /* 15W is 15, LW is 0 */
	struct cron_set numbered_weekdays; /* 1#2 is 2 * 7 + 1, 5L is 5 */
	bool has_years;
	bool restricts_both_days; /* neither the day nor the weekday begins with * or ? */
	bool extended;            /* the line goes beyond the grammar of crontab(5) */
};

/* Parses a line. Returns PK_EINVAL with a text that names the faulty field. */
PK_CHECKED int cron_parse(struct cron *c, const char *line, struct pk_err *err);
void cron_allow_any_day(struct cron *c); /* as if the day of the month were "*" */

bool cron_has_month(const struct cron *c, const struct tm *date); /* in the date's year */
bool cron_has_date(const struct cron *c, const struct tm *date);
bool cron_has_time(const struct cron *c, int hour, int minute);
bool cron_has_every_hour(const struct cron *c);

#endif
