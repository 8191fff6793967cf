/*
 * master/eviction/eviction.h - eviction by the priority of roles.
 *
 *     REQUEST ─► request ─► victims.h finds an agent ─► place ─► offer ─► launch
 *                                        └─► victims are killed ───┘
 *
 * A request says that a framework waits for the resources of one task. It lasts as long as the
 * framework's connection. A place is the answer to one request: resources on one agent that nobody
 * else is offered. It is stored in its agent's record together with the names of its victims, and
 * before they are killed, so the next leader finishes an eviction instead of starting another.
 *
 * A place holds its resources only while the allocator runs, between places_hold and places_let_go.
 * For all other code they are free, or still belong to a victim.
 */
#ifndef PK_MASTER_EVICTION_H
#define PK_MASTER_EVICTION_H

#include "master/model.h"

#define REQUESTS_MAX       1000  /* in one call */
#define REQUEST_NAMES_MAX  16    /* names of resources in one request */
#define EVICTION_GRACE_MS  30000 /* the longest grace period of a victim */
#define EVICTION_ENDS_MS   45000 /* nobody counts on a victim that has not ended by then */
#define PLACE_KEPT_MS      30000 /* from the moment when a place is whole */
#define EVICTION_BARRED_MS 60000 /* after a framework has declined a place that had victims */
#define EVICTION_HISTORY   100

/* All equal requests of a framework. */
struct resource_request {
	UT_hash_handle hh; /* in request_set.all, by key */
	struct framework *framework;
	struct framework_role *role; /* NULL: the request names no role of its framework */
	char *key, *text;            /* `text` is `wanted` as resources_format writes it */
	char *agent_id;              /* NULL: any agent */
	struct resources wanted;     /* in the kinds of the set; only names and amounts count */
	size_t count, placed;        /* `placed` of them have a place */
	const char *flaw;            /* why it can never get a place; NULL if it can */
	const char *obstacle;        /* why the last search found no place; NULL before the first */
	int64_t due_ms;              /* of the next search */
	int64_t postponed_ms;        /* since when it waits for the answer to an offer; or 0 */
};

struct request_set {
	struct resource_kinds *kinds;
	struct resource_request *all;
	const struct resource_request *smallest; /* of those with places; only for places_step */
};

struct place {
	TAILQ_ENTRY(place) of_agent, of_master;
	struct agent *agent;
	char *framework_id, *role;
	char *text;                       /* of the request that it answers */
	struct resource_request *request; /* NULL until the framework repeats the request */
	struct resources resources;
	struct victim_name {
		char *framework_id, *task_id;
	} * victims; /* those that have not ended yet */
	size_t victim_count;
	bool evicted; /* it has or had victims */
	bool whole;   /* its victims have ended, and all its resources were free */
	int64_t ends_ms;
	char offer_id[OFFER_ID_BYTES]; /* of its last offer, which may have ended */
	bool accepted;                 /* the ACCEPT that is being handled names that offer */
	struct alloc_claim *holder;    /* not NULL between places_hold and places_let_go */
	struct resources held;
};

/* The mark of a task that the master has evicted. */
struct eviction {
	LIST_ENTRY(eviction) of_master;
	bool listed; /* in evictions.under_way */
	struct task *task;
	int64_t since_ms; /* since when its agent knows */
	bool executor_stopped;
	char role[]; /* that needed the place */
};

enum eviction_cause { EVICTED_BY_PRIORITY, EVICTED_FOR_MEMORY, EVICTION_CAUSES };
extern const char *const eviction_cause_names[EVICTION_CAUSES];

struct past_eviction {
	struct pk_arena memory;
	enum eviction_cause cause;
	double time_s; /* since 1970 */
	const char *framework_id, *task_id, *role, *agent_id, *hostname, *message;
};

struct evictions {
	struct places places;
	LIST_HEAD(, eviction) under_way;
	int64_t due_ms, search_ms; /* of the next step, and the earliest time for the next search */
	int64_t led_ms;            /* when this master began to lead */
	uint64_t counts[EVICTION_CAUSES], places_declined;
	struct past_eviction history[EVICTION_HISTORY]; /* a ring */
	uint64_t history_count;
};

