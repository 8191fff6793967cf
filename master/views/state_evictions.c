#include "master/views/state_evictions.h"

#include "master/eviction/eviction.h"

#define NAMED_VICTIMS_MAX 5 /* in one sentence */

void state_write_priorities(const struct view *v, struct pk_json *j)
{
	pk_json_array(j, NULL);
	for (const struct role *r = v->master->roles; r != NULL; r = r->hh.next) {
		if (!r->has_priority || !view_allows(v, ACL_VIEW_ROLE, r->name))
			continue;
		pk_json_object(j, NULL);
		pk_json_str(j, "role", r->name);
		pk_json_int(j, "priority", r->priority);
		pk_json_end(j);
	}
	pk_json_end(j);
}

/* ---- /paddock/evictions ---------------------------------------------------------------------- */

/* Returns whether the caller may see the framework's requests and places. */
static bool shows_asker(const struct view *v, const struct framework *f)
{
	return f != NULL && view_shows_framework(v, f->info) &&
	       view_shows_whole_framework(v, f->info);
}

/* A task that the master has forgotten is shown only to a caller from whom nothing is hidden. */
static bool shows_victim(const struct view *v, const char *framework_id, const char *task_id)
{
	if (v->acls == NULL && v->caller == NULL)
		return true;
	const struct framework *f = framework_find(v->master, framework_id);
	if (f == NULL || !view_shows_framework(v, f->info))
		return false;
	const struct task *t = task_find(f, task_id);
	if (t == NULL)
		t = task_find_completed(f, task_id);
	return t != NULL && view_shows_task(v, t);
}

static void write_history(const struct view *v, struct document *d)
{
	const struct evictions *e = v->master->evictions;
	struct pk_json *j = &d->json;

	pk_json_array(j, "evictions");
	for (uint64_t age = 1; age <= EVICTION_HISTORY && age <= e->history_count; age++) {
		const struct past_eviction *past =
			&e->history[(e->history_count - age) % EVICTION_HISTORY];
		const struct framework *f = framework_find(v->master, past->framework_id);
		const struct task *t = f != NULL ? task_find(f, past->task_id) : NULL;

		if (!shows_victim(v, past->framework_id, past->task_id))
			continue;
		pk_json_object(j, NULL);
		pk_json_real(j, "time", past->time_s);
		pk_json_str(j, "cause", eviction_cause_names[past->cause]);
		pk_json_str(j, "task_id", past->task_id);
		pk_json_str(j, "framework_id", past->framework_id);
		pk_json_str(j, "role", past->role);
		pk_json_str(j, "agent_id", past->agent_id);
		pk_json_str(j, "hostname", past->hostname);
		pk_json_str(j, "message", past->message);
		pk_json_bool(j, "ended",
			     t == NULL || t->eviction == NULL || state_is_terminal(t->state));
		pk_json_end(j);
	}
	pk_json_end(j);
}

static void write_place(const struct view *v, const struct place *p, struct pk_json *j)
{
	pk_json_object(j, NULL);
	pk_json_str(j, "framework_id", p->framework_id);
	pk_json_str(j, "role", p->role);
	pk_json_str(j, "agent_id", p->agent->id);
	pk_json_str(j, "hostname", p->agent->info->hostname);
	pk_json_str(j, "resources", p->text);
	pk_json_str(j, "state",
		    place_is_offered(v->master, p) ? "offered"
		    : p->whole                     ? "kept"
						   : "evicting");
	pk_json_array(j, "victims");
	for (size_t nth = 0; nth < p->victim_count; nth++) {
		const struct victim_name *n = &p->victims[nth];

		if (!shows_victim(v, n->framework_id, n->task_id))
			continue;
		pk_json_object(j, NULL);
		pk_json_str(j, "framework_id", n->framework_id);
		pk_json_str(j, "task_id", n->task_id);
		pk_json_end(j);
	}
	pk_json_end(j);
	pk_json_end(j);
}

static const char *request_message(const struct master *m, const struct resource_request *r)
{
	if (r->flaw != NULL)
		return r->flaw;
	if (r->placed == r->count)
		return "a place is kept for it";
	if (m->priority_count == 0)
		return "no priority is set, so nothing is evicted";
	return r->obstacle != NULL ? r->obstacle : "the master is about to look for a place";
}

