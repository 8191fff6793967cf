#include "master/views/view.h"

#include "base/mutant.h"
#include "master/views/task_text.h"
#include "mesosproto/group_path.h"

/* Rough bytes of JSON. A task's messages are about four times longer in it than in protobuf. */
#define SMALL_BYTES_MAX (384u * 1024)
#define AGENT_BYTES     2500
#define FRAMEWORK_BYTES 6000 /* with its metrics */
#define ITEM_BYTES      600
#define JSON_FACTOR     4

/* The limits of the texts that tasks keep. */
#define KEPT_TASKS_MAX 4000
#define KEPT_BYTES_MAX (2u << 20)

static size_t task_bytes(const struct task *t)
{
	return ITEM_BYTES + JSON_FACTOR * (t->info.len + t->statuses.len);
}

static size_t cluster_bytes(const struct master *m)
{
	return (size_t)HASH_COUNT(m->agents) * AGENT_BYTES +
	       (size_t)HASH_COUNT(m->frameworks) * FRAMEWORK_BYTES +
	       (size_t)(HASH_COUNT(m->offers) + HASH_COUNT(m->roles) + HASH_COUNT(m->machines)) *
		       ITEM_BYTES;
}

static size_t framework_bytes(const struct framework *f)
{
	return JSON_FACTOR * protobuf_c_message_get_packed_size(&f->info->base);
}

bool view_is_large(const struct master *m)
{
	size_t bytes = cluster_bytes(m);

	for (const struct framework *f = m->frameworks; f != NULL && bytes <= SMALL_BYTES_MAX;
	     f = f->hh.next) {
		const struct task *t;

		bytes += framework_bytes(f);
		for (t = f->tasks; t != NULL && bytes <= SMALL_BYTES_MAX; t = t->hh.next)
			bytes += task_bytes(t);
		for (t = TAILQ_FIRST(&f->completed); t != NULL && bytes <= SMALL_BYTES_MAX;
		     t = TAILQ_NEXT(t, of_completed))
			bytes += task_bytes(t);
	}
	return bytes > SMALL_BYTES_MAX;
}

struct preparation {
	size_t renewed_bytes; /* the work done so far */
	size_t kept_bytes;    /* of the texts that are current */
	size_t other_bytes;   /* that the answer must write anew */
};

static void prepare_task(struct preparation *p, struct task *t)
{
	size_t len = task_text(t).len;

	if (len == 0 && p->renewed_bytes + task_bytes(t) <= SMALL_BYTES_MAX &&
	    p->kept_bytes <= KEPT_BYTES_MAX) {
		p->renewed_bytes += task_bytes(t);
		len = task_text_renew(t).len;
	}
	p->kept_bytes += len;
	p->other_bytes += len == 0 ? task_bytes(t) : 0;
}

bool view_prepare_tasks(struct master *m)
{
	struct preparation p = { .other_bytes = cluster_bytes(m) };
	size_t count = 0;

	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		count += HASH_COUNT(f->tasks) + f->completed_count;
	if (count > KEPT_TASKS_MAX || HASH_COUNT(m->frameworks) > KEPT_TASKS_MAX)
		return false;
	for (struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		const struct executor *x;
		struct task *t;

		p.other_bytes += framework_bytes(f);
		for (t = f->tasks; t != NULL; t = t->hh.next)
			prepare_task(&p, t);
		TAILQ_FOREACH (t, &f->completed, of_completed)
			prepare_task(&p, t);
		TAILQ_FOREACH (x, &f->executors, of_framework)
			p.other_bytes += ITEM_BYTES + JSON_FACTOR * x->info.len;
	}
	return p.kept_bytes <= KEPT_BYTES_MAX && p.renewed_bytes + p.other_bytes <= SMALL_BYTES_MAX;
}

const struct caller *view_limit(const struct caller *c)
{
	return caller_may(c, RIGHT_VIEW, "/") ? NULL : c;
}

static bool hides_nothing(const struct view *v)
{
	return v->acls == NULL && v->caller == NULL;
}

static bool shows(const struct view *v, enum acl_action action, const char *object,
		  const char *path)
{
	return permissions_allow(v->caller, action, path) &&
	       acls_allow(v->acls, action, v->principal, object);
}

bool view_allows(const struct view *v, enum acl_action action, const char *object)
{
	return shows(v, action, object, object);
}

bool view_shows_framework(const struct view *v, const Mesos__FrameworkInfo *info)
{
	return hides_nothing(v) ||
	       shows(v, ACL_VIEW_FRAMEWORK, info->user, group_path_of(info->labels));
}

bool view_shows_whole_framework(const struct view *v, const Mesos__FrameworkInfo *info)
{
	return v->caller == NULL || caller_may(v->caller, RIGHT_VIEW, group_path_of(info->labels));
}

static void filter_framework(const struct view *v,
			     Mesos__Master__Response__GetFrameworks__Framework *copy)
{
	if (!view_shows_whole_framework(v, copy->framework_info))
		copy->n_offers = copy->n_inverse_offers = copy->n_allocated_resources =
			copy->n_offered_resources = 0;
}

Mesos__Master__Response__GetFrameworks__Framework *view_framework(const struct view *v,
								  const struct framework *f,
								  struct pk_arena *a)
{
	Mesos__Master__Response__GetFrameworks__Framework *described = framework_describe(f, a);

	filter_framework(v, described);
	return described;
}

const struct framework *view_next_framework(const struct view *v, const struct framework *f)
{
	f = f != NULL ? f->hh.next : v->master->frameworks;
	while (f != NULL && !view_shows_framework(v, f->info))
		f = f->hh.next;
	return f;
}

