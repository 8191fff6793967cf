/* mesos_sim FIRST_SEED COUNT: runs them, and traces the run if it is one. */
#include "tests/master/sim/sim.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "mesosproto/json.h"

#define TICK_MS        20
#define FAULTS_MS      40000
#define HEAL_MS        60000
#define FAULT_EVERY_MS 1200

void sim_require(const struct sim *s, bool holds, const char *fmt, ...)
{
	va_list ap;

	if (holds)
		return;
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf(", at %" PRId64 " ms. Replay: make sim-master SEED=%" PRIu64 "\n", s->now_ms,
	       s->seed);
	exit(1);
}

void sim_trace(const struct sim *s, const char *who, const char *what, const void *message)
{
	struct pk_buf text = PK_BUF_INIT;

	if (!s->verbose)
		return;
	if (message != NULL)
		message_to_json(message, &(struct pk_json){ .out = &text }, NULL);
	printf("%6" PRId64 " %s: %s %s\n", s->now_ms, who, what, pk_buf_str(&text));
	pk_buf_release(&text);
}

void *sim_message(struct sim *s, const ProtobufCMessageDescriptor *kind, const char *fmt, ...)
{
	struct pk_buf json = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	va_list ap;

	va_start(ap, fmt);
	pk_buf_vprintf(&json, fmt, ap);
	va_end(ap);
	for (size_t i = 0; i < json.len; i++)
		if (json.data[i] == '\'')
			json.data[i] = '"';
	void *message = message_from_json(kind, pk_buf_bytes(&json), &s->scratch, &err);
	sim_require(s, message != NULL, "%s: %s", pk_buf_str(&json), err.text);
	pk_buf_release(&json);
	return message;
}

int64_t sim_within(struct sim *s, int64_t ms)
{
	return s->now_ms + pk_rng_range(&s->rng, 0, ms);
}

bool sim_one_in(struct sim *s, uint64_t n)
{
	return pk_rng_below(&s->rng, n) == 0;
}

struct job *sim_job(struct sim *s, const Mesos__TaskID *id)
{
	int index = atoi(id->value + 1);

	sim_require(s, index >= 0 && index < s->job_count, "task %s was never launched", id->value);
	return &s->jobs[index];
}

static void partition(struct sim *s, int peer, int64_t until_ms)
{
	uint64_t directions = 1 + pk_rng_below(&s->rng, 3);

	for (struct master_process *master = s->masters; master < s->masters + MASTERS; master++) {
		if (directions & 1)
			master->up[peer].stalled_until_ms = until_ms;
		if (directions & 2)
			master->down[peer].stalled_until_ms = until_ms;
	}
}

/* Odd seeds have outages that are long enough for agents to become unreachable. */
static void inject_fault(struct sim *s)
{
	enum {
		MASTER_DIES,
		MASTER_DEPOSED,
		STORE_DIES,
		AGENT_DIES,
		PARTITION,
		LINK_BREAKS,
		FAULTS
	};
	static const char *const names[] = { "master dies", "master is deposed", "store dies",
					     "agent dies",  "partition",         "link breaks" };
	int64_t until_ms = sim_within(s, s->seed % 2 != 0 ? 9000 : 1500);
	int peer = (int)pk_rng_below(&s->rng, PEERS), fault = (int)pk_rng_below(&s->rng, FAULTS);

	s->fault_count++;
	sim_trace(s, "FAULT", names[fault], NULL);
	if (fault == MASTER_DIES || fault == MASTER_DEPOSED) {
		end_leadership(s, fault == MASTER_DIES ? s->now_ms : until_ms);
	} else if (fault == STORE_DIES) {
		s->store_ms = sim_within(s, 3000);
	} else if (fault == AGENT_DIES) {
		node_kill(&s->nodes[peer % NODES]);
		s->nodes[peer % NODES].starts_ms = until_ms;
	} else if (fault == PARTITION) {
		partition(s, peer, until_ms);
	} else if (s->leader != NULL) {
		network_break(s, s->leader, peer, sim_one_in(s, 2));
	}
}

