#include "libmesos/scheduler_events_io.h"

#include <stdio.h>

#include "framework/calls.h"
#include "mesosproto/fields.h"

#define MASTER_ID_BYTES 256

enum { FRAMEWORK_ID, MASTER_INFO, OFFER, OFFER_ID, TASK_STATUS, EXECUTOR_ID, SLAVE_ID };

struct last_registration {
	bool happened;
	char master_id[MASTER_ID_BYTES];
};

/* Mesos calls `registered` for each new leader, whatever its Javadoc says, and frameworks depend on
 * that (MESOS-786). `reregistered` means that the same leader has taken the framework back. */
static void on_subscribed(const struct delivery *d, const Mesos__Scheduler__Event__Subscribed *s)
{
	struct last_registration *last = binding_memory(d->binding);
	Mesos__MasterInfo unnamed = MESOS__MASTER_INFO__INIT; /* masters before 1.1 send none */

	unnamed.id = "";
	const Mesos__MasterInfo *master = s->master_info != NULL ? s->master_info : &unnamed;
	bool same = last->happened && strcmp(last->master_id, master->id) == 0;
	jobject info = delivery_message(d, MASTER_INFO, master);

	last->happened = true;
	snprintf(last->master_id, sizeof(last->master_id), "%s", master->id);
	if (same)
		delivery_call(d, "reregistered", JAVA_MESSAGE("MasterInfo"), info);
	else
		delivery_call(d, "registered",
			      JAVA_MESSAGE("FrameworkID") JAVA_MESSAGE("MasterInfo"),
			      delivery_message(d, FRAMEWORK_ID, s->framework_id), info);
}

static void on_offers(const struct delivery *d, const Mesos__Scheduler__Event__Offers *offers)
{
	if (offers->n_offers == 0)
		return;
	jobject list = java_list(d->env);

	for (size_t i = 0; i < offers->n_offers; i++)
		java_list_add(d->env, list, delivery_message(d, OFFER, offers->offers[i]));
	delivery_call(d, "resourceOffers", "Ljava/util/List;", list);
}

static void on_message(const struct delivery *d, const Mesos__Scheduler__Event__Message *m)
{
	delivery_call(d, "frameworkMessage",
		      JAVA_MESSAGE("ExecutorID") JAVA_MESSAGE("SlaveID") "[B",
		      delivery_message(d, EXECUTOR_ID, m->executor_id),
		      delivery_message(d, SLAVE_ID, m->agent_id),
		      java_bytes(d->env, field_bytes(m->data)));
}

static void on_failure(const struct delivery *d, const Mesos__Scheduler__Event__Failure *f)
{
	if (f->agent_id == NULL)
		return;
	jobject agent = delivery_message(d, SLAVE_ID, f->agent_id);

	if (f->executor_id == NULL)
		delivery_call(d, "slaveLost", JAVA_MESSAGE("SlaveID"), agent);
	else
		delivery_call(d, "executorLost",
			      JAVA_MESSAGE("ExecutorID") JAVA_MESSAGE("SlaveID") "I",
			      delivery_message(d, EXECUTOR_ID, f->executor_id), agent,
			      (jint)(f->has_status ? f->status : -1));
}

/* Inverse offers and the updates of operations have no callback. */
static void deliver(struct delivery *d)
{
	const Mesos__Scheduler__Event *e = d->event;

	if (d->result == PADDOCK_DISCONNECTED)
		delivery_call(d, "disconnected", "");
	else if (e == NULL)
		return;
	else if (e->type == EVENT(SUBSCRIBED) && e->subscribed != NULL)
		on_subscribed(d, e->subscribed);
	else if (e->type == EVENT(OFFERS) && e->offers != NULL)
		on_offers(d, e->offers);
	else if (e->type == EVENT(RESCIND) && e->rescind != NULL)
		delivery_call(d, "offerRescinded", JAVA_MESSAGE("OfferID"),
			      delivery_message(d, OFFER_ID, e->rescind->offer_id));
	else if (e->type == EVENT(UPDATE) && e->update != NULL)
		delivery_call(d, "statusUpdate", JAVA_MESSAGE("TaskStatus"),
			      delivery_message(d, TASK_STATUS, e->update->status));
	else if (e->type == EVENT(MESSAGE) && e->message != NULL)
		on_message(d, e->message);
	else if (e->type == EVENT(FAILURE) && e->failure != NULL)
		on_failure(d, e->failure);
	else if (e->type == EVENT(ERROR) && e->error != NULL)
		binding_fail(d->env, d->self, d->binding, e->error->message);
}

const struct binding_kind mesos_scheduler_driver = {
	.thread_name = "mesos-scheduler",
	.handle_field = "__driver",
	.listener_field = "scheduler",
	.listener_type = JAVA_TYPE("Scheduler"),
	.self_type = JAVA_TYPE("SchedulerDriver"),
	.classes = {
		[FRAMEWORK_ID] = "Protos$FrameworkID",
		[MASTER_INFO] = "Protos$MasterInfo",
		[OFFER] = "Protos$Offer",
		[OFFER_ID] = "Protos$OfferID",
		[TASK_STATUS] = "Protos$TaskStatus",
		[EXECUTOR_ID] = "Protos$ExecutorID",
		[SLAVE_ID] = "Protos$SlaveID",
	},
	.event = &mesos__scheduler__event__descriptor,
	.deliver = deliver,
	.memory_bytes = sizeof(struct last_registration),
};
