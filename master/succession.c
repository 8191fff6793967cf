#include "master/succession.h"

#include "master/master_impl.h"

#define OPERATOR(name) MESOS__MASTER__CALL__TYPE__##name

struct application {
	struct master *master;
	struct pk_strs *problems;
	struct pk_arena memory; /* holds the calls, since each call empties the scratch arena */
	uint32_t next_address;
};

/* ---- the record ------------------------------------------------------------------------------ */

const Mesos__Registry__Succession *succession_last(const struct master *m)
{
	return m->succession;
}

void succession_recover(struct master *m, const Mesos__Registry__Succession *record)
{
	pk_arena_release(&m->succession_memory);
	m->succession_memory = (struct pk_arena){ 0 };
	m->succession = record != NULL ? message_copy(record, &m->succession_memory) : NULL;
}

bool succession_awaits_agents(const struct master *m)
{
	return m->succession != NULL && m->succession->awaits_agents;
}

void succession_step(struct master *m)
{
	if (!succession_awaits_agents(m) || m->recovery_ends_ms != INT64_MAX ||
	    m->counts.agents[AGENT_RECOVERED] > 0)
		return;
	m->succession->awaits_agents = false;
	maintenance_save(m);
}

static void save_record(struct application *p, const char *leader_id, bool stored)
{
	Mesos__Registry__Succession record = MESOS__REGISTRY__SUCCESSION__INIT;

	record.leader_id = leader_id;
	record.stored = stored;
	record.awaits_agents = true;
	record.problems = (const char **)p->problems->items;
	record.n_problems = p->problems->count;
	succession_recover(p->master, &record);
	maintenance_save(p->master);
}

/* ---- weights, quotas and maintenance --------------------------------------------------------- */

static Mesos__Master__Call *call_new(struct application *p, Mesos__Master__Call__Type type)
{
	return message_new_typed(&mesos__master__call__descriptor, type, &p->memory);
}

static void operate(struct application *p, const Mesos__Master__Call *call, const char *subject)
{
	struct pk_err err = PK_ERR_INIT;

	if (master_operate(p->master, call, NULL, &err) >= 400)
		apache_problem_add(p->problems, "This master refuses %s: %s", subject, err.text);
}

static void set_weight(struct application *p, Mesos__WeightInfo *weight)
{
	Mesos__Master__Call *call = call_new(p, OPERATOR(UPDATE_WEIGHTS));

	call->update_weights->weight_infos = &weight;
	call->update_weights->n_weight_infos = 1;
	operate(p, call, "a weight");
}

/* Returns a call with room for `count` quotas. They go in one call, because a role's quota must fit
 * its parent's. The call is forced, because agents may have left since the quotas were set. */
static Mesos__Master__Call *quota_call_new(struct application *p, size_t count)
{
	Mesos__Master__Call *call = call_new(p, OPERATOR(UPDATE_QUOTA));

	SET(call->update_quota, force, true);
	call->update_quota->quota_configs = pk_arena_alloc(&p->memory, count * sizeof(void *));
	return call;
}

static Mesos__Quota__QuotaConfig *quota_call_add(struct application *p, Mesos__Master__Call *call,
						 const char *role)
{
	Mesos__Master__Call__UpdateQuota *update = call->update_quota;
	Mesos__Quota__QuotaConfig *quota = message_new(&mesos__quota__quota_config__descriptor,
						       &p->memory);

	quota->role = role;
	update->quota_configs[update->n_quota_configs++] = quota;
	return quota;
}

static void reset_roles(struct application *p)
{
	Mesos__Master__Call *call = quota_call_new(p, HASH_COUNT(p->master->roles));

	for (const struct role *r = p->master->roles; r != NULL; r = r->hh.next) {
		Mesos__WeightInfo weight = MESOS__WEIGHT_INFO__INIT;

		weight.role = r->name;
		weight.weight = 1;
		if (r->weight != 0)
			set_weight(p, &weight);
		if (r->quota != NULL)
			quota_call_add(p, call, r->name);
	}
	if (call->update_quota->n_quota_configs > 0)
		operate(p, call, "to remove its older quotas");
}

