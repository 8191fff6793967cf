/* LAUNCH and LAUNCH_GROUP. A single task is handled as a group of one: all start, or none. */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"
#include "master/rights.h"
#include "mesosproto/secrets.h"

#define EXECUTOR_CPUS_MILLI_MIN 10
#define EXECUTOR_MEM_MILLI_MIN  32000

struct launch {
	struct acceptance *from;
	bool group;
	Mesos__TaskInfo **tasks; /* copies, completed for the agent */
	struct usage *usages;
	size_t count;
	Mesos__ExecutorInfo *executor; /* a copy too; NULL for a command */
	struct usage executor_usage;
	bool executor_runs;
};

/* ---- completing what the framework sent ------------------------------------------------------ */

static Mesos__Resource **allocated(struct master *m, const struct launch *l,
				   Mesos__Resource *const *all, size_t count)
{
	Mesos__Resource **out = pk_arena_alloc(&m->scratch, count * sizeof(*out));
	Mesos__Resource__AllocationInfo *to = NEW(m, resource__allocation_info);

	to->role = l->from->role->name;
	for (size_t i = 0; i < count; i++) {
		const char *named = all[i]->allocation_info != NULL ? all[i]->allocation_info->role
								    : NULL;

		out[i] = all[i];
		if (named != NULL &&
		    strcmp(framework_role_meant(l->from->framework, named), to->role) != 0)
			continue; /* accept_read refuses it */
		out[i] = NEW(m, resource);
		*out[i] = *all[i];
		out[i]->allocation_info = to;
	}
	return out;
}

static Mesos__ExecutorInfo *complete_executor(struct master *m, const struct launch *l,
					      const Mesos__ExecutorInfo *from)
{
	if (from == NULL)
		return NULL;
	Mesos__ExecutorInfo *x = NEW(m, executor_info);
	*x = *from;
	x->resources = allocated(m, l, from->resources, from->n_resources);
	if (x->framework_id == NULL)
		x->framework_id = l->from->framework->info->id;
	return x;
}

static Mesos__TaskInfo *complete_task(struct master *m, const struct launch *l,
				      const Mesos__TaskInfo *from)
{
	Mesos__TaskInfo *t = NEW(m, task_info);
	const Mesos__HealthCheck *h = from->health_check;

	*t = *from;
	t->resources = allocated(m, l, from->resources, from->n_resources);
	/* Apache Mesos agents expect every task of a group to name the executor. */
	t->executor = l->group && from->executor != NULL ? complete_executor(m, l, from->executor)
							 : l->executor;
	/* Old frameworks send health checks without the field `type`. */
	if (h != NULL && !h->has_type && (h->command != NULL) != (h->http != NULL)) {
		t->health_check = NEW(m, health_check);
		*t->health_check = *h;
		SET(t->health_check, type,
		    h->command != NULL ? MESOS__HEALTH_CHECK__TYPE__COMMAND
				       : MESOS__HEALTH_CHECK__TYPE__HTTP);
	}
	return t;
}

/* ---- validation ------------------------------------------------------------------------------ */

static bool is_docker(const Mesos__ContainerInfo *c)
{
	return c != NULL && c->type == MESOS__CONTAINER_INFO__TYPE__DOCKER;
}

static bool is_same_executor(struct master *m, const struct launch *l,
			     const struct executor *running)
{
	Mesos__ExecutorInfo *old = executor_describe(running, &m->scratch), now = *l->executor;

	old->n_resources = now.n_resources = 0;
	return message_equal(old, message_without_secrets(&now, &m->scratch)) &&
	       resources_equal(&running->usage.resources, &l->executor_usage.resources) &&
	       (running->usage.resources.count == 0 || running->usage.role == l->from->role);
}

