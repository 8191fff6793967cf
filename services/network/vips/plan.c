#include "vips/plan.h"

#include <stdarg.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/mutant.h"

/* A claim with the record that it comes from. `instance` is NULL for the claim of a service itself. */
struct ask {
	struct endpoint vip;
	const struct vip_claim *claim;
	const struct directory_service *service;
	const struct directory_instance *instance;
};

struct member {
	const char *service;
	uint32_t address;
	uint32_t policy; /* the number of the last policy that has listed it */
};

struct making {
	const struct directory *d;
	const struct site *site;
	struct plan *p;
	struct pk_buf asks, elements, leaving; /* arrays of structs */
	size_t share;                          /* the most entries that one top-level group gets */
	json_t *taken;                         /* by top-level group: the number of its entries */
	size_t taken_by_all;
};

static const char *keep(struct plan *p, const char *text)
{
	return pk_arena_text(&p->memory, pk_bytes_str(text));
}

PK_PRINTF(3, 4) static void add_problem(struct plan *p, const char *service, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	json_auto_t *sentence = value_string(pk_buf_str(&text));
	json_object_set_new(p->problems, json_string_value(sentence), value_string(service));
	pk_buf_release(&text);
}

static void sort(struct pk_buf *array, size_t item_bytes,
		 int (*compare)(const void *, const void *))
{
	if (array->len > item_bytes)
		qsort(array->data, array->len / item_bytes, item_bytes, compare);
}

int element_compare(const void *a, const void *b)
{
	const struct element *x = a, *y = b;

	if (x->kind != y->kind)
		return x->kind < y->kind ? -1 : 1;
	for (size_t k = 0; k < PK_COUNT(x->key); k++)
		if (x->key[k] != y->key[k])
			return x->key[k] < y->key[k] ? -1 : 1;
	return 0;
}

static void add_element(struct making *m, struct element e)
{
	if (m->taken_by_all <= PLAN_ELEMENTS_MAX) /* otherwise this attempt only counts */
		pk_buf_add(&m->elements, &e, sizeof(e));
}

/* ---- shares ---- */

/* Returns the counter of the service's top-level group, borrowed. */
static json_t *account_of(const struct making *m, const char *id)
{
	size_t len = *id != '\0' ? 1 + strcspn(id + 1, "/") : 0;

	if (json_object_getn(m->taken, id, len) == NULL)
		json_object_setn_new_nocheck(m->taken, id, len, json_integer(0));
	return json_object_getn(m->taken, id, len);
}

/* Counts entries for a group. Returns false if they exceed its share. */
static bool take_room(struct making *m, json_t *account, size_t count)
{
	size_t total = (size_t)json_integer_value(account) + count;

	if (total > m->share)
		return false;
	json_integer_set(account, (json_int_t)total);
	m->taken_by_all += count;
	return true;
}

/* Returns the largest share with which all groups fit, given what each has asked for. */
static size_t fair_share(json_t *asked)
{
	size_t low = 0, high = PLAN_ELEMENTS_MAX;

	while (low < high) {
		size_t share = (low + high + 1) / 2, total = 0;
		const char *group;
		json_t *count;

		json_object_foreach (asked, group, count)
			total += MIN(share, (size_t)json_integer_value(count));
		if (total <= PLAN_ELEMENTS_MAX)
			low = share;
		else
			high = share - 1;
	}
	return low;
}

/* ---- VIPs ---- */

/*
 * Returns where this node reaches the instance; address or port is 0 if it cannot. The kernel translates a
 * connection only once, so a container on this node's own bridge is not reached through its host port.
 */
static struct endpoint backend_of(const struct site *site, const struct directory_instance *i,
				  const struct vip_claim *c)
{
	bool is_here = site->address != 0 && i->host_address == site->address && i->address != 0;

	if (i->mode == NETWORK_MODE_CONTAINER || (i->mode == NETWORK_MODE_BRIDGE && is_here))
		return (struct endpoint){ i->address,
					  c->container_port != 0 ? c->container_port : c->host_port,
					  c->vip.protocol };
	return (struct endpoint){ i->host_address, c->host_port, c->vip.protocol };
}

/* The kernel does not translate packets from loopback, so a node there publishes on its bridge. */
static uint32_t public_address(const struct site *site)
{
	return site->address >> 24 == IN_LOOPBACKNET && site->overlay.size > 0
		       ? site->overlay.first + 1
		       : site->address;
}

