/* Asserts the invariants of README.md, as far as they can be seen in the state after a step. */
#include "marathon/autoscale.h"
#include "marathon/every_machine.h"
#include "marathon/launch.h"
#include "marathon/numbers.h"
#include "marathon/routing.h"
#include "marathon/slots.h"
#include "marathon/volumes.h"

/* S2: every version that is referred to has been written. */
static void check_spec(struct marathon *m, const struct spec *spec, const char *id)
{
	if (spec == NULL)
		return;
	PK_ASSERT(spec->stored && spec->refs > 0);
	PK_ASSERT(spec_find(m, id, spec->version) == spec);
}

static void check_instance(struct marathon *m, const struct service *s, const struct instance *i)
{
	check_spec(m, i->spec, s->id);
	/* S6: updates and offers find the instance by its id. */
	PK_ASSERT(i->service == s && instance_find(m, instance_id(i).text) == i);
	/* S7: the phase is not stored, so it must follow from the stored state. */
	PK_ASSERT(i->phase == instance_phase(i));
	/* S8 */
	PK_ASSERT(i->phase != PHASE_IDLE || (i->spec->resident && i->goal != GOAL_REMOVE));
	PK_ASSERT(!i->abandoned || i->phase == PHASE_IDLE);
	/* S11 */
	if (i->spec->resident && i->goal != GOAL_REMOVE && s->active->resident) {
		PK_ASSERT(i->volume.aside || slots_holder(s, i->volume.slot) == i);
		PK_ASSERT(i->goal != GOAL_RUN || i->phase == PHASE_IDLE || slots_is_needed(i));
	}
	/* S10 */
	PK_ASSERT(!volumes_are_held(i) || i->spec->expunge_after_ms < 0);
	/* S9 */
	PK_ASSERT(i->goal == GOAL_RUN || i->phase == PHASE_IDLE || i->kill_at > m->now_ms);
	PK_ASSERT(i->goal != GOAL_RUN || (i->kill_at == 0 && !stop_is_draining(i)));
}

/* S3 and S4: the launches that are queued follow from the existing instances. */
static void check_demand(const struct marathon *m, const struct service *s)
{
	int queued = s->demand != NULL ? s->demand->count : 0;

	PK_ASSERT(s->demand == NULL || (queued > 0 && s->demand->service == s));
	if (s->active == NULL || every_machine_waits(m, s)) {
		PK_ASSERT(queued == 0);
		return;
	}
	struct instance_counts c = count_instances(m, s);
	int total = c.fresh + c.old + c.moving + c.leaving + queued;
	if (!change_is_current(s->change))
		PK_ASSERT(total >= s->active->instances);
	else if (s->change->action == ACTION_RESTART && queued > 0)
		PK_ASSERT(total <=
			  converge_total_max(s->active) + autoscale_extra(s) + numbers_surplus(s));
	if (queued > 0 && s->demand->spec->resident)
		PK_ASSERT(s->demand->reservable + c.reservations <= numbers_size(s));
}

/* Returns the number of the service's instances. */
static size_t check_service(struct marathon *m, const struct service *s)
{
	const struct instance *i;
	size_t count = 0;

	check_spec(m, s->wanted, s->id);
	check_spec(m, s->active, s->id);
	check_demand(m, s);
	/* S5: the lock belongs to a running deployment. */
	PK_ASSERT(s->proposed == NULL);
	PK_ASSERT(s->change == NULL ||
		  (s->change->service == s && s->change->deployment->state < DEPLOY_SUCCEEDED));
	TAILQ_FOREACH (i, &s->instances, next) {
		check_instance(m, s, i);
		count++;
	}
	return count;
}

static void check_deployment(struct marathon *m, const struct deployment *d, bool running)
{
	size_t pending = 0;

	PK_ASSERT(running == (d->state < DEPLOY_SUCCEEDED) && d->version <= m->version);
	for (const struct change *c = d->changes; c < d->changes + d->change_count; c++) {
		check_spec(m, c->from, c->id);
		check_spec(m, c->to, c->id);
		check_spec(m, c->fallback, c->id);
		/* S5: a deployment holds the lock of each of its services until it ends. */
		PK_ASSERT(running ? c->service->change == c && c->service->wanted == c->to
				  : c->service == NULL);
		pending += change_is_current(c);
	}
	PK_ASSERT(!running || pending == d->pending);
}

void marathon_check(struct marathon *m)
{
	const struct deployment *d;
	size_t instances = 0, apps = 0;

	/* S1 and S3: a step leaves no write and no decision for later. */
	PK_ASSERT(m->leads && m->expired.count == 0 && TAILQ_EMPTY(&m->dirty));
	for (struct service *s = NULL; (s = service_below(m, "/", s)) != NULL;) {
		instances += check_service(m, s);
		apps += s->wanted != NULL && !s->wanted->pod;
	}
	PK_ASSERT(instances == HASH_COUNT(m->instances) && apps == m->app_count);
	TAILQ_FOREACH (d, &m->running, next)
		check_deployment(m, d, true);
	TAILQ_FOREACH (d, &m->ended, next)
		check_deployment(m, d, false);
	routing_check(m); /* S13 */
}
