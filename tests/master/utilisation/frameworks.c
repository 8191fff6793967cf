/* The two frameworks: one keeps services running, and one works off an endless queue of jobs. */
#include <math.h>
#include <stdio.h>

#include "mesosproto/fields.h"
#include "tests/master/utilisation/workload.h"

#define CALL(name)        MESOS__SCHEDULER__CALL__TYPE__##name
#define BATCH_BEGINS_MS   10000 /* after the first services have their places */
#define BATCH_WINDOW      100   /* of the queue's jobs can be launched */
#define REQUEST_AFTER_MS  2000
#define REQUEST_REPEAT_MS 10000
#define REFUSE_S          5.0
#define LAUNCHES_MAX      64 /* for one offer */

static double one_of(struct pk_rng *rng, const double choices[4])
{
	return choices[pk_rng_below(rng, 4)];
}

static struct job *job_new(struct world *w, double cpus, double gib_per_cpu)
{
	struct job *j = pk_alloc(sizeof(*j));

	j->number = w->jobs.len / sizeof(j);
	j->size = (struct size){ .cpus = cpus, .mem = cpus * gib_per_cpu * 1024 };
	j->came_ms = w->rig.now_ms;
	pk_buf_add(&w->jobs, &j, sizeof(j));
	return j;
}

static void add_services(struct world *w, double share, bool is_new)
{
	struct pk_rng *rng = &w->service_rng;

	for (double cpus = 0; cpus < share * MACHINES * MACHINE_CPUS;) {
		double own = one_of(rng, (double[]){ 0.5, 1, 2, 4 });
		struct job *j = job_new(w, own, one_of(rng, (double[]){ 2, 4, 4, 6 }));

		j->is_service = true;
		j->is_new = is_new;
		j->cpu_share = uniform(rng, 0.15, 0.55);
		j->mem_share = uniform(rng, 0.4, 0.8);
		TAILQ_INSERT_TAIL(&w->waiting_services, j, link);
		cpus += own;
	}
	rig_call(&w->rig, &w->services, rig_call_new(&w->rig, &w->services, CALL(REVIVE)));
}

static void queue_batch(struct world *w, struct job *j)
{
	j->state = JOB_WAITING;
	TAILQ_INSERT_TAIL(&w->waiting_batch, j, link);
	w->waiting_batch_count++;
}

static void fill_batch_queue(struct world *w)
{
	struct pk_rng *rng = &w->batch_rng;

	while (w->waiting_batch_count < BATCH_WINDOW) {
		double cpus = one_of(rng, (double[]){ 0.5, 1, 1, 2 });
		struct job *j = job_new(w, cpus, one_of(rng, (double[]){ 1, 2, 2, 4 }));
		double radius = sqrt(-2 * log(1 - uniform(rng, 0, 1)));

		j->length_s = fmin(180 * exp(radius * cos(uniform(rng, 0, 2 * M_PI))), 3600);
		j->cpu_share = uniform(rng, 0.8, 1);
		j->mem_share = 0.9;
		queue_batch(w, j);
	}
}

/* ---- offers ---------------------------------------------------------------------------------- */

struct left { /* of an offer; index 1 is the revocable part */
	double cpus[2], mem[2];
};

static struct left left_of(const Mesos__Offer *o)
{
	struct left left = { 0 };

	for (size_t i = 0; i < o->n_resources; i++) {
		const Mesos__Resource *r = o->resources[i];

		(strcmp(r->name, "cpus") == 0 ? left.cpus
					      : left.mem)[r->revocable != NULL] += r->scalar->value;
	}
	return left;
}

/* Takes each resource from the slack if that suffices, as our scheduler of jobs does. */
static bool take(struct left *left, struct size *size)
{
	bool slack_cpus = left->cpus[1] >= size->cpus, slack_mem = left->mem[1] >= size->mem;

	if (left->cpus[slack_cpus] < size->cpus || left->mem[slack_mem] < size->mem)
		return false;
	left->cpus[slack_cpus] -= size->cpus;
	left->mem[slack_mem] -= size->mem;
	size->revocable_cpus = slack_cpus;
	size->revocable_mem = slack_mem;
	return true;
}

/* Services take one instance from each offer, so that they spread. */
static void on_offer(struct world *w, struct client *c, const Mesos__Offer *o)
{
	bool is_batch = c == &w->batch;
	struct jobs *queue = is_batch ? &w->waiting_batch : &w->waiting_services;
	Mesos__Offer__Operation *launches[LAUNCHES_MAX];
	struct left left = left_of(o);
	size_t count = 0;

	if (is_batch)
		fill_batch_queue(w);
	for (struct job *j = TAILQ_FIRST(queue), *next;
	     j != NULL && count < (is_batch ? LAUNCHES_MAX : 1); j = next) {
		next = TAILQ_NEXT(j, link);
		if (!take(&left, &j->size))
			continue;
		TAILQ_REMOVE(queue, j, link);
		w->waiting_batch_count -= is_batch;
		j->state = JOB_LAUNCHED;
		launches[count++] = rig_launch(&w->rig, rig_task(&w->rig, o, j->number, j->size));
	}
	rig_accept(&w->rig, c, o, launches, count, count > 0 ? 0 : REFUSE_S);
	if (!is_batch && count > 0)
		w->requested_ms = 0;
}

/* ---- updates --------------------------------------------------------------------------------- */

