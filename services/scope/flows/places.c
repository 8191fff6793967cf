#include "flows/places.h"

#include "base/mem.h"

static void forget_binding(struct places *p, struct binding *b)
{
	PK_ASSERT(p->bindings);
	p->is_changed |= b->is_listener;
	HASH_DEL(p->bindings, b);
	flow_owner_drop(b->owner);
	free(b);
}

static void forget_namespace(struct places *p, struct place *n)
{
	PK_ASSERT(p->namespaces);
	p->is_changed = true;
	HASH_DEL(p->namespaces, n);
	flow_owner_drop(n->owner);
	free(n);
}

void places_release(struct places *p)
{
	struct binding *b, *next_binding;
	struct place *n, *next;

	HASH_ITER (hh, p->bindings, b, next_binding)
		forget_binding(p, b);
	HASH_ITER (hh, p->namespaces, n, next)
		forget_namespace(p, n);
}

struct place *places_find(const struct places *p, uint32_t netns)
{
	struct place *n;

	HASH_FIND(hh, p->namespaces, &netns, sizeof(netns), n);
	return n;
}

static struct binding *find_binding(const struct places *p, const struct binding_key *key)
{
	struct binding *b;

	HASH_FIND(hh, p->bindings, key, sizeof(*key), b);
	return b;
}

struct binding *places_binding(const struct places *p, uint32_t netns, enum flow_protocol protocol,
			       const struct flow_ip *address, uint16_t port)
{
	struct flow_ip choices[FLOW_BINDINGS];
	struct binding *closed = NULL;

	flow_ip_bindings(address, choices);

	for (size_t i = 0; i < PK_COUNT(choices); i++) {
		struct binding *b = find_binding(
			p, &(struct binding_key){ netns, protocol, port, choices[i] });

		if (b && b->closed_ms == 0)
			return b;
		if (b && (!closed || b->closed_ms > closed->closed_ms))
			closed = b;
	}
	return closed;
}

static void set_owner(struct places *p, struct binding *b, const struct flow_process *process)
{
	struct flow_owner *old = b->owner;

	b->owner = process ? flow_owner_get(p->owners, process) : NULL;
	p->is_changed |= b->is_listener && b->owner != old;
	flow_owner_drop(old);
}

static bool make_room(struct places *p)
{
	if (HASH_COUNT(p->bindings) < FLOW_LISTENERS_MAX)
		return true;
	for (struct binding *b = p->bindings; b; b = b->hh.next) {
		if (b->closed_ms != 0) {
			forget_binding(p, b);
			return true;
		}
	}
	return false;
}

bool places_bind(struct places *p, const struct socket_sample *s,
		 const struct flow_process *process, uint64_t survey)
{
	struct binding_key key = { s->netns, s->protocol, s->tuple.source_port, s->tuple.source };
	struct binding *b = find_binding(p, &key);
	bool is_dumped = s->source == SOCKET_FROM_DUMP;

	/* The dump is older than an event, or it has shown a socket that shares the port. */
	if (b && is_dumped && b->seen_in >= survey)
		return true;

	bool is_same = b && is_dumped && b->closed_ms == 0 &&
		       (b->inode == 0 || b->inode == s->inode);

	if (!b) {
		if (!make_room(p))
			return false;
		b = pk_alloc(sizeof(*b));
		b->key = key;
		HASH_ADD(hh, p->bindings, key, sizeof(key), b);
	}

	/* A UDP client's socket is unconnected too, but it has an ephemeral port and is soon gone. */
	bool is_listener = s->state == SOCKET_LISTENING && (s->protocol == FLOW_TCP || is_same ||
							    !flow_port_is_ephemeral(key.port));

	p->is_changed |= is_listener != b->is_listener || b->closed_ms != 0;
	b->is_listener = is_listener;
	b->cookie = s->cookie;
	b->inode = s->inode;
	b->uid = s->uid;
	b->seen_in = survey;
	b->closed_ms = 0;
	if (!is_same) {
		b->was_searched = false;
		set_owner(p, b, process);
	}
	return true;
}

