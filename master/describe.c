/* The master's state as messages of the v1 API. */
#include "master/master_impl.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "mesosproto/libprocess.h"

#define MAKE(a, kind)      message_new(&mesos__##kind##__descriptor, (a))
#define POINTERS(a, count) pk_arena_alloc((a), (count) * sizeof(void *))

#define ID_OF(kind, type)                                                                          \
	type *kind##_of(struct pk_arena *a, const char *id)                                        \
	{                                                                                          \
		type *out = MAKE(a, kind);                                                         \
                                                                                                   \
		out->value = id;                                                                   \
		return out;                                                                        \
	}
ID_OF(task_id, Mesos__TaskID)
ID_OF(agent_id, Mesos__AgentID)
ID_OF(offer_id, Mesos__OfferID)

Mesos__TimeInfo *time_of(struct pk_arena *a, int64_t ns)
{
	Mesos__TimeInfo *t = MAKE(a, time_info);

	t->nanoseconds = ns;
	return t;
}

static Mesos__TimeInfo *time_unless_never(struct pk_arena *a, double s)
{
	return s > 0 && s < 9e9 ? time_of(a, (int64_t)(s * 1e9)) : NULL;
}

static Mesos__URL *url_of(const char *pid_text, const char *hostname, struct pk_arena *a)
{
	Mesos__URL *url = MAKE(a, url);
	char path[PID_ID_BYTES + 1] = "/";
	struct pid pid;
	int rc = pid_parse(&pid, pk_bytes_str(pid_text), NULL);

	PK_ASSERT(rc == 0);
	strcpy(path + 1, pid.id);
	url->scheme = "http";
	url->path = pk_arena_text(a, pk_bytes_str(path));
	url->address = MAKE(a, address);
	url->address->hostname = hostname;
	url->address->ip = pk_arena_text(a, pk_bytes_str(pid.host));
	url->address->port = pid.port;
	return url;
}

Mesos__MasterInfo *master_describe(const struct master_config *cfg, struct pk_arena *a)
{
	static const Mesos__MasterInfo__Capability__Type can[] = {
		MESOS__MASTER_INFO__CAPABILITY__TYPE__AGENT_UPDATE,
		MESOS__MASTER_INFO__CAPABILITY__TYPE__AGENT_DRAINING,
		MESOS__MASTER_INFO__CAPABILITY__TYPE__QUOTA_V2,
	};
	Mesos__MasterInfo *info = MAKE(a, master_info);
	uint8_t ip[4];

	info->id = cfg->id;
	info->pid = cfg->pid;
	info->hostname = cfg->hostname;
	info->version = "1.12.0";
	info->address = url_of(cfg->pid, cfg->hostname, a)->address;
	info->port = (uint32_t)info->address->port;
	if (inet_pton(AF_INET, info->address->ip, ip) == 1)
		info->ip = pk_get_le32(ip);
	if (cfg->domain != NULL)
		info->domain = message_copy(cfg->domain, a);
	info->n_capabilities = PK_COUNT(can);
	info->capabilities = POINTERS(a, PK_COUNT(can));
	for (size_t i = 0; i < PK_COUNT(can); i++) {
		info->capabilities[i] = MAKE(a, master_info__capability);
		SET(info->capabilities[i], type, can[i]);
	}
	return info;
}

Mesos__Task *task_describe(const struct task *t, struct pk_arena *a)
{
	Mesos__Task *out = blob_decode(&t->info, &mesos__task__descriptor, a);
	const Mesos__Registry__StatusList *list = message_decode(
		&mesos__registry__status_list__descriptor, pk_buf_bytes(&t->statuses), a, NULL);

	out->state = state_for(t->framework, t->state);
	if (list != NULL) {
		out->statuses = list->statuses;
		out->n_statuses = list->n_statuses;
	}
	if (t->has_uuid) {
		uint8_t *uuid = memcpy(pk_arena_alloc(a, UUID_BYTES), t->uuid, UUID_BYTES);

		SET(out, status_update_state, t->told);
		SET(out, status_update_uuid, ((ProtobufCBinaryData){ UUID_BYTES, uuid }));
	}
	return out;
}

Mesos__ExecutorInfo *executor_describe(const struct executor *x, struct pk_arena *a)
{
	return blob_decode(&x->info, &mesos__executor_info__descriptor, a);
}

Mesos__Operation *operation_describe(const struct operation *op, struct pk_arena *a)
{
	return blob_decode(&op->info, &mesos__operation__descriptor, a);
}

/* ---- offers ---------------------------------------------------------------------------------- */

