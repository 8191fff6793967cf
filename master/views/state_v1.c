#include "master/views/state_v1.h"

#include "master/views/role_sums.h"

/* ---- tasks, executors, frameworks, agents ---------------------------------------------------- */

static void write_task(void *arg, const struct task *t)
{
	struct document *d = arg;

	document_item(d, task_describe(t, &d->scratch));
}

static void write_task_list(const struct view *v, struct document *d, const char *field,
			    enum task_list list)
{
	document_list(d, field);
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;)
		view_each_task(v, f, list, write_task, d);
}

static void write_tasks(const struct view *v, struct document *d)
{
	write_task_list(v, d, "tasks", TASKS_ACTIVE);
	write_task_list(v, d, "unreachable_tasks", TASKS_UNREACHABLE);
	write_task_list(v, d, "completed_tasks", TASKS_COMPLETED);
}

static void write_executors(const struct view *v, struct document *d)
{
	Mesos__Master__Response__GetExecutors__Executor item =
		MESOS__MASTER__RESPONSE__GET_EXECUTORS__EXECUTOR__INIT;
	const struct executor *x;

	document_list(d, "executors");
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		TAILQ_FOREACH (x, &f->executors, of_framework) {
			item.executor_info = view_executor(v, x, &d->scratch);
			item.agent_id = x->agent->info->id;
			if (item.executor_info != NULL)
				document_item(d, &item);
		}
	}
}

static void write_framework_list(const struct view *v, struct document *d, bool removed)
{
	document_list(d, removed ? "completed_frameworks" : "frameworks");
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		if (f->removed == removed)
			document_item(d, view_framework(v, f, &d->scratch));
	}
}

static void write_frameworks(const struct view *v, struct document *d)
{
	write_framework_list(v, d, false);
	write_framework_list(v, d, true);
}

static void write_agents(const struct view *v, struct document *d)
{
	document_list(d, "agents");
	for (const struct agent *g = v->master->agents; g != NULL; g = g->hh.next) {
		if (view_lists_agent(g))
			document_item(d, view_agent(v, g, &d->scratch));
	}
	document_list(d, "recovered_agents");
	for (const struct agent *g = v->master->agents; g != NULL; g = g->hh.next) {
		if (g->state == AGENT_RECOVERED)
			document_item(d, view_agent(v, g, &d->scratch)->agent_info);
	}
}

static void write_part(const struct view *v, struct document *d, const char *field,
		       void (*write_members)(const struct view *v, struct document *d))
{
	document_open(d, field);
	write_members(v, d);
	document_close(d);
}

static void write_state(const struct view *v, struct document *d)
{
	write_part(v, d, "get_tasks", write_tasks);
	write_part(v, d, "get_executors", write_executors);
	write_part(v, d, "get_frameworks", write_frameworks);
	write_part(v, d, "get_agents", write_agents);
}

static void write_operations(const struct view *v, struct document *d)
{
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		if (!view_shows_whole_framework(v, f->info))
			continue;
		for (const struct operation *op = f->operations; op != NULL; op = op->hh.next) {
			document_list(d, "operations");
			document_item(d, operation_describe(op, &d->scratch));
		}
	}
}

static void write_master(const struct view *v, struct document *d)
{
	Mesos__Master__Response__GetMaster m = MESOS__MASTER__RESPONSE__GET_MASTER__INIT;

	m.master_info = v->master->info;
	m.has_start_time = m.has_elected_time = true;
	m.start_time = v->start_s;
	m.elected_time = v->elected_s;
	document_members(d, &m);
}

/* ---- roles ----------------------------------------------------------------------------------- */

static void *pointers(size_t count, struct pk_arena *a)
{
	return pk_arena_alloc(a, (count + 1) * sizeof(void *));
}

static Mesos__Resource *scalar_resource(const char *name, double value, struct pk_arena *a)
{
	Mesos__Resource *r = message_new(&mesos__resource__descriptor, a);

	r->name = name;
	r->type = MESOS__VALUE__TYPE__SCALAR;
	r->scalar = message_new(&mesos__value__scalar__descriptor, a);
	r->scalar->value = value;
	return r;
}

static Mesos__Role *describe_role(const struct role_sum *sum, struct pk_arena *a)
{
	Mesos__Role *role = message_new(&mesos__role__descriptor, a);
	size_t names = 0;

	role->name = sum->name;
	role->weight = sum->weight;
	role->frameworks = pointers(sum->member_count, a);
	for (const struct role_member *m = sum->members; m != NULL; m = m->next)
		role->frameworks[role->n_frameworks++] = m->framework->info->id;
	for (const struct role_amount *n = sum->amounts; n != NULL; n = n->next)
		names++;
	role->resources = pointers(names, a);
	for (const struct role_amount *n = sum->amounts; n != NULL; n = n->next) {
		if (n->scalar && n->milli[ROLE_HELD] > 0)
			role->resources[role->n_resources++] = scalar_resource(
				n->name, (double)n->milli[ROLE_HELD] / 1000, a);
	}
	return role;
}

