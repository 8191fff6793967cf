#include "tests/master/utilisation/rig.h"

#include <stdio.h>

#include "master/allocator/allocator.h"
#include "master/eviction/priorities.h"

#define PID_BYTES 48

struct queued {
	const ProtobufCMessageDescriptor *kind; /* NULL: the store's answer */
	char from[PID_BYTES], to[PID_BYTES];
	struct pk_buf body;
	struct client *client; /* that gets the event */
	void (*done)(void *arg);
	void *arg;
};

static void enqueue(struct rig *r, struct queued q, const void *message)
{
	if (message != NULL) {
		q.kind = ((const ProtobufCMessage *)message)->descriptor;
		message_encode(message, &q.body);
	}
	pk_buf_add(&r->queue, &q, sizeof(q));
}

static void on_event(void *owner, void *stream, const Mesos__Scheduler__Event *e)
{
	enqueue(owner, (struct queued){ .client = stream }, e);
}

static void on_send(void *owner, const char *to, const char *from, const ProtobufCMessage *m)
{
	struct queued q = { 0 };

	snprintf(q.to, sizeof(q.to), "%s", to);
	snprintf(q.from, sizeof(q.from), "%s%s", from, strchr(MASTER_PID, '@'));
	enqueue(owner, q, m);
}

void rig_to_master(struct rig *r, const char *from, const void *message)
{
	struct queued q = { 0 };

	snprintf(q.from, sizeof(q.from), "%s", from);
	enqueue(r, q, message);
}

static void on_put(void *owner, const char *name, const ProtobufCMessage *record)
{
	(void)owner, (void)name, (void)record;
}

static void on_remove(void *owner, const char *name)
{
	(void)owner, (void)name;
}

static void on_when_done(void *owner, void (*done)(void *arg), void *arg)
{
	enqueue(owner, (struct queued){ .done = done, .arg = arg }, NULL);
}

static void on_random(void *owner, void *to, size_t len)
{
	pk_rng_fill(&((struct rig *)owner)->rng, to, len);
}

static void on_note(void *owner, int level, const char *event, const char *text)
{
	(void)level;
	if (getenv("VERBOSE") != NULL)
		printf("%9.1f %s %s\n", (double)((struct rig *)owner)->now_ms / 1000, event, text);
}

void rig_now(struct rig *r, int64_t now_ms)
{
	r->now_ms = now_ms;
	master_now(r->master, now_ms, now_ms * 1000000);
}

/* The settings are the defaults of paddock-master. */
void rig_init(struct rig *r, uint64_t seed)
{
	static const struct alloc_quantity cpus = { "cpus", 10 }, mem = { "mem", 32000 };
	static const struct alloc_minimum minimums[] = { { &cpus, 1 }, { &mem, 1 } };
	const struct master_config cfg = { .id = "m",
					   .pid = MASTER_PID,
					   .hostname = "master",
					   .allocation_interval_ms = 1000,
					   .ping_timeout_ms = 15000,
					   .ping_timeouts_max = 5,
					   .reregister_timeout_ms = 600000,
					   .completed_tasks_max = 1000,
					   .minimums = minimums,
					   .minimum_count = PK_COUNT(minimums),
					   .seed = seed };

	pk_rng_seed(&r->rng, seed);
	r->master = master_new(&cfg, &(struct master_owner){ .owner = r,
							     .event = on_event,
							     .send = on_send,
							     .put = on_put,
							     .remove = on_remove,
							     .when_done = on_when_done,
							     .random_bytes = on_random,
							     .note = on_note });
	rig_now(r, 0);
	master_lead(r->master);
}

void rig_release(struct rig *r)
{
	rig_settle(r);
	master_check(r->master);
	master_free(r->master);
	pk_buf_release(&r->queue);
	pk_arena_release(&r->scratch);
}

static void deliver(struct rig *r, const struct queued *q)
{
	struct pk_bytes body = pk_buf_bytes(&q->body);

	if (q->kind == NULL) {
		q->done(q->arg);
	} else if (q->client != NULL) {
		q->client->on_event(r, q->client, message_decode(q->kind, body, &r->scratch, NULL));
	} else if (q->to[0] != 0) {
		r->to_agent(r, q->to, q->from, q->kind->name, body);
	} else {
		int rc = master_message(r->master, q->from, "master", q->kind->name, body, NULL);

		PK_ASSERT(rc == 0);
	}
}

void rig_settle(struct rig *r)
{
	while (master_step(r->master) <= r->now_ms || r->queue.len > 0) {
		struct pk_buf batch = r->queue;
		struct queued *all = (void *)batch.data;

		r->queue = PK_BUF_INIT;
		for (size_t i = 0; i < batch.len / sizeof(*all); i++) {
			deliver(r, &all[i]);
			pk_buf_release(&all[i].body);
			pk_arena_reset(&r->scratch);
		}
		pk_buf_release(&batch);
	}
	pk_arena_reset(&r->scratch);
}