Mesos__Offer *offer_describe(const struct offer *o, const char *role, struct pk_arena *a)
{
	Mesos__Offer *out = MAKE(a, offer);
	const struct agent *g = o->agent;

	out->id = offer_id_of(a, o->id);
	out->framework_id = o->framework->info->id;
	out->agent_id = g->info->id;
	out->hostname = g->info->hostname;
	out->url = url_of(g->pid, g->info->hostname, a);
	out->domain = g->info->domain;
	out->attributes = g->info->attributes;
	out->n_attributes = g->info->n_attributes;
	out->unavailability = g->machine != NULL ? g->machine->unavailability : NULL;
	resources_to_messages(&o->resources, role, a, &out->resources, &out->n_resources);
	if (!CAN(o->framework, RESERVATION_REFINEMENT))
		resources_add_old_form(out->resources, out->n_resources, a, false);
	out->allocation_info = out->resources[0]->allocation_info;
	out->executor_ids = POINTERS(a, g->executor_count);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent) {
		if (x->framework != o->framework)
			continue;
		Mesos__ExecutorID *id = MAKE(a, executor_id);
		id->value = x->id;
		out->executor_ids[out->n_executor_ids++] = id;
	}
	return out;
}

Mesos__InverseOffer *inverse_offer_describe(const struct inverse_offer *o, struct pk_arena *a)
{
	Mesos__InverseOffer *out = MAKE(a, inverse_offer);

	out->id = offer_id_of(a, o->id);
	out->url = url_of(o->agent->pid, o->agent->info->hostname, a);
	out->framework_id = o->framework->info->id;
	out->agent_id = o->agent->info->id;
	if (!drain_is_moving(o->agent)) {
		out->unavailability = o->agent->machine->unavailability;
		return out;
	}
	out->unavailability = MAKE(a, unavailability);
	out->unavailability->start = time_of(a, o->agent->drain.started_ns);
	out->paddock_wait = MAKE(a, duration_info);
	out->paddock_wait->nanoseconds = o->agent->drain.wait_ns;
	return out;
}

/* ---- sums ------------------------------------------------------------------------------------ */

struct role_sum {
	UT_hash_handle hh;
	const char *role;
	struct resources resources;
};

/* Resources in one sum, or in one for each role. */
struct tally {
	struct resources *all;
	struct role_sum *by_role; /* if `all` is NULL */
};

static void tally_add(struct tally *t, const struct framework_role *role, const struct resources *r)
{
	struct role_sum *sum;

	if (t->all != NULL) {
		resources_add(t->all, r);
		return;
	}
	HASH_FIND_STR(t->by_role, role->name, sum);
	if (sum == NULL) {
		sum = pk_alloc(sizeof(*sum));
		sum->role = role->name;
		HASH_ADD_KEYPTR(hh, t->by_role, sum->role, strlen(sum->role), sum);
	}
	resources_add(&sum->resources, r);
}

static void tally_usage(struct tally *t, const struct usage *u)
{
	if (u->held)
		tally_add(t, u->role, &u->resources);
}

/* Moves a buffer of pointers into the arena. */
static void *list_finish(struct pk_buf *list, struct pk_arena *a, size_t *count)
{
	void *all = pk_arena_text(a, pk_buf_bytes(list));

	*count = list->len / sizeof(void *);
	pk_buf_release(list);
	return all;
}

static void list_add(struct pk_buf *list, void *message)
{
	pk_buf_add(list, &message, sizeof(message));
}

static Mesos__Resource **tally_finish(struct tally *t, struct pk_arena *a, size_t *count)
{
	struct role_sum *sum = t->by_role, *next;
	struct pk_buf list = PK_BUF_INIT;

	HASH_CLEAR(hh, t->by_role);
	for (; sum != NULL; sum = next) {
		Mesos__Resource **some;

		resources_to_messages(&sum->resources, sum->role, a, &some, count);
		resources_add_old_form(some, *count, a, true);
		pk_buf_add(&list, some, *count * sizeof(*some));
		resources_release(&sum->resources);
		next = sum->hh.next;
		free(sum);
	}
	return list_finish(&list, a, count);
}

static void agent_tally(const struct agent *g, struct tally *used, struct tally *offered)
{
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		tally_usage(used, &t->usage);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		tally_usage(used, &x->usage);
	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent)
		tally_add(offered, o->role, &o->resources);
}

static void framework_tally(const struct framework *f, struct tally *used, struct tally *offered)
{
	for (const struct task *t = f->tasks; t != NULL; t = t->hh.next)
		tally_usage(used, &t->usage);
	TAILQ_FOREACH_SAFE (x, &f->executors, of_framework)
		tally_usage(used, &x->usage);
	TAILQ_FOREACH_SAFE (o, &f->offers, of_framework)
		tally_add(offered, o->role, &o->resources);
}

void agent_sum(const struct agent *g, struct resources *used, struct resources *offered)
{
	PK_ASSERT(used != NULL && offered != NULL);
	agent_tally(g, &(struct tally){ .all = used }, &(struct tally){ .all = offered });
}

void framework_sum(const struct framework *f, struct resources *used, struct resources *offered)
{
	PK_ASSERT(used != NULL && offered != NULL);
	framework_tally(f, &(struct tally){ .all = used }, &(struct tally){ .all = offered });
}

/* ---- agents, frameworks, machines ------------------------------------------------------------ */

Mesos__DrainInfo *drain_describe(const struct agent *g, struct pk_arena *a)
{
	if (g->drain.state == MESOS__DRAIN_STATE__UNKNOWN)
		return NULL;
	Mesos__DrainInfo *out = MAKE(a, drain_info);
	out->state = g->drain.state;
	out->config = MAKE(a, drain_config);
	SET(out->config, mark_gone, g->drain.mark_gone);
	if (g->drain.grace_ns >= 0) {
		out->config->max_grace_period = MAKE(a, duration_info);
		out->config->max_grace_period->nanoseconds = g->drain.grace_ns;
	}
	return out;
}

