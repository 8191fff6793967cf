#include "flows/tracker_impl.h"

#include "base/mem.h"

/* A dump may skip a socket while the kernel's table changes, so one miss proves nothing. */
#define MISSES_MAX           2
/* A socket that was reset leaves the dumps at once, but is destroyed only when its process closes it. */
#define DESTROY_WAIT_SURVEYS 600
#define SHARED_MS            60000

struct tracker *tracker_new(const struct tracker_config *config)
{
	struct tracker *t = pk_alloc(sizeof(*t));

	t->config = *config;
	t->owners = flow_owners_new(config->container_of, config->owner);
	t->places = (struct places){ .owners = t->owners, .host_netns = config->host_netns };
	t->translations = translations_new(config->host_netns);
	t->sums = sums_new(config->window_ms);
	TAILQ_INIT(&t->pending);
	return t;
}

static void unindex(struct tracker *t, struct connection *c)
{
	if (!c->is_indexed)
		return;
	PK_ASSERT(t->connections);
	HASH_DEL(t->connections, c);
	c->is_indexed = false;
}

static void unqueue(struct tracker *t, struct connection *c)
{
	if (c->is_pending)
		TAILQ_REMOVE(&t->pending, c, pending);
	c->is_pending = false;
}

static void forget(struct tracker *t, struct connection *c, bool is_stale)
{
	unindex(t, c);
	unqueue(t, c);
	if (c->is_counted)
		sum_close(c->flow, is_stale);
	if (c->flow)
		sum_drop(c->flow);
	flow_owner_drop(c->owner);
	t->connection_count--;
	free(c);
}

static void forget_tombstones(struct tracker *t, uint64_t up_to_survey)
{
	struct tombstone *stone, *next;

	HASH_ITER (hh, t->tombstones, stone, next) {
		if (stone->until_survey <= up_to_survey) {
			PK_ASSERT(t->tombstones);
			HASH_DEL(t->tombstones, stone);
			free(stone);
		}
	}
}

void tracker_free(struct tracker *t)
{
	struct connection *c, *next;

	for (c = TAILQ_FIRST(&t->pending); c; c = next) {
		next = TAILQ_NEXT(c, pending);
		forget(t, c, false);
	}
	HASH_ITER (hh, t->connections, c, next)
		forget(t, c, false);
	forget_tombstones(t, UINT64_MAX);
	sums_free(t->sums);
	translations_free(t->translations);
	places_release(&t->places);
	flow_owners_free(t->owners);
	free(t);
}

void tracker_set_time(struct tracker *t, int64_t now_ms)
{
	t->now_ms = now_ms;
	sums_advance(t->sums, now_ms);
}

/* ---- samples ------------------------------------------------------------------------------ */

static struct connection_key key_of(const struct socket_sample *s)
{
	if (s->protocol == FLOW_UDP && s->source == SOCKET_FROM_BPF)
		return (struct connection_key){ s->cookie, s->tuple.destination,
						s->tuple.destination_port };
	return (struct connection_key){ .cookie = s->cookie };
}

static struct connection *find(const struct tracker *t, const struct socket_sample *s)
{
	struct connection_key key = key_of(s);
	struct connection *c;

	HASH_FIND(hh, t->connections, &key, sizeof(key), c);
	return c;
}

static bool is_buried(const struct tracker *t, uint64_t cookie)
{
	struct tombstone *stone;

	HASH_FIND(hh, t->tombstones, &cookie, sizeof(cookie), stone);
	return stone != NULL;
}

static void bury(struct tracker *t, uint64_t cookie, uint64_t until_survey)
{
	if (until_survey <= t->surveys_done || is_buried(t, cookie) ||
	    HASH_COUNT(t->tombstones) >= TRACKER_CONNECTIONS_MAX)
		return;

	struct tombstone *stone = pk_alloc(sizeof(*stone));

	stone->cookie = cookie;
	stone->until_survey = until_survey;
	HASH_ADD(hh, t->tombstones, cookie, sizeof(cookie), stone);
}

/* Returns NULL if the table is full. */
static struct connection *begin(struct tracker *t, const struct socket_sample *s)
{
	if (t->connection_count >= TRACKER_CONNECTIONS_MAX) {
		t->lost++;
		return NULL;
	}

	struct connection *c = pk_alloc(sizeof(*c));