static void note_wait(struct world *w, int64_t wait_ms)
{
	pk_buf_add(&w->result.waits_ms, &wait_ms, sizeof(wait_ms));
}

static void on_update(struct world *w, struct client *c, const Mesos__TaskStatus *s)
{
	struct job *j = job_named(w, s->task_id->value);
	bool evicted = s->has_reason &&
		       s->reason == MESOS__TASK_STATUS__REASON__REASON_CONTAINER_PREEMPTED;

	PK_ASSERT(s->state != STATE(ERROR) && s->state != STATE(FAILED));
	*(j->is_service ? &w->result.service_evictions : &w->result.batch_evictions) += evicted;
	if (s->state == STATE(RUNNING) && j->state == JOB_LAUNCHED) {
		j->state = JOB_RUNNING;
		w->result.batch_starts += !j->is_service;
		if (j->is_new)
			note_wait(w, w->rig.now_ms - j->came_ms);
	} else if (s->state == STATE(FINISHED)) {
		j->state = JOB_OVER;
	} else if (field_state_terminal(s->state) && !j->is_service) {
		queue_batch(w, j);
	} else if (field_state_terminal(s->state) && j->state != JOB_OVER) {
		j->state = JOB_WAITING;
		TAILQ_INSERT_HEAD(&w->waiting_services, j, link);
		rig_call(&w->rig, c, rig_call_new(&w->rig, c, CALL(REVIVE)));
	}
	if (!s->has_uuid)
		return;
	Mesos__Scheduler__Call *ack = rig_call_new(&w->rig, c, CALL(ACKNOWLEDGE));
	ack->acknowledge->agent_id = s->agent_id;
	ack->acknowledge->task_id = s->task_id;
	ack->acknowledge->uuid = s->uuid;
	rig_call(&w->rig, c, ack);
}

static void on_event(struct rig *r, struct client *c, const Mesos__Scheduler__Event *e)
{
	struct world *w = PK_CONTAINER(r, struct world, rig);

	for (size_t i = 0; e->offers != NULL && i < e->offers->n_offers; i++)
		on_offer(w, c, e->offers->offers[i]);
	if (e->update != NULL)
		on_update(w, c, e->update->status);
}

/* ---- time ------------------------------------------------------------------------------------ */

static void remove_new_services(struct world *w)
{
	struct job **all = (void *)w->jobs.data;

	for (size_t i = 0; i < w->jobs.len / sizeof(*all); i++) {
		struct job *j = all[i];
		char id[24];

		if (!j->is_new || j->state == JOB_OVER)
			continue;
		if (j->state != JOB_RUNNING)
			note_wait(w, NEVER);
		if (j->state == JOB_WAITING) {
			TAILQ_REMOVE(&w->waiting_services, j, link);
		} else {
			Mesos__Scheduler__Call *c = rig_call_new(&w->rig, &w->services, CALL(KILL));

			snprintf(id, sizeof(id), "%zu", j->number);
			c->kill->task_id = NEW(&w->rig, task_id);
			c->kill->task_id->value = id;
			rig_call(&w->rig, &w->services, c);
		}
		j->state = JOB_OVER;
	}
	w->requested_ms = 0;
}

static void send_requests(struct world *w)
{
	struct rig *r = &w->rig;
	Mesos__Scheduler__Call *c = rig_call_new(r, &w->services, CALL(REQUEST));
	const struct job *j = TAILQ_FIRST(&w->waiting_services);

	if ((w->requested_ms != 0 && r->now_ms - w->requested_ms < REQUEST_REPEAT_MS) ||
	    (j != NULL && r->now_ms - j->came_ms < REQUEST_AFTER_MS))
		return;
	TAILQ_FOREACH (j, &w->waiting_services, link) {
		Mesos__Request *one = NEW(r, request);

		one->resources = rig_resources(r, j->size);
		one->n_resources = RIG_RESOURCES;
		FIELD_ADD(&r->scratch, c->request, requests, one);
	}
	rig_call(r, &w->services, c);
	w->requested_ms = r->now_ms;
	if (TAILQ_EMPTY(&w->waiting_services))
		rig_call(r, &w->services, rig_call_new(r, &w->services, CALL(SUPPRESS)));
}

void frameworks_init(struct world *w)
{
	TAILQ_INIT(&w->waiting_services);
	TAILQ_INIT(&w->waiting_batch);
	w->services = (struct client){ .role = "prod", .on_event = on_event };
	w->batch = (struct client){ .role = "batch", .on_event = on_event };
	if (w->policy >= WITH_EVICTION)
		rig_set_priority(&w->rig, w->services.role, 100);
	rig_subscribe(&w->rig, &w->services, false);
	add_services(w, 0.6, false);
}

void frameworks_act(struct world *w)
{
	int64_t now_ms = w->rig.now_ms;

	if (now_ms == BATCH_BEGINS_MS && w->policy >= WITH_BATCH)
		rig_subscribe(&w->rig, &w->batch, true);
	if (now_ms % HOUR_MS == HOUR_MS / 2) {
		add_services(w, 0.15, true);
		w->requested_ms = 0;
	} else if (now_ms % HOUR_MS == 0) {
		remove_new_services(w);
	}
	send_requests(w);
}

void frameworks_release(struct world *w)
{
	struct job **all = (void *)w->jobs.data;

	for (size_t i = 0; i < w->jobs.len / sizeof(*all); i++)
		free(all[i]);
	pk_buf_release(&w->jobs);
}