Mesos__Master__Response__GetAgents__Agent *agent_describe(const struct agent *g, struct pk_arena *a)
{
	Mesos__Master__Response__GetAgents__Agent *out = MAKE(a,
							      master__response__get_agents__agent);
	struct tally used = { 0 }, offered = { 0 };

	out->agent_info = g->info;
	out->active = g->connected && !g->deactivated;
	SET(out, deactivated, g->deactivated);
	out->version = g->version;
	out->pid = g->pid;
	out->registered_time = time_unless_never(a, g->registered_s);
	out->reregistered_time = time_unless_never(a, g->reregistered_s);
	resources_to_messages(&g->total, NULL, a, &out->total_resources, &out->n_total_resources);
	resources_add_old_form(out->total_resources, out->n_total_resources, a, true);
	agent_tally(g, &used, &offered);
	out->allocated_resources = tally_finish(&used, a, &out->n_allocated_resources);
	out->offered_resources = tally_finish(&offered, a, &out->n_offered_resources);
	out->capabilities = POINTERS(a, (size_t)__builtin_popcountll(g->capabilities));
	for (uint64_t bits = g->capabilities; bits != 0; bits &= bits - 1) {
		Mesos__AgentInfo__Capability *c = MAKE(a, agent_info__capability);

		SET(c, type, __builtin_ctzll(bits));
		out->capabilities[out->n_capabilities++] = c;
	}
	out->drain_info = drain_describe(g, a);
	if (out->drain_info != NULL)
		out->estimated_drain_start_time = time_of(a, g->drain.started_ns);
	return out;
}

Mesos__Master__Response__GetFrameworks__Framework *framework_describe(const struct framework *f,
								      struct pk_arena *a)
{
	Mesos__Master__Response__GetFrameworks__Framework *out = MAKE(
		a, master__response__get_frameworks__framework);
	struct tally used = { 0 }, offered = { 0 };
	struct pk_buf list = PK_BUF_INIT;

	out->framework_info = f->info;
	out->active = f->active;
	out->connected = f->connected;
	out->recovered = f->recovered;
	out->registered_time = time_unless_never(a, f->registered_s);
	out->reregistered_time = f->reregistered_s > 0 ? time_unless_never(a, f->reregistered_s)
						       : out->registered_time;
	out->unregistered_time = time_unless_never(a, f->unregistered_s);
	out->offer_constraints = f->constraints != NULL ? constraints_message(f->constraints)
							: MAKE(a, scheduler__offer_constraints);
	TAILQ_FOREACH_SAFE (o, &f->offers, of_framework)
		list_add(&list, offer_describe(o, o->role->name, a));
	out->offers = list_finish(&list, a, &out->n_offers);
	TAILQ_FOREACH_SAFE (o, &f->inverse_offers, of_framework)
		if (o->id[0] != 0)
			list_add(&list, inverse_offer_describe(o, a));
	out->inverse_offers = list_finish(&list, a, &out->n_inverse_offers);
	framework_tally(f, &used, &offered);
	out->allocated_resources = tally_finish(&used, a, &out->n_allocated_resources);
	out->offered_resources = tally_finish(&offered, a, &out->n_offered_resources);
	return out;
}

static Mesos__Allocator__InverseOfferStatus *answer_describe(const struct inverse_offer *o,
							     struct pk_arena *a)
{
	Mesos__Allocator__InverseOfferStatus *out = MAKE(a, allocator__inverse_offer_status);

	out->status = o->answer;
	out->framework_id = o->framework->info->id;
	out->timestamp = time_of(a, o->answered_ns);
	return out;
}

Mesos__Maintenance__ClusterStatus *maintenance_describe(const struct master *m, struct pk_arena *a)
{
	Mesos__Maintenance__ClusterStatus *out = MAKE(a, maintenance__cluster_status);
	size_t count = HASH_COUNT(m->machines);
	struct pk_buf *answers = pk_arena_alloc(a, count * sizeof(*answers));

	for (const struct agent *g = m->agents; g != NULL; g = g->hh.next)
		TAILQ_FOREACH_SAFE (o, &g->inverse_offers, of_agent)
			if (o->answered_ns != 0)
				list_add(&answers[g->machine->index], answer_describe(o, a));
	out->draining_machines = POINTERS(a, count);
	out->down_machines = POINTERS(a, count);
	for (const struct machine *machine = m->machines; machine != NULL;
	     machine = machine->hh.next) {
		Mesos__Maintenance__ClusterStatus__DrainingMachine *d = MAKE(
			a, maintenance__cluster_status__draining_machine);

		d->id = machine->id;
		d->statuses = list_finish(&answers[machine->index], a, &d->n_statuses);
		if (machine->down)
			out->down_machines[out->n_down_machines++] = machine->id;
		else
			out->draining_machines[out->n_draining_machines++] = d;
	}
	return out;
}
