#include "marathon/probation.h"

/* The client gives up one end earlier, and by this margin sooner. */
#define ENDS_MAX               4
#define CLIENT_MARGIN_MS       10000
#define INSTANCES_FOR_EACH_END 10
#define EXCUSED_MS_MAX         120000

bool probation_lasts(const struct marathon *m, const struct change *c)
{
	int64_t latest_start = m->now_ms - c->deployment->min_uptime_ms;
	const struct instance *i;

	if (c->deployment->min_uptime_ms == 0 || c->to == NULL)
		return false;
	TAILQ_FOREACH (i, &c->service->instances, next)
		if (i->spec->configured_at == c->to->configured_at && instance_is_good(i) &&
		    i->started_at <= latest_start)
			return false;
	return true;
}

static int64_t ends_of(const struct service *s, const struct spec *spec)
{
	return spec != NULL && s->streak.configured_at == spec->configured_at ? s->streak.count : 0;
}

bool probation_excuses(const struct marathon *m, const struct deployment *d)
{
	if (d->crash_timeout_ms == 0 || m->now_ms - d->step_at > EXCUSED_MS_MAX)
		return false;
	for (const struct change *other = d->changes; other < d->changes + d->change_count; other++)
		if (change_is_current(other) && other->to != NULL &&
		    ends_of(other->service, other->to) == 0 &&
		    count_instances(m, other->service).fresh_good < other->to->instances)
			return true;
	return false;
}

bool probation_has_failed(const struct change *c)
{
	const struct deployment *d = c->deployment;
	const struct streak *k = &c->service->streak;

	return d->crash_timeout_ms > 0 && c->to != NULL && c->to->instances > 0 &&
	       ends_of(c->service, c->to) >= ENDS_MAX + c->to->instances / INSTANCES_FOR_EACH_END &&
	       k->last_at - most(k->first_at, most(d->step_at, d->excused_at)) >=
		       d->crash_timeout_ms + CLIENT_MARGIN_MS;
}

void probation_review_end(struct service *s)
{
	if (s->active->may_end)
		s->active->instances = ends_of(s, s->active) > 0 && s->streak.finished ? 0 : 1;
}

int probation_defined_instances(const struct spec *spec)
{
	return spec->may_end ? 1 : spec->instances;
}
