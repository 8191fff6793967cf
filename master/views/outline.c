/* The outline of the cluster, its agents and its frameworks. */
#include "master/views/outline.h"

#include "mesosproto/json.h"
#include "mesosproto/libprocess.h"

#define STATE(name) MESOS__TASK_STATE__TASK_##name
#define DETACHED    "paddock-run-detached"

/* ---- amounts --------------------------------------------------------------------------------- */

static const char *const amount_names[] = { "cpus", "mem", "disk", "gpus" };

struct amounts { /* in thousandths, by the index of the name */
	int64_t ordinary[PK_COUNT(amount_names)], revocable[PK_COUNT(amount_names)];
};

static void amounts_add(struct amounts *sum, const struct resources *r)
{
	for (size_t i = 0; i < r->count; i++) {
		const struct resource_kind *kind = r->all[i].kind;

		for (size_t k = 0; kind->shape == RESOURCE_SCALAR && k < PK_COUNT(amount_names);
		     k++) {
			if (strcmp(kind->name, amount_names[k]) != 0)
				continue;
			(kind->revocable ? sum->revocable : sum->ordinary)[k] += r->all[i].milli;
			break;
		}
	}
}

static void write_scalars(struct pk_json *j, const char *name, const int64_t *milli)
{
	pk_json_object(j, name);
	for (size_t k = 0; k < PK_COUNT(amount_names); k++) {
		if (milli[k] % 1000 != 0)
			pk_json_real(j, amount_names[k], (double)milli[k] / 1000);
		else if (milli[k] != 0)
			pk_json_int(j, amount_names[k], milli[k] / 1000);
	}
	pk_json_end(j);
}

static void write_capacity(struct pk_json *j, const struct resources *total,
			   const struct amounts *used)
{
	struct amounts all = { 0 };

	amounts_add(&all, total);
	write_scalars(j, "total", all.ordinary);
	write_scalars(j, "promised", used->ordinary);
	write_scalars(j, "slack", all.revocable);
	write_scalars(j, "slackTaken", used->revocable);
}

/* ---- agents ---------------------------------------------------------------------------------- */

static const char *text_attribute(const struct agent *g, const char *name)
{
	for (size_t i = 0; g->info != NULL && i < g->info->n_attributes; i++) {
		const Mesos__Attribute *a = g->info->attributes[i];

		if (a->text != NULL && strcmp(a->name, name) == 0)
			return a->text->value;
	}
	return NULL;
}

const char *outline_agent_name(const struct agent *g)
{
	const char *name = text_attribute(g, "name");

	if (name != NULL)
		return name;
	return g->info != NULL && g->info->hostname[0] != '\0' ? g->info->hostname : g->id;
}

static const char *agent_word(const struct agent *g)
{
	if (g->state == AGENT_UNREACHABLE)
		return "lost";
	if (!g->connected)
		return "disconnected";
	if (g->drain.state != MESOS__DRAIN_STATE__UNKNOWN)
		return g->drain.state == MESOS__DRAIN_STATE__DRAINED ? "drained" : "draining";
	return g->deactivated ? "deactivated" : "active";
}

static void write_agent_info(struct pk_json *j, const Mesos__AgentInfo *info)
{
	pk_json_str(j, "host", info->hostname);
	pk_json_int(j, "port", info->port);
	if (info->domain != NULL && info->domain->fault_domain != NULL)
		pk_json_str(j, "zone", info->domain->fault_domain->zone->name);
	pk_json_object(j, "attributes");
	for (size_t i = 0; i < info->n_attributes; i++) {
		const Mesos__Attribute *a = info->attributes[i];

		if (a->text != NULL)
			pk_json_str(j, a->name, a->text->value);
		else if (a->scalar != NULL)
			pk_json_printf(j, a->name, "%.15g", a->scalar->value);
	}
	pk_json_end(j);
}

static void write_agent(struct pk_json *j, const struct agent *g)
{
	static const struct resources nothing;
	struct amounts used = { 0 };
	const struct executor *x;
	const struct task *t;
	size_t tasks = 0;
	struct pid pid;

	TAILQ_FOREACH (t, &g->tasks, of_agent) {
		tasks += !state_is_terminal(t->state);
		if (t->usage.held)
			amounts_add(&used, &t->usage.resources);
	}
	TAILQ_FOREACH (x, &g->executors, of_agent)
		if (x->usage.held)
			amounts_add(&used, &x->usage.resources);
	pk_json_object(j, NULL);
	pk_json_str(j, "id", g->id);
	pk_json_str(j, "name", outline_agent_name(g));
	pk_json_str(j, "word", agent_word(g));
	if (g->info != NULL)
		write_agent_info(j, g->info);
	if (agent_has_address(g) && pid_parse(&pid, pk_bytes_str(g->pid), NULL) == 0)
		pk_json_str(j, "ip", pid.host);
	pk_json_int(j, "registered", (int64_t)(g->registered_s * 1000));
	pk_json_uint(j, "tasks", tasks);
	write_capacity(j, g->alloc != NULL ? &g->total : &nothing, &used);
	pk_json_end(j);
}