static void write_request(const struct master *m, const struct resource_request *r,
			  struct pk_json *j)
{
	pk_json_object(j, NULL);
	pk_json_str(j, "framework_id", r->framework->id);
	if (r->role != NULL) {
		pk_json_str(j, "role", r->role->name);
		pk_json_int(j, "priority", r->role->priority);
	}
	pk_json_str(j, "resources", r->text);
	if (r->agent_id != NULL)
		pk_json_str(j, "agent_id", r->agent_id);
	pk_json_uint(j, "count", r->count);
	pk_json_str(j, "message", request_message(m, r));
	pk_json_end(j);
}

static const struct resource_request *first_request(const struct framework *f)
{
	return f->requests != NULL ? f->requests->all : NULL;
}

void state_write_evictions(const struct view *v, const struct state_query *q, struct document *d)
{
	const struct master *m = v->master;
	const struct place *p;

	pk_ignore(q, "it has no parameters");
	pk_json_object(&d->json, "counts");
	for (int cause = 0; cause < EVICTION_CAUSES; cause++)
		pk_json_uint(&d->json, eviction_cause_names[cause], m->evictions->counts[cause]);
	pk_json_end(&d->json);
	write_history(v, d);
	pk_json_array(&d->json, "places");
	TAILQ_FOREACH (p, &m->evictions->places, of_master) {
		if (shows_asker(v, framework_find(m, p->framework_id)))
			write_place(v, p, &d->json);
		document_flush(d);
	}
	pk_json_end(&d->json);
	pk_json_array(&d->json, "requests");
	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		if (!shows_asker(v, f))
			continue;
		for (const struct resource_request *r = first_request(f); r != NULL; r = r->hh.next)
			if (r->count > 0)
				write_request(m, r, &d->json);
		document_flush(d);
	}
	pk_json_end(&d->json);
}

/* ---- /paddock/waiting ------------------------------------------------------------------------ */

static void explain_own(const struct view *v, const struct place *p, struct pk_json *j)
{
	struct pk_buf names = PK_BUF_INIT;
	size_t named = 0, count = 0;
	const struct task *t;

	TAILQ_FOREACH (t, &p->agent->tasks, of_agent) {
		if (!t->usage.held || t->eviction == NULL)
			continue;
		count++;
		if (named < NAMED_VICTIMS_MAX && shows_victim(v, t->framework->id, t->id))
			pk_buf_printf(&names, "%s%s", named++ == 0 ? " (" : ", ", t->id);
	}
	if (named > 0)
		pk_buf_add_str(&names, named < count ? " and others)" : ")");
	pk_json_str(j, "reason", "evicting");
	pk_json_printf(j, "message",
		       "%zu %s of lower priority %s being evicted%s to make room for %s", count,
		       count == 1 ? "task" : "tasks", count == 1 ? "is" : "are", pk_buf_str(&names),
		       p->text);
	pk_buf_release(&names);
}

bool state_explain_places(const struct view *v, const struct framework_role *role,
			  const struct agent *g, bool own, struct pk_json *j)
{
	const struct place *p;

	TAILQ_FOREACH (p, &g->places, of_agent) {
		bool is_own = strcmp(p->framework_id, role->framework->id) == 0 &&
			      strcmp(p->role, role->name) == 0;

		if (own && is_own && !p->whole) {
			explain_own(v, p, j);
			return true;
		}
		if (!own && !is_own) {
			bool shown = view_allows(v, ACL_VIEW_ROLE, p->role);

			pk_json_str(j, "reason", "kept");
			pk_json_printf(j, "message",
				       "%s is kept for a framework that waits in %s%s", p->text,
				       shown ? "role " : "another role", shown ? p->role : "");
			return true;
		}
	}
	return false;
}

/* ---- metrics --------------------------------------------------------------------------------- */

void evictions_write_metrics(const struct master *m, const struct gauges *out)
{
	static const struct evictions none;
	const struct evictions *e = m->evictions != NULL ? m->evictions : &none;
	size_t under_way = 0, places = 0, waiting = 0;
	const struct eviction *victim;
	const struct place *p;

	LIST_FOREACH (victim, &e->under_way, of_master)
		under_way += victim->task->usage.held;
	TAILQ_FOREACH (p, &e->places, of_master)
		places++;
	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		for (const struct resource_request *r = first_request(f); r != NULL; r = r->hh.next)
			waiting += r->count;
	for (int cause = 0; cause < EVICTION_CAUSES; cause++)
		gauges_add(out, (double)e->counts[cause], "master/evictions/%s",
			   eviction_cause_names[cause]);
	gauges_add(out, (double)under_way, "master/evictions_under_way");
	gauges_add(out, (double)places, "master/places_kept");
	gauges_add(out, (double)e->places_declined, "master/places_declined");
	gauges_add(out, (double)waiting, "master/requests_waiting");
}