void places_plan(const struct places *p, struct survey_plan *plan)
{
	for (const struct binding *b = p->bindings; b; b = b->hh.next)
		if (b->is_wanted && b->inode != 0)
			numbers_add(&plan->inodes, b->inode);
}

static void take_namespace(struct places *p, const struct namespace_finding *found, uint64_t survey)
{
	struct place *n = places_find(p, found->netns);

	if (!n) {
		n = pk_alloc(sizeof(*n));
		n->netns = found->netns;
		n->owner = flow_owner_get_container(p->owners, "");
		HASH_ADD(hh, p->namespaces, netns, sizeof(n->netns), n);
		p->is_changed = true;
	}
	n->seen_in = survey;
	if (found->has_connections)
		n->dumped_in = survey;
	if (found->member.pid != 0 && n->netns != p->host_netns) {
		struct flow_owner *member = flow_owner_get(p->owners, &found->member),
				  *old = n->owner;

		n->owner = flow_owner_get_container(p->owners, member->container);
		p->is_changed |= n->owner != old;
		flow_owner_drop(old);
		flow_owner_drop(member);
	}

	size_t bytes = found->network_count * sizeof(*n->networks);

	if (found->has_networks && (n->network_count != found->network_count ||
				    memcmp(n->networks, found->networks, bytes) != 0)) {
		memcpy(n->networks, found->networks, bytes);
		n->network_count = found->network_count;
		p->is_changed = true;
	}
}

void places_take_namespaces(struct places *p, const struct findings *found, uint64_t survey)
{
	struct place *n, *next;

	for (size_t i = 0; i < FINDINGS_COUNT(found->namespaces, struct namespace_finding); i++)
		take_namespace(p, FINDINGS_AT(found->namespaces, struct namespace_finding, i),
			       survey);
	HASH_ITER (hh, p->namespaces, n, next)
		if (n->seen_in != survey)
			forget_namespace(p, n);
}

/* A daemon's listener outlives the process that made it, and systemd makes listeners for others. */
static void review_owner(struct places *p, struct binding *b, const struct survey_plan *plan,
			 const struct findings *found)
{
	if (b->is_wanted && numbers_find(&plan->inodes, b->inode) >= 0) {
		const struct flow_process *holder = findings_holder(found, b->inode);

		if (holder)
			set_owner(p, b, holder);
		else if (b->owner && numbers_find(&found->pids, b->owner->process.pid) < 0)
			set_owner(p, b, NULL);
		b->is_wanted = false;
		b->was_searched = true;
	} else if (b->is_listener && b->inode != 0) {
		uint32_t pid = b->owner ? b->owner->process.pid : 0;

		b->is_wanted |= pid <= 1 ? !b->was_searched : numbers_find(&found->pids, pid) < 0;
	}
}

void places_take_rest(struct places *p, const struct survey_plan *plan,
		      const struct findings *found, uint64_t survey, int64_t now_ms)
{
	struct pk_buf dumped = PK_BUF_INIT;
	struct binding *b, *next;

	for (size_t i = 0; i < FINDINGS_COUNT(found->namespaces, struct namespace_finding); i++) {
		const struct namespace_finding *n = FINDINGS_AT(found->namespaces,
								struct namespace_finding, i);

		if (n->has_listeners)
			numbers_add(&dumped, n->netns);
	}
	numbers_sort(&dumped);
	HASH_ITER (hh, p->bindings, b, next) {
		bool is_gone = b->seen_in < survey && (numbers_find(&dumped, b->key.netns) >= 0 ||
						       !places_find(p, b->key.netns));

		if (is_gone && b->closed_ms == 0) {
			b->closed_ms = now_ms;
			b->is_wanted = false;
			p->is_changed |= b->is_listener;
		}
		if (b->closed_ms == 0)
			review_owner(p, b, plan, found);
		else if (b->key.protocol == FLOW_UDP ||
			 now_ms - b->closed_ms >= PLACES_CLOSED_KEPT_MS)
			forget_binding(p, b);
	}
	pk_buf_release(&dumped);
}

