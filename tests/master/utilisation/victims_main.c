/*
 * bench_victims [AGENTS]: how long the master's step takes in which it chooses victims, on 5,000
 * full agents with 20 tasks each. It fails if the median of a case is 50 ms or more.
 */
#include <stdio.h>
#include <time.h>

#include "master/eviction/eviction.h"
#include "mesosproto/fields.h"
#include "mesosproto/json.h"
#include "tests/master/utilisation/rig.h"

#define AGENTS_DEFAULT 5000
#define TASKS_EACH     20
#define ROUNDS         9
#define TARGET_MS      50

static const struct size task_size = { .cpus = 0.9, .mem = 992 },
			 executor_size = { .cpus = 0.1, .mem = 32 };

struct batch {
	struct client client;
	bool pods;
	size_t launched;
};

static void ignore_message(struct rig *r, const char *to, const char *from, const char *name,
			   struct pk_bytes body)
{
	(void)r, (void)to, (void)from, (void)name, (void)body;
}

static void ignore_event(struct rig *r, struct client *c, const Mesos__Scheduler__Event *e)
{
	(void)r, (void)c, (void)e;
}

static Mesos__Resource **with_disk(struct rig *r, struct size size, double disk)
{
	Mesos__Resource **all = pk_arena_alloc(&r->scratch, (RIG_RESOURCES + 1) * sizeof(*all));

	memcpy(all, rig_resources(r, size), RIG_RESOURCES * sizeof(*all));
	all[RIG_RESOURCES] = rig_resources(r, (struct size){ .cpus = disk })[0];
	all[RIG_RESOURCES]->name = "disk";
	return all;
}

static Mesos__Offer__Operation *pod_launch(struct rig *r, Mesos__TaskInfo *task)
{
	Mesos__Offer__Operation *op = message_new_typed(&mesos__offer__operation__descriptor,
							MESOS__OFFER__OPERATION__TYPE__LAUNCH_GROUP,
							&r->scratch);
	Mesos__ExecutorInfo *x = op->launch_group->executor = NEW(r, executor_info);
	Mesos__TaskGroupInfo *group = op->launch_group->task_group = NEW(r, task_group_info);

	SET(x, type, MESOS__EXECUTOR_INFO__TYPE__DEFAULT);
	x->executor_id = NEW(r, executor_id);
	x->executor_id->value = task->task_id->value;
	x->resources = with_disk(r, executor_size, 1);
	x->n_resources = RIG_RESOURCES + 1;
	group->tasks = pk_arena_alloc(&r->scratch, sizeof(task));
	group->tasks[group->n_tasks++] = task;
	return op;
}

/* Each offer gets one task, so that the tasks of an agent lie apart in memory as in a real master. */
static void on_batch_event(struct rig *r, struct client *c, const Mesos__Scheduler__Event *e)
{
	struct batch *b = PK_CONTAINER(c, struct batch, client);

	for (size_t i = 0; e->offers != NULL && i < e->offers->n_offers; i++) {
		const Mesos__Offer *o = e->offers->offers[i];
		Mesos__TaskInfo *task = rig_task(r, o, b->launched++,
						 b->pods ? task_size
							 : (struct size){ .cpus = 1, .mem = 1024 });
		Mesos__Offer__Operation *op = b->pods ? pod_launch(r, task) : rig_launch(r, task);

		rig_accept(r, c, o, &op, 1, 0);
	}
}

static void add_agent(struct rig *r, int number)
{
	Mesos__Internal__RegisterSlaveMessage *m = NEW(r, internal__register_slave_message);
	char pid[48];

	snprintf(pid, sizeof(pid), "slave(1)@10.0.%d.%d:5051", number / 250, 1 + number % 250);
	m->slave = NEW(r, agent_info);
	m->slave->hostname = pid;
	m->slave->resources = with_disk(
		r, (struct size){ .cpus = TASKS_EACH, .mem = TASKS_EACH * 1024 }, TASKS_EACH);
	m->slave->n_resources = RIG_RESOURCES + 1;
	rig_to_master(r, pid, m);
}

static void set_quota(struct rig *r, const char *role, double guarantee, double limit)
{
	struct pk_buf text = PK_BUF_INIT;

	pk_buf_printf(
		&text,
		"{\"type\":\"UPDATE_QUOTA\",\"update_quota\":{\"force\":true,\"quota_configs\""
		":[{\"role\":\"%s\",\"guarantees\":{\"cpus\":{\"value\":%g}},\"limits\":{"
		"\"cpus\":{\"value\":%g}}}]}}",
		role, guarantee, limit);
	const void *call = message_from_json(&mesos__master__call__descriptor, pk_buf_bytes(&text),
					     &r->scratch, NULL);
	unsigned status = master_operate(r->master, call, NULL, &PK_ERR_INIT);
	PK_ASSERT(status == 200);
	pk_buf_release(&text);
}