static const char *group_executor_fault(const struct launch *l)
{
	const struct resources *r = &l->executor_usage.resources;

	if (l->executor->type == MESOS__EXECUTOR_INFO__TYPE__UNKNOWN)
		return "'ExecutorInfo.type' must be set";
	if (is_docker(l->executor->container))
		return "Docker ContainerInfo is not supported on the executor";
	if (resources_milli(r, "cpus") < EXECUTOR_CPUS_MILLI_MIN)
		return "Executor uses less CPUs than the minimum required (0.01)";
	if (resources_milli(r, "mem") < EXECUTOR_MEM_MILLI_MIN)
		return "Executor uses less memory than the minimum required (32MB)";
	return resources_milli(r, "disk") == 0 ? "Executor uses no disk" : NULL;
}

static const char *executor_fault(struct master *m, struct launch *l)
{
	const Mesos__ExecutorInfo *x = l->executor;
	const struct executor *running = executor_find(l->from->agent, l->from->framework,
						       x->executor_id->value);
	const char *fault = executor_info_fault(m, x);

	if (fault == NULL)
		fault = accept_read(m, l->from, x->resources, x->n_resources,
				    &l->executor_usage.resources);
	if (fault != NULL)
		return fault;
	if (strcmp(x->framework_id->value, l->from->framework->id) != 0)
		return "ExecutorInfo has an invalid FrameworkID";
	l->executor_runs = running != NULL;
	if (running != NULL && !is_same_executor(m, l, running))
		return "ExecutorInfo is not compatible with existing ExecutorInfo with same "
		       "ExecutorID";
	if (l->group)
		return group_executor_fault(l);
	return x->type == MESOS__EXECUTOR_INFO__TYPE__DEFAULT
		       ? "'ExecutorInfo.type' must be 'CUSTOM'"
		       : NULL;
}

static const char *limits_fault(struct master *m, const Mesos__TaskInfo *t,
				const struct resources *r)
{
	for (size_t i = 0; i < t->n_limits; i++) {
		const char *name = t->limits[i]->key;

		if (name == NULL || t->limits[i]->value == NULL ||
		    (strcmp(name, "cpus") != 0 && strcmp(name, "mem") != 0))
			return "Only cpus and mem may be included in a task's resource limits";
		int64_t request = resources_milli(r, name);
		if (request == 0 || !(t->limits[i]->value->value * 1000 + 0.5 >= (double)request))
			return scratch_printf(m,
					      "The %s limit needs a request, and must be greater "
					      "than or equal to it",
					      name);
	}
	return NULL;
}

static const char *task_fault(struct master *m, const struct launch *l, const Mesos__TaskInfo *t,
			      struct resources *r)
{
	const struct task *same = task_find(l->from->framework, t->task_id->value);
	const char *fault = task_info_fault(m, t);

	if (fault != NULL)
		return fault;
	if (same != NULL && same->agent->state != AGENT_UNREACHABLE)
		return scratch_printf(m, "Task has duplicate ID: %s", same->id);
	if (strcmp(t->agent_id->value, l->from->agent->id) != 0)
		return scratch_printf(m,
				      "Task uses invalid agent %.100s while agent %s is expected",
				      t->agent_id->value, l->from->agent->id);
	if (!l->group && (t->executor != NULL) == (t->command != NULL))
		return "Task should have at least one (but not both) of CommandInfo or "
		       "ExecutorInfo present";
	if (t->executor != l->executor && !message_equal(t->executor, l->executor))
		return "The ExecutorInfo of a task is different from that of its group";
	if (l->group && is_docker(t->container))
		return "Docker ContainerInfo is not supported on a task of a group";
	fault = accept_read(m, l->from, t->resources, t->n_resources, r);
	if (fault != NULL)
		return fault;
	if (resources_milli(r, "gpus") % 1000 != 0)
		return "The 'gpus' resource must be an unsigned integer";
	return r->count == 0 ? "Task uses no resources" : limits_fault(m, t, r);
}