	c->key = key_of(s);
	c->latest = *s;
	c->began_ms = c->active_ms = t->now_ms;
	c->began_in = c->seen_in = t->surveys_begun;
	c->is_indexed = c->is_pending = true;
	HASH_ADD(hh, t->connections, key, sizeof(c->key), c);
	TAILQ_INSERT_TAIL(&t->pending, c, pending);
	t->connection_count++;
	return c;
}

/* Acts on a change of c->latest. The connection may be freed. */
static void advance(struct tracker *t, struct connection *c)
{
	uint8_t state = c->latest.state;

	c->has_opened |= state == SOCKET_OPEN || state == SOCKET_CLOSING || state == SOCKET_CLOSED;
	if (!c->is_pending)
		connection_account(c);
	if (!connection_has_ended(c))
		return;
	unindex(t, c);
	if (!c->is_pending)
		forget(t, c, false);
}

/* A later sample brings state and figures. Its addresses may be missing, and its side may be a guess. */
static void merge(struct connection *c, const struct socket_sample *s)
{
	struct socket_sample old = c->latest;

	c->latest = *s;
	c->latest.netns = old.netns;
	c->latest.inode = s->inode ? s->inode : old.inode;
	if (old.state != SOCKET_ATTEMPTING || s->tuple.destination_port == 0)
		c->latest.tuple = old.tuple;
	if (old.side != SOCKET_SIDE_UNKNOWN) {
		c->latest.side = old.side;
		c->latest.side_is_guess = old.side_is_guess;
	}
	if (old.state == SOCKET_ATTEMPTING && s->state == SOCKET_CLOSED) {
		c->latest.state = SOCKET_FAILED;
		c->latest.failure = FLOW_UNREACHABLE;
	}
	if (c->has_opened &&
	    s->state == SOCKET_FAILED) { /* connect() to AF_UNSPEC wipes the counters */
		c->latest = old;
		c->latest.state = SOCKET_CLOSED;
	}
}

/* Returns true if an event about an unknown socket is the first news of a connection. */
static bool begins_connection(const struct tracker *t, const struct socket_sample *s,
			      const struct flow_process *process)
{
	/* A socket without a port was disconnected, which wipes its counters. That follows a refusal, but also a
	 * successful check by HAProxy. */
	if (s->source == SOCKET_FROM_DESTROY)
		return s->tuple.destination_port != 0 && !is_buried(t, s->cookie);
	if (s->protocol == FLOW_UDP || s->state == SOCKET_ATTEMPTING)
		return true;
	if (s->state == SOCKET_CONNECTING)
		return process && process->pid != 0;
	return s->state == SOCKET_OPEN && s->side == SOCKET_SIDE_SERVER;
}

void tracker_take_event(struct tracker *t, const struct socket_sample *s,
			const struct flow_process *process)
{
	if (s->state == SOCKET_LISTENING) {
		if (process && process->pid != 0)
			t->lost += !places_bind(&t->places, s, process, t->surveys_begun);
		return;
	}

	struct connection *c = find(t, s);
	bool is_repeated = s->state == SOCKET_ATTEMPTING ||
			   (s->protocol == FLOW_UDP && s->state == SOCKET_OPEN);

	if (c && !is_repeated)
		merge(c, s);
	else if (!c && begins_connection(t, s, process))
		c = begin(t, s);
	if (s->state == SOCKET_CLOSED || s->state == SOCKET_FAILED)
		bury(t, s->cookie, t->surveys_begun);
	if (!c)
		return;
	if (process && process->pid != 0 && !c->owner && c->is_pending)
		c->owner = flow_owner_get(t->owners, process);
	c->seen_in = t->surveys_begun;
	advance(t, c);
}

bool tracker_take_conversation(struct tracker *t, const struct socket_sample *s)
{
	struct connection *c = find(t, s);

	if (!c)
		c = begin(t, s);
	else if (s->datagrams == c->latest.datagrams) {
		if (c->is_pending || t->now_ms - c->active_ms < t->config.window_ms)
			return true;
		forget(t, c, true);
		return false;
	}
	if (!c)
		return false;
	merge(c, s);
	c->active_ms = t->now_ms;
	if (!c->is_pending)
		connection_keep_translations(t, c);
	advance(t, c);
	return true;
}

void tracker_take_translation(struct tracker *t, const struct translation *one)
{
	t->lost += !translations_add(t->translations, one, t->now_ms);
}

