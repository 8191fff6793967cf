/* Agents: their states, their resources, and the ways in which they leave. */
#include "master/doubled_volumes.h"
#include "master/eviction/eviction.h"
#include "master/master_impl.h"

struct agent *agent_find(const struct master *m, const char *id)
{
	struct agent *g;

	HASH_FIND_STR(m->agents, id, g);
	return g;
}

struct agent *agent_at(const struct master *m, const char *pid)
{
	struct agent *g;

	HASH_FIND(by_pid, m->agents_by_pid, pid, strlen(pid), g);
	return g;
}

bool agent_has_address(const struct agent *g)
{
	return strcmp(strrchr(g->pid, '@'), NOBODY_PID) != 0;
}

struct agent *agent_add(struct master *m, const char *id)
{
	struct agent *g = pk_alloc(sizeof(*g));

	while (id == NULL || agent_find(m, id) != NULL)
		id = scratch_printf(m, "%s-S%u", m->cfg.id, m->next_agent++);
	g->id = pk_strdup(id);
	g->number = ++m->next_observer;
	g->state = AGENT_UNREACHABLE;
	m->counts.agents[g->state]++;
	TAILQ_INIT(&g->tasks);
	TAILQ_INIT(&g->executors);
	TAILQ_INIT(&g->offers);
	TAILQ_INIT(&g->inverse_offers);
	TAILQ_INIT(&g->places);
	HASH_ADD_KEYPTR(hh, m->agents, g->id, strlen(g->id), g);
	return g;
}

void agent_drop(struct master *m, struct agent *g)
{
	PK_ASSERT(m->agents != NULL && TAILQ_EMPTY(&g->tasks) && TAILQ_EMPTY(&g->executors));
	m->counts.agents[g->state]--;
	places_release(m, g);
	doubled_volumes_note_total(m, g, &(struct resources){ 0 });
	HASH_DEL(m->agents, g);
	resources_release(&g->total);
	resources_release(&g->estimate);
	pk_buf_release(&g->earlier_totals);
	pk_buf_release(&g->questions);
	pk_arena_release(&g->memory);
	free(g->id);
	free(g);
}

void agent_set_machine(struct master *m, struct agent *g)
{
	const struct machine *now = machine_of(m, g->info->hostname, g->pid);
	bool same = now != NULL && g->machine != NULL
			    ? message_equal(now->unavailability, g->machine->unavailability)
			    : now == g->machine;

	if (!same)
		agent_rescind(m, g);
	g->machine = now;
}

void agent_set_info(struct master *m, struct agent *g, const Mesos__AgentInfo *info,
		    const char *pid, const char *version)
{
	struct pk_arena old = g->memory;
	Mesos__AgentInfo named = *info;

	named.id = agent_id_of(&m->scratch, g->id);
	if (g->alloc != NULL) {
		HASH_DELETE(by_pid, m->agents_by_pid, g);
		if (!message_equal(g->info, &named))
			allocator_agent_changed(m->allocator, g->alloc);
	}
	g->memory = (struct pk_arena){ 0 };
	g->info = message_copy(&named, &g->memory);
	g->pid = pk_arena_text(&g->memory, pk_bytes_str(pid));
	g->version = pk_arena_text(&g->memory, pk_bytes_str(version != NULL ? version : ""));
	pk_arena_release(&old);
	if (g->alloc != NULL)
		HASH_ADD_KEYPTR(by_pid, m->agents_by_pid, g->pid, strlen(g->pid), g);
	agent_set_machine(m, g);
}

/* ---- resources ------------------------------------------------------------------------------- */

int agent_read_total(struct master *m, const Mesos__AgentInfo *info,
		     Mesos__Resource *const *checkpointed, size_t count, struct resources *total,
		     struct pk_err *err)
{
	uint32_t mark = resource_kinds_mark(m->kinds);
	struct resources kept = { 0 };
	int rc = resources_add_messages(total, m->kinds, info->resources, info->n_resources, err);

	resources_checkpointed(total, &kept);
	if (rc == 0 && kept.count > 0)
		rc = pk_err_set(err, PK_EINVAL,
				"its --resources hold dynamic reservations or volumes");
	if (rc == 0)
		rc = resources_add_messages(&kept, m->kinds, checkpointed, count, err);
	if (rc == 0)
		rc = resources_restore(total, m->kinds, &kept, err);
	resources_release(&kept);
	if (rc != 0) {
		resources_release(total);
		resource_kinds_rewind(m->kinds, mark);
	}
	return rc;
}

void agent_set_total(struct master *m, struct agent *g, const struct resources *total)
{
	if (resources_equal(&g->total, total))
		return;
	if (g->alloc != NULL) {
		resources_add_quantities(&m->counts.total, total, 1);
		resources_add_quantities(&m->counts.total, &g->total, -1);
		allocator_agent_total(m->allocator, g->alloc, total);
		allocator_ask(m->allocator, g->alloc);
	}
	doubled_volumes_note_total(m, g, total);
	resources_copy(&g->total, total);
}

