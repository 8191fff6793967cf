/* REQUEST: the resources that frameworks wait for, and the order in which places are sought. */
#include "base/mutant.h"
#include "master/eviction/eviction.h"
#include "master/eviction/victims.h"
#include "master/master_impl.h"

#define TEXT_BYTES_MAX  1000 /* of a request, which is stored with its place */
#define RETRY_MS        1000 /* after a search that found nothing */
#define RECOVERY_MS     5000 /* a new leader waits this long for agents that may have room */
/* One step makes this many places at most, and starts no search after looking at this many tasks
 * and agents. The next search waits a millisecond for each WORK_PER_MS of them. */
#define STEP_PLACES_MAX 32
#define STEP_WORK_MAX   10000
#define WORK_PER_MS     200

static char *key_of(const char *role, const char *agent_id, const char *text)
{
	return pk_asprintf("%s\n%s\n%s", role, agent_id != NULL ? agent_id : "", text);
}

static struct resource_request *request_find(const struct request_set *set, const char *key)
{
	struct resource_request *r = NULL;

	if (set != NULL)
		HASH_FIND_STR(set->all, key, r);
	return r;
}

static void request_free(struct resource_request *r)
{
	resources_release(&r->wanted);
	free(r->key);
	free(r->text);
	free(r->agent_id);
	free(r);
}

static void set_free(struct request_set *set)
{
	if (set == NULL)
		return;
	struct resource_request *r = set->all, *next;
	HASH_CLEAR(hh, set->all);
	for (; r != NULL; r = next) {
		next = r->hh.next;
		request_free(r);
	}
	resource_kinds_free(set->kinds);
	free(set);
}

void requests_clear(struct master *m, struct framework *f)
{
	if (f->requests == NULL)
		return;
	TAILQ_FOREACH_SAFE (p, &m->evictions->places, of_master)
		if (p->request != NULL && p->request->framework == f)
			p->request = NULL;
	set_free(f->requests);
	f->requests = NULL;
}

/* ---- the call -------------------------------------------------------------------------------- */

/* Sets r->role, or returns why the request counts for no role. */
static const char *read_role(struct resource_request *r, const Mesos__Request *from)
{
	struct framework *f = r->framework;
	struct role_list own = framework_info_roles(f->info);
	const char *name = NULL;

	for (size_t i = 0; i < from->n_resources; i++) {
		const Mesos__Resource__AllocationInfo *to = from->resources[i]->allocation_info;

		if (to == NULL || to->role == NULL)
			continue;
		const char *meant = framework_role_meant(f, to->role);

		if (name != NULL && strcmp(name, meant) != 0)
			return "its resources name several roles in allocation_info";
		name = meant;
	}
	if (name == NULL && own.count != 1)
		return "the framework does not have exactly one role, so the resources must name "
		       "one in allocation_info";
	for (size_t i = 0; i < f->role_count; i++)
		if (!f->roles[i]->left &&
		    strcmp(f->roles[i]->name, name != NULL ? name : own.all[0]) == 0)
			r->role = f->roles[i];
	return r->role == NULL ? "allocation_info names a role that the framework does not have"
			       : NULL;
}

static const char *resources_flaw(const struct resources *wanted)
{
	if (wanted->count == 0)
		return "it names no resources";
	if (wanted->count > REQUEST_NAMES_MAX)
		return "it names more than 16 resources";
	for (size_t i = 0; i < wanted->count; i++) {
		const struct resource_kind *kind = wanted->all[i].kind;

		if (kind->revocable || kind->shared || kind->spec->disk != NULL)
			return "no task is evicted for revocable resources, volumes or other disks";
	}
	return NULL;
}

/* Adds `from` to `to` without its reservations: any resources that the role may use will do. */
static void add_unreserved(struct resources *to, const struct resources *from)
{
	for (size_t i = 0; i < from->count; i++) {
		struct resource one = from->all[i];

		if (one.kind->spec->disk == NULL && !one.kind->shared)
			one.kind = one.kind->plain;
		resources_add_one(to, &one);
	}
}

static int set_add(struct request_set *set, struct framework *f, const Mesos__Request *from,
		   struct pk_err *err)
{
	struct resources named = { 0 };
	struct pk_buf text = PK_BUF_INIT;
	int rc = resources_add_messages(&named, set->kinds, from->resources, from->n_resources,
					err);

