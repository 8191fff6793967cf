#include "discovery/lb/traffic.h"

#include <stdlib.h>

#include "base/mem.h"

#define UPTIME_LEAST_S 2 /* HAProxy tells its age in whole seconds */
#define YOUNG_S        10

/* Returns the field of a line of comma-separated values. HAProxy's names have no commas. */
static struct pk_bytes field(const char *line, size_t index)
{
	for (; index > 0; index--) {
		line += strcspn(line, ",");
		line += *line == ',';
	}
	return pk_bytes(line, strcspn(line, ","));
}

/* Returns the index of the heading, or 0 if there is none. */
static size_t column(const char *headings, const char *name)
{
	size_t index = 1;

	for (const char *at = headings; (at = strchr(at, ',')) != NULL; at++, index++)
		if (pk_bytes_is(field(at + 1, 0), name))
			return index;
	return 0;
}

static json_t *count_at(const void *digits)
{
	long long count = strtoll(digits, NULL, 10);

	return json_integer(count > 0 ? count : 0);
}

json_t *traffic_counters(struct pk_bytes answer, int64_t now_ms)
{
	char *copy = pk_strndup(answer.len > 0 ? (const char *)answer.data : "", answer.len);
	json_auto_t *all = json_pack("{sI s{}}", "at", (json_int_t)now_ms, "totals");
	size_t totals = 0;

	for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
		struct pk_bytes name = field(line, 0);

		if (totals > 0 && pk_bytes_is(field(line, 1), "BACKEND"))
			json_object_setn_new(value_at(all, "totals"), line, name.len,
					     count_at(field(line, totals).data));
		else if (pk_bytes_is(name, "# pxname"))
			totals = column(line, "stot");
		else if (pk_bytes_starts(name, pk_bytes_str("Pid: ")))
			json_object_set_new(all, "pid", count_at(line + strlen("Pid: ")));
		else if (pk_bytes_starts(name, pk_bytes_str("Uptime_sec: ")))
			json_object_set_new(all, "uptime", count_at(line + strlen("Uptime_sec: ")));
	}
	free(copy);
	return value_at(all, "pid") != NULL ? json_incref(all) : NULL;
}

json_t *traffic_rates(const json_t *before, const json_t *now, json_t *backends)
{
	int64_t uptime = value_int(now, "uptime");
	bool same = before != NULL && value_int(before, "pid") == value_int(now, "pid");
	double span_s = same ? (double)(value_int(now, "at") - value_int(before, "at")) / 1000
			     : (double)uptime + 0.5;
	const char *backend;
	json_t *app;

	if (span_s <= 0 || (!same && (uptime < UPTIME_LEAST_S || uptime > YOUNG_S)))
		return NULL;
	json_t *rates = json_object();
	json_object_foreach (backends, backend, app) {
		json_t *rate = value_ensure(rates, json_string_value(app), json_real(0));
		int64_t count = json_integer_value(
			json_object_get(value_at(now, "totals"), backend));

		if (same)
			count -= json_integer_value(
				json_object_get(value_at(before, "totals"), backend));
		if (count > 0)
			json_real_set(rate, json_real_value(rate) + (double)count / span_s);
	}
	return rates;
}
