/* ACCEPT: the offers become one, the operations use it in order, and the rest goes back. */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"
#include "master/rights.h"

const char *accept_read(struct master *m, const struct acceptance *a, Mesos__Resource *const *all,
			size_t count, struct resources *out)
{
	struct pk_err err;

	for (size_t i = 0; i < count; i++) {
		const Mesos__Resource__AllocationInfo *to = all[i]->allocation_info;

		if (to != NULL && to->role != NULL && strcmp(to->role, a->role->name) != 0)
			return scratch_printf(m,
					      "Resources are allocated to role '%.100s', but the "
					      "offer to '%.100s'",
					      to->role, a->role->name);
	}
	if (resources_add_messages(out, m->kinds, all, count, &err) != 0)
		return scratch_printf(m, "Task or executor uses invalid resources: %s", err.text);
	resources_match_volumes(out, &a->agent->total);
	return rights_resources_fault(m, out, false);
}

static const char *offers_fault(struct master *m, const struct framework *f,
				const Mesos__Scheduler__Call__Accept *accept)
{
	const struct offer *first = NULL;

	m->visit++;
	for (size_t i = 0; i < accept->n_offer_ids; i++) {
		struct offer *o = offer_find(m, accept->offer_ids[i]->value);

		if (o == NULL || o->framework != f)
			return scratch_printf(m, "Offer %.100s is no longer valid",
					      accept->offer_ids[i]->value);
		if (o->visit == m->visit)
			return scratch_printf(m, "Duplicate offer %s in offer list", o->id);
		o->visit = m->visit;
		if (first == NULL)
			first = o;
		if (o->agent != first->agent)
			return "Aggregated offers must belong to one single agent";
		if (o->role != first->role)
			return "Aggregated offers must be allocated to the same role";
	}
	return first == NULL ? "No offers specified" : NULL;
}

/* Every task of a launch gets that verdict. */
static void refuse_tasks(struct master *m, struct framework *f, const Mesos__Offer__Operation *op,
			 struct verdict v)
{
	if (op->type == OPERATION(LAUNCH) && op->launch != NULL)
		for (size_t i = 0; i < op->launch->n_task_infos; i++)
			task_refuse(m, f, op->launch->task_infos[i], v);
	if (op->type == OPERATION(LAUNCH_GROUP) && op->launch_group != NULL)
		for (size_t i = 0; i < op->launch_group->task_group->n_tasks; i++)
			task_refuse(m, f, op->launch_group->task_group->tasks[i], v);
}

static bool is_launch(const Mesos__Offer__Operation *op)
{
	return (op->type == OPERATION(LAUNCH) && op->launch != NULL) ||
	       (op->type == OPERATION(LAUNCH_GROUP) && op->launch_group != NULL);
}

static void refuse_all(struct master *m, struct framework *f,
		       const Mesos__Scheduler__Call__Accept *accept, const char *fault)
{
	struct verdict v = { STATE(DROPPED), REASON(INVALID_OFFERS),
			     scratch_printf(m, "Task launched with invalid offers: %s", fault) };

	offers_decline(m, f, accept->offer_ids, accept->n_offer_ids, 0);
	for (size_t i = 0; i < accept->n_operations; i++) {
		if (is_launch(accept->operations[i]))
			refuse_tasks(m, f, accept->operations[i], v);
		else
			operation_failed(m, f, accept->operations[i], fault);
	}
}

static void operate(struct master *m, struct acceptance *a, Mesos__Offer__Operation *op)
{
	static const char no_feedback[] =
		"Launches report by task updates: the operation must have no 'id'";
	bool group = op->type == OPERATION(LAUNCH_GROUP);

	if ((unsigned)op->type < OPERATION_TYPES)
		a->framework->counts.operations[op->type]++;
	if (!is_launch(op)) {
		operation_accept(m, a, op);
		return;
	}
	COUNT(m, LAUNCH_TASKS);
	if (op->id != NULL) {
		operation_failed(m, a->framework, op, no_feedback);
		refuse_tasks(
			m, a->framework, op,
			(struct verdict){ STATE(ERROR),
					  group ? REASON(TASK_GROUP_INVALID) : REASON(TASK_INVALID),
					  no_feedback });
	} else if (group) {
		launch_group(m, a, op->launch_group);
	} else {
		for (size_t i = 0; i < op->launch->n_task_infos; i++)
			launch_task(m, a, op->launch->task_infos[i]);
	}
}

/* New reservations and volumes are not refused: the framework is waiting to be offered them. */
static bool leaves_new_resources(const struct acceptance *a)
{
	for (size_t i = 0; i < a->made.count; i++)
		if (resources_find(&a->left, a->made.all[i].kind) != NULL)
			return true;
	return false;
}

void accept_offers(struct master *m, struct framework *f,
		   const Mesos__Scheduler__Call__Accept *accept)
{
	struct acceptance a = { .framework = f };
	const char *fault = offers_fault(m, f, accept);
	int64_t until_ms = refusal_end_ms(m, accept->filters);

	if (accept->n_operations == 0 && fault != NULL) { /* how v0 drivers decline */
		places_declined(m, f, accept->offer_ids, accept->n_offer_ids);
		offers_decline(m, f, accept->offer_ids, accept->n_offer_ids, until_ms);
		return;
	}
	if (fault != NULL) {
		refuse_all(m, f, accept, fault);
		return;
	}
	for (size_t i = 0; i < accept->n_offer_ids; i++) {
		struct offer *o = offer_find(m, accept->offer_ids[i]->value);

		a.agent = o->agent;
		a.role = o->role;
		resources_add(&a.left, &o->resources);
		places_accept(o);
		offer_free(m, o);
	}
	PK_ASSERT(a.agent != NULL);
	f->counts.silent_since_ms = 0;
	f->counts.offers_accepted += accept->n_offer_ids;
	m->counts.offers_accepted += accept->n_offer_ids;
	for (size_t i = 0; i < accept->n_operations; i++)
		operate(m, &a, accept->operations[i]);
	places_accepted(m, &a);
	if (until_ms > 0 && a.left.count > 0 && !leaves_new_resources(&a))
		allocator_refuse(m->allocator, a.role->claim, a.agent->alloc, &a.left, until_ms);
	if (until_ms > 0 || accept->n_operations > 0)
		allocator_ask(m->allocator, a.agent->alloc);
	resources_release(&a.left);
	resources_release(&a.made);
}
