/* Masters, their election and their store. */
#include "master/eviction/priorities.h"
#include "tests/master/sim/sim.h"

#include <stdio.h>

#include "master/allocator/allocator.h"

static void on_event(void *owner, void *stream, const Mesos__Scheduler__Event *e)
{
	struct master_process *master = owner;

	channel_send(master->sim, &master->down[NODES + ((struct scheduler *)stream)->index],
		     master->pid, e);
}

static void on_end_stream(void *owner, void *stream)
{
	sim_require(((struct master_process *)owner)->sim, false, "scheduler %d was dismissed",
		    ((struct scheduler *)stream)->index);
}

static void on_send(void *owner, const char *to, const char *from, const ProtobufCMessage *m)
{
	struct master_process *master = owner;
	char pid[80];

	snprintf(pid, sizeof(pid), "%s%s", from, strchr(master->pid, '@'));
	channel_send(master->sim, &master->down[atoi(strrchr(to, '.') + 1)], pid, m);
}

static void on_random(void *owner, void *to, size_t len)
{
	pk_rng_fill(&((struct master_process *)owner)->sim->rng, to, len);
}

static void on_note(void *owner, int level, const char *event, const char *text)
{
	struct master_process *master = owner;

	(void)level;
	sim_trace(master->sim, event, text, NULL);
	if (master != master->sim->leader)
		return;
	judge_note(master->sim, event, text);
	master->sim->agent_given_up |= strcmp(event, "agent.lost") == 0;
	sim_require(master->sim, strcmp(event, "agent.overcommitted") != 0, "J3: overcommitted: %s",
		    text);
}

static void master_process_kill(struct sim *s, struct master_process *master)
{
	master_free(master->core);
	master->core = NULL;
	rows_clear(&master->pending);
	for (int peer = 0; peer < PEERS; peer++) {
		network_break(s, master, peer, true);
		channel_clear(&master->down[peer]);
	}
}

static void set_quota(struct sim *s)
{
	struct pk_err err = PK_ERR_INIT;
	const Mesos__Master__Call *call = sim_message(
		s, &mesos__master__call__descriptor,
		"{'type':'UPDATE_QUOTA','update_quota':{'quota_configs':[{'role':'r0','limits':{'"
		"cpus':{'value':%d}}}]}}",
		QUOTA_CPUS);

	sim_require(s, master_operate(s->leader->core, call, NULL, &err) == 200, "%s", err.text);
	table_commit(&s->table, &s->leader->pending, SIZE_MAX, true);
}

static void set_priorities(struct sim *s)
{
	json_auto_t *list = json_array();
	struct pk_err err = PK_ERR_INIT;

	for (const struct scheduler *f = s->schedulers; f < s->schedulers + SCHEDULERS; f++)
		json_array_append_new(list,
				      json_pack("{s:o, s:i}", "role", json_sprintf("r%d", f->index),
						"priority", f->priority));
	sim_require(s, master_set_priorities(s->leader->core, list, NULL, &err) == 200, "%s",
		    err.text);
}

static void elect(struct sim *s)
{
	static const struct alloc_quantity a_task = { "cpus", 1000 };
	static const struct alloc_minimum minimum = { &a_task, 1 };
	struct master_process *master = s->leader = &s->masters[s->lives++ % MASTERS];
	char id[16];
	struct master_owner o = { .owner = master,
				  .event = on_event,
				  .end_stream = on_end_stream,
				  .send = on_send,
				  .put = pending_put,
				  .remove = pending_remove,
				  .when_done = pending_when_done,
				  .random_bytes = on_random,
				  .note = on_note };
	struct master_config cfg = { .id = id,
				     .pid = master->pid,
				     .hostname = "master",
				     .allocation_interval_ms = 500,
				     .ping_timeout_ms = 1000,
				     .ping_timeouts_max = 3,
				     .reregister_timeout_ms = 5000,
				     .completed_tasks_max = 5,
				     .minimums = &minimum,
				     .minimum_count = 1,
				     .seed = pk_rng_next(&s->rng) };

	snprintf(id, sizeof(id), "m%d", s->lives);
	sim_require(s, standby_is_right(&s->standby, &s->table), "J6: the standby differs");
	master_process_kill(s, master);
	master->dies_ms = NEVER;
	master->core = master_new(&cfg, &o);
	master_now(master->core, s->now_ms, s->now_ms * 1000000);
	table_hand_over(&s->table, master->core);
	if (s->lives == 1 && s->ranked)
		set_priorities(s);
	if (s->lives == 1)
		set_quota(s);
	for (int i = 0; i < NODES; i++)
		s->nodes[i].detects_ms = sim_within(s, 600);
}

void end_leadership(struct sim *s, int64_t dies_ms)
{
	if (s->leader == NULL)
		return;
	table_commit(&s->table, &s->leader->pending, pk_rng_below(&s->rng, 8), false);
	s->leader->dies_ms = dies_ms;
	s->leader = NULL;
	s->election_ms = sim_within(s, 500);
}

void masters_step(struct sim *s)
{
	for (struct master_process *master = s->masters; master < s->masters + MASTERS; master++) {
		if (master->core != NULL && s->now_ms >= master->dies_ms)
			master_process_kill(s, master);
		if (master->core == NULL)
			continue;
		master_now(master->core, s->now_ms, s->now_ms * 1000000);
		master_step(master->core);
		if (!TAILQ_EMPTY(&master->pending))
			master_check(master->core);
	}
	if (s->now_ms < s->store_ms)
		return;
	s->store_ms = sim_within(s, 80);
	standby_follow(&s->standby, &s->table, 8);
	if (s->leader != NULL)
		table_commit(&s->table, &s->leader->pending, pk_rng_below(&s->rng, 40), true);
	else if (s->now_ms >= s->election_ms)
		elect(s);
}