/* ---- surveys ------------------------------------------------------------------------------ */

static bool is_in_dumps(const struct connection *c)
{
	return c->key.peer_port == 0 && c->latest.state != SOCKET_ATTEMPTING;
}

bool tracker_needs_survey(const struct tracker *t)
{
	return t->needs_survey;
}

void tracker_plan_survey(struct tracker *t, struct survey_plan *plan)
{
	uint32_t last_netns = 0;

	PK_ASSERT(t->surveys_begun == t->surveys_done);
	t->surveys_begun++;
	t->needs_survey = false;
	for (const struct connection *c = t->connections; c; c = c->hh.next) {
		if (is_in_dumps(c) && c->latest.netns != last_netns)
			numbers_add(&plan->busy, last_netns = c->latest.netns);
		if (c->is_wanted)
			numbers_add(&plan->inodes, c->latest.inode);
	}
	places_plan(&t->places, plan);
	numbers_sort(&plan->busy);
	numbers_sort(&plan->inodes);
}

/* Returns true if events have told more about the connection than a dump that began before them. */
static bool is_ahead_of(const struct connection *c, const struct socket_sample *s)
{
	return s->state < c->latest.state;
}

static void take_dumped(struct tracker *t, const struct socket_sample *s)
{
	if (s->state == SOCKET_LISTENING || (s->protocol == FLOW_UDP && t->config.has_bpf)) {
		t->lost += !places_bind(&t->places, s, NULL, t->surveys_begun);
		return;
	}

	struct connection *c = find(t, s);

	if (is_buried(t, s->cookie) || (c && is_ahead_of(c, s)))
		return;
	if (c) {
		merge(c, s);
	} else if ((s->inode != 0 || s->state == SOCKET_OPEN) && (c = begin(t, s))) {
		if (t->surveys_done == 0) { /* its earlier traffic lies before the window */
			c->sent = s->sent;
			c->received = s->received;
			c->retransmits = s->retransmits;
			c->latest.sent_limit = UINT64_MAX;
		}
	} else {
		return;
	}
	c->seen_in = t->surveys_begun;
	advance(t, c);
}

/* Notes that no process of the probe's PID namespace holds a socket that the probe would have found. */
static void note_stranger(struct tracker *t, uint32_t netns, uint32_t uid)
{
	struct place *place = places_find(&t->places, netns);

	if (place && tracker_suspects_stranger(t, uid))
		place->shared_until_ms = t->now_ms + SHARED_MS;
}

static void review(struct tracker *t, struct connection *c, const struct survey_plan *plan,
		   const struct findings *found)
{
	if (c->is_wanted && numbers_find(&plan->inodes, c->latest.inode) >= 0) {
		const struct flow_process *holder = findings_holder(found, c->latest.inode);

		if (holder && !c->owner)
			c->owner = flow_owner_get(t->owners, holder);
		c->is_wanted = false;
		c->was_searched = true;
	} else if (c->was_searched && !c->owner && c->seen_in == t->surveys_begun &&
		   c->latest.state == SOCKET_OPEN) {
		note_stranger(t, c->latest.netns, c->latest.uid);
	}
	if (!is_in_dumps(c))
		return;

	const struct place *place = places_find(&t->places, c->latest.netns);

	if (c->seen_in == t->surveys_begun)
		c->misses = 0;
	else if (place ? place->dumped_in == t->surveys_begun : plan->is_regular)
		c->misses++;
	if (c->misses < MISSES_MAX)
		return;
	bury(t, c->key.cookie, t->surveys_begun + (t->config.has_bpf ? 0 : DESTROY_WAIT_SURVEYS));
	c->latest.state = c->has_opened ? SOCKET_CLOSED : SOCKET_FAILED;
	c->latest.failure = FLOW_TIMEOUT;
	advance(t, c);
}

