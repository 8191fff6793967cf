/* Tasks and executors in the master's tables, and the resources that they hold. */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"
#include "mesosproto/group_path.h"
#include "mesosproto/secrets.h"

#define HISTORY_BYTES_MAX 16384 /* beyond this, a task's list of statuses starts anew */

bool state_is_terminal(Mesos__TaskState s)
{
	return s == STATE(FINISHED) || s == STATE(FAILED) || s == STATE(KILLED) ||
	       s == STATE(ERROR) || s == STATE(LOST) || s == STATE(DROPPED) || s == STATE(GONE) ||
	       s == STATE(GONE_BY_OPERATOR);
}

/* ---- resources ------------------------------------------------------------------------------- */

bool usage_init(struct master *m, struct usage *u, struct framework *f, Mesos__Resource *const *all,
		size_t count)
{
	struct role_list roles = framework_info_roles(f->info);
	const char *role = roles.count > 0 ? roles.all[0] : "*";

	*u = (struct usage){ 0 };
	if (count > 0 && all[0]->allocation_info != NULL && all[0]->allocation_info->role != NULL)
		role = all[0]->allocation_info->role;
	if (role_fault(role) != NULL ||
	    resources_add_messages(&u->resources, m->kinds, all, count, NULL) != 0) {
		resources_release(&u->resources);
		return false;
	}
	u->role = framework_role(m, f, role);
	return true;
}

static void count_used(struct master *m, struct usage *u, int sign)
{
	u->held = sign > 0;
	resources_add_quantities(&u->role->used, &u->resources, sign);
	resources_add_quantities(&m->counts.used, &u->resources, sign);
}

bool usage_hold(struct master *m, struct usage *u, struct agent *g)
{
	if (u->held)
		return true;
	resources_match_volumes(&u->resources, &g->total);
	if (!alloc_agent_has(g->alloc, &u->resources))
		return false;
	allocator_hold(m->allocator, u->role->claim, g->alloc, &u->resources);
	count_used(m, u, 1);
	return true;
}