static void add_old_quota(struct application *p, Mesos__Master__Call *call,
			  const Mesos__Quota__QuotaInfo *info)
{
	Mesos__Quota__QuotaConfig *quota = quota_call_add(p, call,
							  info->role != NULL ? info->role : "");

	if (!quota_from_guarantee(quota, info->guarantee, info->n_guarantee, &p->memory))
		apache_problem_add(
			p->problems,
			"The quota of role '%.100s' is not of plain, unreserved scalars.",
			quota->role);
}

static void apply_roles(struct application *p, const Apache__Registry *copy)
{
	Mesos__Master__Call *call = quota_call_new(p, copy->n_quota_configs + copy->n_quotas);

	reset_roles(p);
	for (size_t i = 0; i < copy->n_weights; i++)
		set_weight(p, copy->weights[i]->info);
	for (size_t i = 0; i < copy->n_quota_configs; i++)
		*quota_call_add(p, call, NULL) = *copy->quota_configs[i];
	for (size_t i = 0; i < copy->n_quotas; i++)
		add_old_quota(p, call, copy->quotas[i]->info);
	if (call->update_quota->n_quota_configs > 0)
		operate(p, call, "the quotas");
}

/* The caller stores the result. */
static void apply_maintenance(struct application *p, const Apache__Registry *copy)
{
	Mesos__Registry__MaintenanceRecord record = MESOS__REGISTRY__MAINTENANCE_RECORD__INIT;
	Mesos__Maintenance__Schedule empty = MESOS__MAINTENANCE__SCHEDULE__INIT;
	const Apache__Machines *list = copy->machines;

	record.schedule = copy->n_schedules > 0 ? copy->schedules[0] : &empty;
	record.down = pk_arena_alloc(&p->memory, list->n_machines * sizeof(*record.down));
	for (size_t i = 0; i < list->n_machines; i++)
		if (list->machines[i]->info->mode == MESOS__MACHINE_INFO__MODE__DOWN)
			record.down[record.n_down++] = list->machines[i]->info->id;
	const char *fault = maintenance_recover(p->master, &record);
	if (fault != NULL)
		apache_problem_add(p->problems, "This master refuses the maintenance schedule: %s",
				   fault);
}

/* ---- agents ---------------------------------------------------------------------------------- */

/* Mesos stores no addresses, but every agent needs one of its own (invariant M1). */
static void set_info_without_address(struct application *p, struct agent *g,
				     const Mesos__AgentInfo *info)
{
	const char *pid;

	do
		pid = scratch_printf(p->master, "unknown(%u)" NOBODY_PID, ++p->next_address);
	while (agent_at(p->master, pid) != NULL);
	agent_set_info(p->master, g, info, pid, NULL);
}

static void take_marks(struct master *m, struct agent *g, const Apache__Agent *entry)
{
	memset(&g->drain, 0, sizeof(g->drain));
	if (entry->drain_info != NULL)
		drain_restore(g, entry->drain_info, m->wall_ns);
	g->deactivated = entry->deactivated || g->drain.state != MESOS__DRAIN_STATE__UNKNOWN;
}

/* An agent whose resources are refused still gets its marks. It is refused again, with the same
 * words, when it comes back. */
static void admit_agent(struct application *p, struct agent *g, const Apache__Agent *entry)
{
	struct master *m = p->master;
	struct resources total = { 0 };
	struct pk_err err = PK_ERR_INIT;
	Mesos__AgentInfo info = *entry->info;

	if (agent_read_total(m, &info, NULL, 0, &total, &err) != 0) {
		apache_problem_add(p->problems, "This master refuses agent %s on %.255s: %s", g->id,
				   info.hostname, err.text);
		info.n_resources = 0;
	}
	if (g->alloc == NULL) {
		set_info_without_address(p, g, &info);
		agent_set_total(m, g, &total);
		agent_set_state(m, g, AGENT_RECOVERED);
		agent_hold_all(m, g);
	}
	resources_release(&total);
}

static void lose_agent(struct application *p, struct agent *g, const Apache__Agent *entry,
		       enum agent_state state)
{
	Mesos__AgentInfo nameless = MESOS__AGENT_INFO__INIT;