void agent_send_checkpoint(struct master *m, struct agent *g)
{
	Mesos__Internal__CheckpointResourcesMessage *msg = NEW(
		m, internal__checkpoint_resources_message);
	struct resources kept = { 0 };

	resources_checkpointed(&g->total, &kept);
	resources_to_messages(&kept, NULL, &m->scratch, &msg->resources, &msg->n_resources);
	resources_release(&kept);
	if (!AGENT_CAN(g, RESERVATION_REFINEMENT))
		resources_add_old_form(msg->resources, msg->n_resources, &m->scratch, false);
	g->confirming = false;
	outbox_hold(m, &g->gate);
	agent_send(m, g, msg);
}

void agent_let_go_all(struct master *m, struct agent *g)
{
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		usage_let_go(m, &t->usage, g);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		usage_let_go(m, &x->usage, g);
}

/*
 * Revocable resources that are in use stay in the agent's total, whatever its estimate has become.
 */
static void add_revocable_in_use(struct master *m, struct agent *g, const struct resources *used)
{
	struct resources total = { 0 };

	resources_copy(&total, &g->total);
	for (size_t i = 0; i < used->count; i++) {
		const struct resource *unused = resources_find(alloc_agent_free(g->alloc),
							       used->all[i].kind);
		struct resource lacking = used->all[i];

		lacking.milli -= unused != NULL ? unused->milli : 0;
		if (lacking.kind->revocable && lacking.kind->spec->disk == NULL &&
		    lacking.milli > 0)
			resources_add_one(&total, &lacking);
	}
	agent_set_total(m, g, &total);
	resources_release(&total);
}

static void allocate_reported_usage(struct master *m, struct agent *g, struct usage *u,
				    const char *id)
{
	if (usage_hold(m, u, g))
		return;
	add_revocable_in_use(m, g, &u->resources);
	if (!usage_hold(m, u, g))
		master_notef(m, PK_LOG_WARN, "agent.overcommitted", "id=%s framework=%s by=\"%s\"",
			     g->id, u->role->framework->id, id);
}

void agent_hold_all(struct master *m, struct agent *g)
{
	if (g->alloc == NULL)
		return;
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		allocate_reported_usage(m, g, &x->usage, x->id);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		if (!state_is_terminal(t->state))
			allocate_reported_usage(m, g, &t->usage, t->id);
}

/* ---- offers ---------------------------------------------------------------------------------- */

const char *agent_obstacle(const struct master *m, const struct agent *g)
{
	if (!g->connected)
		return "the agent is not connected";
	if (g->deactivated)
		return "the agent is deactivated or draining";
	if (g->halting)
		return "the agent's machine is shutting down";
	if (m->whitelist != NULL && bsearch(&g->info->hostname, m->whitelist, m->whitelist_count,
					    sizeof(*m->whitelist), text_compare) == NULL)
		return "the agent is not on the master's whitelist";
	if (m->cfg.executors_max > 0 && g->executor_count >= m->cfg.executors_max)
		return "the agent runs --max_executors_per_agent executors";
	return NULL;
}

void agent_refresh(struct master *m, struct agent *g)
{
	if (g->alloc == NULL)
		return;
	allocator_agent_active(m->allocator, g->alloc, agent_obstacle(m, g) == NULL);
	allocator_ask(m->allocator, g->alloc);
}

void agent_rescind(struct master *m, struct agent *g)
{
	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent)
		offer_rescind(m, o);
	TAILQ_FOREACH_SAFE (o, &g->inverse_offers, of_agent) {
		inverse_offer_rescind(m, o);
		inverse_offer_free(o);
	}
}

/* ---- states ---------------------------------------------------------------------------------- */

static void enter(struct master *m, struct agent *g)
{
	g->alloc = allocator_agent_add(m->allocator, &g->total, g);
	resources_add_quantities(&m->counts.total, &g->total, 1);
	HASH_ADD_KEYPTR(by_pid, m->agents_by_pid, g->pid, strlen(g->pid), g);
	agent_refresh(m, g);
}

static void leave(struct master *m, struct agent *g)
{
	g->connected = false;
	agent_rescind(m, g);
	agent_let_go_all(m, g);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		executor_remove(m, x);
	if (g->overdue)
		TAILQ_REMOVE(&m->overdue, g, of_overdue);
	g->overdue = false;
	HASH_DELETE(by_pid, m->agents_by_pid, g);
	resources_add_quantities(&m->counts.total, &g->total, -1);
	allocator_agent_remove(m->allocator, g->alloc);
	g->alloc = NULL;
}

