#include "jobs/cron.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/opt.h"

enum { SUNDAY = 0, SATURDAY = 6, WEEK = 7 };
enum { MINUTE, HOUR, DAY, MONTH, WEEKDAY, YEAR, FIELDS };

static const struct field {
	const char *name;
	int least, most;
	const char *words; /* three letters for each value from `least` on */
	const char *more;  /* other forms, for the error message */
} fields[FIELDS] = {
	{ "minute", 0, 59, "", "" },
	{ "hour", 0, 23, "", "" },
	{ "day of the month", 1, 31, "", ", or L, L-3, LW, 15W" },
	{ "month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec", "" },
	{ "day of the week", 0, 7, "sunmontuewedthufrisat", ", or 5L, 1#2" },
	{ "year", CRON_YEAR_FIRST, CRON_YEAR_LAST, "", " (a line has no field for seconds)" },
};

static void add(struct cron_set *set, long value)
{
	set->bits[value / 64] |= UINT64_C(1) << value % 64;
}

static bool has(const struct cron_set *set, long value)
{
	return value >= 0 && value < 64 * (long)PK_COUNT(set->bits) &&
	       (set->bits[value / 64] >> value % 64 & 1) != 0;
}

/* ---- reading ---- */

/* Returns the number or the name that stands at the cursor, or -1. */
static long read_value(const struct field *f, char **at)
{
	if (isdigit((unsigned char)**at))
		return strtol(*at, at, 10);
	for (size_t k = 0; f->words[k] != 0; k += 3) {
		if (strncasecmp(*at, f->words + k, 3) == 0) {
			*at += 3;
			return f->least + (long)k / 3;
		}
	}
	return -1;
}

static bool skip(char **at, char sign)
{
	bool found = toupper((unsigned char)**at) == sign;

	*at += found;
	return found;
}

static bool within(long value, long least, long most)
{
	return value >= least && value <= most;
}

static bool read_range(struct cron *c, int which, char **at, struct cron_set *set)
{
	const struct field *f = &fields[which];
	long first = f->least, last = f->most;
	long cycle = which == WEEKDAY ? WEEK : f->most - f->least + 1;

	if (**at == '/') {
		c->extended = true;
	} else if (!skip(at, '*') && !skip(at, '?')) {
		first = read_value(f, at);
		if (**at != '/')
			last = skip(at, '-') ? read_value(f, at) : first;
	}
	long step = skip(at, '/') ? read_value(f, at) : 1;

	if (!within(first, f->least, f->most) || !within(last, f->least, f->most) ||
	    !within(step, 1, f->most + 1) || (which == YEAR && last < first))
		return false;
	if (last < first) {
		c->extended |= which != WEEKDAY || last != SUNDAY;
		last += cycle;
	}
	for (long value = first; value <= last; value += step)
		add(set, (value - f->least) % cycle + (which == YEAR ? 0 : f->least));
	return true;
}

/* Reads L, L-3, LW or 15W. */
static bool read_special_day(struct cron *c, char **at)
{
	bool last = skip(at, 'L');
	long day = !last || skip(at, '-') ? read_value(&fields[DAY], at) : 0;
	bool near = skip(at, 'W');

	if (last ? !within(day, 0, near ? 0 : 30) : !near || !within(day, 1, 31))
		return false;
	add(near ? &c->near_days : &c->days_before_last, day);
	return true;
}

/* Reads 5L, 1#2, or L alone, which is the last day of the week. */
static bool read_special_weekday(struct cron *c, char **at)
{
	if (skip(at, 'L')) {
		add(&c->weekdays, SATURDAY);
		return true;
	}
	long weekday = read_value(&fields[WEEKDAY], at);
	bool last = skip(at, 'L');
	long number = !last && skip(at, '#') ? read_value(&fields[DAY], at) : 0;

	if (!within(weekday, 0, WEEK) || (!last && !within(number, 1, 5)))
		return false;
	add(&c->numbered_weekdays, number * WEEK + weekday % WEEK);
	return true;
}

static bool read_item(struct cron *c, int which, char **at, struct cron_set *set)
{
	if ((which != DAY && which != WEEKDAY) ||
	    strcspn(*at, which == DAY ? "LlWw" : "Ll#") >= strcspn(*at, ","))
		return read_range(c, which, at, set);
	c->extended = true;
	return which == DAY ? read_special_day(c, at) : read_special_weekday(c, at);
}

static bool read_field(struct cron *c, int which, char *text)
{
	struct cron_set *sets[FIELDS] = { &c->minutes, &c->hours,    &c->days,
					  &c->months,  &c->weekdays, &c->years };

	do {
		if (!read_item(c, which, &text, sets[which]))
			return false;
	} while (skip(&text, ','));
	return *text == 0;
}

