/*
 * master/master_impl.h - the functions that the core's files share. README.md has the map.
 *
 * A "fault" is the sentence that says why something is refused, constant or in the scratch arena;
 * NULL means that it is fine.
 */
#ifndef PK_MASTER_MASTER_IMPL_H
#define PK_MASTER_MASTER_IMPL_H

#include "base/log.h"
#include "base/mem.h"
#include "master/model.h"

#define STATE(name)     MESOS__TASK_STATE__TASK_##name
#define REASON(name)    MESOS__TASK_STATUS__REASON__REASON_##name
#define CALL(name)      MESOS__SCHEDULER__CALL__TYPE__##name
#define EVENT(name)     MESOS__SCHEDULER__EVENT__TYPE__##name
#define OPERATION(name) MESOS__OFFER__OPERATION__TYPE__##name
#define OUTCOME(name)   MESOS__OPERATION_STATE__OPERATION_##name

/* Returns a new message in the scratch arena, as in NEW(m, internal__kill_task_message). */
#define NEW(m, kind)               message_new(&mesos__##kind##__descriptor, &(m)->scratch)
/* Sets an optional scalar field. */
#define SET(message, field, value) ((message)->has_##field = true, (message)->field = (value))
#define COUNT(m, counter)          ((m)->counts.counters[COUNT_##counter]++)
/* TAILQ_FOREACH whose body may remove the element; it declares the variable. */
#define TAILQ_FOREACH_SAFE(var, head, field)                                                       \
	for (__typeof__(&*TAILQ_FIRST(head)) var = TAILQ_FIRST(head), var##_next;                  \
	     var != NULL && (var##_next = TAILQ_NEXT(var, field), true); var = var##_next)

#define NOBODY_PID         "@0.0.0.0:0" /* libprocess's empty address */
#define MESSAGE_MEMORY_MAX (256u << 20) /* of one decoded message */

/* ---- master.c ---- */
void master_notef(struct master *m, int level, const char *event, const char *fmt, ...)
	PK_PRINTF(4, 5);
/* Fills *err and returns the HTTP status. */
unsigned master_refuse(struct pk_err *err, unsigned status, const char *fmt, ...) PK_PRINTF(3, 4);
bool master_allows(const struct master *m, const char *action, const char *principal,
		   const char *object);
const char *master_principal(const struct master *m, const char *pid);
double master_wall_s(const struct master *m);
void master_uuid(struct master *m, uint8_t uuid[UUID_BYTES]);
const char *scratch_printf(struct master *m, const char *fmt, ...) PK_PRINTF(2, 3);
const char *scratch_resources(struct master *m, const struct resources *r);
int text_compare(const void *a, const void *b); /* for qsort of strings */
/* Blobs are buffers without spare room, since there are millions of them. blob_set and blob_encode
 * replace the content. */
void blob_set(struct pk_buf *b, struct pk_bytes bytes);
void blob_append(struct pk_buf *b, const void *message);
void blob_encode(struct pk_buf *b, const void *message);
/* Decodes a blob that this master has encoded. */
void *blob_decode(const struct pk_buf *b, const ProtobufCMessageDescriptor *kind,
		  struct pk_arena *a);

/* ---- outbox.c ---- */
/* Makes all later messages through `gate` wait until this turn's records are durable. */
void outbox_hold(struct master *m, uint64_t *gate);
bool outbox_is_held(const struct master *m, uint64_t gate);
void outbox_flush(struct master *m);
void outbox_release(struct master *m);
void agent_send(struct master *m, const struct agent *g,
		const void *message); /* if it is connected */
void framework_send(struct master *m, struct framework *f, Mesos__Scheduler__Event__Type type,
		    Mesos__Scheduler__Event *e);
/* Sends a message to any process, once this turn's records are durable. */
void outbox_send(struct master *m, const char *pid, const void *message);

/* ---- registry.c ---- */
void framework_save(struct master *m, const struct framework *f);
void agent_save(struct master *m, const struct agent *g);
void task_save(struct master *m, struct task *t);
void task_save_later(struct master *m, struct task *t);
void executor_save(struct master *m, const struct executor *x, Mesos__ExecutorInfo *info);
void operation_save(struct master *m, Mesos__Operation *op);
void role_save(struct master *m, const struct role *r);
void maintenance_save(struct master *m);
void framework_erase(struct master *m, const struct framework *f);
void agent_erase(struct master *m, const struct agent *g);
void task_erase(struct master *m, struct task *t);
void executor_erase(struct master *m, const struct executor *x);
void operation_erase(struct master *m, const struct framework *f, const struct operation *op);
void registry_step(struct master *m);
#define REGISTRY_FORMAT 1

/* ---- recover.c ---- */
/* Defers a record until master_lead, unless it changes before then. If `value` is empty,
 * master_lead removes the record. */
void recover_later(struct master *m, struct pk_bytes name, struct pk_bytes value);
void recover_release(struct master *m);

/* ---- succession.c ---- */
void succession_recover(struct master *m, const Mesos__Registry__Succession *record); /* or NULL */
/* Returns whether agents may still bring tasks that began under an Apache Mesos leader. */
bool succession_awaits_agents(const struct master *m);
void succession_step(struct master *m);

/* ---- describe.c ---- */
Mesos__TaskID *task_id_of(struct pk_arena *a, const char *id);
Mesos__AgentID *agent_id_of(struct pk_arena *a, const char *id);
Mesos__OfferID *offer_id_of(struct pk_arena *a, const char *id);
Mesos__TimeInfo *time_of(struct pk_arena *a, int64_t ns);

/* ---- watch.c: events of the operator API ---- */
void watch_task_added(struct master *m, const struct task *t);
void watch_task_updated(struct master *m, const struct task *t, Mesos__TaskStatus *status);
void watch_agent_added(struct master *m, const struct agent *g);
void watch_agent_removed(struct master *m, const struct agent *g);
void watch_framework_added(struct master *m, const struct framework *f);
void watch_framework_updated(struct master *m, const struct framework *f);
void watch_framework_removed(struct master *m, const struct framework *f);

/* ---- validate.c ---- */
const char *id_fault(const char *id);
const char *framework_info_fault(struct master *m, const Mesos__FrameworkInfo *info);
const char *task_info_fault(struct master *m, const Mesos__TaskInfo *t);
const char *executor_info_fault(struct master *m, const Mesos__ExecutorInfo *x);
/* Returns a text that occurs twice in the list, or NULL. */
const char *texts_duplicate(struct master *m, const char *const *all, size_t count);
bool texts_contain(const char *const *all, size_t count, const char *text);

/* ---- constraints.c ---- */
/* Compiles offer constraints, and returns a fault. *out is owned; it is NULL if `from` is NULL or
 * there is a fault. */
const char *constraints_new(struct master *m, const Mesos__Scheduler__OfferConstraints *from,
			    struct constraints **out);
void constraints_free(struct constraints *c);
bool constraints_admit(const struct constraints *c, const char *role,
		       const Mesos__AgentInfo *agent);
Mesos__Scheduler__OfferConstraints *constraints_message(const struct constraints *c);

/* ---- frameworks.c ---- */
struct role_list {
	const char *const *all;
	size_t count;
};
struct framework *framework_live(const struct master *m,
				 const Mesos__FrameworkID *id); /* or NULL */
struct role_list framework_info_roles(const Mesos__FrameworkInfo *info);
/* Adds a framework that is not connected. Like a recovered framework, it has reregister_timeout_ms
 * plus its failover timeout to subscribe. */
struct framework *framework_new(struct master *m, const char *id, const Mesos__FrameworkInfo *info);
void framework_set_info(struct master *m, struct framework *f, const Mesos__FrameworkInfo *info,
			struct role_list suppressed);
struct framework_role *framework_role(struct master *m, struct framework *f, const char *name);
/* Returns the role that the framework means by `name`: its group's role for "*", or else `name`. */
const char *framework_role_meant(const struct framework *f, const char *name);
void framework_suppress(struct master *m, struct framework *f, struct role_list roles,
			bool suppress);
void framework_activate(struct master *m, struct framework *f, bool active);
void framework_await(struct master *m, struct framework *f,
		     int64_t extra_ms); /* starts its failover timeout */
void framework_disconnect(struct master *m, struct framework *f);
/* Sends the agent an UpdateFrameworkMessage, or a ShutdownFrameworkMessage if the framework is
 * removed. */
void framework_tell_agent(struct master *m, const struct framework *f, struct agent *g);
void framework_tell_agents(struct master *m, const struct framework *f);
void framework_remove(struct master *m, struct framework *f, const char *why);
void framework_retire(struct master *m, struct framework *f); /* files it among the completed */
void framework_free(struct master *m, struct framework *f);
void frameworks_step(struct master *m);

/* ---- subscribe.c ---- */
void framework_lost(struct master *m, struct framework *f); /* its connection broke */
void driver_subscribe(struct master *m, const char *pid, const Mesos__Scheduler__Call__Subscribe *s,
		      bool force);
unsigned framework_update(struct master *m, struct framework *f,
			  const Mesos__Scheduler__Call__UpdateFramework *u, struct pk_err *err);

/* ---- calls.c ---- */
const char *call_fault(struct master *m, const Mesos__Scheduler__Call *c);
unsigned call_dispatch(struct master *m, struct framework *f, const Mesos__Scheduler__Call *c,
		       struct pk_err *err);

/* ---- messages.c, driver.c ---- */
struct message_route {
	const ProtobufCMessageDescriptor *kind; /* NULL ends a table */
	void (*handle)(struct master *m, const char *from, void *message);
};
extern const struct message_route driver_routes[];
/* Sends an event as the message that a v0 driver knows. An event without such a message is not
 * sent. */
void driver_send(struct master *m, const struct framework *f, const Mesos__Scheduler__Event *e);
void driver_error(struct master *m, const char *pid, const char *why);

/* ---- offers.c ---- */
struct allocator_owner offers_allocator_owner(struct master *m);
int64_t offers_step(struct master *m); /* returns when it is due again */
struct offer *offer_find(const struct master *m, const char *id);
void offer_next_id(struct master *m, char id[OFFER_ID_BYTES]);
/* Returns why the framework may never use the agent in that role, as a constant phrase; or NULL. */
const char *admission_obstacle(const struct master *m, const struct framework_role *role,
			       const struct agent *g);
/* Sends an offer outside a run, whatever the role's filters. It has `held`, which the role's claim
 * holds already, and all else that the role could get on the agent. */
const struct offer *offer_make(struct master *m, struct framework_role *role, struct agent *g,
			       const struct resources *held);
void offer_free(struct master *m, struct offer *o); /* its resources are free again */
void offer_rescind(struct master *m, struct offer *o);
void offers_decline(struct master *m, struct framework *f, Mesos__OfferID *const *ids, size_t count,
		    int64_t until_ms);
int64_t refusal_end_ms(const struct master *m, const Mesos__Filters *filters); /* 0: no filter */

/* ---- accept.c, launch.c, operations.c ---- */
/* The offers of one ACCEPT, merged. The allocator counts `left` as free. */
struct acceptance {
	struct framework *framework;
	struct framework_role *role;
	struct agent *agent;
	struct resources left;
	struct resources made; /* the resources that its operations have made */
	bool launched;
};
void accept_offers(struct master *m, struct framework *f,
		   const Mesos__Scheduler__Call__Accept *accept);
/* Adds resources that a framework named to `out`, as the agent knows them. Returns a fault. */
const char *accept_read(struct master *m, const struct acceptance *a, Mesos__Resource *const *all,
			size_t count, struct resources *out);
void launch_task(struct master *m, struct acceptance *a, Mesos__TaskInfo *info);
void launch_group(struct master *m, struct acceptance *a,
		  const Mesos__Offer__Operation__LaunchGroup *op);
/* Tells the agent whether the master expects a new or a running executor. An agent that finds
 * otherwise drops the launch, so that no executor runs unaccounted. */
enum executor_hint { EXECUTOR_AS_NEEDED, EXECUTOR_NEW, EXECUTOR_RUNNING };
void launch_send(struct master *m, const struct framework *f, struct agent *g,
		 const Mesos__Registry__Launch *launch, enum executor_hint executor);
/* Apply a change of reservations or volumes: operation_accept for a framework, and operation_order
 * for an operator. */
void operation_accept(struct master *m, struct acceptance *a, Mesos__Offer__Operation *op);
unsigned operation_order(struct master *m, const Mesos__AgentID *agent,
			 const Mesos__Offer__Operation *op, const char *principal,
			 struct pk_err *err);

/* ---- feedback.c ---- */
struct operation *operation_find(const struct framework *f, const char *id);
struct operation *operation_new(struct framework *f, const Mesos__Operation *info);
void operation_free(struct framework *f, struct operation *op);
void operation_count(struct master *m, const Mesos__Offer__Operation *op,
		     Mesos__OperationState state);
void operation_finished(struct master *m, struct framework *f, const struct agent *g,
			Mesos__Offer__Operation *op);
void operation_failed(struct master *m, struct framework *f, const Mesos__Offer__Operation *op,
		      const char *why);
void operation_reported(struct master *m, struct agent *g,
			const Mesos__Internal__UpdateOperationStatusMessage *u);
void operation_acknowledge(struct master *m, struct framework *f,
			   const Mesos__Scheduler__Call__AcknowledgeOperationStatus *ack);
void operations_reconcile(struct master *m, struct framework *f,
			  const Mesos__Scheduler__Call__ReconcileOperations *r);
void operations_retry(struct master *m, struct framework *f, bool all); /* all, or those due */

/* ---- tasks.c ---- */
/* Reads the resources that an agent or a record names. Returns false if they are not valid. */
bool usage_init(struct master *m, struct usage *u, struct framework *f, Mesos__Resource *const *all,
		size_t count);
/* Counts the resources as used on the agent. Returns false if they are not free on it. */
bool usage_hold(struct master *m, struct usage *u, struct agent *g);
void usage_let_go(struct master *m, struct usage *u, struct agent *g);
/* Adds a task, which takes the usage `u`. The caller fills task.info. */
struct task *task_new(struct master *m, struct agent *g, const char *id, Mesos__TaskState state,
		      struct usage *u);
void task_set_state(struct master *m, struct task *t, Mesos__TaskState state);
void task_add_status(struct task *t, const Mesos__TaskStatus *status);
void task_complete(struct master *m, struct task *t); /* may free it */
void task_drop(struct master *m, struct task *t);     /* frees it, as if it had never existed */
/* Sets the group path and the executor, which may be NULL. Call it once, for a new task. */
void task_set_origin(struct task *t, const Mesos__Labels *labels,
		     const Mesos__ExecutorID *executor);
bool task_runs_in(const struct task *t, const struct executor *x); /* x is on the task's agent */
void task_free(struct task *t);
struct executor *executor_find(const struct agent *g, const struct framework *f, const char *id);
struct executor *executor_new(struct master *m, struct agent *g, const Mesos__ExecutorInfo *info,
			      struct usage *u);
void executor_remove(struct master *m, struct executor *x);
void executor_free(struct executor *x);

/* ---- updates.c ---- */
struct verdict { /* the content of a status that the master makes */
	Mesos__TaskState state;
	Mesos__TaskStatus__Reason reason;
	const char *message;
};
Mesos__TaskState state_for(const struct framework *f, Mesos__TaskState s);
void task_refuse(struct master *m, struct framework *f, const Mesos__TaskInfo *info,
		 struct verdict v);
/* Records the master's verdict on a task, and tells the framework. A terminal state completes the
 * task, which may free it. */
void task_decide(struct master *m, struct task *t, struct verdict v);
void task_updated(struct master *m, struct agent *g, const Mesos__Internal__StatusUpdate *u);
void task_acknowledge(struct master *m, struct framework *f,
		      const Mesos__Scheduler__Call__Acknowledge *a);
void task_kill(struct master *m, struct framework *f, const Mesos__Scheduler__Call__Kill *kill);
void task_reconcile(struct master *m, struct task *t);
/* Answers the reconciliations of unknown tasks that have waited for a recovered agent to return or to be lost. */
void agent_answer_questions(struct master *m, struct agent *g);
void tasks_reconcile(struct master *m, struct framework *f,
		     const Mesos__Scheduler__Call__Reconcile *r);

/* ---- agents.c ---- */
struct agent *agent_at(const struct master *m, const char *pid); /* recovered or registered */
/* Adds an agent in the state AGENT_UNREACHABLE. If `id` is NULL, the agent gets a new id. */
struct agent *agent_add(struct master *m, const char *id);
void agent_set_info(struct master *m, struct agent *g, const Mesos__AgentInfo *info,
		    const char *pid, const char *version);
PK_CHECKED int agent_read_total(struct master *m, const Mesos__AgentInfo *info,
				Mesos__Resource *const *checkpointed, size_t count,
				struct resources *total, struct pk_err *err);
/* Looks the agent up in the maintenance schedule. */
void agent_set_machine(struct master *m, struct agent *g);
void agent_set_total(struct master *m, struct agent *g, const struct resources *total);
void agent_set_state(struct master *m, struct agent *g, enum agent_state state);
void agent_send_checkpoint(struct master *m, struct agent *g);
/* Returns why the agent is not offered to anybody, or NULL. */
const char *agent_obstacle(const struct master *m, const struct agent *g);
/* Call it whenever the result of agent_obstacle may have changed. */
void agent_refresh(struct master *m, struct agent *g);
void agent_rescind(struct master *m, struct agent *g); /* offers and inverse offers */
/* Release, and take again, the resources of all tasks and executors on the agent. Call them around
 * a change of its total. */
void agent_let_go_all(struct master *m, struct agent *g);
void agent_hold_all(struct master *m, struct agent *g);
/* These two are in revocable.c. Trimming takes free revocable resources above the estimate away. */
void agent_take_estimate(struct master *m, struct agent *g, const struct resources *estimate);
void agent_trim_revocable(struct master *m, struct agent *g);
void agent_disconnect(struct master *m, struct agent *g);
void agent_shut_down(struct master *m, const char *pid, const char *why);
void agent_mark_unreachable(struct master *m, struct agent *g, const char *why);
void agent_mark_gone(struct master *m, struct agent *g);
void agent_remove(struct master *m, struct agent *g, const char *why); /* frees it */
void agent_drop(struct master *m, struct agent *g);

/* ---- agent_register.c, agent_report.c, agent_health.c ---- */
void agent_on_register(struct master *m, const char *from, void *message);
void agent_on_reregister(struct master *m, const char *from, void *message);
/* How the master knew an agent before it re-registered. */
enum agent_past { WAS_UNKNOWN, WAS_RECOVERED, WAS_UNREACHABLE, WAS_DISCONNECTED, WAS_CONNECTED };
/* Merges the agent's tasks and executors with ours, and sends the answer with what it has missed. */
void agent_take_report(struct master *m, struct agent *g, enum agent_past past,
		       const Mesos__Internal__ReregisterSlaveMessage *r,
		       Mesos__Internal__SlaveReregisteredMessage *answer);
/* Makes the next step ping the agent, which must be registered. */
void agent_ping_soon(struct master *m, struct agent *g);
void agent_heard(struct master *m, struct agent *g);
void agent_on_pong(struct master *m, const char *from, void *message);
bool agents_step(struct master *m); /* returns true if more is due */

/* ---- drain.c ---- */
unsigned drain_start(struct master *m, const Mesos__Master__Call__DrainAgent *d,
		     struct pk_err *err);
unsigned agent_deactivate(struct master *m, const char *id, struct pk_err *err);
unsigned agent_reactivate(struct master *m, const char *id, struct pk_err *err);
/* Returns whether the framework moves its tasks itself when it is given notice. */
bool drain_waits_for(const struct framework *f);
void drain_send(struct master *m, const struct agent *g);
void drain_restore(struct agent *g, const Mesos__DrainInfo *info, int64_t started_ns);
void drain_check(struct master *m, struct agent *g); /* DRAINED once no task is left */

/* ---- roles.c, quota.c ---- */
struct role *role_of(struct master *m, const char *name); /* made if it is missing */
bool role_is_allowed(const struct master *m, const char *name);
struct role *role_set_weight(struct master *m, const char *name, double weight);
struct role *role_set_quota(struct master *m, const Mesos__Quota__QuotaConfig *quota);
const char *quota_fault(struct master *m, const Mesos__Quota__QuotaConfig *q);
unsigned weights_update(struct master *m, const Mesos__Master__Call__UpdateWeights *u,
			const char *principal, struct pk_err *err);
unsigned quota_update(struct master *m, const Mesos__Master__Call__UpdateQuota *u,
		      const char *principal, struct pk_err *err);
unsigned quota_set(struct master *m, const Mesos__Quota__QuotaRequest *r, const char *principal,
		   struct pk_err *err);
/* Fills the quota from a guarantee of the older form, which is also a limit. Returns false, and
 * leaves the quota without entries, if a resource is not a plain, unreserved scalar. */
bool quota_from_guarantee(Mesos__Quota__QuotaConfig *c, Mesos__Resource *const *all, size_t count,
			  struct pk_arena *a);
unsigned quota_remove(struct master *m, const char *role, const char *principal,
		      struct pk_err *err);
void roles_release(struct master *m);

/* ---- maintenance.c, inverse_offers.c ---- */
const struct machine *machine_of(struct master *m, const char *hostname, const char *pid);
const char *maintenance_recover(struct master *m, const Mesos__Registry__MaintenanceRecord *r);
unsigned maintenance_schedule(struct master *m, const Mesos__Maintenance__Schedule *s,
			      struct pk_err *err);
unsigned maintenance_start(struct master *m, Mesos__MachineID *const *ids, size_t count,
			   struct pk_err *err);
unsigned maintenance_stop(struct master *m, Mesos__MachineID *const *ids, size_t count,
			  struct pk_err *err);
void maintenance_release(struct master *m);
void inverse_offers_make(struct master *m);
void inverse_offers_answer(struct master *m, struct framework *f, Mesos__OfferID *const *ids,
			   size_t count, const Mesos__Filters *filters, bool accept);
void inverse_offer_rescind(struct master *m, struct inverse_offer *o);
void inverse_offer_free(struct inverse_offer *o);

#endif