	nameless.hostname = "";
	if (g->info == NULL)
		set_info_without_address(p, g, &nameless);
	if (state == AGENT_UNREACHABLE && g->alloc != NULL)
		agent_mark_unreachable(p->master, g, "the Apache Mesos leader could not reach it");
	else if (state == AGENT_GONE && (g->alloc != NULL || !TAILQ_EMPTY(&g->tasks)))
		agent_mark_gone(p->master, g);
	agent_set_state(p->master, g, state);
	g->removed_ns = entry->timestamp->nanoseconds;
}

static void apply_agents(struct application *p, const Apache__Agents *list, enum agent_state state)
{
	struct master *m = p->master;

	for (size_t i = 0; i < list->n_slaves; i++) {
		const Apache__Agent *entry = list->slaves[i];
		const char *id = entry->id->value, *fault = id_fault(id);
		struct agent *g = agent_find(m, id);

		if (fault != NULL) {
			apache_problem_add(p->problems,
					   "This master refuses the agent id '%.100s': %s", id,
					   fault);
			continue;
		}
		if (g == NULL)
			g = agent_add(m, id);
		if (state == AGENT_RECOVERED)
			admit_agent(p, g, entry);
		else
			lose_agent(p, g, entry, state);
		take_marks(m, g, entry);
		agent_save(m, g);
		pk_arena_reset(&m->scratch);
	}
}

/* Changes and launches from an older term of ours must not be repeated. An agent of that term that
 * the copy lacks stays, and becomes unreachable unless it comes back. */
static void distrust_own_records(struct master *m)
{
	for (struct agent *g = m->agents; g != NULL; g = g->hh.next) {
		if (g->unconfirmed) {
			g->unconfirmed = false;
			agent_save(m, g);
		}
		TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent) {
			if (t->launch.len == 0)
				continue;
			pk_buf_release(&t->launch);
			task_save(m, t);
		}
	}
}

/* ---- the whole ------------------------------------------------------------------------------- */

bool succession_apply(struct master *m, const char *leader_id, const Apache__Registry *copy,
		      struct pk_strs *problems)
{
	struct application p = { .master = m, .problems = problems };

	if (m->succession != NULL && m->succession->stored &&
	    strcmp(m->succession->leader_id, leader_id) == 0)
		return false;
	/* A leader that finds only a part of the following records must wait for agents too. */
	save_record(&p, leader_id, false);
	distrust_own_records(m);
	if (copy != NULL) {
		apply_agents(&p, copy->slaves, AGENT_RECOVERED);
		apply_agents(&p, copy->unreachable, AGENT_UNREACHABLE);
		apply_agents(&p, copy->gone, AGENT_GONE);
		apply_roles(&p, copy);
		apply_maintenance(&p, copy);
	}
	save_record(&p, leader_id, true);
	m->recovered_count = m->counts.agents[AGENT_RECOVERED];
	m->recovery_ends_ms = m->now_ms + m->cfg.reregister_timeout_ms;
	pk_arena_release(&p.memory);
	return true;
}

static void drop_record(void *owner, const char *name, const ProtobufCMessage *record)
{
	pk_ignore(owner, "a rehearsal has no owner");
	pk_ignore(name, "a rehearsal stores nothing");
	pk_ignore(record, "a rehearsal stores nothing");
}

static void drop_note(void *owner, int level, const char *event, const char *text)
{
	pk_ignore(owner, "a rehearsal has no owner");
	pk_ignore(level, "a rehearsal logs nothing");
	pk_ignore(event, "a rehearsal logs nothing");
	pk_ignore(text, "a rehearsal logs nothing");
}

/* A master without tasks, frameworks and connections uses no other callbacks than these two. */
void succession_rehearse(const struct master_config *cfg, const Apache__Registry *copy,
			 struct pk_strs *problems)
{
	struct master *m = master_new(
		cfg, &(struct master_owner){ .put = drop_record, .note = drop_note });

	master_lead(m);
	succession_apply(m, "", copy, problems);
	master_free(m);
}
