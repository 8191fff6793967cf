/* Masters, their election and their store. */
#include "master/priorities.h"
#include "tests/master/sim/sim.h"

#include <stdio.h>

#include "master/allocator.h"

static void on_event(void *owner, void *stream, const Mesos__Scheduler__Event *e)
{
	struct seat *seat = owner;

	channel_send(seat->sim, &seat->down[NODES + ((struct scheduler *)stream)->index], seat->pid,
		     e);
}

static void on_end_stream(void *owner, void *stream)
{
	sim_require(((struct seat *)owner)->sim, false, "scheduler %d was dismissed",
		    ((struct scheduler *)stream)->index);
}

static void on_send(void *owner, const char *to, const char *from, const ProtobufCMessage *m)
{
	struct seat *seat = owner;
	char pid[80];

	snprintf(pid, sizeof(pid), "%s%s", from, strchr(seat->pid, '@'));
	channel_send(seat->sim, &seat->down[atoi(strrchr(to, '.') + 1)], pid, m);
}

static void on_random(void *owner, void *to, size_t len)
{
	pk_rng_fill(&((struct seat *)owner)->sim->rng, to, len);
}

static void on_note(void *owner, int level, const char *event, const char *text)
{
	struct seat *seat = owner;

	(void)level;
	sim_trace(seat->sim, event, text, NULL);
	if (seat != seat->sim->leader)
		return;
	judge_note(seat->sim, event, text);
	seat->sim->agent_given_up |= strcmp(event, "agent.lost") == 0;
	sim_require(seat->sim, strcmp(event, "agent.overcommitted") != 0, "J3: overcommitted: %s",
		    text);
}

static void seat_kill(struct sim *s, struct seat *seat)
{
	master_free(seat->core);
	seat->core = NULL;
	rows_clear(&seat->pending);
	for (int peer = 0; peer < PEERS; peer++) {
		network_break(s, seat, peer, true);
		channel_clear(&seat->down[peer]);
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
	struct seat *seat = s->leader = &s->seats[s->lives++ % MASTERS];
	char id[16];
	struct master_owner o = { .owner = seat,
				  .event = on_event,
				  .end_stream = on_end_stream,
				  .send = on_send,
				  .put = pending_put,
				  .remove = pending_remove,
				  .when_done = pending_when_done,
				  .random_bytes = on_random,
				  .note = on_note };
	struct master_config cfg = { .id = id,
				     .pid = seat->pid,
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
	seat_kill(s, seat);
	seat->dies_ms = NEVER;
	seat->core = master_new(&cfg, &o);
	master_now(seat->core, s->now_ms, s->now_ms * 1000000);
	table_hand_over(&s->table, seat->core);
	if (s->lives == 1 && s->ranked)
		set_priorities(s);
	if (s->lives == 1)
		set_quota(s);
	for (int i = 0; i < NODES; i++)
		s->nodes[i].detects_ms = sim_within(s, 600);
}

void seat_depose(struct sim *s, int64_t dies_ms)
{
	if (s->leader == NULL)
		return;
	table_commit(&s->table, &s->leader->pending, pk_rng_below(&s->rng, 8), false);
	s->leader->dies_ms = dies_ms;
	s->leader = NULL;
	s->election_ms = sim_within(s, 500);
}

void seats_step(struct sim *s)
{
	for (struct seat *seat = s->seats; seat < s->seats + MASTERS; seat++) {
		if (seat->core != NULL && s->now_ms >= seat->dies_ms)
			seat_kill(s, seat);
		if (seat->core == NULL)
			continue;
		master_now(seat->core, s->now_ms, s->now_ms * 1000000);
		master_step(seat->core);
		if (!TAILQ_EMPTY(&seat->pending))
			master_check(seat->core);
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