static const char *mixture_fault(struct master *m, const struct resources *r)
{
	for (size_t i = 0; i < r->count; i++)
		for (size_t k = 0; r->all[i].kind->revocable && k < r->count; k++)
			if (!r->all[k].kind->revocable &&
			    strcmp(r->all[i].kind->name, r->all[k].kind->name) == 0)
				return scratch_printf(m,
						      "Cannot use both revocable and non-revocable "
						      "'%.100s' at the same time",
						      r->all[i].kind->name);
	return NULL;
}

/* Subtracts `cost` from `left`, or returns false if that lacks a part. A shared volume must be in
 * the offer, and stays in it. */
static bool subtract_from_offer(struct resources *left, const struct resources *cost)
{
	for (size_t i = 0; i < cost->count; i++) {
		struct resources one = { .all = &cost->all[i], .count = 1 };

		if (!resources_contain(left, &one))
			return false;
		if (!cost->all[i].kind->shared)
			resources_subtract(left, &one);
	}
	return true;
}

/* Task by task, since a sum would hide a port that two of them ask for. */
static const char *pay_all(struct master *m, struct launch *l)
{
	struct resources left = { 0 }, cost = { 0 };

	resources_copy(&left, &l->from->left);
	resources_copy(&cost, &l->executor_usage.resources);
	bool enough = l->executor_runs || subtract_from_offer(&left, &cost);
	for (size_t i = 0; enough && i < l->count; i++) {
		enough = subtract_from_offer(&left, &l->usages[i].resources);
		resources_add(&cost, &l->usages[i].resources);
	}
	const char *fault = mixture_fault(m, &cost);
	if (!enough)
		fault = scratch_printf(m,
				       "Total resources %s required by task%s and its executor is "
				       "more than available %s",
				       scratch_resources(m, &cost), l->group ? " group" : "",
				       scratch_resources(m, &l->from->left));
	if (fault == NULL)
		resources_copy(&l->from->left, &left);
	resources_release(&left);
	resources_release(&cost);
	return fault;
}

static const char *launch_fault(struct master *m, struct launch *l)
{
	const char **ids = pk_arena_alloc(&m->scratch, l->count * sizeof(*ids));
	const char *fault = NULL;

	for (size_t i = 0; fault == NULL && i < l->count; i++) {
		ids[i] = l->tasks[i]->task_id->value;
		fault = task_fault(m, l, l->tasks[i], &l->usages[i].resources);
	}
	if (fault == NULL && l->executor != NULL)
		fault = executor_fault(m, l);
	if (fault != NULL)
		return fault;
	const char *twice = texts_duplicate(m, ids, l->count);
	return twice != NULL ? scratch_printf(m, "Task has duplicate ID: %s", twice)
			     : pay_all(m, l);
}

static const char *user_of(const Mesos__CommandInfo *c, const char *otherwise)
{
	return c != NULL && c->user != NULL ? c->user : otherwise;
}

/* An agent runs a task with an empty user as its own user, which is usually root. */
static bool may_run_as(const struct master *m, const struct framework *f, const char *user)
{
	const char *principal = f->info->principal;

	if (*user == 0 && !master_allows(m, "run_tasks", principal, "root"))
		return false;
	return master_allows(m, "run_tasks", principal, user) &&
	       !(m->cfg.refuse_root && (*user == 0 || strcmp(user, "root") == 0));
}

static const char *user_fault(struct master *m, const struct launch *l, const char *user)
{
	if (may_run_as(m, l->from->framework, user))
		return NULL;
	return scratch_printf(m, "Not authorized to launch as user '%.100s'", user);
}

static const char *authorization_fault(struct master *m, const struct launch *l)
{
	const char *user = l->from->framework->info->user, *fault = NULL;

	if (l->executor != NULL && l->executor->command != NULL) {
		user = user_of(l->executor->command, user);
		fault = user_fault(m, l, user);
	}
	for (size_t i = 0; fault == NULL && i < l->count; i++)
		fault = user_fault(m, l, user_of(l->tasks[i]->command, user));
	if (fault != NULL)
		return fault;
	return rights_launch_fault(m, l->from->framework, l->executor, l->tasks, l->count,
				   l->group);
}