bool view_lists_agent(const struct agent *g)
{
	return g->state == AGENT_REGISTERED ||
	       (g->state == AGENT_RECOVERED && agent_has_address(g));
}

struct agent_counts view_count_agents(const struct master *m)
{
	struct agent_counts counts = { 0 };

	for (const struct agent *g = m->agents; g != NULL; g = g->hh.next) {
		if (!view_lists_agent(g))
			continue;
		counts.listed++;
		counts.connected += g->connected;
		counts.active += g->connected && !g->deactivated;
	}
	return counts;
}

bool view_shows_task(const struct view *v, const struct task *t)
{
	struct pk_arena a = { 0 };

	if (!permissions_allow(v->caller, ACL_VIEW_TASK, t->path) &&
	    !MUTANT(master_shows_other_group))
		return false;
	if (v->acls == NULL)
		return true;
	const char *user = task_describe(t, &a)->user;
	bool shown = acls_allow(v->acls, ACL_VIEW_TASK, v->principal,
				user != NULL ? user : t->framework->info->user);
	pk_arena_release(&a);
	return shown;
}

void view_each_task(const struct view *v, const struct framework *f, enum task_list lists,
		    view_task_f *visit, void *arg)
{
	const struct task *t;

	for (t = lists != TASKS_COMPLETED ? f->tasks : NULL; t != NULL; t = t->hh.next) {
		bool unreachable = t->state == MESOS__TASK_STATE__TASK_UNREACHABLE;

		if ((lists & (unreachable ? TASKS_UNREACHABLE : TASKS_ACTIVE)) != 0 &&
		    view_shows_task(v, t))
			visit(arg, t);
	}
	if ((lists & TASKS_COMPLETED) == 0)
		return;
	TAILQ_FOREACH (t, &f->completed, of_completed) {
		if (view_shows_task(v, t))
			visit(arg, t);
	}
}

Mesos__ExecutorInfo *view_executor(const struct view *v, const struct executor *x,
				   struct pk_arena *a)
{
	Mesos__ExecutorInfo *info = executor_describe(x, a);
	const char *user = info->command != NULL ? info->command->user : NULL;

	return shows(v, ACL_VIEW_EXECUTOR, user != NULL ? user : x->framework->info->user,
		     group_path_of(info->labels))
		       ? info
		       : NULL;
}

/* ---- roles in an agent's resources ----------------------------------------------------------- */

static bool shows_resource(const struct view *v, const Mesos__Resource *r)
{
	for (size_t i = 0; i < r->n_reservations; i++) {
		if (!view_allows(v, ACL_VIEW_ROLE, r->reservations[i]->role))
			return false;
	}
	return r->allocation_info == NULL ||
	       view_allows(v, ACL_VIEW_ROLE, r->allocation_info->role);
}

static void filter_resources(const struct view *v, Mesos__Resource **all, size_t *count)
{
	size_t kept = 0;

	for (size_t i = 0; i < *count; i++) {
		if (shows_resource(v, all[i]))
			all[kept++] = all[i];
	}
	*count = kept;
}

static void filter_agent(const struct view *v, Mesos__Master__Response__GetAgents__Agent *copy)
{
	filter_resources(v, copy->agent_info->resources, &copy->agent_info->n_resources);
	filter_resources(v, copy->total_resources, &copy->n_total_resources);
	filter_resources(v, copy->allocated_resources, &copy->n_allocated_resources);
	filter_resources(v, copy->offered_resources, &copy->n_offered_resources);
}

Mesos__Master__Response__GetAgents__Agent *view_agent(const struct view *v, const struct agent *g,
						      struct pk_arena *a)
{
	Mesos__Master__Response__GetAgents__Agent *agent = agent_describe(g, a);

	if (!hides_nothing(v)) {
		agent = message_copy(agent, a);
		filter_agent(v, agent);
	}
	return agent;
}

/* ---- events ---------------------------------------------------------------------------------- */

static bool shows_task_id(const struct view *v, const Mesos__FrameworkID *framework,
			  const Mesos__TaskID *id)
{
	const struct framework *f = framework_find(v->master, framework->value);
	const struct task *t = f != NULL ? task_find(f, id->value) : NULL;

	return t != NULL && view_shows_framework(v, f->info) && view_shows_task(v, t);
}

static bool shows_event(const struct view *v, const Mesos__Master__Event *e)
{
	if (e->task_added != NULL)
		return shows_task_id(v, e->task_added->task->framework_id,
				     e->task_added->task->task_id);
	if (e->task_updated != NULL)
		return shows_task_id(v, e->task_updated->framework_id,
				     e->task_updated->status->task_id);
	if (e->framework_added != NULL)
		return view_shows_framework(v, e->framework_added->framework->framework_info);
	if (e->framework_updated != NULL)
		return view_shows_framework(v, e->framework_updated->framework->framework_info);
	return e->framework_removed == NULL ||
	       view_shows_framework(v, e->framework_removed->framework_info);
}

const Mesos__Master__Event *view_event(const struct view *v, const Mesos__Master__Event *e,
				       struct pk_arena *a)
{
	if (hides_nothing(v))
		return e;
	if (!shows_event(v, e))
		return NULL;
	if (e->agent_added == NULL && e->framework_added == NULL && e->framework_updated == NULL)
		return e;
	Mesos__Master__Event *copy = message_copy(e, a);
	if (copy->agent_added != NULL)
		filter_agent(v, copy->agent_added->agent);
	else
		filter_framework(v, copy->framework_added != NULL
					    ? copy->framework_added->framework
					    : copy->framework_updated->framework);
	return copy;
}