static Flowproto__Namespace *write_namespace(const struct place *n, struct pk_arena *arena)
{
	Flowproto__Namespace *m = flow_message_new(arena, &flowproto__namespace__descriptor);

	m->netns = n->netns;
	m->container = flow_message_bytes(arena, pk_bytes_str(n->owner->container));
	m->networks = pk_arena_alloc(arena, n->network_count * sizeof(*m->networks));
	for (const struct flow_network *one = n->networks; one < n->networks + n->network_count;
	     one++) {
		Flowproto__Network *network = flow_message_new(arena,
							       &flowproto__network__descriptor);

		network->address = flow_message_bytes(arena, flow_ip_bytes(&one->address));
		network->prefix_bits = one->prefix_bits -
				       (128 - (uint32_t)network->address.len * 8);
		m->networks[m->n_networks++] = network;
	}
	return m;
}

/* Returns NULL for a binding that is not reported. */
static Flowproto__Listener *write_listener(const struct places *p, const struct binding *b,
					   struct pk_arena *arena)
{
	if (!b->is_listener || !b->owner || !places_find(p, b->key.netns))
		return NULL;

	Flowproto__Listener *m = flow_message_new(arena, &flowproto__listener__descriptor);

	m->protocol = b->key.protocol;
	m->netns = b->key.netns;
	m->address = flow_message_bytes(arena, flow_ip_bytes(&b->key.address));
	m->port = b->key.port;
	m->owner = flow_message_owner(arena, b->owner->process.pid, b->owner->process.name,
				      b->owner->container);
	m->closed = b->closed_ms != 0;
	return m;
}

Flowproto__Sockets *places_write(const struct places *p, struct pk_arena *arena)
{
	Flowproto__Sockets *m = flow_message_new(arena, &flowproto__sockets__descriptor);

	m->namespaces = pk_arena_alloc(arena, HASH_COUNT(p->namespaces) * sizeof(*m->namespaces));
	m->listeners = pk_arena_alloc(arena, HASH_COUNT(p->bindings) * sizeof(*m->listeners));
	for (const struct place *n = p->namespaces; n; n = n->hh.next)
		m->namespaces[m->n_namespaces++] = write_namespace(n, arena);
	for (const struct binding *b = p->bindings; b; b = b->hh.next) {
		Flowproto__Listener *listener = write_listener(p, b, arena);

		if (listener)
			m->listeners[m->n_listeners++] = listener;
	}
	return m;
}

struct port {
	uint32_t pid;
	uint16_t protocol, number;
};

static int compare_ports(const void *a, const void *b)
{
	const struct port *x = a, *y = b;

	if (x->pid != y->pid)
		return x->pid < y->pid ? -1 : 1;
	return x->protocol != y->protocol ? x->protocol - y->protocol : x->number - y->number;
}

void places_each_listening(const struct places *p, flow_ports_f *each, void *owner)
{
	struct port *ports = pk_alloc((HASH_COUNT(p->bindings) + 1) * sizeof(*ports));
	struct pk_buf text = PK_BUF_INIT;
	size_t count = 0;

	for (const struct binding *b = p->bindings; b; b = b->hh.next)
		if (b->is_listener && b->closed_ms == 0 && b->owner)
			ports[count++] = (struct port){ b->owner->process.pid, b->key.protocol,
							b->key.port };
	qsort(ports, count, sizeof(*ports), compare_ports);
	for (const struct port *one = ports; one < ports + count; one++) {
		if (compare_ports(one, one + 1) != 0) /* a port may be bound on several addresses */
			pk_buf_printf(&text, "%s%u/%s", text.len > 0 ? ", " : "", one->number,
				      flow_protocol_name(one->protocol));
		if (one[1].pid != one->pid) { /* the array ends with a pid of 0 */
			each(owner, one->pid, pk_buf_str(&text));
			pk_buf_clear(&text);
		}
	}
	pk_buf_release(&text);
	free(ports);
}