static const char *expand_nickname(const char *text)
{
	static const char *const nicknames[][2] = {
		{ "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },
		{ "@midnight", "0 0 * * *" }, { "@weekly", "0 0 * * 0" },
		{ "@monthly", "0 0 1 * *" },  { "@yearly", "0 0 1 1 *" },
		{ "@annually", "0 0 1 1 *" },
	};

	for (size_t k = 0; k < PK_COUNT(nicknames); k++)
		if (strcmp(text, nicknames[k][0]) == 0)
			return nicknames[k][1];
	return text;
}

static int read_fields(struct cron *c, const struct pk_strs *words, struct pk_err *err)
{
	if (words->count != FIELDS && words->count != FIELDS - 1)
		return pk_err_set(err, PK_EINVAL,
				  "a cron line has five fields (minute, hour, day, month, weekday) "
				  "and perhaps a year, not %zu",
				  words->count);
	for (int k = 0; k < (int)words->count; k++) {
		const struct field *f = &fields[k];

		if (!read_field(c, k, words->items[k]))
			return pk_err_set(err, PK_EINVAL,
					  "'%.40s' is not a valid %s: use %d to %d, *, lists, "
					  "ranges and steps%s",
					  words->items[k], f->name, f->least, f->most, f->more);
	}
	c->has_years = words->count == FIELDS;
	c->extended |= c->has_years;
	c->restricts_both_days = strchr("*?", words->items[DAY][0]) == NULL &&
				 strchr("*?", words->items[WEEKDAY][0]) == NULL;
	return 0;
}

int cron_parse(struct cron *c, const char *line, struct pk_err *err)
{
	struct pk_strs words = pk_strs_split(expand_nickname(line), " \t\r\n");

	*c = (struct cron){ .extended = strpbrk(line, "\r\n") != NULL };
	int rc = read_fields(c, &words, err);

	pk_strs_release(&words);
	return rc;
}

void cron_allow_any_day(struct cron *c)
{
	for (int day = fields[DAY].least; day <= fields[DAY].most; day++)
		add(&c->days, day);
}

/* ---- matching ---- */

static int days_in_month(const struct tm *date)
{
	struct tm last = { .tm_year = date->tm_year, .tm_mon = date->tm_mon + 1, .tm_mday = 0 };

	timegm(&last);
	return last.tm_mday;
}

/* Returns the day from Monday to Friday that is nearest to `day`, without leaving the month. */
static int nearest_working_day(const struct tm *date, int day, int last)
{
	int weekday = (date->tm_wday + day - date->tm_mday + 5 * WEEK) % WEEK;

	if (weekday == SATURDAY)
		return day > 1 ? day - 1 : day + 2;
	if (weekday == SUNDAY)
		return day < last ? day + 1 : day - 2;
	return day;
}

static bool has_day(const struct cron *c, const struct tm *date, int last)
{
	int today = date->tm_mday;

	for (int day = today > 2 ? today - 2 : 1; day <= today + 2 && day <= last; day++) {
		if ((has(&c->near_days, day) || (day == last && has(&c->near_days, 0))) &&
		    nearest_working_day(date, day, last) == today)
			return true;
	}
	return has(&c->days, today) || has(&c->days_before_last, last - today);
}

static bool has_weekday(const struct cron *c, const struct tm *date, int last)
{
	int number = (date->tm_mday - 1) / WEEK + 1;

	return has(&c->weekdays, date->tm_wday) ||
	       has(&c->numbered_weekdays, number * WEEK + date->tm_wday) ||
	       (date->tm_mday + WEEK > last && has(&c->numbered_weekdays, date->tm_wday));
}

bool cron_has_month(const struct cron *c, const struct tm *date)
{
	return has(&c->months, date->tm_mon + 1) &&
	       (!c->has_years || has(&c->years, date->tm_year + 1900 - CRON_YEAR_FIRST));
}

bool cron_has_date(const struct cron *c, const struct tm *date)
{
	int last = c->extended ? days_in_month(date) : 31; /* only L and W depend on it */

	return cron_has_month(c, date) && has_day(c, date, last) && has_weekday(c, date, last);
}

bool cron_has_time(const struct cron *c, int hour, int minute)
{
	return has(&c->hours, hour) && has(&c->minutes, minute);
}

bool cron_has_every_hour(const struct cron *c)
{
	return c->hours.bits[0] == (UINT64_C(1) << 24) - 1;
}
