/*
 * master/model.h - the master's state. The core's files change it; views only read it.
 *
 * Tables are uthash's and keep the order of insertion. "Quantities" are sums of scalars by name and
 * revocability alone (resources_add_quantities).
 */
#ifndef PK_MASTER_MODEL_H
#define PK_MASTER_MODEL_H

#include <sys/queue.h>

#include <uthash.h>

#include "master/allocator/allocator.h"
#include "master/master.h"

#define CAN(f, what)                                                                               \
	(((f)->capabilities >> MESOS__FRAMEWORK_INFO__CAPABILITY__TYPE__##what & 1) != 0)
#define AGENT_CAN(g, what)                                                                         \
	(((g)->capabilities >> MESOS__AGENT_INFO__CAPABILITY__TYPE__##what & 1) != 0)

/* Sizes of arrays that are indexed by the values of protobuf enums. */
#define TASK_STATES      14
#define TASK_SOURCES     3
#define TASK_REASONS     35
#define CALL_TYPES       18
#define EVENT_TYPES      12
#define OPERATION_TYPES  15
#define OPERATION_STATES 10

#define UUID_BYTES 16

/* A framework in one of its roles. */
struct framework_role {
	char *name;
	struct framework *framework;
	struct alloc_claim *claim;
	int32_t priority; /* role_priority of the name */
	bool suppressed;
	bool left;                      /* the framework has left the role; tasks may remain */
	struct resources used, offered; /* quantities */
};

/* The resources of a task or an executor. */
struct usage {
	struct framework_role *role;
	struct resources resources;
	bool held; /* they count as used on its agent */
};

struct task {
	UT_hash_handle hh; /* in framework.tasks, by id */
	TAILQ_ENTRY(task) of_agent, of_completed, of_unsaved;
	struct framework *framework;
	struct agent *agent; /* NULL once it is completed */
	/* The newest known; TASK_UNREACHABLE even if the framework is not partition-aware. */
	Mesos__TaskState state;
	Mesos__TaskState told; /* the state of the last status, which may lag behind */
	struct usage usage;
	char *path;                /* its group path; NULL for "/" */
	char *executor_id;         /* NULL for a command */
	struct eviction *eviction; /* NULL unless the master has evicted it */
	struct pk_buf info;        /* a Task without statuses and secret values */
	struct pk_buf statuses;    /* a registry.StatusList */
	uint32_t last_status_at;   /* the offset of the last status in `statuses` */
	struct pk_buf launch;      /* a registry.Launch, until the agent reports the task */
	struct pk_buf kill;        /* a KillTaskMessage, repeated when the agent comes back */
	struct task_text *text;    /* NULL, or one block that task_text.c has allocated */
	uint8_t uuid[UUID_BYTES];  /* of the last update */
	bool has_uuid;
	bool unsaved;       /* the task is newer than its record */
	bool secret_launch; /* `launch` holds the value of a secret, so it is not stored */
	bool secret_record; /* an older master stored the value of a secret in its record */
	bool reported;      /* named in the re-registration being handled */
	bool owes_answer;   /* a reconciliation waits for its agent */
	int64_t save_ms;
	double started_s; /* time of the first status; 0 before */
	char id[];
};
TAILQ_HEAD(tasks, task);

/* An executor that a framework named. The master does not know the command executors that agents
 * make. */
struct executor {
	TAILQ_ENTRY(executor) of_agent, of_framework;
	struct framework *framework;
	struct agent *agent;
	struct usage usage;
	struct pk_buf info; /* an ExecutorInfo without secret values */
	bool reported;
	bool runs_groups;   /* the default executor, which ends with its last task */
	bool presumed;      /* not reported, but its launch may have crossed the report */
	bool secret_record; /* an older master stored the value of a secret in its record */
	char id[];
};
TAILQ_HEAD(executors, executor);

#define OFFER_ID_BYTES 64

struct offer {
	UT_hash_handle hh; /* in master.offers, by id */
	TAILQ_ENTRY(offer) of_framework, of_agent;
	char id[OFFER_ID_BYTES];
	struct framework *framework;
	struct framework_role *role;
	struct agent *agent;
	struct resources resources;
	int64_t made_ms;
	bool told;
	uint64_t visit;
};
TAILQ_HEAD(offers, offer);

/* A framework that is asked to leave an agent before maintenance, and its last answer. */
struct inverse_offer {
	TAILQ_ENTRY(inverse_offer) of_framework, of_agent;
	char id[OFFER_ID_BYTES]; /* "": none is outstanding */
	struct framework *framework;
	struct agent *agent;
	int64_t made_ms, refused_until_ms;
	Mesos__Allocator__InverseOfferStatus__Status answer;
	int64_t answered_ns;
};
TAILQ_HEAD(inverse_offers, inverse_offer);

/* An operation whose outcome its framework has yet to acknowledge. */
struct operation {
	UT_hash_handle hh;  /* in framework.operations, by id */
	struct pk_buf info; /* an Operation */
	int64_t retry_ms, retry_interval_ms;
	char id[];
};

struct framework_counts {
	uint64_t calls[CALL_TYPES], events[EVENT_TYPES], operations[OPERATION_TYPES];
	uint64_t tasks[TASK_STATES]; /* as master_counts.tasks */
	uint64_t offers_sent, offers_accepted, offers_declined, offers_rescinded;
	int64_t silent_since_ms; /* since then all its offers have expired; 0: it has answered */
};

struct framework {
	UT_hash_handle hh; /* in master.frameworks, by id; removed ones too */
	TAILQ_ENTRY(framework) of_completed;
	char *id;
	struct pk_arena memory; /* holds `info` */
	Mesos__FrameworkInfo *info;
	uint64_t capabilities;
	struct constraints *constraints; /* NULL: none */
	void *stream;                    /* NULL: not connected, or a v0 driver */
	char stream_id[37];
	char *pid;           /* of a v0 driver, else NULL */
	uint64_t connection; /* differs with each subscription */
	uint64_t gate;       /* the commit that its events wait for */
	bool connected, active;
	bool recovered; /* known from records or agents alone */
	bool removed;
	/* When it will be removed, while it is not connected. */
	int64_t remove_ms;
	double registered_s, reregistered_s, unregistered_s; /* since 1970; 0: never */
	struct framework_role **roles;
	size_t role_count;
	/* The group's role if the framework has asked for it as "*", else NULL. Each subscription sets it, so it is not stored. */
	const struct framework_role *star_role;
	struct task *tasks; /* running, unreachable, or ended and not acknowledged */
	struct tasks completed;
	size_t completed_count;
	struct executors executors;
	struct offers offers; /* offers that are not sent yet come last */
	struct inverse_offers inverse_offers;
	struct operation *operations;
	struct request_set *requests; /* NULL: none */
	int64_t declined_place_ns;    /* since 1970; 0: never */
	struct framework_counts counts;
};

/*
 *   (record) ─► RECOVERED ─► REGISTERED ◄─► UNREACHABLE        any ─► GONE
 *                   └───────────────────────────▲
 */
enum agent_state {
	AGENT_RECOVERED, /* registered with an earlier leader; its tasks count, it is not offered */
	AGENT_REGISTERED, /* connected or not */
	AGENT_UNREACHABLE,
	AGENT_GONE, /* for good, by an operator's call */
	AGENT_STATES,
};

TAILQ_HEAD(places, place); /* eviction.h */

struct agent {
	UT_hash_handle hh, by_pid; /* in master.agents by id, in master.agents_by_pid */
	TAILQ_ENTRY(agent) of_pings, of_overdue;
	char *id, *pid, *version;
	uint32_t number;        /* the number of its slave-observer process */
	struct pk_arena memory; /* holds info, pid and version */
	Mesos__AgentInfo *info;
	uint64_t capabilities;
	enum agent_state state;
	bool connected, deactivated;  /* Mesos's "active" is connected and not deactivated */
	bool halting;                 /* it ends its tasks, because its machine shuts down */
	uint64_t gate;                /* the commit that messages to it wait for */
	uint64_t total_gate;          /* the commit that its offers wait for */
	struct alloc_agent *alloc;    /* while it is recovered or registered */
	struct resources total;       /* with reservations, volumes and revocable resources */
	struct resources estimate;    /* the revocable resources that it announced last */
	bool unconfirmed;             /* it may have missed a change of reservations or volumes */
	bool confirming;              /* the next pong proves that it has missed none */
	struct pk_buf earlier_totals; /* missed_changes.h */
	bool has_doubled_volume; /* another agent was heard with one of its volumes: doubled_volumes.h */
	bool withholds;          /* the allocator offers not all of its resources for that reason */
	struct pk_buf
		questions; /* reconciliations of unknown tasks: pairs of a framework's and a task's id */
	struct tasks tasks;
	struct executors executors;
	size_t executor_count;
	struct offers offers;
	struct inverse_offers inverse_offers;
	struct places places;
	const struct machine *machine; /* NULL: no maintenance is scheduled */
	int64_t ping_ms, disconnected_ms, heard_ms;
	int unanswered;
	bool overdue;                        /* waits for its turn to become unreachable */
	double registered_s, reregistered_s; /* since 1970; 0: never */
	int64_t removed_ns;                  /* when it became unreachable or gone */
	int64_t removed_ms; /* the same on the monotonic clock; 0: under an earlier leader */
	struct {
		Mesos__DrainState state; /* UNKNOWN: not draining */
		int64_t grace_ns;        /* -1: each task's own grace period */
		int64_t started_ns;
		bool mark_gone;
		int64_t wait_ns; /* not 0: frameworks still move their tasks (mesosproto/extensions/drain.h) */
		int64_t begun_ms;    /* monotonic: when this leader began to count the wait, or 0 */
		int64_t attended_ms; /* when one of those frameworks was last connected */
	} drain;
	uint64_t visit;
};
TAILQ_HEAD(agents, agent);

/* A role for which an operator has set something. */
struct role {
	UT_hash_handle hh; /* in master.roles, by name */
	double weight;     /* 0: not set, which counts as 1 */
	bool has_priority;
	int32_t priority;
	struct pk_arena memory;
	Mesos__Quota__QuotaConfig *quota; /* NULL: never set; without entries: removed */
	char name[];
};

/* A machine of the maintenance schedule. */
struct machine {
	UT_hash_handle hh; /* in master.machines */
	size_t index;      /* its position in master.machines */
	Mesos__MachineID *id;
	Mesos__Unavailability *unavailability;
	bool down;
	uint64_t visit;
};

/* A record that waits for its agent or its framework. */
struct early_record {
	UT_hash_handle hh; /* in master.early_records, by name */
	struct pk_buf value;
	char name[];
};

enum master_counter {
#define COUNTER(id, name) COUNT_##id,
#include "master/counters.tbl"
	MASTER_COUNTERS
};

struct master_counts {
	uint64_t counters[MASTER_COUNTERS];
	/* The number of tasks in each state now. For a terminal state, all tasks that ever reached
	 * it. */
	uint64_t tasks[TASK_STATES];
	uint64_t task_reasons[TASK_STATES][TASK_SOURCES][TASK_REASONS]; /* terminal states only */
	uint64_t operations[OPERATION_TYPES][OPERATION_STATES];
	size_t agents[AGENT_STATES];
	uint64_t offers_sent, offers_accepted, offers_declined, offers_rescinded;
	uint64_t tasks_launched, framework_disconnections, agent_disconnections;
	int64_t allocation_run_ms; /* from the first slice of the last run to its last */
	struct resources total, used, offered; /* quantities */
};

struct master {
	struct master_owner out;
	struct master_config cfg; /* without minimums and excluded, which the allocator keeps */
	struct pk_arena memory;   /* holds cfg and info */
	Mesos__MasterInfo *info;
	bool leads, watched;
	int64_t now_ms, wall_ns;
	struct resource_kinds *kinds;
	struct allocator *allocator;
	struct master_counts counts;

	struct framework *frameworks;
	TAILQ_HEAD(, framework) completed;
	size_t completed_count;
	struct agent *agents, *agents_by_pid;
	struct offer *offers;
	struct role *roles;
	size_t priority_count; /* of roles that have a priority of their own */
	struct evictions *evictions;
	struct doubled_volumes *doubled_volumes;
	struct pk_arena maintenance_memory;
	Mesos__Maintenance__Schedule *schedule; /* NULL: none */
	struct machine *machines;
	struct pk_arena whitelist_memory;
	const char **whitelist; /* sorted; NULL: none */
	size_t whitelist_count;

	/* Views have no use for the remaining fields. */
	const struct caller *caller; /* of the present input; NULL: security is off */
	const json_t *admission;
	uint32_t next_framework, next_agent, next_observer;
	uint64_t next_offer, next_connection;
	uint64_t visit;               /* marks what a walk has seen */
	struct agents pings, overdue; /* in the order in which they are due */
	struct tasks unsaved;
	size_t unsaved_count;
	size_t recovered_count; /* agents that the records named as registered */
	int64_t recovery_ends_ms;
	struct pk_arena succession_memory;
	Mesos__Registry__Succession *succession; /* NULL: no Apache Mesos master has led */
	int64_t removal_ms, gc_ms, frameworks_ms, allocate_ms; /* when each is due next */
	int64_t run_began_ms;
	bool allocating, inverse_offers_due;
	size_t untold_count;           /* offers made since the last events */
	STAILQ_HEAD(, commit) commits; /* outbox.c */
	struct commit *open_commit;
	uint64_t last_commit, durable_commit;
	struct early_record *early_records;
	struct pk_arena input;   /* the message being handled */
	struct pk_arena scratch; /* messages being built; emptied after each input */
};

bool state_is_terminal(Mesos__TaskState s);
struct framework *framework_find(const struct master *m, const char *id);
struct agent *agent_find(const struct master *m, const char *id);
/* Returns false for an agent that is known only from an Apache Mesos leader's registry, which holds
 * no addresses. Its `pid` is a placeholder until it registers again. */
bool agent_has_address(const struct agent *g);
struct task *task_find(const struct framework *f, const char *id);
/* Returns the newest completed task with that id, or NULL. It walks the list. */
const struct task *task_find_completed(const struct framework *f, const char *id);
struct role *role_find(const struct master *m, const char *name);

/* ---- describe.c: the state as messages of the v1 API. They live in the arena, and borrow from the
 * master until its next input. ---- */
Mesos__Task *task_describe(const struct task *t, struct pk_arena *a);
Mesos__ExecutorInfo *executor_describe(const struct executor *x, struct pk_arena *a);
Mesos__Operation *operation_describe(const struct operation *op, struct pk_arena *a);
/* `role` goes into allocation_info; NULL leaves that out. */
Mesos__Offer *offer_describe(const struct offer *o, const char *role, struct pk_arena *a);
Mesos__InverseOffer *inverse_offer_describe(const struct inverse_offer *o, struct pk_arena *a);
bool drain_is_moving(const struct agent *g); /* it drains, but nothing is killed yet */
Mesos__DrainInfo *drain_describe(const struct agent *g, struct pk_arena *a); /* or NULL */
Mesos__Master__Response__GetAgents__Agent *agent_describe(const struct agent *g,
							  struct pk_arena *a);
Mesos__Master__Response__GetFrameworks__Framework *framework_describe(const struct framework *f,
								      struct pk_arena *a);
Mesos__Maintenance__ClusterStatus *maintenance_describe(const struct master *m, struct pk_arena *a);
/* These functions add to `used` and `offered`, ports and reservations included; they walk the
 * tasks. */
void agent_sum(const struct agent *g, struct resources *used, struct resources *offered);
void framework_sum(const struct framework *f, struct resources *used, struct resources *offered);

/* Returns, as a constant phrase, why the agent is not offered to the framework in that role.
 * Returns NULL if it would be offered in its turn. */
const char *offer_obstacle(const struct master *m, const struct framework_role *role,
			   const struct agent *g);

#endif
