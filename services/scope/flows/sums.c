#include "flows/sums.h"

#include <uthash.h>

#include "base/mem.h"

#define SLICES        16
/* The figures of a busy flow are told no more often than this. A new flow or failure is told at once. */
#define TELL_EVERY_MS 500

struct key {
	uint64_t owner_id;
	uint32_t netns, protocol, role, unused;
	struct flow_route socket, wire;
};

struct slice {
	uint64_t sent, received; /* in two's complement, because a correction is negative */
	uint64_t rtt_sum_us;
	uint32_t rtt_count, closed, failed, retransmits;
};

struct figures {
	struct flow_counts window, total;
	uint32_t rtt_us, failure;
};

struct sum {
	struct key key;
	struct sums *all;
	struct flow_owner *owner;
	uint64_t id;
	size_t references;
	uint32_t open, hanging;
	enum flow_failure failure; /* of the latest failed connect */
	struct slice slices[SLICES];
	struct flow_counts total;
	uint64_t sent_owed,
		received_owed; /* corrections that the totals await, since those only grow */
	uint16_t ports[FLOW_CLIENT_PORTS_MAX];
	uint64_t ports_noted;
	bool is_told, is_changed;
	int64_t told_ms;
	struct figures told;
	UT_hash_handle hh;
};

struct sums {
	struct sum *flows;
	uint64_t last_id;
	int64_t slice_ms, now_ms;
	int64_t slice; /* the number of the one that is being filled */
	size_t references;
};

struct sums *sums_new(int64_t window_ms)
{
	struct sums *s = pk_alloc(sizeof(*s));

	s->slice_ms = (window_ms + SLICES - 2) / (SLICES - 1);
	PK_ASSERT(s->slice_ms > 0);
	return s;
}

static void forget(struct sums *s, struct sum *f)
{
	PK_ASSERT(s->flows);
	HASH_DEL(s->flows, f);
	flow_owner_drop(f->owner);
	free(f);
}

void sums_free(struct sums *s)
{
	struct sum *f, *next;

	HASH_ITER (hh, s->flows, f, next)
		forget(s, f);
	free(s);
}

void sums_advance(struct sums *s, int64_t now_ms)
{
	int64_t slice = now_ms / s->slice_ms;

	s->now_ms = now_ms;
	if (slice <= s->slice)
		return;
	for (struct sum *f = s->flows; f; f = f->hh.next) {
		for (int64_t i = slice; i > s->slice && i > slice - SLICES; i--)
			f->slices[i % SLICES] = (struct slice){ 0 };
		f->is_changed = true;
	}
	s->slice = slice;
}

static struct sum *find(const struct sums *s, const struct key *key)
{
	struct sum *f;

	HASH_FIND(hh, s->flows, key, sizeof(*key), f);
	return f;
}

struct sum *sum_get(struct sums *s, const struct sum_name *name)
{
	struct key key = { .owner_id = name->owner ? name->owner->id : 0,
			   .netns = name->netns,
			   .protocol = name->protocol,
			   .role = name->role,
			   .socket = name->socket,
			   .wire = name->wire };
	const struct flow_ip *client = name->role == FLOW_SERVER ? &key.wire.client
								 : &key.socket.client;
	struct sum *f = find(s, &key);

	if (!f && name->role != FLOW_CLIENT && sums_count(s) >= SUMS_FOLD_FROM &&
	    !flow_ip_is_private(client)) {
		key.socket.client = key.wire.client = (struct flow_ip){ 0 };
		f = find(s, &key);
	}
	if (!f && sums_count(s) >= FLOWS_MAX)
		return NULL;
	if (!f) {
		f = pk_alloc(sizeof(*f));
		f->key = key;
		f->all = s;
		f->owner = name->owner ? flow_owner_hold(name->owner) : NULL;
		f->id = ++s->last_id;
		HASH_ADD(hh, s->flows, key, sizeof(key), f);
	}
	f->references++;
	s->references++;
	return f;
}

/* Returns the slice that is being filled, and marks the flow as changed. */
static struct slice *change(struct sum *f)
{
	f->is_changed = true;
	return &f->slices[f->all->slice % SLICES];
}

void sum_drop(struct sum *f)
{
	PK_ASSERT(f->references > 0);
	f->references--;
	f->all->references--;
	f->is_changed = true;
}

void sum_open(struct sum *f)
{
	f->is_changed = true;
	f->open++;
	f->total.connections++;
}

void sum_close(struct sum *f, bool is_stale)
{
	PK_ASSERT(f->open > 0);
	f->open--;
	change(f)->closed += !is_stale;
}

void sum_note_client_port(struct sum *f, uint16_t port)
{
	f->ports[f->ports_noted++ % FLOW_CLIENT_PORTS_MAX] = port;
}

void sum_set_hanging(struct sum *f, bool is_hanging)
{
	PK_ASSERT(is_hanging || f->hanging > 0);
	f->is_changed = true;
	f->hanging += is_hanging ? 1 : -1;
	f->total.failed += is_hanging;
	if (is_hanging)
		f->failure = FLOW_TIMEOUT;
}

void sum_fail(struct sum *f, enum flow_failure cause, bool was_hanging)
{
	change(f)->failed++;
	f->total.failed += !was_hanging;
	f->failure = cause;
}

static void add_to_total(uint64_t *total, uint64_t *owed, int64_t bytes)
{
	*owed += (uint64_t)bytes;
	if ((int64_t)*owed > 0) {
		*total += *owed;
		*owed = 0;
	}
}