static void add_asks(struct making *m, const struct directory_service *s,
		     const struct directory_instance *i)
{
	const struct vip_claims *claims = i != NULL ? &i->claims : &s->claims;

	for (size_t k = 0; k < claims->count; k++) {
		const struct vip_claim *c = &claims->all[k];
		struct ask ask = { c->vip, c, s, i };

		if (c->node_port != 0 && c->vip.port == 0) /* its label names no address */
			ask.vip = (struct endpoint){ public_address(m->site), c->node_port,
						     c->vip.protocol };
		if (ask.vip.port != 0 || ask.vip.protocol == PROTOCOL_ALL)
			pk_buf_add(&m->asks, &ask, sizeof(ask));
		else
			add_problem(m->p, s->id,
				    "%s has the VIP '%.100s', which is neither /NAME:PORT nor "
				    "ADDRESS:PORT with an IPv4 address.",
				    s->id, c->label);
	}
}

static void add_leaving(struct making *m, const struct directory_instance *i)
{
	for (size_t k = 0; k < i->claims.count; k++) {
		const struct plan_backend b = { backend_of(m->site, i, &i->claims.all[k]),
						keep(m->p, i->service), keep(m->p, i->id) };

		m->p->has_leaving = true;
		if (b.at.protocol != IPPROTO_UDP)
			pk_buf_add(&m->leaving, &b, sizeof(b));
	}
}

/* Within one VIP, the claim with the best right comes first. */
static int by_vip_and_right(const void *a, const void *b)
{
	const struct ask *x = a, *y = b;
	int order = endpoint_compare(x, y);

	if (order == 0 && x->claim->since != y->claim->since)
		order = x->claim->since < y->claim->since ? -1 : 1;
	if (order == 0)
		order = strcmp(x->service->id, y->service->id);
	return order != 0 ? order : strcmp(x->claim->name, y->claim->name);
}

/* Returns whether the ask may share the holder's VIP. If it may not, the plan gets a problem. */
static bool may_share(struct plan *p, const struct ask *holder, const struct ask *ask)
{
	const char *id = ask->service->id;

	if (strcmp(ask->claim->name, holder->claim->name) != 0 ||
	    ask->vip.protocol != holder->vip.protocol ||
	    (ask->vip.protocol == PROTOCOL_ALL && ask->service != holder->service))
		add_problem(p, id,
			    "%s does not get the VIP %.100s, because another VIP has its address "
			    "%s: choose another name or port.",
			    id, ask->claim->label, endpoint_text(ask->vip).text);
	else if (strcmp(ask->service->owner, holder->service->owner) != 0)
		add_problem(p, id,
			    "%s does not get the VIP %.100s, because another app had it first: "
			    "choose another name or port.",
			    id, ask->claim->label);
	else
		return true;
	return false;
}

static void add_backend(struct making *m, struct plan_vip *v, const struct ask *ask)
{
	const struct directory_instance *i = ask->instance;
	struct endpoint at = backend_of(m->site, i, ask->claim);

	if (!i->serving)
		v->unfit_count++;
	else if (at.address == 0 || (at.port == 0 && at.protocol != PROTOCOL_ALL))
		add_problem(m->p, i->service,
			    "%s is left out of the VIP %.100s, because it has no %s.", i->id,
			    ask->claim->label,
			    at.address == 0 ? "known IPv4 address" : "host port");
	else if (v->backend_count == PLAN_BACKENDS_MAX)
		add_problem(m->p, i->service, "The VIP %.100s leads to only %d of the tasks of %s.",
			    ask->claim->label, PLAN_BACKENDS_MAX, i->service);
	else
		v->backends[v->backend_count++] = (struct plan_backend){ at, keep(m->p, i->service),
									 keep(m->p, i->id) };
}

/* While no task is healthy, a fixed address leads to the others, because a check may call its own service by name. */
static void add_unfit_backends(struct making *m, struct plan_vip *v, const struct ask *asks,
			       size_t count)
{
	for (size_t k = 0; k < count && v->backend_count < PLAN_BACKENDS_MAX; k++) {
		const struct directory_instance *i = asks[k].instance;

		if (i != NULL && asks[k].service == asks->service && !i->leaving &&
		    address_is_in(i->address, m->site->overlay))
			v->backends[v->backend_count++] = (struct plan_backend){
				{ i->address, 0, PROTOCOL_ALL }, v->service, keep(m->p, i->id)
			};
	}
}