	if (rc != 0) {
		resources_release(&named);
		return rc;
	}
	struct resource_request *r = pk_alloc(sizeof(*r));
	r->framework = f;
	add_unreserved(&r->wanted, &named);
	resources_release(&named);
	r->flaw = read_role(r, from);
	if (r->flaw == NULL)
		r->flaw = resources_flaw(&r->wanted);
	resources_format(&r->wanted, &text);
	if (text.len > TEXT_BYTES_MAX)
		r->flaw = "its resources take more than 1000 bytes as text; name fewer ports";
	r->text = pk_strndup(pk_buf_str(&text),
			     text.len < TEXT_BYTES_MAX ? text.len : TEXT_BYTES_MAX);
	pk_buf_release(&text);
	if (from->agent_id != NULL && from->agent_id->value[0] != 0)
		r->agent_id = pk_strdup(from->agent_id->value);
	r->key = key_of(r->role != NULL ? r->role->name : "", r->agent_id, r->text);
	struct resource_request *equal = request_find(set, r->key);
	if (equal != NULL) {
		equal->count++;
		request_free(r);
	} else {
		r->count = 1;
		HASH_ADD_KEYPTR(hh, set->all, r->key, strlen(r->key), r);
	}
	return 0;
}

/* A request that is repeated keeps its turn. A flaw is logged when it first appears. */
static void carry_over(struct master *m, const struct framework *f, const struct request_set *set)
{
	bool logged = m->priority_count == 0;

	for (struct resource_request *r = set->all; r != NULL; r = r->hh.next) {
		const struct resource_request *old = request_find(f->requests, r->key);

		if (old != NULL) {
			r->due_ms = old->due_ms;
			r->postponed_ms = old->postponed_ms;
			r->obstacle = old->obstacle;
		} else if (r->flaw != NULL && !logged) {
			logged = true;
			master_notef(m, PK_LOG_WARN, "request.ignored", "framework=%s why=\"%s\"",
				     f->id, r->flaw);
		}
	}
}

static bool bind_place(const struct request_set *set, struct place *p, const char *agent_id)
{
	char *key = key_of(p->role, agent_id, p->text);
	struct resource_request *r = request_find(set, key);

	free(key);
	if (r == NULL || r->placed == r->count || MUTANT(master_repeated_request_evicts))
		return false;
	r->placed++;
	p->request = r;
	return true;
}

/* Gives each place of the framework to a request that it answers, and ends the other places. Places
 * that are whole go first, since they are worth most. */
static void bind_places(struct master *m, const struct framework *f, bool whole)
{
	TAILQ_FOREACH_SAFE (p, &m->evictions->places, of_master)
		if (p->whole == whole && strcmp(p->framework_id, f->id) == 0 &&
		    !bind_place(f->requests, p, p->agent->id) && !bind_place(f->requests, p, NULL))
			place_end(m, p, false, "its request was withdrawn");
}

unsigned requests_replace(struct master *m, struct framework *f,
			  const Mesos__Scheduler__Call__Request *call, struct pk_err *err)
{
	static const char invalid[] = "Failed to validate scheduler::Call";

	if (call->n_requests > REQUESTS_MAX)
		return master_refuse(err, 400,
				     "%s: REQUEST has %zu requests, and the limit is %d; send the "
				     "most urgent ones",
				     invalid, call->n_requests, REQUESTS_MAX);
	struct request_set *set = pk_alloc(sizeof(*set));
	set->kinds = resource_kinds_new();
	for (size_t i = 0; i < call->n_requests; i++) {
		struct pk_err cause = PK_ERR_INIT;

		if (set_add(set, f, call->requests[i], &cause) != 0) {
			set_free(set);
			return master_refuse(err, 400, "%s: Request %zu has invalid resources: %s",
					     invalid, i + 1, cause.text);
		}
	}
	carry_over(m, f, set);
	requests_clear(m, f);
	f->requests = set;
	bind_places(m, f, true);
	bind_places(m, f, false);
	evictions_wake(m);
	return 202;
}

/* ---- launches -------------------------------------------------------------------------------- */

struct launched {
	const struct framework_role *role;
	const struct agent *agent;
	const struct resources *tasks, *executor;
};

/* Returns whether the launch took the scalars of `wanted`, with or without its executor. */
static bool has_size(const struct launched *l, const struct resources *wanted)
{
	bool without = true, with = true;

	for (size_t i = 0; i < wanted->count; i++) {
		const char *name = wanted->all[i].kind->name;
		int64_t rest = resources_milli(wanted, name) - resources_milli(l->tasks, name);

		without = without && rest == 0;
		with = with && rest == resources_milli(l->executor, name);
	}
	return without || with;
}

static bool fulfils(const struct launched *l, const struct resource_request *r)
{
	return r->role == l->role && r->flaw == NULL && r->count > 0 &&
	       (r->agent_id == NULL || strcmp(r->agent_id, l->agent->id) == 0) &&
	       has_size(l, &r->wanted);
}

/* Returns a place whose offer the launch uses, or NULL. */
static struct place *accepted_place(const struct launched *l, bool same_size)
{
	TAILQ_FOREACH_SAFE (p, &l->agent->places, of_agent)
		if (p->accepted && (!same_size || has_size(l, &p->resources)))
			return p;
	return NULL;
}

