/*
 * Reservations and volumes, made by frameworks and by operators.
 *
 * The master decides: a change is done when the agent's record is durable. The agent is then sent
 * its whole set, as often as needed. Every version of the agent understands that message.
 */
#include "master/master_impl.h"
#include "master/missed_changes.h"
#include "master/rights.h"

struct change {
	const Mesos__Offer__Operation *op;
	struct agent *agent;
	const char *principal;
	const struct acceptance *from; /* NULL: an operator asks */
	struct conversion is;
};

static const char *reserver_of(const struct resource_kind *kind)
{
	return kind->spec->reservations[kind->spec->n_reservations - 1]->principal;
}

static const char *creator_of(const struct resource_kind *kind)
{
	return kind->spec->disk->persistence->principal;
}

static const char *made_fault(struct master *m, const struct change *c,
			      const struct resource_kind *kind)
{
	bool reserves = c->op->type == OPERATION(RESERVE);

	if (!reserves && c->op->type != OPERATION(CREATE))
		return NULL;
	const char *maker = reserves ? reserver_of(kind) : creator_of(kind);
	if (c->principal != NULL && (maker == NULL || strcmp(maker, c->principal) != 0))
		return scratch_printf(m, "The principal '%.100s' must be the one that the %s names",
				      c->principal, reserves ? "reservation" : "volume");
	if (c->from == NULL)
		return NULL;
	if (reserves && c->op->reserve->n_source > 0)
		return "Only operators may set 'source'";
	if (reserves && strcmp(kind->role, c->from->role->name) != 0)
		return scratch_printf(
			m,
			"Resources allocated to role '%.100s' cannot be reserved for role '%.100s'",
			c->from->role->name, kind->role);
	if (kind->shared && !CAN(c->from->framework, SHARED_RESOURCES))
		return "A shared volume needs the capability SHARED_RESOURCES";
	return NULL;
}

static bool is_used(const struct agent *g, const struct resource_kind *kind)
{
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		if (t->usage.held && resources_find(&t->usage.resources, kind) != NULL)
			return true;
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		if (resources_find(&x->usage.resources, kind) != NULL)
			return true;
	return false;
}

static const char *change_fault(struct master *m, struct change *c)
{
	struct pk_err err = PK_ERR_INIT;
	const char *fault = NULL;

	if (conversion_init(&c->is, m->kinds, c->op, &c->agent->total, &err) != 0)
		return scratch_printf(m, "%s", err.text);
	if (c->op->type == OPERATION(DESTROY)) {
		if (!resources_contain(&c->agent->total, &c->is.consumed))
			return "Persistent volumes not found";
		for (size_t i = 0; i < c->is.consumed.count; i++)
			if (is_used(c->agent, c->is.consumed.all[i].kind))
				return "Persistent volumes in use";
	}
	for (size_t i = 0; fault == NULL && i < c->is.made.count; i++)
		fault = made_fault(m, c, c->is.made.all[i].kind);
	if ((c->op->type == OPERATION(RESERVE) || c->op->type == OPERATION(CREATE)) &&
	    c->agent->total.count + c->is.made.count > RESOURCES_KINDS_MAX)
		return scratch_printf(m, "An agent has at most %d reservations and volumes",
				      RESOURCES_KINDS_MAX);
	return fault;
}

static bool may_consume(const struct master *m, const struct change *c,
			const struct resource_kind *kind)
{
	Mesos__Offer__Operation__Type type = c->op->type;

	if (type == OPERATION(DESTROY))
		return master_allows(m, "destroy_volumes", c->principal, creator_of(kind));
	if (type == OPERATION(UNRESERVE) ||
	    (type == OPERATION(RESERVE) && c->op->reserve->n_source > 0 && kind->dynamic))
		return master_allows(m, "unreserve_resources", c->principal, reserver_of(kind));
	if (type == OPERATION(RESERVE))
		return true;
	return master_allows(m, type == OPERATION(CREATE) ? "create_volumes" : "resize_volumes",
			     c->principal, kind->role);
}

static bool is_authorized(struct master *m, const struct change *c)
{
	if (rights_resources_fault(m, &c->is.consumed, c->op->type == OPERATION(UNRESERVE)) != NULL)
		return false;
	for (size_t i = 0; i < c->is.consumed.count; i++)
		if (!may_consume(m, c, c->is.consumed.all[i].kind))
			return false;
	for (size_t i = 0; c->op->type == OPERATION(RESERVE) && i < c->is.made.count; i++)
		if (!master_allows(m, "reserve_resources", c->principal,
				   c->is.made.all[i].kind->role))
			return false;
	return true;
}

/* Checks that the consumed resources are available: in the framework's offers, or for an operator
 * among all that no task uses. */