static void add_name(struct plan *p, const char *name, uint32_t address)
{
	if (name != NULL && *name != '\0' && address != 0)
		json_array_append_new(p->names,
				      json_pack("[ss]", name, address_text(address).text));
}

static void add_service_names(struct plan *p, struct plan_vip *v, const json_t *names)
{
	for (size_t k = 0; k < json_array_size(names); k++) {
		const char *name = json_string_value(json_array_get(names, k));

		add_name(p, name, v->at.address);
		if (k == 0 && name != NULL)
			v->name = keep(p, name);
	}
}

/* If this node reaches no backend, the fault may be its own, so all of them stay. */
static void leave_out_unreachable(struct plan_vip *v, const struct pk_buf *unreachable)
{
	size_t kept = 0;

	for (size_t k = 0; k < v->backend_count; k++) {
		const struct plan_backend b = v->backends[k];

		if (endpoints_have(unreachable, b.at))
			continue;
		v->backends[k] = v->backends[kept];
		v->backends[kept++] = b;
	}
	v->unreachable_count = kept > 0 ? v->backend_count - kept : 0;
	v->backend_count -= v->unreachable_count;
}

static void add_vip_elements(struct making *m, const struct plan_vip *v)
{
	const struct endpoint *at = &v->at;
	uint32_t slots = v->backend_count > 0;
	bool whole = at->protocol == PROTOCOL_ALL;

	for (uint32_t k = 0; k < v->backend_count; k++) {
		const struct endpoint *to = &v->backends[k].at;

		add_element(m, (struct element){ whole ? ELEMENT_WHOLE_BACKEND : ELEMENT_BACKEND,
						 { at->address, at->protocol, at->port, k },
						 { to->address, to->port } });
		if (address_is_in(to->address, m->site->overlay))
			add_element(m, (struct element){ ELEMENT_HAIRPIN, { to->address }, { 0 } });
	}
	while (slots < v->backend_count)
		slots *= 2;
	add_element(m, (struct element){ whole ? ELEMENT_WHOLE_KNOWN : ELEMENT_KNOWN,
					 { at->address, at->protocol, at->port },
					 { 0 } });
	add_element(m, (struct element){ whole ? ELEMENT_WHOLE_VIP : ELEMENT_VIP,
					 { at->address, at->protocol, at->port },
					 { slots } });
}

/* Adds the VIP that all of `asks` want. The first of them holds it. */
static void add_vip(struct making *m, const struct ask *asks, size_t count)
{
	struct plan *p = m->p;
	struct plan_vip v = { .at = asks->vip,
			      .name = keep(p, asks->claim->name),
			      .service = keep(p, asks->service->id),
			      .backends = pk_arena_alloc(&p->memory, count * sizeof(*v.backends)) };

	for (const struct ask *ask = asks; ask < asks + count; ask++)
		if (may_share(p, asks, ask) && ask->instance != NULL)
			add_backend(m, &v, ask);
	if (v.at.protocol == PROTOCOL_ALL && v.backend_count == 0)
		add_unfit_backends(m, &v, asks, count);
	qsort(v.backends, v.backend_count, sizeof(*v.backends), endpoint_compare);
	if (m->d->unreachable != NULL && !MUTANT(vip_keeps_unreachable))
		leave_out_unreachable(&v, m->d->unreachable);
	if (!take_room(m, account_of(m, v.service), 2 * v.backend_count + 2)) {
		add_problem(p, v.service,
			    "Some VIPs of %s are left out, because its group has used its share of "
			    "a node's %d entries.",
			    v.service, PLAN_ELEMENTS_MAX);
		return;
	}
	add_vip_elements(m, &v);
	if (asks->claim->node_port != 0)
		add_element(m, (struct element){ ELEMENT_PUBLISHED,
						 { v.at.address, v.at.protocol, v.at.port },
						 { 0 } });
	if (v.at.protocol == PROTOCOL_ALL)
		add_service_names(p, &v, asks->service->names);
	p->vips[p->vip_count++] = v;
}