static void write_roles(const struct view *v, struct document *d)
{
	struct role_sums sums;

	role_sums_init(&sums, v->master);
	for (const struct role_sum *r = sums.all; r != NULL; r = r->hh.next) {
		if (!view_allows(v, ACL_VIEW_ROLE, r->name))
			continue;
		document_list(d, "roles");
		document_item(d, describe_role(r, &d->scratch));
	}
	role_sums_release(&sums);
}

Mesos__Master__Response__GetWeights *state_weights(const struct view *v, struct pk_arena *a)
{
	Mesos__Master__Response__GetWeights *all = message_new(
		&mesos__master__response__get_weights__descriptor, a);

	all->weight_infos = pointers(HASH_COUNT(v->master->roles), a);
	for (const struct role *r = v->master->roles; r != NULL; r = r->hh.next) {
		if (r->weight == 0 || !view_allows(v, ACL_VIEW_ROLE, r->name))
			continue;
		Mesos__WeightInfo *one = message_new(&mesos__weight_info__descriptor, a);
		one->role = r->name;
		one->weight = r->weight;
		all->weight_infos[all->n_weight_infos++] = one;
	}
	return all;
}

/* The form from before limits. */
static Mesos__Quota__QuotaInfo *quota_info(const Mesos__Quota__QuotaConfig *config,
					   struct pk_arena *a)
{
	Mesos__Quota__QuotaInfo *info = message_new(&mesos__quota__quota_info__descriptor, a);

	info->role = config->role;
	info->guarantee = pointers(config->n_guarantees, a);
	info->n_guarantee = config->n_guarantees;
	for (size_t i = 0; i < config->n_guarantees; i++)
		info->guarantee[i] = scalar_resource(config->guarantees[i]->key,
						     config->guarantees[i]->value->value, a);
	return info;
}

/* As in Mesos, a role whose quota was removed stays listed, without amounts. */
Mesos__Quota__QuotaStatus *state_quota(const struct view *v, struct pk_arena *a)
{
	Mesos__Quota__QuotaStatus *status = message_new(&mesos__quota__quota_status__descriptor, a);

	status->infos = pointers(HASH_COUNT(v->master->roles), a);
	status->configs = pointers(HASH_COUNT(v->master->roles), a);
	for (const struct role *r = v->master->roles; r != NULL; r = r->hh.next) {
		if (r->quota == NULL || !view_allows(v, ACL_GET_QUOTA, r->name))
			continue;
		status->infos[status->n_infos++] = quota_info(r->quota, a);
		status->configs[status->n_configs++] = r->quota;
	}
	return status;
}

static void write_quota(const struct view *v, struct document *d)
{
	document_open(d, "status");
	document_members(d, state_quota(v, &d->scratch));
}

/* ---- maintenance ----------------------------------------------------------------------------- */

Mesos__Maintenance__Schedule *state_schedule(const struct view *v, struct pk_arena *a)
{
	if (v->master->schedule != NULL && view_allows(v, ACL_GET_MAINTENANCE_SCHEDULE, NULL))
		return v->master->schedule;
	return message_new(&mesos__maintenance__schedule__descriptor, a);
}

Mesos__Maintenance__ClusterStatus *state_maintenance(const struct view *v, struct pk_arena *a)
{
	if (view_allows(v, ACL_GET_MAINTENANCE_STATUS, NULL))
		return maintenance_describe(v->master, a);
	return message_new(&mesos__maintenance__cluster_status__descriptor, a);
}

static void write_schedule(const struct view *v, struct document *d)
{
	document_open(d, "schedule");
	document_members(d, state_schedule(v, &d->scratch));
}

static void write_maintenance(const struct view *v, struct document *d)
{
	document_open(d, "status");
	document_members(d, state_maintenance(v, &d->scratch));
}

const struct state_read *state_read_find(const char *type)
{
	static const struct state_read reads[] = {
		{ "GET_STATE", write_state, true },
		{ "GET_AGENTS", write_agents, true },
		{ "GET_FRAMEWORKS", write_frameworks, true },
		{ "GET_EXECUTORS", write_executors, true },
		{ "GET_OPERATIONS", write_operations, true },
		{ "GET_TASKS", write_tasks, true },
		{ "GET_ROLES", write_roles, true },
		{ "GET_MASTER", write_master, false },
		{ "GET_QUOTA", write_quota, false },
		{ "GET_MAINTENANCE_SCHEDULE", write_schedule, false },
		{ "GET_MAINTENANCE_STATUS", write_maintenance, true },
	};

	for (size_t i = 0; i < PK_COUNT(reads); i++) {
		if (strcmp(reads[i].type, type) == 0)
			return &reads[i];
	}
	return NULL;
}