/* ---- evictions.c: victims, and the step ---- */
struct evictions *evictions_new(void);
void evictions_free(struct evictions *e); /* after the agents and frameworks */
void evictions_lead(struct master *m);
void evictions_wake(struct master *m);    /* makes the next master_step look at places */
int64_t evictions_step(struct master *m); /* returns when it is due again */
/* Marks the task as a victim for `role`, stores that, and then kills it. */
void task_evict(struct master *m, struct task *t, const char *role);
void eviction_mark(struct master *m, struct task *t, const char *role); /* only marks it */
void eviction_free(struct eviction *e);                                 /* NULL is fine */
/* Returns the policy for a kill of the victim, in the scratch arena; NULL if its executor's default
 * applies. `asked`, which may be NULL, can only shorten the grace period. */
Mesos__KillPolicy *eviction_kill_policy(struct master *m, const struct task *t,
					const Mesos__KillPolicy *asked);
/* Returns the state that counts when an agent reports `reported` for the task. Every end of a
 * victim but TASK_FINISHED is TASK_KILLED, whatever its executor makes of the signal. */
Mesos__TaskState eviction_state(const struct task *t, Mesos__TaskState reported);
/* Gives the last update of a victim its state, reason and message. `t` is NULL if the task is not
 * in f->tasks. The message lives in the scratch arena. */
void eviction_relabel(struct master *m, const struct framework *f, const struct task *t,
		      Mesos__TaskStatus *s);
/* Counts the eviction if the status says that the agent itself has evicted the task. */
void eviction_count_reported(struct master *m, const struct task *t, const Mesos__TaskStatus *s);
/* Returns whether the task is a victim whose resources will soon be free. */
bool task_is_leaving(const struct master *m, const struct task *t);
/* Returns whether the executor ends by itself, since no task of its groups stays. */
bool executor_is_leaving(const struct master *m, const struct executor *x);

/* ---- requests.c ---- */
/* Handles REQUEST. Returns 202, or 400 with the body in *err and nothing changed. */
unsigned requests_replace(struct master *m, struct framework *f,
			  const Mesos__Scheduler__Call__Request *call, struct pk_err *err);
void requests_clear(struct master *m, struct framework *f); /* its places stay */
void requests_search(struct master *m);                     /* finds places for those due */
/* Uses up the request, or the place, that a launch of `tasks` has fulfilled. `executor` holds the
 * resources of the launch's executor, and may be empty. */
void requests_launched(struct master *m, const struct framework_role *role, struct agent *g,
		       const struct resources *tasks, const struct resources *executor);
bool framework_is_barred(const struct master *m, const struct framework *f);

/* ---- places.c ---- */
struct acceptance;
struct plan;
/* Returns whether a framework may be just about to launch on an offer of the agent, so that
 * rescinding it would lose the launch. Whoever has waited 2 s since `since_ms` gets false. */
bool agent_awaits_answer(const struct master *m, const struct agent *g, int64_t since_ms);
void place_make(struct master *m, struct resource_request *r, const struct plan *plan);
/* Ends the place, and stores that. With `used_up`, one of its requests ends too. */
void place_end(struct master *m, struct place *p, bool used_up, const char *why);
bool place_is_offered(const struct master *m, const struct place *p);
void places_hold(struct master *m);
void places_let_go(struct master *m);
void places_step(struct master *m);
/* Ends the places that these offers of the framework carry. Call it before the offers end. */
void places_declined(struct master *m, const struct framework *f, Mesos__OfferID *const *ids,
		     size_t count);
/* Bracket an ACCEPT: places_accept for each offer, and places_accepted after the operations. */
void places_accept(const struct offer *o);
void places_accepted(struct master *m, const struct acceptance *a);
void places_describe(const struct agent *g, Mesos__Registry__AgentRecord *r, struct pk_arena *a);
void places_recover(struct master *m, struct agent *g, const Mesos__Registry__AgentRecord *r);
void places_lead(struct master *m);
void places_release(struct master *m, struct agent *g); /* stores nothing */

#endif
