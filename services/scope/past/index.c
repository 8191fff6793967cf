#include "past/index.h"

#include <sys/param.h>

#include "base/mem.h"

static uint64_t segment_bytes(const struct segment *s)
{
	return s->count > 0 ? roundup(moment_end(&s->moments[s->count - 1]), PAST_BLOCK_BYTES) : 0;
}

void past_index_release(struct past_index *x)
{
	for (size_t i = 0; i < x->count; i++)
		free(x->segments[i].moments);
	free(x->segments);
	*x = (struct past_index){ 0 };
}

void past_index_check(const struct past_index *x)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < x->count; i++) {
		const struct segment *s = &x->segments[i];

		PK_ASSERT(s->count > 0 && s->moments[0].offset == SEGMENT_START_BYTES);
		PK_ASSERT(i == 0 || x->segments[i - 1].number < s->number);
		for (size_t k = 1; k < s->count; k++)
			PK_ASSERT(s->moments[k].offset == moment_end(&s->moments[k - 1]));
		bytes += segment_bytes(s);
	}
	PK_ASSERT(bytes == x->bytes);
}

void past_index_add(struct past_index *x, uint64_t number, const struct moment *m)
{
	if (x->count == 0 || x->segments[x->count - 1].number != number) {
		x->segments = pk_realloc(x->segments, (x->count + 1) * sizeof(*x->segments));
		x->segments[x->count++] = (struct segment){ .number = number };
	}
	struct segment *s = &x->segments[x->count - 1];

	x->bytes -= segment_bytes(s);
	s->moments = pk_realloc(s->moments, (s->count + 1) * sizeof(*s->moments));
	s->moments[s->count++] = *m;
	x->bytes += segment_bytes(s);
}

bool past_index_find(const struct past_index *x, int64_t time_ms, struct moment_place *out)
{
	int64_t best_ms = MAX(time_ms - PAST_NEAR_MS, 1);
	bool found = false;

	for (size_t i = 0; i < x->count; i++) {
		const struct segment *s = &x->segments[i];

		for (size_t k = 0; k < s->count; k++) {
			if (s->moments[k].time_ms < best_ms || s->moments[k].time_ms > time_ms)
				continue;
			*out = (struct moment_place){ s->number, s->moments[0], s->moments[k] };
			best_ms = s->moments[k].time_ms;
			found = true;
		}
	}
	return found;
}

void past_index_span(const struct past_index *x, int64_t *first_ms, int64_t *last_ms)
{
	*first_ms = *last_ms = 0;
	for (size_t i = 0; i < x->count; i++) {
		const struct segment *s = &x->segments[i];

		if (i == 0 || s->moments[0].time_ms < *first_ms)
			*first_ms = s->moments[0].time_ms;
		*last_ms = MAX(*last_ms, s->moments[s->count - 1].time_ms);
	}
}

void past_index_points(const struct past_index *x, int64_t from_ms, int64_t step_ms,
		       struct past_point *points, size_t count)
{
	struct {
		uint32_t moments, failed_most;
	} *steps = pk_alloc(count * sizeof(*steps));

	memset(points, 0, count * sizeof(*points));
	for (size_t i = 0; i < x->count; i++) {
		for (size_t k = 0; k < x->segments[i].count; k++) {
			const struct moment *m = &x->segments[i].moments[k];

			if (m->time_ms < from_ms ||
			    (size_t)((m->time_ms - from_ms) / step_ms) >= count)
				continue;
			size_t step = (size_t)((m->time_ms - from_ms) / step_ms);
			struct moment_summary *sum = &points[step].summary;

			if (m->summary.failed >= steps[step].failed_most) {
				steps[step].failed_most = m->summary.failed;
				points[step].time_ms = m->time_ms;
			}
			steps[step].moments++;
			sum->bytes_per_second += m->summary.bytes_per_second;
			sum->failed += MIN(m->summary.failed, UINT32_MAX - sum->failed);
			sum->links = MAX(sum->links, m->summary.links);
		}
	}
	for (size_t step = 0; step < count; step++)
		points[step].summary.bytes_per_second /= MAX(steps[step].moments, 1);
	free(steps);
}

static bool thin(struct past_index *x, struct segment *s, struct cut *out)
{
	x->bytes -= segment_bytes(s);
	s->count = 1;
	s->moments = pk_realloc(s->moments, sizeof(*s->moments));
	x->bytes += segment_bytes(s);
	*out = (struct cut){ s->number, moment_end(&s->moments[0]) };
	return true;
}

static bool drop(struct past_index *x, struct segment *s, struct cut *out)
{
	*out = (struct cut){ s->number, 0 };
	x->bytes -= segment_bytes(s);
	free(s->moments);
	x->count--;
	memmove(s, s + 1, (x->count - (size_t)(s - x->segments)) * sizeof(*s));
	return true;
}

bool past_index_cut(struct past_index *x, int64_t now_ms, uint64_t bytes_max, uint64_t spared,
		    struct cut *out)
{
	struct segment *oldest_thin = NULL, *oldest_fine = NULL;
	uint64_t thin_bytes = 0;

	for (size_t i = 0; i < x->count; i++) {
		struct segment *s = &x->segments[i];
		int64_t age_ms = now_ms - s->moments[s->count - 1].time_ms;

		if (s->number == spared)
			continue;
		if (age_ms > PAST_KEPT_MS)
			return drop(x, s, out);
		if (age_ms > PAST_FINE_MS && s->count > 1)
			return thin(x, s, out);
		if (s->count == 1)
			thin_bytes += segment_bytes(s);
		if (s->count == 1 && oldest_thin == NULL)
			oldest_thin = s;
		if (s->count > 1 && oldest_fine == NULL)
			oldest_fine = s;
	}
	if (x->bytes <= bytes_max)
		return false;
	if (oldest_fine != NULL && thin_bytes <= bytes_max / 2)
		return thin(x, oldest_fine, out);
	return oldest_thin != NULL && drop(x, oldest_thin, out);
}
