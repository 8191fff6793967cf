#include "jobs/iso8601.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#define DIGITS        "0123456789"
#define PERIOD_MS_MAX (DAY_MS * 366 * 1000)

static bool skip(const char **at, char sign)
{
	bool found = toupper((unsigned char)**at) == sign;

	*at += found;
	return found;
}

/* Returns the number that up to `digits_max` digits form, or -1 if no digit stands at the cursor. */
static int64_t read_digits(const char **at, size_t digits_max)
{
	int64_t number = isdigit((unsigned char)**at) ? 0 : -1;

	for (; digits_max > 0 && isdigit((unsigned char)**at); digits_max--)
		number = number * 10 + *(*at)++ - '0';
	return number;
}

/* Returns the milliseconds of a fraction such as ".25" or ",25"; 0 if there is none. */
static int64_t read_fraction(const char **at, int64_t unit_ms)
{
	int64_t billionths = 0;

	if ((**at != '.' && **at != ',') || !isdigit((unsigned char)(*at)[1]))
		return 0;
	for (int64_t worth = 100000000; isdigit((unsigned char)*++*at); worth /= 10)
		billionths += (**at - '0') * worth;
	return billionths * unit_ms / 1000000000;
}

/* ---- times ---- */

/* Returns the date with its fields brought into their ranges. */
static struct tm date_of(int64_t year, int64_t month, int64_t day)
{
	struct tm t = { .tm_year = (int)year - 1900,
			.tm_mon = (int)month - 1,
			.tm_mday = (int)day };

	timegm(&t);
	return t;
}

/* The first week of a year is the one with January 4, and a week belongs to the year of its Thursday. */
static bool read_week_date(const char **at, int64_t year, struct tm *date)
{
	int64_t week = read_digits(at, 2), weekday = skip(at, '-') ? read_digits(at, 1) : 1;
	int64_t monday = 4 - (date_of(year, 1, 4).tm_wday + 6) % 7 + (week - 1) * 7;

	*date = date_of(year, 1, monday + weekday - 1);
	return weekday >= 1 && weekday <= 7 && date_of(year, 1, monday + 3).tm_year + 1900 == year;
}

static bool read_date(const char **at, struct tm *date)
{
	int64_t year = read_digits(at, 4), month = 1, day = 1;

	if (year < 1)
		return false;
	if (skip(at, '-')) {
		if (skip(at, 'W'))
			return read_week_date(at, year, date);
		if (strspn(*at, DIGITS) == 3) {
			*date = date_of(year, 1, read_digits(at, 3));
			return date->tm_year + 1900 == year;
		}
		month = read_digits(at, 2);
		day = skip(at, '-') ? read_digits(at, 2) : 1;
	}
	*date = date_of(year, month, day);
	return date->tm_mon + 1 == month && date->tm_mday == day;
}

/* Returns the milliseconds since midnight, or -1. The last part may have a fraction. */
static int64_t read_time_of_day(const char **at)
{
	int64_t ms = 0, unit_ms = 60 * HOUR_MS;

	do {
		int64_t value = read_digits(at, 2);

		unit_ms /= 60;
		if (value < 0 || value > (unit_ms == HOUR_MS ? 23 : 59))
			return -1;
		ms += value * unit_ms;
	} while (unit_ms > 1000 && skip(at, ':'));
	return ms + read_fraction(at, unit_ms);
}

bool offset_parse(int64_t *offset_ms, const char *text)
{
	bool west = *text == '-';

	*offset_ms = 0;
	if (skip(&text, 'Z'))
		return *text == 0;
	if (!skip(&text, '+') && !skip(&text, '-'))
		return false;
	size_t digits = strspn(text, DIGITS);
	int64_t hours = read_digits(&text, digits == 3 ? 1 : 2);
	int64_t minutes = digits > 2 || skip(&text, ':') ? read_digits(&text, 2) : 0;
	int64_t seconds = digits == 6 || skip(&text, ':') ? read_digits(&text, 2) : 0;
	int64_t ms = hours * HOUR_MS + minutes * MINUTE_MS + seconds * 1000 +
		     read_fraction(&text, 1000);

	*offset_ms = west ? -ms : ms;
	return *text == 0 && hours >= 0 && hours <= 23 && minutes >= 0 && minutes <= 59 &&
	       seconds >= 0 && seconds <= 59;
}

bool written_time_parse(struct written_time *t, const char *text)
{
	struct tm date = date_of(1970, 1, 1); /* the day of a time without a date */
	bool has_date = toupper((unsigned char)*text) != 'T';

	*t = (struct written_time){ 0 };
	if (has_date && !read_date(&text, &date))
		return false;
	t->local_ms = (int64_t)timegm(&date) * 1000;
	if (!skip(&text, 'T'))
		return *text == 0;
	int64_t ms = has_date && !isdigit((unsigned char)*text) ? 0 : read_time_of_day(&text);

	t->local_ms += ms;
	return ms >= 0 && (*text == 0 || offset_parse(&t->offset_ms, text));
}

/* ---- periods ---- */

int64_t period_ms(const struct period *p)
{
	return (p->months * 31 + p->days) * DAY_MS + p->ms;
}

/* Reads "<number><unit>" if it stands at the cursor. Only seconds may have a fraction. */
static int64_t read_amount(const char **at, char unit, int64_t worth)
{
	const char *end = *at;
	int64_t whole = read_digits(&end, unit == 'S' ? 10 : 8),
		amount = whole > 0 ? whole * worth : 0;

	if (unit == 'S') {
		amount += read_fraction(&end, worth);
		if (*end == '.')
			end += strspn(end, DIGITS
				      "."); /* stored periods may have stray dots, as in PT1.S */
	}
	if (end == *at || !skip(&end, unit))
		return 0;
	*at = end;
	return amount;
}

bool period_parse(struct period *p, const char *text)
{
	*p = (struct period){ 0 };
	if (!skip(&text, 'P') || *text == 0)
		return false;
	p->months += read_amount(&text, 'Y', 12);
	p->months += read_amount(&text, 'M', 1);
	p->days += read_amount(&text, 'W', 7);
	p->days += read_amount(&text, 'D', 1);
	if (skip(&text, 'T')) {
		p->ms += read_amount(&text, 'H', HOUR_MS);
		p->ms += read_amount(&text, 'M', MINUTE_MS);
		p->ms += read_amount(&text, 'S', 1000);
	}
	return *text == 0 && period_ms(p) <= PERIOD_MS_MAX;
}