void rig_set_priority(struct rig *r, const char *role, int priority)
{
	json_auto_t *list = json_pack("[{s:s, s:i}]", "role", role, "priority", priority);
	unsigned status = master_set_priorities(r->master, list, NULL, &PK_ERR_INIT);

	PK_ASSERT(status == 200);
}

/* ---- frameworks ------------------------------------------------------------------------------ */

Mesos__Scheduler__Call *rig_call_new(struct rig *r, const struct client *c,
				     Mesos__Scheduler__Call__Type type)
{
	Mesos__Scheduler__Call *call = message_new_typed(&mesos__scheduler__call__descriptor, type,
							 &r->scratch);

	call->framework_id = NEW(r, framework_id);
	call->framework_id->value = strchr(c->role, '/') != NULL ? strrchr(c->role, '/') + 1
								 : c->role;
	return call;
}

void rig_subscribe(struct rig *r, struct client *c, bool revocable)
{
	Mesos__Scheduler__Call *call = rig_call_new(r, c, MESOS__SCHEDULER__CALL__TYPE__SUBSCRIBE);
	Mesos__FrameworkInfo *info = call->subscribe->framework_info = NEW(r, framework_info);
	Mesos__FrameworkInfo__Capability *slack = NEW(r, framework_info__capability);

	SET(slack, type, MESOS__FRAMEWORK_INFO__CAPABILITY__TYPE__REVOCABLE_RESOURCES);
	info->id = call->framework_id;
	info->user = info->name = info->role = c->role;
	info->capabilities = &slack;
	info->n_capabilities = revocable;
	unsigned status = master_subscribe(r->master, call, NULL, c, c->stream_id, &PK_ERR_INIT);
	PK_ASSERT(status == 0);
}

void rig_call(struct rig *r, const struct client *c, const Mesos__Scheduler__Call *call)
{
	unsigned status = master_call(r->master, call, NULL, c->stream_id, &PK_ERR_INIT);

	PK_ASSERT(status == 202);
}

void rig_accept(struct rig *r, const struct client *c, const Mesos__Offer *offer,
		Mesos__Offer__Operation **operations, size_t count, double refuse_s)
{
	Mesos__Scheduler__Call *call = rig_call_new(r, c, MESOS__SCHEDULER__CALL__TYPE__ACCEPT);
	Mesos__OfferID *id = offer->id;

	call->accept->offer_ids = &id;
	call->accept->n_offer_ids = 1;
	call->accept->operations = operations;
	call->accept->n_operations = count;
	call->accept->filters = NEW(r, filters);
	SET(call->accept->filters, refuse_seconds, refuse_s);
	rig_call(r, c, call);
}

static Mesos__Resource *scalar(struct rig *r, const char *name, double value, bool revocable)
{
	Mesos__Resource *one = NEW(r, resource);

	one->name = name;
	one->type = MESOS__VALUE__TYPE__SCALAR;
	one->scalar = NEW(r, value__scalar);
	one->scalar->value = value;
	one->revocable = revocable ? NEW(r, resource__revocable_info) : NULL;
	return one;
}

Mesos__Resource **rig_resources(struct rig *r, struct size size)
{
	Mesos__Resource **all = pk_arena_alloc(&r->scratch, RIG_RESOURCES * sizeof(*all));

	all[0] = scalar(r, "cpus", size.cpus, size.revocable_cpus);
	all[1] = scalar(r, "mem", size.mem, size.revocable_mem);
	return all;
}

Mesos__TaskInfo *rig_task(struct rig *r, const Mesos__Offer *offer, size_t number, struct size size)
{
	Mesos__TaskInfo *task = NEW(r, task_info);
	char id[24];

	snprintf(id, sizeof(id), "%zu", number);
	task->task_id = NEW(r, task_id);
	task->name = task->task_id->value = pk_arena_text(&r->scratch, pk_bytes_str(id));
	task->agent_id = offer->agent_id;
	task->command = NEW(r, command_info);
	task->command->value = "work";
	task->resources = rig_resources(r, size);
	task->n_resources = RIG_RESOURCES;
	return task;
}

Mesos__Offer__Operation *rig_launch(struct rig *r, Mesos__TaskInfo *task)
{
	Mesos__Offer__Operation *op = message_new_typed(&mesos__offer__operation__descriptor,
							MESOS__OFFER__OPERATION__TYPE__LAUNCH,
							&r->scratch);

	op->launch->task_infos = pk_arena_alloc(&r->scratch, sizeof(task));
	op->launch->task_infos[op->launch->n_task_infos++] = task;
	return op;
}