void outline_write_agents(const struct view *v, const struct outline_query *q, struct document *d)
{
	size_t written = 0;

	pk_json_array(&d->json, "agents");
	for (const struct agent *g = v->master->agents; g != NULL; g = g->hh.next) {
		if (g->state == AGENT_GONE ||
		    (q->agent_id != NULL && strcmp(q->agent_id, g->id) != 0))
			continue;
		if (q->filter != NULL && strcmp(q->filter, g->id) != 0 &&
		    strcasestr(outline_agent_name(g), q->filter) == NULL &&
		    (g->info == NULL || strcasestr(g->info->hostname, q->filter) == NULL))
			continue;
		if (q->filter != NULL && written++ == q->limit)
			break;
		write_agent(&d->json, g);
		document_flush(d);
	}
	pk_json_end(&d->json);
}

/* ---- counts ---------------------------------------------------------------------------------- */

static void count_task(void *by_state, const struct task *t)
{
	((uint64_t *)by_state)[t->state]++;
}

/* Adds the framework's visible tasks to `by_state`. The counts of terminal states mean nothing. */
static void count_tasks(const struct view *v, const struct framework *f, uint64_t *by_state)
{
	if (v->caller != NULL || v->acls != NULL)
		view_each_task(v, f, TASKS_ACTIVE | TASKS_UNREACHABLE, count_task, by_state);
	else
		for (size_t state = 0; state < TASK_STATES; state++)
			by_state[state] += f->counts.tasks[state];
}

static uint64_t changing_of(const uint64_t *by_state)
{
	return by_state[STATE(STAGING)] + by_state[STATE(STARTING)] + by_state[STATE(KILLING)];
}

static void write_agent_counts(const struct master *m, struct pk_json *j)
{
	size_t total = 0, answering = 0, resting = 0;
	uint32_t revision = 0;

	for (const struct agent *g = m->agents; g != NULL; g = g->hh.next) {
		bool answers = g->state == AGENT_REGISTERED && g->connected;

		if (g->state == AGENT_GONE)
			continue;
		total++;
		answering += answers;
		resting += answers && g->deactivated;
		revision = revision * 31 + g->number;
		for (const char *at = agent_word(g); *at != '\0'; at++)
			revision = revision * 31 + (uint8_t)*at;
	}
	pk_json_object(j, "agents");
	pk_json_uint(j, "total", total);
	pk_json_uint(j, "answering", answering);
	pk_json_uint(j, "resting", resting);
	pk_json_uint(j, "revision", revision);
	pk_json_end(j);
}

void outline_write_counts(const struct view *v, struct pk_json *j)
{
	uint64_t by_state[TASK_STATES] = { 0 };
	size_t frameworks = 0;

	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		frameworks += !f->removed;
		count_tasks(v, f, by_state);
	}
	write_agent_counts(v->master, j);
	pk_json_object(j, "tasks");
	pk_json_uint(j, "running", by_state[STATE(RUNNING)]);
	pk_json_uint(j, "changing", changing_of(by_state));
	pk_json_uint(j, "unreachable", by_state[STATE(UNREACHABLE)]);
	pk_json_end(j);
	pk_json_uint(j, "frameworks", frameworks);
}

void outline_write_summary(const struct view *v, const struct outline_query *q, struct document *d)
{
	struct amounts used = { 0 };

	pk_ignore(q, "the summary has no parameters");
	pk_json_str(&d->json, "cluster", v->cluster != NULL ? v->cluster : "");
	pk_json_int(&d->json, "elected", (int64_t)(v->elected_s * 1000));
	outline_write_counts(v, &d->json);
	amounts_add(&used, &v->master->counts.used);
	write_capacity(&d->json, &v->master->counts.total, &used);
}

/* ---- frameworks ------------------------------------------------------------------------------ */

bool outline_is_detached(const struct framework *f)
{
	return !f->removed && !f->connected && strcmp(f->info->name, DETACHED) == 0;
}

static const char *framework_word(const struct framework *f)
{
	if (f->removed)
		return "completed";
	if (!f->connected)
		return outline_is_detached(f) ? "detached" : "disconnected";
	return f->active ? "active" : "inactive";
}

void outline_write_frameworks(const struct view *v, const struct outline_query *q,
			      struct document *d)
{
	struct pk_json *j = &d->json;

	pk_json_array(j, "frameworks");
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		uint64_t by_state[TASK_STATES] = { 0 };
		struct amounts used = { 0 };

		if (q->framework_id != NULL && strcmp(q->framework_id, f->id) != 0)
			continue;
		count_tasks(v, f, by_state);
		for (size_t i = 0; i < f->role_count && view_shows_whole_framework(v, f->info); i++)
			amounts_add(&used, &f->roles[i]->used);
		pk_json_object(j, NULL);
		pk_json_str(j, "id", f->id);
		pk_json_str(j, "word", framework_word(f));
		message_to_json(f->info, j, "info");
		pk_json_uint(j, "tasks", by_state[STATE(RUNNING)] + changing_of(by_state));
		write_scalars(j, "held", used.ordinary);
		pk_json_end(j);
		document_flush(d);
	}
	pk_json_end(j);
}
