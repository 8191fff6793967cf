/* Calls of a subscribed framework: validation, and the way to the file that handles each. */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"
#include "master/resize.h"
#include "master/rights.h"

static const char *missing_field(const Mesos__Scheduler__Call *c)
{
	if (c->type == CALL(UNKNOWN) || (unsigned)c->type >= CALL_TYPES)
		return "type";
	if (c->framework_id == NULL)
		return "framework_id";
#define NEEDS(TYPE, field)                                                                         \
	if (c->type == CALL(TYPE) && c->field == NULL)                                             \
	return #field
	NEEDS(ACCEPT, accept);
	NEEDS(DECLINE, decline);
	NEEDS(ACCEPT_INVERSE_OFFERS, accept_inverse_offers);
	NEEDS(DECLINE_INVERSE_OFFERS, decline_inverse_offers);
	NEEDS(KILL, kill);
	NEEDS(SHUTDOWN, shutdown);
	NEEDS(ACKNOWLEDGE, acknowledge);
	NEEDS(ACKNOWLEDGE_OPERATION_STATUS, acknowledge_operation_status);
	NEEDS(RECONCILE, reconcile);
	NEEDS(RECONCILE_OPERATIONS, reconcile_operations);
	NEEDS(MESSAGE, message);
	NEEDS(REQUEST, request);
	NEEDS(UPDATE_FRAMEWORK, update_framework);
#undef NEEDS
	return NULL;
}

const char *call_fault(struct master *m, const Mesos__Scheduler__Call *c)
{
	const char *missing = missing_field(c);

	if (missing != NULL)
		return scratch_printf(m, "Expecting '%s' to be present", missing);
	if ((c->type == CALL(ACKNOWLEDGE) && c->acknowledge->uuid.len != UUID_BYTES) ||
	    (c->type == CALL(ACKNOWLEDGE_OPERATION_STATUS) &&
	     c->acknowledge_operation_status->uuid.len != UUID_BYTES))
		return "Not a valid UUID";
	if (c->type == CALL(UPDATE_FRAMEWORK)) {
		const Mesos__FrameworkID *id = c->update_framework->framework_info->id;

		if (id == NULL || strcmp(id->value, c->framework_id->value) != 0)
			return "'framework_id' differs from 'update_framework.framework_info.id'";
	}
	return NULL;
}

static void shut_executor_down(struct master *m, const struct framework *f,
			       const Mesos__Scheduler__Call__Shutdown *s)
{
	Mesos__Internal__ShutdownExecutorMessage *msg = NEW(m, internal__shutdown_executor_message);
	const struct agent *g = agent_find(m, s->agent_id->value);

	msg->framework_id = f->info->id;
	msg->executor_id = s->executor_id;
	if (g != NULL)
		agent_send(m, g, msg);
}

static void message_executor(struct master *m, struct framework *f,
			     const Mesos__Scheduler__Call__Message *c)
{
	Mesos__Internal__FrameworkToExecutorMessage *msg = NEW(
		m, internal__framework_to_executor_message);
	struct agent *g = agent_find(m, c->agent_id->value);

	COUNT(m, FRAMEWORK_TO_EXECUTOR);
	if (g == NULL || !g->connected) {
		COUNT(m, INVALID_FRAMEWORK_TO_EXECUTOR);
		return;
	}
	COUNT(m, VALID_FRAMEWORK_TO_EXECUTOR);
	msg->slave_id = c->agent_id;
	msg->framework_id = f->info->id;
	msg->executor_id = c->executor_id;
	msg->data = c->data;
	if (resize_filter_message(m, f, g, msg))
		agent_send(m, g, msg);
}

#define ROLES(body)                                                                                \
	((body) != NULL ? (struct role_list){ (body)->roles, (body)->n_roles }                     \
			: (struct role_list){ 0 })
#define INVERSE_OFFERS(body) (body)->inverse_offer_ids, (body)->n_inverse_offer_ids, (body)->filters