/* Adds the VIPs of one address. The oldest claim decides whether the address is taken whole or by ports. */
static void add_address(struct making *m, const struct ask *asks, size_t count)
{
	const struct ask *oldest = asks;

	for (size_t k = 1; k < count; k++)
		if (asks[k].claim->since < oldest->claim->since)
			oldest = &asks[k];
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && endpoint_compare(&asks[first], &asks[end]) == 0)
			end++;
		if ((oldest->vip.protocol != PROTOCOL_ALL &&
		     asks[first].vip.protocol != PROTOCOL_ALL) ||
		    may_share(m->p, oldest, &asks[first]))
			add_vip(m, asks + first, end - first);
	}
}

static void add_vips(struct making *m)
{
	for (const struct directory_service *s = m->d->services; s != NULL; s = s->hh.next)
		add_asks(m, s, NULL);
	for (const struct directory_instance *i = m->d->instances; i != NULL; i = i->hh.next) {
		const struct directory_service *s = directory_service(m->d, i->service);

		if (s != NULL)
			add_asks(m, s, i);
		add_name(m->p, i->name,
			 i->mode == NETWORK_MODE_CONTAINER ? i->address : i->host_address);
		if (i->leaving)
			add_leaving(m, i);
	}
	sort(&m->asks, sizeof(struct ask), by_vip_and_right);

	const struct ask *asks = (const void *)m->asks.data;
	size_t count = m->asks.len / sizeof(*asks);
	m->p->vips = pk_arena_alloc(&m->p->memory, (count + 1) * sizeof(*m->p->vips));
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && asks[first].vip.address == asks[end].vip.address)
			end++;
		add_address(m, asks + first, end - first);
	}
}

/* ---- policies ---- */

static int by_service(const void *a, const void *b)
{
	return strcmp(((const struct member *)a)->service, ((const struct member *)b)->service);
}

/* Returns an array of the instances on the overlay, in the order of their services' ids. */
static struct pk_buf list_members(const struct making *m)
{
	struct pk_buf members = PK_BUF_INIT;

	for (const struct directory_instance *i = m->d->instances; i != NULL; i = i->hh.next) {
		const struct member member = { i->service, i->address, 0 };

		if (i->mode == NETWORK_MODE_CONTAINER &&
		    address_is_in(i->address, m->site->overlay))
			pk_buf_add(&members, &member, sizeof(member));
	}
	sort(&members, sizeof(struct member), by_service);
	return members;
}

/*
 * Lets the instances of an app, or of all apps in a group, pass the policy. With `own` it also guards them.
 * Returns false if there was no room for some of them.
 */