static int require_available(const struct change *c, struct pk_err *err)
{
	struct resources unused = { 0 };

	if (c->from != NULL)
		return resources_require(&c->from->left, &c->is.consumed, err);
	if (c->op->type == OPERATION(DESTROY))
		return 0;
	resources_copy(&unused, alloc_agent_free(c->agent->alloc));
	TAILQ_FOREACH_SAFE (o, &c->agent->offers, of_agent)
		resources_add(&unused, &o->resources);
	int rc = resources_require(&unused, &c->is.consumed, err);
	resources_release(&unused);
	return rc;
}

static bool is_in_the_way(const struct change *c, const struct offer *o)
{
	for (size_t i = 0; i < c->is.consumed.count; i++) {
		const struct resource_kind *kind = c->is.consumed.all[i].kind;

		if (resources_find(&o->resources, kind) != NULL &&
		    (kind->shared || !alloc_agent_has(c->agent->alloc, &c->is.consumed)))
			return true;
	}
	return false;
}

static void apply(struct master *m, const struct change *c)
{
	struct agent *g = c->agent;
	struct resources total = { 0 };

	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent)
		if (is_in_the_way(c, o))
			offer_rescind(m, o);
	missed_changes_note(g, &g->total);
	resources_copy(&total, &g->total);
	resources_subtract(&total, &c->is.consumed);
	resources_add(&total, &c->is.made);
	agent_set_total(m, g, &total);
	resources_release(&total);
	agent_save(m, g);
	outbox_hold(m, &g->total_gate);
	agent_send_checkpoint(m, g);
	operation_count(m, c->op, OUTCOME(FINISHED));
}

static const char *type_name(const Mesos__Offer__Operation *op)
{
	const ProtobufCEnumValue *v = protobuf_c_enum_descriptor_get_value(
		&mesos__offer__operation__type__descriptor, op->type);

	return v != NULL ? v->name : "UNKNOWN";
}

/* Returns an HTTP status. c->is is the caller's to release after a 202. */
static unsigned validate_and_apply(struct master *m, struct change *c, struct pk_err *err)
{
	uint32_t mark = resource_kinds_mark(m->kinds);
	const char *fault = change_fault(m, c);
	unsigned status = 409;

	if (fault != NULL) {
		status = master_refuse(err, 400, "Invalid %s operation on agent %s at %s (%s): %s",
				       type_name(c->op), c->agent->id, c->agent->pid,
				       c->agent->info->hostname, fault);
	} else if (!is_authorized(m, c)) {
		status = master_refuse(err, 403, "Not authorized to %s these resources",
				       type_name(c->op));
	} else if (require_available(c, err) == 0) {
		apply(m, c);
		return 202;
	}
	conversion_release(&c->is);
	resource_kinds_rewind(m->kinds, mark);
	return status;
}

static const char *feedback_fault(const struct framework *f, const Mesos__OperationID *id)
{
	if (id == NULL)
		return NULL;
	if (f->stream == NULL)
		return "Operation feedback needs the v1 scheduler API";
	return operation_find(f, id->value) != NULL
		       ? "An operation with this ID is not acknowledged"
		       : id_fault(id->value);
}

void operation_accept(struct master *m, struct acceptance *a, Mesos__Offer__Operation *op)
{
	struct change c = {
		.op = op, .agent = a->agent, .principal = a->framework->info->principal, .from = a
	};
	const char *fault = feedback_fault(a->framework, op->id);
	struct pk_err err = PK_ERR_INIT;

	if (fault != NULL || validate_and_apply(m, &c, &err) != 202) {
		operation_failed(m, a->framework, op, fault != NULL ? fault : err.text);
		return;
	}
	for (size_t i = 0; i < c.is.consumed.count;
	     i++) /* a shared volume goes with all its copies */
		c.is.consumed.all[i].copies =
			resources_find(&a->left, c.is.consumed.all[i].kind)->copies;
	resources_subtract(&a->left, &c.is.consumed);
	resources_add(&a->left, &c.is.made);
	resources_add(&a->made, &c.is.made);
	conversion_release(&c.is);
	if (op->id != NULL)
		operation_finished(m, a->framework, a->agent, op);
}

unsigned operation_order(struct master *m, const Mesos__AgentID *agent,
			 const Mesos__Offer__Operation *op, const char *principal,
			 struct pk_err *err)
{
	struct change c = { .op = op,
			    .agent = agent != NULL ? agent_find(m, agent->value) : NULL,
			    .principal = principal };

	if (c.agent == NULL || c.agent->alloc == NULL)
		return master_refuse(err, 400, "No agent found with specified ID");
	if (c.agent->state == AGENT_RECOVERED && succession_awaits_agents(m))
		return master_refuse(
			err, 409,
			"The agent has not re-registered since an Apache Mesos master led");
	unsigned status = validate_and_apply(m, &c, err);
	conversion_release(&c.is);
	return status;
}