static void sim_init(struct sim *s)
{
	pk_rng_seed(&s->rng, s->seed);
	TAILQ_INIT(&s->table);
	standby_init(&s->standby, s->seed);
	for (int i = 0; i < MASTERS; i++) {
		s->masters[i].sim = s;
		snprintf(s->masters[i].pid, sizeof(s->masters[i].pid), "master@10.0.1.%d:5050", i);
		TAILQ_INIT(&s->masters[i].pending);
		for (int peer = 0; peer < PEERS; peer++) {
			STAILQ_INIT(&s->masters[i].up[peer].packets);
			STAILQ_INIT(&s->masters[i].down[peer].packets);
		}
	}
	for (int i = 0; i < NODES; i++) {
		s->nodes[i] = (struct node){ .sim = s, .index = i };
		snprintf(s->nodes[i].pid, sizeof(s->nodes[i].pid), "slave(1)@10.0.0.%d:5051", i);
		TAILQ_INIT(&s->nodes[i].disk);
		TAILQ_INIT(&s->nodes[i].processes);
	}
	for (int i = 0; i < SCHEDULERS; i++)
		s->schedulers[i].index = i;
	s->ranked = s->seed / 2 % 2 != 0;
	s->schedulers[0].priority = 10;
	s->schedulers[2].priority = sim_one_in(s, 2) ? 10 : 5;
}

static void sim_release(struct sim *s)
{
	for (struct master_process *master = s->masters; master < s->masters + MASTERS; master++) {
		master_free(master->core);
		rows_clear(&master->pending);
		for (int peer = 0; peer < PEERS; peer++) {
			channel_clear(&master->up[peer]);
			channel_clear(&master->down[peer]);
		}
	}
	for (struct node *n = s->nodes; n < s->nodes + NODES; n++) {
		agent_free(n->core);
		rows_clear(&n->disk);
		for (struct process *p = TAILQ_FIRST(&n->processes), *next; p != NULL; p = next) {
			next = TAILQ_NEXT(p, next);
			free(p);
		}
	}
	standby_release(&s->standby);
	rows_clear(&s->table);
	pk_arena_release(&s->scratch);
}

static void sim_run(struct sim *s)
{
	for (s->now_ms = TICK_MS; s->now_ms < FAULTS_MS + HEAL_MS; s->now_ms += TICK_MS) {
		s->calm = s->now_ms > FAULTS_MS;
		if (!s->calm && sim_one_in(s, FAULT_EVERY_MS / TICK_MS))
			inject_fault(s);
		masters_step(s);
		if (s->ranked)
			judge_store(s);
		for (int i = 0; i < NODES; i++)
			node_step(&s->nodes[i]);
		for (int i = 0; i < SCHEDULERS - !s->ranked; i++)
			scheduler_step(s, &s->schedulers[i]);
		network_step(s);
		pk_arena_reset(&s->scratch);
	}
	judge_end(s);
}

int main(int argc, char **argv)
{
	static struct sim s;
	long ran = 0, faults = 0, by_priority = 0, for_memory = 0;

	if (argc != 3) {
		fputs("usage: mesos_sim FIRST_SEED COUNT\n", stderr);
		return 2;
	}
	setlinebuf(stdout);
	uint64_t first = strtoull(argv[1], NULL, 10), count = strtoull(argv[2], NULL, 10);
	for (uint64_t seed = first; seed < first + count; seed++) {
		s = (struct sim){ .seed = seed, .verbose = count == 1 };
		sim_init(&s);
		sim_run(&s);
		faults += s.fault_count;
		by_priority += s.evicted_by_priority;
		for_memory += s.evicted_for_memory;
		for (int i = 0; i < s.job_count; i++)
			ran += s.jobs[i].starts;
		sim_release(&s);
	}
	sim_require(&s, ran > 0, "no task ran");
	sim_require(&s, count < 20 || (by_priority > 0 && for_memory > 0),
		    "too little was evicted");
	printf("sim-master: %" PRIu64 " seeds, %ld faults, %ld tasks ran, %ld were evicted by "
	       "priority and %ld for memory, no rule broken\n",
	       count, faults, ran, by_priority, for_memory);
	return 0;
}
