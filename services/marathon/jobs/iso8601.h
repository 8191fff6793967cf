/*
 * jobs/iso8601.h - times, offsets and periods in the forms that Chronos and Metronome take. Pure.
 *
 * Source: the grammars of Joda-Time's ISODateTimeFormat.dateTimeParser and ISOPeriodFormat.standard,
 * and of Java's ZoneOffset and TimeZone.
 */
#ifndef PK_JOBS_ISO8601_H
#define PK_JOBS_ISO8601_H

#include "base/err.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)

struct period {
	int64_t months, days, ms;
};

struct written_time {
	int64_t local_ms;  /* what the text shows, counted as if it were UTC */
	int64_t offset_ms; /* 0 if the text has none */
};

/*
 * Reads a date (2026-01-31, 2026-01, 2026, 2026-031 or 2026-W05-6), then perhaps a time of any
 * precision (T08, T08:30, T08:30:15.25, T08.5) and an offset. Returns false for a day or an hour that
 * does not exist.
 */
bool written_time_parse(struct written_time *t, const char *text);
/* Reads Z, or a sign followed by h, hh, hmm, hhmm, hhmmss, h:mm, hh:mm or hh:mm:ss. */
bool offset_parse(int64_t *offset_ms, const char *text);
bool period_parse(struct period *p, const char *text); /* "P1DT12H" */
int64_t period_ms(const struct period *p);             /* counts a month as 31 days */

#endif