void usage_let_go(struct master *m, struct usage *u, struct agent *g)
{
	if (!u->held)
		return;
	allocator_let_go(m->allocator, u->role->claim, g->alloc, &u->resources);
	allocator_ask(m->allocator, g->alloc);
	count_used(m, u, -1);
	if (!TAILQ_EMPTY(&g->places))
		evictions_wake(m);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

struct task *task_find(const struct framework *f, const char *id)
{
	struct task *t;

	HASH_FIND_STR(f->tasks, id, t);
	return t;
}

const struct task *task_find_completed(const struct framework *f, const char *id)
{
	const struct task *t = TAILQ_LAST(&f->completed, tasks);

	while (t != NULL && strcmp(t->id, id) != 0)
		t = TAILQ_PREV(t, tasks, of_completed);
	return t;
}

static void count_state(struct master *m, const struct task *t, int sign)
{
	m->counts.tasks[t->state] += (uint64_t)sign;
	t->framework->counts.tasks[t->state] += (uint64_t)sign;
}

struct task *task_new(struct master *m, struct agent *g, const char *id, Mesos__TaskState state,
		      struct usage *u)
{
	size_t len = strlen(id);
	struct task *t = pk_alloc(sizeof(*t) + len + 1);

	memcpy(t->id, id, len);
	t->framework = u->role->framework;
	t->agent = g;
	t->state = state;
	t->told = STATE(STAGING);
	t->usage = *u;
	*u = (struct usage){ 0 };
	HASH_ADD_KEYPTR(hh, t->framework->tasks, t->id, len, t);
	TAILQ_INSERT_TAIL(&g->tasks, t, of_agent);
	if (!state_is_terminal(state))
		count_state(m, t, 1);
	return t;
}

void task_set_origin(struct task *t, const Mesos__Labels *labels, const Mesos__ExecutorID *executor)
{
	const char *path = group_path_of(labels);

	t->path = strcmp(path, "/") != 0 ? pk_strdup(path) : NULL;
	t->executor_id = executor != NULL ? pk_strdup(executor->value) : NULL;
}

bool task_runs_in(const struct task *t, const struct executor *x)
{
	return t->framework == x->framework && t->executor_id != NULL &&
	       strcmp(t->executor_id, x->id) == 0;
}

void task_set_state(struct master *m, struct task *t, Mesos__TaskState state)
{
	if (state_is_terminal(t->state))
		return;
	count_state(m, t, -1);
	t->state = state;
	count_state(m, t, 1);
	if (!state_is_terminal(state))
		return;
	usage_let_go(m, &t->usage, t->agent);
	agent_trim_revocable(m, t->agent);
	pk_buf_release(&t->launch);
	pk_buf_release(&t->kill);
}

/* Appends a status, without its `data`. Only the last of successive statuses with the same state is
 * kept. */
void task_add_status(struct task *t, const Mesos__TaskStatus *status)
{
	Mesos__Registry__StatusList list = MESOS__REGISTRY__STATUS_LIST__INIT;
	Mesos__TaskStatus kept = *status, *one = &kept;
	size_t at = status->state == t->told ? t->last_status_at : t->statuses.len;

	kept.has_data = false;
	list.statuses = &one;
	list.n_statuses = 1;
	t->last_status_at = at <= HISTORY_BYTES_MAX ? (uint32_t)at : 0;
	t->statuses.len = t->last_status_at;
	blob_append(&t->statuses, &list);
	t->told = status->state;
	if (t->started_s == 0)
		t->started_s = status->timestamp;
}

static void unlink_live(struct task *t)
{
	HASH_DEL(t->framework->tasks, t);
	TAILQ_REMOVE(&t->agent->tasks, t, of_agent);
	t->agent = NULL;
}

void task_free(struct task *t)
{
	if (t->agent != NULL) {
		unlink_live(t);
	} else {
		TAILQ_REMOVE(&t->framework->completed, t, of_completed);
		t->framework->completed_count--;
	}
	resources_release(&t->usage.resources);
	pk_buf_release(&t->info);
	pk_buf_release(&t->statuses);
	pk_buf_release(&t->launch);
	pk_buf_release(&t->kill);
	eviction_free(t->eviction);
	free(t->text);
	free(t->executor_id);
	free(t->path);
	free(t);
}

void task_drop(struct master *m, struct task *t)
{
	bool held = t->usage.held;

	usage_let_go(m, &t->usage, t->agent);
	if (held)
		agent_trim_revocable(m, t->agent);
	if (!state_is_terminal(t->state))
		count_state(m, t, -1);
	task_free(t);
}

void task_complete(struct master *m, struct task *t)
{
	struct framework *f = t->framework;

	task_set_state(m, t, STATE(LOST));
	task_erase(m, t);
	unlink_live(t);
	TAILQ_INSERT_TAIL(&f->completed, t, of_completed);
	if (++f->completed_count > m->cfg.completed_tasks_max)
		task_free(TAILQ_FIRST(&f->completed));
}

/* ---- executors ------------------------------------------------------------------------------- */

struct executor *executor_find(const struct agent *g, const struct framework *f, const char *id)
{
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		if (x->framework == f && strcmp(x->id, id) == 0)
			return x;
	return NULL;
}

struct executor *executor_new(struct master *m, struct agent *g, const Mesos__ExecutorInfo *info,
			      struct usage *u)
{
	size_t len = strlen(info->executor_id->value);
	struct executor *x = pk_alloc(sizeof(*x) + len + 1);

	memcpy(x->id, info->executor_id->value, len);
	x->framework = u->role->framework;
	x->agent = g;
	x->runs_groups = info->type == MESOS__EXECUTOR_INFO__TYPE__DEFAULT;
	x->usage = *u;
	*u = (struct usage){ 0 };
	blob_encode(&x->info, message_without_secrets(info, &m->scratch));
	TAILQ_INSERT_TAIL(&g->executors, x, of_agent);
	TAILQ_INSERT_TAIL(&x->framework->executors, x, of_framework);
	g->executor_count++;
	agent_refresh(m, g);
	return x;
}

void executor_free(struct executor *x)
{
	TAILQ_REMOVE(&x->agent->executors, x, of_agent);
	TAILQ_REMOVE(&x->framework->executors, x, of_framework);
	x->agent->executor_count--;
	resources_release(&x->usage.resources);
	pk_buf_release(&x->info);
	free(x);
}

void executor_remove(struct master *m, struct executor *x)
{
	struct agent *g = x->agent;

	usage_let_go(m, &x->usage, g);
	agent_trim_revocable(m, g);
	executor_erase(m, x);
	executor_free(x);
	agent_refresh(m, g);
}