unsigned call_dispatch(struct master *m, struct framework *f, const Mesos__Scheduler__Call *c,
		       struct pk_err *err)
{
	f->counts.calls[c->type]++;
	switch (c->type) {
	case CALL(TEARDOWN):
		COUNT(m, UNREGISTER_FRAMEWORK);
		framework_remove(m, f, "it tore itself down");
		break;
	case CALL(ACCEPT):
		accept_offers(m, f, c->accept);
		break;
	case CALL(DECLINE):
		COUNT(m, DECLINE_OFFERS);
		places_declined(m, f, c->decline->offer_ids, c->decline->n_offer_ids);
		offers_decline(m, f, c->decline->offer_ids, c->decline->n_offer_ids,
			       refusal_end_ms(m, c->decline->filters));
		break;
	case CALL(ACCEPT_INVERSE_OFFERS):
		inverse_offers_answer(m, f, INVERSE_OFFERS(c->accept_inverse_offers), true);
		break;
	case CALL(DECLINE_INVERSE_OFFERS):
		inverse_offers_answer(m, f, INVERSE_OFFERS(c->decline_inverse_offers), false);
		break;
	case CALL(REVIVE):
		COUNT(m, REVIVE_OFFERS);
		framework_suppress(m, f, ROLES(c->revive), false);
		break;
	case CALL(SUPPRESS):
		COUNT(m, SUPPRESS_OFFERS);
		framework_suppress(m, f, ROLES(c->suppress), true);
		break;
	case CALL(KILL):
		task_kill(m, f, c->kill);
		break;
	case CALL(SHUTDOWN):
		shut_executor_down(m, f, c->shutdown);
		break;
	case CALL(ACKNOWLEDGE):
		task_acknowledge(m, f, c->acknowledge);
		break;
	case CALL(ACKNOWLEDGE_OPERATION_STATUS):
		operation_acknowledge(m, f, c->acknowledge_operation_status);
		break;
	case CALL(RECONCILE):
		tasks_reconcile(m, f, c->reconcile);
		break;
	case CALL(RECONCILE_OPERATIONS):
		operations_reconcile(m, f, c->reconcile_operations);
		break;
	case CALL(MESSAGE):
		message_executor(m, f, c->message);
		break;
	case CALL(REQUEST):
		COUNT(m, RESOURCE_REQUEST);
		return requests_replace(m, f, c->request, err);
	case CALL(UPDATE_FRAMEWORK):
		return framework_update(m, f, c->update_framework, err);
	default:
		return master_refuse(err, 400, "SUBSCRIBE needs a stream of its own");
	}
	return 202;
}

unsigned master_call(struct master *m, const Mesos__Scheduler__Call *c, const char *principal,
		     const char *stream_id, struct pk_err *err)
{
	pk_arena_reset(&m->scratch);
	const char *fault = call_fault(m, c);
	if (fault != NULL)
		return master_refuse(err, 400, "Failed to validate scheduler::Call: %s", fault);
	struct framework *f = framework_find(m, c->framework_id->value);
	if (f == NULL || f->removed)
		return master_refuse(err, 400, "Framework cannot be found");
	if (!rights_may_drive(m, f))
		return master_refuse(err, 403, RIGHTS_NOT_YOUR_FRAMEWORK);
	if (principal != NULL &&
	    (f->info->principal == NULL || strcmp(principal, f->info->principal) != 0))
		return master_refuse(err, 400,
				     "Authenticated principal '%.100s' does not match the "
				     "principal set in `FrameworkInfo`",
				     principal);
	if (!f->connected)
		return master_refuse(err, 403, "Framework is not subscribed");
	if (f->stream == NULL)
		return master_refuse(err, 403, "Framework is not connected via HTTP");
	if (stream_id == NULL)
		return master_refuse(
			err, 400,
			"All non-subscribe calls should include the 'Mesos-Stream-Id' header");
	if (strcmp(stream_id, f->stream_id) != 0)
		return master_refuse(err, 400,
				     "The stream ID '%.60s' included in this request didn't match "
				     "the stream ID currently associated with framework ID %s",
				     stream_id, f->id);
	return call_dispatch(m, f, c, err);
}