void sum_add(struct sum *f, int64_t sent, int64_t received, uint32_t retransmits, uint32_t rtt_us)
{
	struct slice *slice = change(f);

	slice->sent += (uint64_t)sent;
	slice->received += (uint64_t)received;
	slice->retransmits += retransmits;
	slice->rtt_sum_us += rtt_us;
	slice->rtt_count += rtt_us > 0;
	add_to_total(&f->total.bytes_sent, &f->sent_owed, sent);
	add_to_total(&f->total.bytes_received, &f->received_owed, received);
	f->total.retransmits += retransmits;
}

static struct figures figures_of(const struct sum *f)
{
	struct figures out = { .window = { .connections = f->open, .failed = f->hanging },
			       .total = f->total };
	uint64_t sent = 0, received = 0, rtt_sum_us = 0, rtt_count = 0;

	for (const struct slice *one = f->slices; one < f->slices + SLICES; one++) {
		out.window.connections += one->closed;
		out.window.failed += one->failed;
		out.window.retransmits += one->retransmits;
		sent += one->sent;
		received += one->received;
		rtt_sum_us += one->rtt_sum_us;
		rtt_count += one->rtt_count;
	}
	out.window.bytes_sent = (int64_t)sent > 0 ? sent : 0;
	out.window.bytes_received = (int64_t)received > 0 ? received : 0;
	out.rtt_us = rtt_count > 0 ? (uint32_t)(rtt_sum_us / rtt_count) : 0;
	out.failure = out.window.failed > 0 ? f->failure : FLOW_NO_FAILURE;
	return out;
}

static void write_flow(const struct sum *f, struct pk_arena *arena, Flowproto__Update *out)
{
	Flowproto__Flow *m = flow_message_new(arena, &flowproto__flow__descriptor);

	m->id = f->id;
	m->protocol = f->key.protocol;
	m->role = f->key.role;
	m->netns = f->key.netns;
	if (f->owner)
		m->owner = flow_message_owner(arena, f->owner->process.pid, f->owner->process.name,
					      f->owner->container);
	m->socket = flow_message_route(arena, &f->key.socket);
	if (memcmp(&f->key.socket, &f->key.wire, sizeof(f->key.wire)) != 0)
		m->wire = flow_message_route(arena, &f->key.wire);
	out->flows[out->n_flows++] = m;
}

static void write_figures(const struct sum *f, struct pk_arena *arena, Flowproto__Update *out)
{
	Flowproto__Figures *m = flow_message_new(arena, &flowproto__figures__descriptor);

	m->id = f->id;
	m->window = flow_message_counts(arena, &f->told.window);
	m->total = flow_message_counts(arena, &f->told.total);
	m->rtt_us = f->told.rtt_us;
	m->failure = f->told.failure;
	m->n_client_ports = f->ports_noted < FLOW_CLIENT_PORTS_MAX ? f->ports_noted
								   : FLOW_CLIENT_PORTS_MAX;
	m->client_ports = pk_arena_alloc(arena, m->n_client_ports * sizeof(*m->client_ports));
	for (size_t i = 0; i < m->n_client_ports; i++)
		m->client_ports[i] = f->ports[i];
	out->figures[out->n_figures++] = m;
}

static void reserve(size_t count, struct pk_arena *arena, Flowproto__Update *out)
{
	out->flows = pk_arena_alloc(arena, count * sizeof(*out->flows));
	out->figures = pk_arena_alloc(arena, count * sizeof(*out->figures));
	out->ended = pk_arena_alloc(arena, count * sizeof(*out->ended));
}

static void write_change(struct sums *s, struct sum *f, struct pk_arena *arena,
			 Flowproto__Update *out)
{
	struct figures now = figures_of(f);
	static const struct flow_counts nothing;

	if (memcmp(&now.window, &nothing, sizeof(nothing)) == 0 && f->references == 0) {
		if (f->is_told)
			out->ended[out->n_ended++] = f->id;
		forget(s, f);
		return;
	}
	if (f->is_told && now.failure == f->told.failure && s->now_ms - f->told_ms < TELL_EVERY_MS)
		return;
	f->is_changed = false;
	if (memcmp(&now, &f->told, sizeof(now)) == 0)
		return;
	if (!f->is_told)
		write_flow(f, arena, out);
	f->is_told = true;
	f->told = now;
	f->told_ms = s->now_ms;
	write_figures(f, arena, out);
}

void sums_write_changes(struct sums *s, struct pk_arena *arena, Flowproto__Update *out)
{
	struct sum *f, *next;
	size_t changed = 0;

	for (f = s->flows; f; f = f->hh.next)
		changed += f->is_changed;
	if (changed == 0)
		return;
	reserve(changed, arena, out);
	HASH_ITER (hh, s->flows, f, next)
		if (f->is_changed)
			write_change(s, f, arena, out);
}

void sums_write_whole(const struct sums *s, struct pk_arena *arena, Flowproto__Update *out)
{
	reserve(sums_count(s), arena, out);
	for (const struct sum *f = s->flows; f; f = f->hh.next) {
		if (f->is_told) {
			write_flow(f, arena, out);
			write_figures(f, arena, out);
		}
	}
}

size_t sums_count(const struct sums *s)
{
	return HASH_COUNT(s->flows);
}

size_t sums_references(const struct sums *s)
{
	return s->references;
}
