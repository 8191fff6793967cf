#include "marathon/spread.h"

#define RECOUNT_MS 1000 /* counting visits every instance, so a count is kept for this long */
#define WAIT_MS    1000 /* the wait for an emptier agent's offer; Mesos's allocation interval */

void spread_begin_round(struct marathon *m, const struct bid *bids, size_t count)
{
	m->offer_round++;
	for (size_t k = 0; k < count; k++)
		json_object_set_new(m->offering, bids[k].offer->agent_id->value,
				    json_integer(m->offer_round));
}

static void count_one(struct demand *d, const char *agent)
{
	json_t *count = value_ensure(d->crowds, agent, json_integer(0));

	json_integer_set(count, json_integer_value(count) + 1);
}

/* Instances of other versions are about to be replaced, so they do not count. */
void spread_prepare(const struct marathon *m, struct demand *d)
{
	const struct instance *i;

	if (d->crowds != NULL && m->now_ms < d->counted_at + RECOUNT_MS)
		return;
	json_decref(d->crowds);
	d->crowds = json_object();
	d->counted_at = m->now_ms;
	TAILQ_FOREACH (i, &d->service->instances, next)
		if (i->goal == GOAL_RUN && i->phase != PHASE_IDLE &&
		    i->spec->configured_at == d->spec->configured_at)
			count_one(d, instance_agent(i));
}

static int64_t crowd_of(const struct demand *d, const char *agent)
{
	return json_integer_value(json_object_get(d->crowds, agent));
}

int64_t spread_crowd(const struct demand *d, const struct bid *b)
{
	return crowd_of(d, b->offer->agent_id->value);
}

void spread_launched(struct demand *d, const struct bid *b)
{
	count_one(d, value_text(b->place, "@id"));
}

static bool has_refused(const struct demand *d, const char *agent)
{
	for (size_t k = 0; k < d->last_count; k++)
		if (strcmp(d->last[k].agent_id, agent) == 0)
			return d->last[k].verdict.refusals != 0;
	return false;
}

/* A demand waits only once. Agents that let it wait in vain are forgotten until their next offer. */
bool spread_waits(struct marathon *m, struct demand *d, int64_t crowd)
{
	bool over = d->spread_until != 0 && m->now_ms >= d->spread_until;
	const char *agent;
	json_t *round;
	void *next;

	/* An offer to a demand that asks may be the place that an eviction has made for it. */
	if (d->spread_over || d->spec->resident || d->asks)
		return false;
	json_object_foreach_safe (m->offering, next, agent, round) {
		if (json_integer_value(round) == m->offer_round || crowd_of(d, agent) >= crowd ||
		    has_refused(d, agent))
			continue;
		if (over) {
			json_object_del(m->offering, agent);
			continue;
		}
		if (d->spread_until == 0)
			d->spread_until = m->now_ms + WAIT_MS;
		m->offers_stale = true; /* the declined offers must come again */
		return true;
	}
	d->spread_over = over;
	return false;
}