static int compare_doubles(const void *left, const void *right)
{
	double a = *(const double *)left, b = *(const double *)right;

	return (a > b) - (a < b);
}

/* Asks for `count` tasks of each of `rounds` different sizes. */
static void ask(struct rig *r, const struct client *asker, int rounds, double cpus, size_t count)
{
	Mesos__Scheduler__Call *call = rig_call_new(r, asker,
						    MESOS__SCHEDULER__CALL__TYPE__REQUEST);

	for (size_t i = 0; i < (size_t)rounds * count; i++) {
		Mesos__Request *one = NEW(r, request);
		size_t round = i / count;

		one->resources = rig_resources(
			r, (struct size){ .cpus = cpus, .mem = (double)(1 + round) });
		one->n_resources = RIG_RESOURCES;
		FIELD_ADD(&r->scratch, call->request, requests, one);
	}
	rig_call(r, asker, call);
}

/* The victims never end, so each round needs new ones. Returns whether the target is met. */
static bool measure(struct rig *r, struct client *asker, const char *what, double cpus,
		    size_t count)
{
	const struct evictions *e = r->master->evictions;
	uint64_t before = e->counts[EVICTED_BY_PRIORITY];
	double ms[ROUNDS];
	int served = 0;

	asker->on_event = ignore_event;
	rig_subscribe(r, asker, false);
	for (int round = 0; round < ROUNDS; round++) {
		rig_now(r, r->now_ms + 100);
		rig_settle(r);
		rig_now(r, r->now_ms + 400);
		ask(r, asker, served + 1, cpus, count);
		uint64_t victims = e->counts[EVICTED_BY_PRIORITY];
		clock_t began = clock();
		master_step(r->master);
		ms[round] = 1000.0 * (double)(clock() - began) / CLOCKS_PER_SEC;
		served += e->counts[EVICTED_BY_PRIORITY] > victims;
		ask(r, asker, served, cpus, count); /* withdraws what got no place */
	}
	qsort(ms, ROUNDS, sizeof(*ms), compare_doubles);
	printf("| %s | %d | %.1f ms | %.1f ms |\n", what,
	       (int)(e->counts[EVICTED_BY_PRIORITY] - before), ms[ROUNDS / 2], ms[ROUNDS - 1]);
	return ms[ROUNDS / 2] < TARGET_MS;
}

static bool run(int agents, bool pods)
{
	struct batch batch = { { .role = "batch", .on_event = on_batch_event }, .pods = pods };
	struct client askers[] = { { .role = "prod/a" },
				   { .role = "prod/b" },
				   { .role = "prod/c" },
				   { .role = "prod/d" },
				   { .role = "prod/e" } };
	struct rig r = { .to_agent = ignore_message };
	bool met;

	rig_init(&r, 1);
	for (int i = 0; i < agents; i++)
		add_agent(&r, i);
	rig_subscribe(&r, &batch.client, false);
	while (batch.launched < (size_t)agents * TASKS_EACH) {
		rig_now(&r, r.now_ms + 10);
		rig_settle(&r);
	}
	PK_ASSERT(r.master->counts.tasks[STATE(STAGING)] == batch.launched);
	rig_set_priority(&r, "prod", 1);
	if (pods) {
		met = measure(&r, &askers[0], "one request; every task is a pod", 4, 1);
	} else {
		met = measure(&r, &askers[0], "one request for 4 cpus", 4, 1);
		met &= measure(&r, &askers[1], "a request that fits nowhere", 2 * TASKS_EACH, 1);
		met &= measure(&r, &askers[2], "32 requests, the most that one step serves", 2, 32);
		set_quota(&r, "batch", 1, 1e6);
		set_quota(&r, "prod", 0, 1e6);
		met &= measure(&r, &askers[3], "one request; both roles have quotas", 4, 1);
		set_quota(&r, "batch", (double)agents * TASKS_EACH, 1e6);
		met &= measure(&r, &askers[4], "a request that a guarantee forbids", 4, 1);
	}
	rig_release(&r);
	return met;
}

int main(int argc, char **argv)
{
	int agents = argc > 1 ? atoi(argv[1]) : AGENTS_DEFAULT;

	if (argc > 2 || agents < 1 || agents > 60000) {
		fputs("usage: bench_victims [AGENTS], with 1 to 60000 agents\n", stderr);
		return 2;
	}
	printf("| choosing victims among %d tasks on %d agents | victims in %d rounds | median | "
	       "slowest |\n|---|--:|--:|--:|\n",
	       agents * TASKS_EACH, agents, ROUNDS);
	bool met = run(agents, false);
	met &= run(agents, true);
	printf("\n%s: choosing victims takes under %d ms\n", met ? "met" : "MISSED", TARGET_MS);
	return !met;
}