/* ---- starting -------------------------------------------------------------------------------- */

static Mesos__Task *task_message(struct master *m, const struct task *t,
				 const Mesos__TaskInfo *from)
{
	Mesos__Task *out = NEW(m, task);

	out->name = from->name;
	out->task_id = from->task_id;
	out->framework_id = t->framework->info->id;
	out->agent_id = from->agent_id;
	out->state = t->state;
	resources_to_messages(&t->usage.resources, t->usage.role->name, &m->scratch,
			      &out->resources, &out->n_resources);
	out->labels = from->labels;
	out->discovery = from->discovery;
	out->container = from->container;
	out->health_check = from->health_check;
	out->kill_policy = from->kill_policy;
	if (from->executor != NULL) {
		out->executor_id = from->executor->executor_id;
		out->user = user_of(from->executor->command, NULL);
	}
	out->user = user_of(from->command, out->user);
	out->limits = pk_arena_alloc(&m->scratch, from->n_limits * sizeof(*out->limits));
	for (size_t i = 0; i < from->n_limits; i++) {
		out->limits[out->n_limits++] = NEW(m, task__limits_entry);
		out->limits[i]->key = from->limits[i]->key;
		out->limits[i]->value = from->limits[i]->value;
	}
	return out;
}

void launch_send(struct master *m, const struct framework *f, struct agent *g,
		 const Mesos__Registry__Launch *launch, enum executor_hint executor)
{
	bool root_forbidden = !may_run_as(m, f, "root");

	outbox_hold(m, &g->gate);
	if (launch->task != NULL) {
		Mesos__Internal__RunTaskMessage *run = NEW(m, internal__run_task_message);

		run->framework = f->info;
		run->task = launch->task;
		run->has_root_forbidden = run->root_forbidden = root_forbidden;
		run->has_launch_executor = executor != EXECUTOR_AS_NEEDED;
		run->launch_executor = executor == EXECUTOR_NEW;
		run->pid = f->pid != NULL ? f->pid : NOBODY_PID;
		agent_send(m, g, run);
	} else if (launch->group != NULL && launch->executor != NULL) {
		Mesos__Internal__RunTaskGroupMessage *run = NEW(m,
								internal__run_task_group_message);

		run->framework = f->info;
		run->executor = launch->executor;
		run->task_group = launch->group;
		run->has_root_forbidden = run->root_forbidden = root_forbidden;
		run->has_launch_executor = executor != EXECUTOR_AS_NEEDED;
		run->launch_executor = executor == EXECUTOR_NEW;
		agent_send(m, g, run);
		if (f->pid != NULL) /* this message has no place for the driver's address */
			framework_tell_agent(m, f, g);
	}
}

static void allocate_usage(struct master *m, const struct launch *l, struct usage *u)
{
	u->role = l->from->role;
	bool was_free = usage_hold(m, u, l->from->agent);
	PK_ASSERT(was_free);
}