void tracker_take_findings(struct tracker *t, const struct survey_plan *plan,
			   const struct findings *found)
{
	struct connection *c, *next;

	PK_ASSERT(t->surveys_begun == t->surveys_done + 1);
	places_take_namespaces(&t->places, found, t->surveys_begun);
	for (size_t i = 0; i < FINDINGS_COUNT(found->translations, struct translation); i++)
		pk_ignore(translations_add(t->translations,
					   FINDINGS_AT(found->translations, struct translation, i),
					   t->now_ms),
			  "a dump mostly holds connections that have ended");
	for (size_t i = 0; i < FINDINGS_COUNT(found->sockets, struct socket_sample); i++)
		take_dumped(t, FINDINGS_AT(found->sockets, struct socket_sample, i));
	places_take_rest(&t->places, plan, found, t->surveys_begun, t->now_ms);
	for (const struct binding *b = t->places.bindings; b; b = b->hh.next) {
		t->needs_survey |= b->is_wanted && b->inode != 0;
		if (b->was_searched && !b->owner && b->key.protocol == FLOW_TCP &&
		    b->seen_in == t->surveys_begun && numbers_find(&plan->inodes, b->inode) < 0)
			note_stranger(t, b->key.netns, b->uid);
	}
	HASH_ITER (hh, t->connections, c, next)
		review(t, c, plan, found);
	t->surveys_done++;
	forget_tombstones(t, t->surveys_done);
}

/* ---- steps -------------------------------------------------------------------------------- */

static void count_forwarded(void *owner, const struct translation *one)
{
	struct tracker *t = owner;
	struct sum *f = sum_get(t->sums,
				&(struct sum_name){ .protocol = one->protocol,
						    .role = FLOW_FORWARDER,
						    .netns = one->netns,
						    .socket = flow_tuple_route(&one->before),
						    .wire = flow_tuple_route(&one->after) });

	if (!f) {
		t->lost++;
		return;
	}
	sum_open(f);
	sum_note_client_port(f, one->before.source_port);
	sum_close(f, false);
	sum_drop(f);
}

static void append(const Flowproto__Update *update, struct pk_buf *out)
{
	size_t bytes = flowproto__update__get_packed_size(update);

	if (bytes > 0)
		flowproto__update__pack(update, pk_buf_grow(out, bytes));
}

void tracker_step(struct tracker *t, struct pk_buf *update)
{
	Flowproto__Update message = FLOWPROTO__UPDATE__INIT;
	struct pk_arena arena = { 0 };

	for (struct connection *c = TAILQ_FIRST(&t->pending), *next; c; c = next) {
		next = TAILQ_NEXT(c, pending);
		if (connection_settle(t, c)) {
			unqueue(t, c);
			advance(t, c);
		}
	}
	translations_step(t->translations, t->now_ms, count_forwarded, t);
	sums_write_changes(t->sums, &arena, &message);
	if (t->places.is_changed)
		message.sockets = places_write(&t->places, &arena);
	t->places.is_changed = false;
	append(&message, update);
	pk_arena_release(&arena);
}

bool tracker_has_pending(const struct tracker *t)
{
	return !TAILQ_EMPTY(&t->pending);
}

void tracker_write_whole(const struct tracker *t, struct pk_buf *update)
{
	Flowproto__Update message = FLOWPROTO__UPDATE__INIT;
	struct pk_arena arena = { 0 };

	message.whole = true;
	sums_write_whole(t->sums, &arena, &message);
	message.sockets = places_write(&t->places, &arena);
	append(&message, update);
	pk_arena_release(&arena);
}

void tracker_each_listening(const struct tracker *t, flow_ports_f *each, void *owner)
{
	places_each_listening(&t->places, each, owner);
}

uint64_t tracker_lost(const struct tracker *t)
{
	return t->lost;
}

size_t tracker_size(const struct tracker *t)
{
	return t->connection_count + sums_count(t->sums) + HASH_COUNT(t->tombstones);
}

void tracker_check(const struct tracker *t)
{
	const struct connection *c;
	size_t count = 0, settled = 0;

	for (c = t->connections; c; c = c->hh.next) {
		PK_ASSERT(c->is_indexed && !connection_has_ended(c));
		PK_ASSERT(c->flow || (!c->is_counted && !c->is_hanging));
		count += !c->is_pending;
		settled += c->flow != NULL;
	}
	TAILQ_FOREACH (c, &t->pending, pending) {
		PK_ASSERT(c->is_pending && !c->flow);
		PK_ASSERT(c->is_indexed || connection_has_ended(c));
		count++;
	}
	PK_ASSERT(count == t->connection_count && count <= TRACKER_CONNECTIONS_MAX);
	PK_ASSERT(settled == sums_references(t->sums) && sums_count(t->sums) <= FLOWS_MAX);
}
