#include "discovery/dns/catalog.h"

#include <sys/queue.h>

#include <uthash.h>

#include "base/mem.h"
#include "discovery/lb/services.h"
#include "mesosproto/group_path.h"
#include "mesosproto/message.h"

struct task {
	UT_hash_handle hh; /* in its framework */
	LIST_ENTRY(task) on_agent;
	char *id, *name, *path;
	struct framework *framework;
	struct agent *agent;
	struct pk_buf info, status; /* encoded: a fraction of the decoded size */
	bool running, healthy, withheld;
	uint64_t seen;
	struct zone_set claims;
};

struct agent {
	UT_hash_handle hh;
	char *id;
	struct pid pid; /* port 0: only its tasks have named it, or it was removed */
	LIST_HEAD(, task) tasks;
	uint64_t seen, awaited;
	struct zone_set claims, restored;
};

struct framework {
	UT_hash_handle hh;
	char *id, *name, *host;
	uint16_t port;
	struct task *tasks;
	uint64_t seen;
	struct zone_set claims;
};

struct catalog {
	const struct naming *naming;
	struct framework *frameworks;
	struct agent *agents;
	uint64_t subscription; /* counts them; `seen` and `awaited` hold this number */
	json_t *fit;           /* by the scheduler's last list; NULL: there was none */
	struct pk_arena scratch;
	struct zone_set restored; /* the saved records that belong to no agent */
};

