#include "jobs/schedule.h"

#include <stdlib.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "base/opt.h"

#define SEARCH_YEARS 41 /* February 29 on a given weekday can be 40 years away */

/* ---- local time: what the zone's clocks show, counted as if it were UTC ---- */

static int64_t offset_at(struct zone z, int64_t at_ms)
{
	int64_t offset_ms;

	return z.offset(z.name, at_ms, &offset_ms) ? offset_ms : 0;
}

static int64_t to_local(struct zone z, int64_t at_ms)
{
	return at_ms + offset_at(z, at_ms);
}

static int64_t from_local(struct zone z, int64_t local_ms)
{
	int64_t by_old = local_ms - offset_at(z, local_ms - DAY_MS);
	int64_t by_new = local_ms - offset_at(z, local_ms + DAY_MS);

	return to_local(z, by_old) != local_ms && to_local(z, by_new) == local_ms ? by_new : by_old;
}

static struct tm calendar(int64_t local_ms)
{
	time_t seconds = local_ms / 1000;
	struct tm t = { 0 };

	gmtime_r(&seconds, &t);
	return t;
}

/* ---- cron ---- */

static bool is_due_time(const struct schedule *s, int64_t local_ms)
{
	return cron_has_time(&s->cron, (int)(local_ms / HOUR_MS % 24),
			     (int)(local_ms / MINUTE_MS % 60));
}

/* Returns the first day from `day` on that the line names, or -1. Days count from 1970. */
static int64_t next_day(const struct cron *c, int64_t day)
{
	struct tm date = calendar(day * DAY_MS);
	int last_year = c->has_years ? CRON_YEAR_LAST - 1900 : date.tm_year + SEARCH_YEARS;

	while (date.tm_year <= last_year && !cron_has_date(c, &date)) {
		day += cron_has_month(c, &date) || date.tm_mday >= 28 ? 1 : 29 - date.tm_mday;
		date = calendar(day * DAY_MS);
	}
	return date.tm_year <= last_year ? day : -1;
}

static int64_t next_by_calendar(const struct schedule *s, int64_t after_ms)
{
	/* A time that the clocks have just skipped may still be ahead. */
	int64_t from = to_local(s->zone, after_ms) - 2 * HOUR_MS;

	for (int64_t day = from / DAY_MS; (day = next_day(&s->cron, day)) >= 0; day++) {
		for (int64_t local = day * DAY_MS; local < (day + 1) * DAY_MS; local += MINUTE_MS)
			if (local >= from && is_due_time(s, local) &&
			    from_local(s->zone, local) > after_ms)
				return from_local(s->zone, local);
	}
	return SCHEDULE_NEVER;
}

static int64_t next_cron(const struct schedule *s, int64_t after_ms)
{
	for (int64_t minute = 1; cron_has_every_hour(&s->cron) && minute <= 60; minute++) {
		int64_t at = (after_ms / MINUTE_MS + minute) * MINUTE_MS;
		int64_t local = to_local(s->zone, at);
		struct tm date = calendar(local);

		if (is_due_time(s, local) && cron_has_date(&s->cron, &date))
			return at;
	}
	return next_by_calendar(s, after_ms);
}

static int parse_cron(struct schedule *s, const char *text, struct pk_err *err)
{
	int rc = cron_parse(&s->cron, text, err);

	if (rc != 0)
		return rc;
	s->is_cron = true;
	s->extended = s->cron.extended;
	if (next_day(&s->cron, 0) < 0) {
		s->objection = "it is never due: none of these months has such a day";
		/* The line was accepted for its weekdays, and keeps them. */
		if (s->cron.restricts_both_days)
			cron_allow_any_day(&s->cron);
	} else if (s->cron.restricts_both_days) {
		s->correction = "the day of the month and the weekday must now both match, as in "
				"Metronome; use two schedules to run on either";
	}
	return 0;
}

/* ---- ISO 8601 ---- */

/* The first rules were those of stamp_parse, which moves a day such as February 30 into March. */
static bool read_start_by_first_rules(struct written_time *t, const char *text)
{
	int64_t at_ms = stamp_parse(text);

	if (at_ms == 0 && strncmp(text, "1970-01-01T", strlen("1970-01-01T")) != 0)
		return false;
	size_t date_len = strcspn(text, "T");
	char *local = pk_strndup(text, date_len + strcspn(text + date_len, "Z+-"));

	t->local_ms = stamp_parse(local);
	t->offset_ms = t->local_ms - at_ms;
	free(local);
	return true;
}

