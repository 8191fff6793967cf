#include "survey/clocks.h"

#include <time.h>

#include "api/trouble.h"
#include "api/value.h"
#include "base/mem.h"

#define OFFSET "clock_offset_s"

void clocks_note(json_t *machine, const char *date, int64_t now_s)
{
	struct tm parts = { 0 };

	if (date != NULL && strptime(date, "%a, %d %b %Y %T GMT", &parts) != NULL)
		json_object_set_new(machine, OFFSET, json_integer(timegm(&parts) - now_s));
}

static int ascending(const void *left, const void *right)
{
	int64_t a = *(const int64_t *)left, b = *(const int64_t *)right;

	return (a > b) - (a < b);
}

static int64_t median_offset_s(const json_t *machines)
{
	int64_t *offsets = pk_alloc((json_array_size(machines) + 1) * sizeof(*offsets));
	const json_t *machine;
	size_t i, count = 0;

	json_array_foreach (machines, i, machine)
		if (value_at(machine, OFFSET) != NULL)
			offsets[count++] = value_int(machine, OFFSET);
	qsort(offsets, count, sizeof(*offsets), ascending);
	int64_t high = offsets[count / 2], low = count > 0 ? offsets[(count - 1) / 2] : high;
	free(offsets);
	return llabs(low) < llabs(high) ? low : high;
}

void clocks_judge(json_t *machines)
{
	int64_t median_s = median_offset_s(machines);
	json_t *machine;
	size_t i;

	json_array_foreach (machines, i, machine) {
		int64_t ahead_s = value_int(machine, OFFSET) - median_s;

		if (value_at(machine, OFFSET) != NULL && llabs(ahead_s) > CLOCKS_TOLERANCE_S)
			json_object_set_new(
				machine, "clock_problem",
				json_sprintf("is %s %s the other machines; check its NTP service, "
					     "or an appliance's setting ntp",
					     trouble_span(llabs(ahead_s) * 1000).text,
					     ahead_s > 0 ? "ahead of" : "behind"));
	}
}