static void start(struct master *m, struct launch *l)
{
	Mesos__Registry__Launch *launch = NEW(m, registry__launch),
				*member = NEW(m, registry__launch);
	struct agent *g = l->from->agent;

	SET(member, member, true);
	if (l->group) {
		launch->executor = l->executor;
		launch->group = NEW(m, task_group_info);
		launch->group->tasks = l->tasks;
		launch->group->n_tasks = l->count;
	} else {
		launch->task = l->tasks[0];
	}
	bool is_secret = message_without_secrets(launch, &m->scratch) != launch;
	if (l->executor != NULL && !l->executor_runs) {
		allocate_usage(m, l, &l->executor_usage);
		executor_save(m, executor_new(m, g, l->executor, &l->executor_usage), l->executor);
	}
	for (size_t i = 0; i < l->count; i++) {
		const char *id = l->tasks[i]->task_id->value;
		struct task *t = task_find(l->from->framework, id);

		if (t != NULL) /* the framework has given up on the unreachable task */
			task_complete(m, t);
		allocate_usage(m, l, &l->usages[i]);
		t = task_new(m, g, id, STATE(STAGING), &l->usages[i]);
		task_set_origin(t, l->tasks[i]->labels,
				l->executor != NULL ? l->executor->executor_id : NULL);
		blob_encode(&t->info,
			    message_without_secrets(task_message(m, t, l->tasks[i]), &m->scratch));
		blob_encode(&t->launch, i == l->count - 1 ? launch : member);
		t->secret_launch = is_secret && i == l->count - 1;
		task_save(m, t);
		watch_task_added(m, t);
		m->counts.tasks_launched++;
	}
	enum executor_hint hint = l->executor_runs ? EXECUTOR_RUNNING : EXECUTOR_NEW;
	launch_send(m, l->from->framework, g, launch,
		    l->executor != NULL ? hint : EXECUTOR_AS_NEEDED);
}

/* The place ends after the tasks are stored. A leader that dies in between must not leave a framework
 * with neither, for then it would evict again. */
static void start_and_use_place(struct master *m, struct launch *l)
{
	struct resources tasks = { 0 }, executor = { 0 };
	bool asked = l->from->framework->requests != NULL || !TAILQ_EMPTY(&l->from->agent->places);

	for (size_t i = 0; asked && i < l->count; i++)
		resources_add(&tasks, &l->usages[i].resources);
	if (asked)
		resources_copy(&executor, &l->executor_usage.resources);
	start(m, l);
	l->from->launched = true;
	if (asked)
		requests_launched(m, l->from->role, l->from->agent, &tasks, &executor);
	resources_release(&tasks);
	resources_release(&executor);
}

static void validate_and_launch(struct master *m, struct launch *l,
				const Mesos__ExecutorInfo *executor, Mesos__TaskInfo *const *tasks)
{
	uint32_t mark = resource_kinds_mark(m->kinds);

	l->executor = complete_executor(m, l, executor);
	l->tasks = pk_arena_alloc(&m->scratch, l->count * sizeof(*l->tasks));
	l->usages = pk_arena_alloc(&m->scratch, l->count * sizeof(*l->usages));
	for (size_t i = 0; i < l->count; i++)
		l->tasks[i] = complete_task(m, l, tasks[i]);
	struct verdict v = { STATE(ERROR),
			     l->group ? REASON(TASK_GROUP_UNAUTHORIZED) : REASON(TASK_UNAUTHORIZED),
			     authorization_fault(m, l) };
	if (v.message == NULL) {
		v.reason = l->group ? REASON(TASK_GROUP_INVALID) : REASON(TASK_INVALID);
		v.message = launch_fault(m, l);
	}
	if (v.message == NULL)
		start_and_use_place(m, l);
	for (size_t i = 0; v.message != NULL && i < l->count; i++) {
		task_refuse(m, l->from->framework, tasks[i], v);
		resources_release(&l->usages[i].resources);
	}
	resources_release(&l->executor_usage.resources);
	/* Started tasks use only the resource kinds of the offer, so newer kinds can be dropped. */
	resource_kinds_rewind(m->kinds, mark);
}

void launch_task(struct master *m, struct acceptance *a, Mesos__TaskInfo *info)
{
	validate_and_launch(m, &(struct launch){ .from = a, .count = 1 }, info->executor, &info);
}

void launch_group(struct master *m, struct acceptance *a,
		  const Mesos__Offer__Operation__LaunchGroup *op)
{
	struct launch l = { .from = a, .group = true, .count = op->task_group->n_tasks };

	if (l.count > 0)
		validate_and_launch(m, &l, op->executor, op->task_group->tasks);
}