static void replace_text(char **field, const char *text)
{
	free(*field);
	*field = pk_strdup(text != NULL ? text : "");
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/* The checks of a pod all run on its agent, and it is in no list of apps. */
static bool is_withheld(const struct catalog *c, const struct task *t)
{
	return c->fit != NULL && strcmp(t->framework->name, c->naming->cfg->marathon_name) == 0 &&
	       strstr(t->id, "._app.") != NULL && json_object_get(c->fit, t->id) == NULL;
}

static void task_publish(struct catalog *c, struct task *t)
{
	struct zone_set before = t->claims; /* released last: what stays is not made anew */

	t->claims = (struct zone_set){ 0 };
	t->withheld = is_withheld(c, t);
	if (t->running && !t->withheld && t->agent->pid.port != 0 &&
	    (t->healthy || !c->naming->cfg->healthy_only)) {
		struct named_task named = {
			.info = message_decode(&mesos__task__descriptor, pk_buf_bytes(&t->info),
					       &c->scratch, NULL),
			.framework = t->framework->name,
			.agent_ip = t->agent->pid.host,
		};

		PK_ASSERT(named.info != NULL);
		if (t->status.len > 0)
			named.status = message_decode(&mesos__task_status__descriptor,
						      pk_buf_bytes(&t->status), &c->scratch, NULL);
		naming_task(c->naming, &t->claims, &named);
		pk_arena_reset(&c->scratch);
	}
	zone_release(c->naming->zone, &before);
}

static void task_free(struct catalog *c, struct task *t)
{
	HASH_DEL(t->framework->tasks, t);
	LIST_REMOVE(t, on_agent);
	zone_release(c->naming->zone, &t->claims);
	pk_buf_release(&t->info);
	pk_buf_release(&t->status);
	free(t->path);
	free(t->name);
	free(t->id);
	free(t);
}

static void task_take_status(struct task *t, const Mesos__TaskStatus *status)
{
	if (status->state != MESOS__TASK_STATE__TASK_RUNNING)
		return;
	if (status->has_healthy)
		t->healthy = status->healthy;
	if (status->container_status != NULL || status->labels != NULL) {
		pk_buf_clear(&t->status);
		message_encode(status, &t->status);
	}
}

static void task_set_state(struct catalog *c, struct task *t, Mesos__TaskState state)
{
	t->running = state == MESOS__TASK_STATE__TASK_RUNNING;
	t->seen = c->subscription;
	if (t->running || state == MESOS__TASK_STATE__TASK_STAGING ||
	    state == MESOS__TASK_STATE__TASK_STARTING ||
	    state == MESOS__TASK_STATE__TASK_UNREACHABLE)
		task_publish(c, t);
	else
		task_free(c, t);
}

/* ---- agents ---------------------------------------------------------------------------------- */

static struct agent *agent_enter(struct catalog *c, const char *id)
{
	struct agent *a;

	HASH_FIND_STR(c->agents, id, a);
	if (a == NULL) {
		a = pk_alloc(sizeof(*a));
		a->id = pk_strdup(id);
		HASH_ADD_KEYPTR(hh, c->agents, a->id, strlen(a->id), a);
	}
	return a;
}

static void agent_move(struct catalog *c, struct agent *a, const struct pid *pid)
{
	if (pid_equal(&a->pid, pid))
		return;
	a->pid = *pid;
	zone_release(c->naming->zone, &a->claims);
	if (pid->port != 0)
		naming_agent(c->naming, &a->claims, pid);
	for (struct task *t = LIST_FIRST(&a->tasks); t != NULL; t = LIST_NEXT(t, on_agent))
		task_publish(c, t);
}

static void agent_drop_unseen_tasks(struct catalog *c, struct agent *a)
{
	zone_release(c->naming->zone, &a->restored);
	for (struct task *t = LIST_FIRST(&a->tasks), *next; t != NULL; t = next) {
		next = LIST_NEXT(t, on_agent);
		if (t->seen != c->subscription)
			task_free(c, t);
	}
}

static void agent_add(struct catalog *c, const Mesos__Master__Response__GetAgents__Agent *told)
{
	struct pid pid;

	if (told->agent_info->id == NULL || told->pid == NULL ||
	    pid_parse(&pid, pk_bytes_str(told->pid), NULL) != 0)
		return;
	struct agent *a = agent_enter(c, told->agent_info->id->value);
	a->seen = c->subscription;
	agent_drop_unseen_tasks(c, a);
	agent_move(c, a, &pid);
}

/* Its unreachable tasks stay known, without names: they may come back with it. */
static void agent_remove(struct catalog *c, struct agent *a)
{
	agent_drop_unseen_tasks(c, a);
	agent_move(c, a, &(struct pid){ 0 });
	if (!LIST_EMPTY(&a->tasks))
		return;
	HASH_DEL(c->agents, a);
	free(a->id);
	free(a);
}

/* ---- frameworks ------------------------------------------------------------------------------ */

static struct framework *framework_find(const struct catalog *c, const char *id)
{
	struct framework *f;

	HASH_FIND_STR(c->frameworks, id, f);
	return f;
}

static struct framework *framework_enter(struct catalog *c, const char *id)
{
	struct framework *f = framework_find(c, id);

	if (f == NULL) {
		f = pk_alloc(sizeof(*f));
		*f = (struct framework){ .id = pk_strdup(id),
					 .name = pk_strdup(""),
					 .host = pk_strdup("") };
		HASH_ADD_KEYPTR(hh, c->frameworks, f->id, strlen(f->id), f);
	}
	return f;
}

static void framework_publish(struct catalog *c, struct framework *f)
{
	zone_release(c->naming->zone, &f->claims);
	if (f->host[0] != '\0')
		naming_framework(c->naming, &f->claims, f->name, f->host, f->port);
}

static void framework_add(struct catalog *c, const Mesos__FrameworkInfo *info)
{
	if (info->id == NULL)
		return;
	struct framework *f = framework_enter(c, info->id->value);
	f->seen = c->subscription;
	if (strcmp(f->name, info->name) != 0) {
		replace_text(&f->name, info->name);
		for (struct task *t = f->tasks; t != NULL; t = t->hh.next)
			task_publish(c, t);
	}
	if (f->port == 0)
		replace_text(&f->host, info->hostname);
	framework_publish(c, f);
}

static void framework_free(struct catalog *c, struct framework *f)
{
	struct task *t, *next;

	HASH_ITER (hh, f->tasks, t, next)
		task_free(c, t);
	HASH_DEL(c->frameworks, f);
	zone_release(c->naming->zone, &f->claims);
	free(f->id);
	free(f->name);
	free(f->host);
	free(f);
}

void catalog_framework_pid(struct catalog *c, const char *framework_id, const struct pid *pid)
{
	struct framework *f = framework_find(c, framework_id);

	if (f == NULL || pid->port == 0)
		return;
	replace_text(&f->host, pid->host);
	f->port = pid->port;
	framework_publish(c, f);
}

void catalog_hosts_changed(struct catalog *c)
{
	for (struct framework *f = c->frameworks; f != NULL; f = f->hh.next)
		framework_publish(c, f);
}

/* ---- events ---------------------------------------------------------------------------------- */

static void task_add(struct catalog *c, const Mesos__Task *info)
{
	struct framework *f = framework_enter(c, info->framework_id->value);
	Mesos__Task slim = *info;
	struct task *t;

	HASH_FIND_STR(f->tasks, info->task_id->value, t);
	if (t != NULL)
		task_free(c, t);
	t = pk_alloc(sizeof(*t));
	*t = (struct task){ .id = pk_strdup(info->task_id->value),
			    .name = pk_strdup(info->name),
			    .path = pk_strdup(group_path_of(info->labels)),
			    .framework = f,
			    .agent = agent_enter(c, info->agent_id->value),
			    .healthy = info->health_check == NULL };
	HASH_ADD_KEYPTR(hh, f->tasks, t->id, strlen(t->id), t);
	LIST_INSERT_HEAD(&t->agent->tasks, t, on_agent);
	slim.n_statuses = 0;
	slim.labels = NULL;
	if (slim.container != NULL && slim.container->docker == NULL)
		slim.container = NULL; /* The status tells of every network but Docker's. */
	message_encode(&slim, &t->info);
	for (size_t i = 0; i < info->n_statuses; i++)
		task_take_status(t, info->statuses[i]);
	task_set_state(c, t, info->state);
}

static void task_update(struct catalog *c, const Mesos__Master__Event__TaskUpdated *update)
{
	struct framework *f = framework_find(c, update->framework_id->value);
	struct task *t = NULL;

	if (f != NULL)
		HASH_FIND_STR(f->tasks, update->status->task_id->value, t);
	if (t == NULL)
		return;
	task_take_status(t, update->status);
	task_set_state(c, t, update->state);
}

static void drop_unseen(struct catalog *c)
{
	struct framework *f, *next_framework;
	struct agent *a, *next_agent;

	zone_release(c->naming->zone, &c->restored);
	HASH_ITER (hh, c->agents, a, next_agent)
		if (a->seen != c->subscription && a->awaited != c->subscription)
			agent_remove(c, a);
	HASH_ITER (hh, c->frameworks, f, next_framework)
		if (f->seen != c->subscription && f->tasks == NULL)
			framework_free(c, f);
}

static void take_state(struct catalog *c, const Mesos__Master__Response__GetState *state)
{
	const Mesos__Master__Response__GetFrameworks *frameworks = state->get_frameworks;
	const Mesos__Master__Response__GetAgents *agents = state->get_agents;
	const Mesos__Master__Response__GetTasks *tasks = state->get_tasks;

	c->subscription++;
	for (size_t i = 0; frameworks != NULL && i < frameworks->n_frameworks; i++)
		framework_add(c, frameworks->frameworks[i]->framework_info);
	for (size_t i = 0; agents != NULL && i < agents->n_agents; i++)
		agent_add(c, agents->agents[i]);
	for (size_t i = 0; agents != NULL && i < agents->n_recovered_agents; i++)
		if (agents->recovered_agents[i]->id != NULL)
			agent_enter(c, agents->recovered_agents[i]->id->value)->awaited =
				c->subscription;
	for (size_t i = 0; tasks != NULL && i < tasks->n_unreachable_tasks; i++)
		task_add(c, tasks->unreachable_tasks[i]);
	for (size_t i = 0; tasks != NULL && i < tasks->n_tasks; i++)
		task_add(c, tasks->tasks[i]);
	drop_unseen(c);
}

void catalog_event(struct catalog *c, const Mesos__Master__Event *e)
{
	if (e->subscribed != NULL && e->subscribed->get_state != NULL)
		take_state(c, e->subscribed->get_state);
	else if (e->task_added != NULL)
		task_add(c, e->task_added->task);
	else if (e->task_updated != NULL)
		task_update(c, e->task_updated);
	else if (e->agent_added != NULL)
		agent_add(c, e->agent_added->agent);
	else if (e->agent_removed != NULL)
		agent_remove(c, agent_enter(c, e->agent_removed->agent_id->value));
	else if (e->framework_added != NULL)
		framework_add(c, e->framework_added->framework->framework_info);
	else if (e->framework_updated != NULL)
		framework_add(c, e->framework_updated->framework->framework_info);
	else if (e->framework_removed != NULL && e->framework_removed->framework_info->id != NULL)
		framework_free(c,
			       framework_enter(c, e->framework_removed->framework_info->id->value));
}

void catalog_apps(struct catalog *c, const json_t *apps)
{
	json_t *before = c->fit;

	c->fit = services_fit_tasks(apps, before);
	json_decref(before);
	for (struct framework *f = c->frameworks; f != NULL; f = f->hh.next)
		for (struct task *t = f->tasks; t != NULL; t = t->hh.next)
			if (t->withheld != is_withheld(c, t))
				task_publish(c, t);
}

/* ---- the saved form -------------------------------------------------------------------------- */

static void save_records(const struct zone_set *claims, struct pk_json *out)
{
	for (size_t i = 0; i < claims->count; i++) {
		const struct zone_record *r = claims->records[i];

		pk_json_array(out, NULL);
		pk_json_str(out, NULL, r->name);
		pk_json_str(out, NULL, r->target);
		if (r->type == ZONE_SRV)
			pk_json_int(out, NULL, r->port);
		pk_json_end(out);
	}
}

void catalog_save(const struct catalog *c, const struct zone_set *masters, struct pk_json *out,
		  const char *name)
{
	pk_json_object(out, name);
	pk_json_object(out, "agents");
	for (const struct agent *a = c->agents; a != NULL; a = a->hh.next) {
		pk_json_array(out, a->id);
		save_records(&a->restored, out);
		save_records(&a->claims, out);
		for (const struct task *t = LIST_FIRST(&a->tasks); t != NULL;
		     t = LIST_NEXT(t, on_agent))
			save_records(&t->claims, out);
		pk_json_end(out);
	}
	pk_json_end(out);
	pk_json_array(out, "others");
	save_records(&c->restored, out);
	save_records(masters, out);
	for (const struct framework *f = c->frameworks; f != NULL; f = f->hh.next)
		save_records(&f->claims, out);
	pk_json_end(out);
	pk_json_end(out);
}

static void restore_records(struct zone *zone, struct zone_set *claims, const json_t *records)
{
	json_t *record;
	size_t i;

	json_array_foreach (records, i, record) {
		const char *name, *target;
		int port;

		if (json_unpack(record, "[ss!]", &name, &target) == 0)
			zone_add_address(zone, claims, name, target);
		else if (json_unpack(record, "[ssi]", &name, &target, &port) == 0)
			zone_add_service(zone, claims, name, target, (uint16_t)port);
	}
}

void catalog_restore(struct catalog *c, const json_t *saved)
{
	const char *id;
	json_t *records;

	restore_records(c->naming->zone, &c->restored, value_at(saved, "others"));
	json_object_foreach (value_at(saved, "agents"), id, records)
		restore_records(c->naming->zone, &agent_enter(c, id)->restored, records);
}

/* ---- the whole ------------------------------------------------------------------------------- */

static void task_enumerate(const struct task *t, struct pk_json *out)
{
	static const char *const types[ZONE_TYPES] = { "A", "AAAA", "SRV" };

	pk_json_object(out, NULL);
	pk_json_str(out, "name", t->name);
	pk_json_str(out, "id", t->id);
	pk_json_array(out, "records");
	for (size_t i = 0; i < t->claims.count; i++) {
		const struct zone_record *r = t->claims.records[i];

		if (naming_dcos_domain(r->name) !=
		    NULL) /* Mesos-DNS's clients do not expect these */
			continue;
		pk_json_object(out, NULL);
		pk_json_str(out, "name", r->name);
		if (r->type == ZONE_SRV)
			pk_json_printf(out, "host", "%s:%u", r->target, r->port);
		else
			pk_json_str(out, "host", r->target);
		pk_json_str(out, "rtype", types[r->type]);
		pk_json_end(out);
	}
	pk_json_end(out);
	pk_json_end(out);
}

static bool framework_is_seen(const struct framework *f, const struct caller *caller)
{
	for (const struct task *t = f->tasks; t != NULL; t = t->hh.next)
		if (caller_may(caller, RIGHT_VIEW, t->path))
			return true;
	return caller_may(caller, RIGHT_VIEW, "/");
}

void catalog_enumerate(const struct catalog *c, const struct caller *caller, struct pk_json *out)
{
	pk_json_object(out, NULL);
	pk_json_array(out, "frameworks");
	for (const struct framework *f = c->frameworks; f != NULL; f = f->hh.next) {
		if (!framework_is_seen(f, caller))
			continue;
		pk_json_object(out, NULL);
		pk_json_str(out, "name", f->name);
		pk_json_array(out, "tasks");
		for (const struct task *t = f->tasks; t != NULL; t = t->hh.next)
			if (t->claims.count > 0 && caller_may(caller, RIGHT_VIEW, t->path))
				task_enumerate(t, out);
		pk_json_end(out);
		pk_json_end(out);
	}
	pk_json_end(out);
	pk_json_end(out);
}

struct catalog *catalog_new(const struct naming *naming)
{
	struct catalog *c = pk_alloc(sizeof(*c));

	c->naming = naming;
	return c;
}

void catalog_free(struct catalog *c)
{
	if (c == NULL)
		return;
	c->subscription++;
	drop_unseen(c);
	json_decref(c->fit);
	pk_arena_release(&c->scratch);
	free(c);
}