/* As in Chronos, a zone that is named wins over the offset in the text. */
static bool read_start(struct schedule *s, const char *text)
{
	struct written_time t;

	if (!written_time_parse(&t, text)) {
		if (!read_start_by_first_rules(&t, text))
			return false;
		s->objection = "its start names a day or a time that does not exist";
	}
	s->extended = stamp_parse(text) <= 0;
	if (*s->zone.name != 0) {
		s->start_ms = from_local(s->zone, t.local_ms);
	} else {
		s->start_ms = t.local_ms - t.offset_ms;
		s->start_offset_ms = t.offset_ms;
	}
	return true;
}

static int parse_interval(struct schedule *s, char *text, int64_t now_ms, struct pk_err *err)
{
	char *count = strsep(&text, "/") + strlen("R"), *start = strsep(&text, "/");

	if (text == NULL || count[strspn(count, "0123456789")] != 0)
		return pk_err_set(
			err, PK_EINVAL,
			"write R[count]/[start]/period, such as R/2026-01-01T00:00:00Z/PT1H");
	if (*count != 0)
		s->repetitions = strtoll(count, NULL, 10);
	s->start_ms = now_ms;
	if (*start != 0 && !read_start(s, start))
		return pk_err_set(err, PK_EINVAL,
				  "'%.40s' is not a time such as 2026-01-01T00:00:00Z", start);
	if (!period_parse(&s->period, text) || period_ms(&s->period) < 1000)
		return pk_err_set(
			err, PK_EINVAL,
			"'%.40s' is not a period of a second or more, such as PT10M or P1D", text);
	s->extended |= strpbrk(text, "pymwdths,") != NULL;
	if (s->period.months > 0 &&
	    calendar(s->start_ms).tm_mday != calendar(s->start_ms + s->start_offset_ms).tm_mday)
		s->correction = "months now count from the day that its start shows, not from that "
				"day in UTC";
	return 0;
}

/* January 31 and one month is the last day of February. */
static int64_t add_months(int64_t local_ms, int64_t months)
{
	struct tm t = calendar(local_ms);
	int day = t.tm_mday;

	t.tm_mon += (int)months;
	int64_t moved_ms = timegm(&t) * 1000 + local_ms % 1000;
	return t.tm_mday == day ? moved_ms : moved_ms - t.tm_mday * DAY_MS;
}

static int64_t occurrence(const struct schedule *s, int64_t n)
{
	const struct period *p = &s->period;

	if (p->months == 0 && p->days == 0)
		return s->start_ms + n * p->ms;
	int64_t first_ms = to_local(s->zone, s->start_ms) + s->start_offset_ms;
	int64_t local_ms = add_months(first_ms, n * p->months) + n * p->days * DAY_MS;

	return from_local(s->zone, local_ms) - s->start_offset_ms + n * p->ms;
}

int64_t schedule_next(const struct schedule *s, int64_t after_ms)
{
	if (s->is_cron)
		return next_cron(s, after_ms);
	int64_t n = after_ms > s->start_ms ? (after_ms - s->start_ms) / period_ms(&s->period) : 0;
	while (occurrence(s, n) <= after_ms)
		n++;
	return occurrence(s, n);
}

int schedule_parse_stored(struct schedule *s, const char *text, struct zone zone, int64_t since_ms,
			  struct pk_err *err)
{
	struct pk_strs words = pk_strs_split(text, " \t");

	*s = (struct schedule){ .zone = zone, .repetitions = -1 };
	int rc = words.count == 1 && words.items[0][0] == 'R'
			 ? parse_interval(s, words.items[0], since_ms, err)
			 : parse_cron(s, text, err);

	pk_strs_release(&words);
	if (s->correction == NULL && strncmp(zone.name, "right/", strlen("right/")) == 0)
		s->correction = "its zone no longer adds leap seconds to the time";
	return rc;
}

int schedule_parse(struct schedule *s, const char *text, struct zone zone, int64_t now_ms,
		   struct pk_err *err)
{
	int rc = schedule_parse_stored(s, text, zone, now_ms, err);

	return rc == 0 && s->objection != NULL ? pk_err_set(err, PK_EINVAL, "%s", s->objection)
					       : rc;
}