static bool use_up_request(struct master *m, const struct launched *l)
{
	const struct request_set *set = l->role->framework->requests;

	for (struct resource_request *r = set != NULL ? set->all : NULL; r != NULL;
	     r = r->hh.next) {
		if (r->count > r->placed && fulfils(l, r)) {
			r->count--;
			return true;
		}
	}
	for (struct place *p = set != NULL ? TAILQ_LAST(&m->evictions->places, places) : NULL;
	     p != NULL; p = TAILQ_PREV(p, places, of_master)) {
		if (p->request != NULL && fulfils(l, p->request)) {
			place_end(m, p, true, "its task found other room");
			return true;
		}
	}
	return false;
}

void requests_launched(struct master *m, const struct framework_role *role, struct agent *g,
		       const struct resources *tasks, const struct resources *executor)
{
	const struct launched l = { role, g, tasks, executor };
	struct place *p = accepted_place(&l, true);

	if (p == NULL && !use_up_request(m, &l))
		p = accepted_place(&l, false);
	if (p != NULL)
		place_end(m, p, true, "it was used");
}

/* ---- searches -------------------------------------------------------------------------------- */

bool framework_is_barred(const struct master *m, const struct framework *f)
{
	/* The time may come from an earlier leader whose clock was ahead. */
	return f->declined_place_ns != 0 &&
	       llabs(m->wall_ns - f->declined_place_ns) / 1000000 < EVICTION_BARRED_MS;
}

struct budget {
	size_t places, work;
};

static void search(struct master *m, struct resource_request *r, struct budget *spent)
{
	struct victim_search *s = victim_search_new(m, r, !framework_is_barred(m, r->framework));

	r->due_ms = m->now_ms;
	while (r->placed < r->count && spent->places < STEP_PLACES_MAX) {
		const struct plan *plan = victim_search_next(s, &r->obstacle);

		if (plan == NULL) {
			r->due_ms = m->now_ms + RETRY_MS;
			r->postponed_ms = 0;
			break;
		}
		if (agent_awaits_answer(m, plan->agent,
					r->postponed_ms != 0 ? r->postponed_ms : m->now_ms)) {
			r->obstacle = "an offer of the chosen agent may still be answered";
			if (r->postponed_ms == 0)
				r->postponed_ms = m->now_ms;
			break;
		}
		place_make(m, r, plan);
		spent->places++;
	}
	if (r->placed == r->count)
		r->postponed_ms = 0;
	spent->work += victim_search_work(s);
	victim_search_free(s);
}

static int32_t lowest_priority(const struct master *m)
{
	int32_t lowest = INT32_MAX;

	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		for (size_t i = 0; !f->removed && i < f->role_count; i++)
			if (f->roles[i]->priority < lowest)
				lowest = f->roles[i]->priority;
	return lowest;
}

/* The request that has been due longest goes first, so that none starves; then the priority. */
static int compare_turns(const void *left, const void *right)
{
	const struct resource_request *a = *(struct resource_request *const *)left,
				      *b = *(struct resource_request *const *)right;

	if (a->due_ms != b->due_ms)
		return a->due_ms < b->due_ms ? -1 : 1;
	if (a->role->priority != b->role->priority)
		return a->role->priority > b->role->priority ? -1 : 1;
	int order = strcmp(a->framework->id, b->framework->id);
	return order != 0 ? order : strcmp(a->key, b->key);
}

/* Appends a pointer to each request of the framework that is due for a search. */
static void add_due(const struct master *m, const struct framework *f, int32_t lowest,
		    struct pk_buf *due)
{
	for (struct resource_request *r = f->requests->all; r != NULL; r = r->hh.next) {
		if (r->flaw != NULL || r->placed == r->count || m->now_ms < r->due_ms)
			continue;
		if (r->role->left)
			r->obstacle = "the framework has left the role";
		else if (r->role->priority <= lowest)
			r->obstacle = "no role in use has a lower priority";
		else
			pk_buf_add(due, &r, sizeof(r));
	}
}

void requests_search(struct master *m)
{
	struct evictions *e = m->evictions;
	struct pk_buf due = PK_BUF_INIT;
	struct budget spent = { 0 };

	if (m->now_ms < e->search_ms ||
	    (m->counts.agents[AGENT_RECOVERED] > 0 && m->now_ms - e->led_ms < RECOVERY_MS))
		return;
	int32_t lowest = lowest_priority(m);
	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		if (f->requests != NULL && f->active)
			add_due(m, f, lowest, &due);
	struct resource_request **all = (void *)due.data;
	size_t count = due.len / sizeof(*all);
	if (count > 1)
		qsort(all, count, sizeof(*all), compare_turns);
	for (size_t i = 0;
	     i < count && spent.places < STEP_PLACES_MAX && spent.work < STEP_WORK_MAX; i++)
		search(m, all[i], &spent);
	e->search_ms = m->now_ms + (int64_t)(spent.work / WORK_PER_MS);
	pk_buf_release(&due);
}