static bool add_members(struct making *m, struct pk_buf *members, const struct directory_service *s,
			const char *id, bool own)
{
	struct member *all = (void *)members->data;
	size_t count = members->len / sizeof(*all), low = 0, high = count;
	json_t *account = account_of(m, s->id);
	bool has_all = true;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (strcmp(all[middle].service, id) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (size_t k = low; k < count && strncmp(all[k].service, id, strlen(id)) == 0; k++) {
		if (all[k].policy == s->number ||
		    (own ? strcmp(all[k].service, id) != 0
			 : !directory_id_is_within(all[k].service, id)))
			continue;
		all[k].policy = s->number;
		if (own)
			add_element(m, (struct element){ ELEMENT_GUARDED,
							 { all[k].address },
							 { s->number } });
		if (take_room(m, account, 1))
			add_element(m, (struct element){ ELEMENT_SOURCE,
							 { s->number, all[k].address },
							 { 0 } });
		else
			has_all = false;
	}
	return has_all;
}

static void add_policies(struct making *m)
{
	struct pk_buf members = PK_BUF_INIT;
	json_t *source;
	size_t k;

	for (const struct directory_service *s = m->d->services; s != NULL; s = s->hh.next) {
		const json_t *sources = value_at(s->policy, "from");

		if (s->policy == NULL)
			continue;
		if (m->p->policy_count++ == 0)
			members = list_members(m);
		json_object_set(m->p->policies, s->id, s->policy);
		add_element(m, (struct element){ ELEMENT_POLICY, { s->number }, { 0 } });
		bool has_all = add_members(m, &members, s, s->id, true);
		json_array_foreach (sources, k, source)
			if (has_all && json_is_string(source))
				has_all = add_members(m, &members, s, json_string_value(source),
						      false);
		if (!has_all)
			add_problem(m->p, s->id,
				    "The network policy of %s blocks some tasks that it should "
				    "allow, because its group has used its share of a node's %d "
				    "entries.",
				    s->id, PLAN_ELEMENTS_MAX);
	}
	pk_buf_release(&members);
}

static void add_announced(struct making *m)
{
	for (const struct directory_instance *i = m->d->instances; i != NULL; i = i->hh.next)
		if (i->mode == NETWORK_MODE_CONTAINER &&
		    address_is_in(i->address, m->site->overlay))
			add_element(m,
				    (struct element){ ELEMENT_ANNOUNCED, { i->address }, { 0 } });
}

/* ---- the plan ---- */

static void take_elements(struct making *m)
{
	struct element *all = (void *)m->elements.data;
	size_t count = 0;

	sort(&m->elements, sizeof(*all), element_compare);
	for (size_t k = 0; k < m->elements.len / sizeof(*all); k++)
		if (count == 0 || element_compare(&all[count - 1], &all[k]) != 0)
			all[count++] = all[k];
	m->p->elements = all;
	m->p->element_count = count;
}

/* Returns an owned plan. If the groups take too much with *share, it returns NULL and sets a share that fits. */
static struct plan *try_share(const struct directory *d, const struct site *site, size_t *share)
{
	json_auto_t *taken = json_object();
	struct making m = {
		.d = d, .site = site, .p = pk_alloc(sizeof(*m.p)), .share = *share, .taken = taken
	};

	m.p->sequence = d->sequence;
	m.p->names = json_array();
	m.p->policies = json_object();
	m.p->problems = json_object();
	add_vips(&m);
	if (site->overlay.size > 0)
		add_policies(&m);
	if (site->strict_addresses)
		add_announced(&m);
	take_elements(&m);
	sort(&m.leaving, sizeof(struct plan_backend), endpoint_compare);
	m.p->leaving = (void *)m.leaving.data;
	m.p->leaving_count = m.leaving.len / sizeof(struct plan_backend);
	pk_buf_release(&m.asks);
	if (m.taken_by_all <= PLAN_ELEMENTS_MAX)
		return m.p;
	*share = fair_share(taken);
	plan_free(m.p);
	return NULL;
}

struct plan *plan_new(const struct directory *d, const struct site *site)
{
	size_t share = PLAN_ELEMENTS_MAX;
	struct plan *p = NULL;

	while (p == NULL)
		p = try_share(d, site, &share);
	return p;
}

void plan_free(struct plan *p)
{
	if (p == NULL)
		return;
	free(p->elements);
	free(p->leaving);
	json_decref(p->policies);
	json_decref(p->names);
	json_decref(p->problems);
	pk_arena_release(&p->memory);
	free(p);
}

const struct plan_vip *plan_vip(const struct plan *p, struct endpoint at)
{
	const struct plan_vip *v = bsearch(&at, p->vips, p->vip_count, sizeof(*p->vips),
					   endpoint_compare);

	return v != NULL || at.protocol == PROTOCOL_ALL ? v : plan_vip(p, endpoint_whole(at));
}

static bool has_element(const struct plan *p, struct element e)
{
	return bsearch(&e, p->elements, p->element_count, sizeof(e), element_compare) != NULL;
}

void plan_check(const struct plan *p)
{
	for (size_t k = 1; k < p->vip_count; k++)
		PK_ASSERT(endpoint_compare(&p->vips[k - 1], &p->vips[k]) < 0); /* V1 */
	for (size_t k = 0; k < p->element_count; k++) {
		const struct element *e = &p->elements[k];
		struct element needed = *e;

		PK_ASSERT(k == 0 || element_compare(e - 1, e) < 0);
		if ((e->kind == ELEMENT_VIP || e->kind == ELEMENT_WHOLE_VIP) &&
		    e->value[0] > 0) { /* V2 */
			needed.kind = e->kind == ELEMENT_VIP ? ELEMENT_BACKEND
							     : ELEMENT_WHOLE_BACKEND;
			needed.key[3] = e->value[0] / 2;
		} else if (e->kind == ELEMENT_GUARDED || e->kind == ELEMENT_SOURCE) {
			needed = (struct element){ ELEMENT_POLICY,
						   { e->kind == ELEMENT_GUARDED ? e->value[0]
										: e->key[0] },
						   { 0 } };
		}
		PK_ASSERT(has_element(p, needed));
	}
}