void agent_set_state(struct master *m, struct agent *g, enum agent_state state)
{
	bool present = state == AGENT_RECOVERED || state == AGENT_REGISTERED;

	if (g->state == AGENT_REGISTERED)
		TAILQ_REMOVE(&m->pings, g, of_pings);
	m->counts.agents[g->state]--;
	g->state = state;
	m->counts.agents[g->state]++;
	doubled_volumes_note_state(m);
	if (state == AGENT_REGISTERED) {
		g->ping_ms = m->now_ms + m->cfg.ping_timeout_ms;
		TAILQ_INSERT_TAIL(&m->pings, g, of_pings);
	}
	if (present && g->alloc == NULL)
		enter(m, g);
	else if (!present && g->alloc != NULL)
		leave(m, g);
}

/* Without checkpoints, executors do not outlive their agent's process. */
void agent_disconnect(struct master *m, struct agent *g)
{
	g->confirming = false;
	if (!g->connected)
		return;
	struct verdict lost = { STATE(LOST), REASON(AGENT_DISCONNECTED),
				scratch_printf(m, "Agent %s disconnected", g->info->hostname) };
	master_notef(m, PK_LOG_INFO, "agent.disconnect", "id=%s host=%s", g->id, g->info->hostname);
	g->connected = false;
	g->disconnected_ms = m->now_ms;
	m->counts.agent_disconnections++;
	agent_refresh(m, g);
	agent_rescind(m, g);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		if (!t->framework->info->checkpoint)
			task_decide(m, t, lost);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		if (!x->framework->info->checkpoint)
			executor_remove(m, x);
}

void agent_shut_down(struct master *m, const char *pid, const char *why)
{
	Mesos__Internal__ShutdownMessage *msg = NEW(m, internal__shutdown_message);

	master_notef(m, PK_LOG_WARN, "agent.shutdown", "pid=%s why=\"%s\"", pid, why);
	msg->message = why;
	outbox_send(m, pid, msg);
}

static void lose_task(struct master *m, struct task *t, struct verdict v)
{
	if (v.state != STATE(UNREACHABLE)) {
		task_decide(m, t, v);
	} else if (!state_is_terminal(t->told)) {
		task_decide(m, t, v);
		if (m->cfg.unreachable_tasks_max > 0 &&
		    t->framework->counts.tasks[STATE(UNREACHABLE)] > m->cfg.unreachable_tasks_max)
			task_complete(m, t);
	} else {
		/* The end may be known only from the agent's report, and nobody will send its update now. */
		outbox_hold(m, &t->framework->gate);
		task_reconcile(m, t);
	}
}

/* Gives the verdict to the agent's tasks, and tells every framework that the agent is lost. */
static void lose(struct master *m, struct agent *g, enum agent_state state, struct verdict v)
{
	Mesos__Scheduler__Event *e = NEW(m, scheduler__event);
	bool was_present = g->alloc != NULL;

	master_notef(m, PK_LOG_WARN, "agent.lost", "id=%s host=%s why=\"%s\"", g->id,
		     g->info->hostname, v.message);
	g->removed_ns = m->wall_ns;
	g->removed_ms = m->now_ms;
	agent_set_state(m, g, state);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		lose_task(m, t, v);
	agent_answer_questions(m, g);
	if (!was_present)
		return;
	COUNT(m, AGENT_REMOVALS);
	e->failure = NEW(m, scheduler__event__failure);
	e->failure->agent_id = g->info->id;
	for (struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		outbox_hold(m, &f->gate);
		framework_send(m, f, EVENT(FAILURE), e);
	}
	watch_agent_removed(m, g);
}

void agent_mark_unreachable(struct master *m, struct agent *g, const char *why)
{
	/* TCP retries a dead machine for minutes, and messages to its replacement would wait too. */
	if (g->connected && m->out.disconnect != NULL)
		m->out.disconnect(m->out.owner, g->pid);
	lose(m, g, AGENT_UNREACHABLE,
	     (struct verdict){ STATE(UNREACHABLE), REASON(AGENT_REMOVED), why });
	agent_save(m, g);
}

void agent_mark_gone(struct master *m, struct agent *g)
{
	static const char why[] = "Agent has been marked gone";

	if (g->connected) /* otherwise another agent may have its address by now */
		agent_shut_down(m, g->pid, why);
	lose(m, g, AGENT_GONE,
	     (struct verdict){ STATE(GONE_BY_OPERATOR), REASON(AGENT_REMOVED_BY_OPERATOR), why });
	g->drain.state = MESOS__DRAIN_STATE__UNKNOWN;
	g->deactivated = false;
	agent_save(m, g);
}

void agent_remove(struct master *m, struct agent *g, const char *why)
{
	lose(m, g, AGENT_GONE,
	     (struct verdict){
		     STATE(LOST), REASON(AGENT_REMOVED),
		     scratch_printf(m, "Agent %.255s removed: %s", g->info->hostname, why) });
	agent_erase(m, g);
	agent_drop(m, g);
}
