#include "flows/translations.h"

#include <sys/queue.h>
#include <uthash.h>

#include "base/mem.h"

#define UNCLAIMED_MS 400
/* A TCP connection needs its translation once, when the next dump finds it at the latest. Conntrack
 * keeps a UDP entry for up to 180 s without traffic, and does not announce it again when traffic resumes. */
static const int64_t kept_ms[] = { [FLOW_TCP] = 12000, [FLOW_UDP] = 200000 };

struct key {
	uint32_t netns, protocol;
	struct flow_tuple tuple;
};

struct entry {
	struct translation translation;
	struct key before, after;
	int64_t added_ms, used_ms;
	bool is_claimed, is_fresh;
	UT_hash_handle by_before, by_after;
	TAILQ_ENTRY(entry) by_age, fresh;
};

TAILQ_HEAD(entries, entry);

struct translations {
	uint32_t host_netns;
	struct entry *by_before, *by_after;
	struct entries by_age[2]; /* for each protocol, the least recently used first */
	struct entries fresh;     /* not yet judged as forwarded or not */
};

struct translations *translations_new(uint32_t host_netns)
{
	struct translations *t = pk_alloc(sizeof(*t));

	t->host_netns = host_netns;
	TAILQ_INIT(&t->by_age[FLOW_TCP]);
	TAILQ_INIT(&t->by_age[FLOW_UDP]);
	TAILQ_INIT(&t->fresh);
	return t;
}

static void forget(struct translations *t, struct entry *e)
{
	PK_ASSERT(t->by_before && t->by_after);
	HASH_DELETE(by_before, t->by_before, e);
	HASH_DELETE(by_after, t->by_after, e);
	TAILQ_REMOVE(&t->by_age[e->translation.protocol], e, by_age);
	if (e->is_fresh)
		TAILQ_REMOVE(&t->fresh, e, fresh);
	free(e);
}

void translations_free(struct translations *t)
{
	struct entry *e, *next;

	HASH_ITER (by_before, t->by_before, e, next)
		forget(t, e);
	free(t);
}

static struct entry *find_before(const struct translations *t, const struct key *key)
{
	struct entry *e;

	HASH_FIND(by_before, t->by_before, key, sizeof(*key), e);
	return e;
}

static struct entry *find_after(const struct translations *t, const struct key *key)
{
	struct entry *e;

	HASH_FIND(by_after, t->by_after, key, sizeof(*key), e);
	return e;
}

/* Returns false if the entry that gave way was still waiting for its connection. */
static bool make_room(struct translations *t)
{
	struct entry *tcp = TAILQ_FIRST(&t->by_age[FLOW_TCP]),
		     *udp = TAILQ_FIRST(&t->by_age[FLOW_UDP]);
	struct entry *oldest = !udp || (tcp && tcp->used_ms < udp->used_ms) ? tcp : udp;

	PK_ASSERT(oldest);

	bool was_done = oldest->is_claimed || !oldest->is_fresh;

	forget(t, oldest);
	return was_done;
}

bool translations_add(struct translations *t, const struct translation *one, int64_t now_ms)
{
	struct entry *e = pk_alloc(sizeof(*e)), *old;

	*e = (struct entry){ .translation = *one,
			     .before = { one->netns, one->protocol, one->before },
			     .after = { one->netns, one->protocol, one->after },
			     .added_ms = now_ms,
			     .used_ms = now_ms,
			     .is_fresh = true };
	if ((old = find_before(t, &e->before)))
		forget(t, old);
	if ((old = find_after(t, &e->after)))
		forget(t, old);

	bool lost_nothing = HASH_CNT(by_before, t->by_before) < TRANSLATIONS_MAX || make_room(t);

	HASH_ADD(by_before, t->by_before, before, sizeof(e->before), e);
	HASH_ADD(by_after, t->by_after, after, sizeof(e->after), e);
	TAILQ_INSERT_TAIL(&t->by_age[one->protocol], e, by_age);
	TAILQ_INSERT_TAIL(&t->fresh, e, fresh);
	return lost_nothing;
}

/* Follows a tuple through its own namespace and then through the host's, with or against its direction. */
static struct flow_tuple follow(struct translations *t, struct key key, bool is_outbound,
				int64_t now_ms)
{
	for (;;) {
		struct entry *e = is_outbound ? find_before(t, &key) : find_after(t, &key);

		if (e) {
			key.tuple = is_outbound ? e->translation.after : e->translation.before;
			e->is_claimed = true;
			e->used_ms = now_ms;
			TAILQ_REMOVE(&t->by_age[key.protocol], e, by_age);
			TAILQ_INSERT_TAIL(&t->by_age[key.protocol], e, by_age);
		}
		if (key.netns == t->host_netns || flow_ip_is_loopback(&key.tuple.destination))
			return key.tuple;
		key.netns = t->host_netns;
	}
}

struct flow_tuple translations_outbound(struct translations *t, uint32_t netns,
					enum flow_protocol protocol,
					const struct flow_tuple *socket, int64_t now_ms)
{
	return follow(t, (struct key){ netns, protocol, *socket }, true, now_ms);
}

struct flow_tuple translations_inbound(struct translations *t, uint32_t netns,
				       enum flow_protocol protocol, const struct flow_tuple *socket,
				       int64_t now_ms)
{
	return follow(t, (struct key){ netns, protocol, *socket }, false, now_ms);
}

const struct translation *translations_from(const struct translations *t, uint32_t netns,
					    enum flow_protocol protocol,
					    const struct flow_tuple *before)
{
	const struct entry *e = find_before(t, &(struct key){ netns, protocol, *before });

	return e ? &e->translation : NULL;
}

const struct translation *translations_to(const struct translations *t, uint32_t netns,
					  enum flow_protocol protocol,
					  const struct flow_tuple *after)
{
	const struct entry *e = find_after(t, &(struct key){ netns, protocol, *after });

	return e ? &e->translation : NULL;
}

static bool changes_destination(const struct translation *one)
{
	return one->before.destination_port != one->after.destination_port ||
	       !flow_ip_eq(&one->before.destination, &one->after.destination);
}

void translations_step(struct translations *t, int64_t now_ms, translation_f *forwarded,
		       void *owner)
{
	struct entry *e, *next;

	while ((e = TAILQ_FIRST(&t->fresh)) && now_ms - e->added_ms >= UNCLAIMED_MS) {
		TAILQ_REMOVE(&t->fresh, e, fresh);
		e->is_fresh = false;
		if (!e->is_claimed && e->translation.netns == t->host_netns &&
		    changes_destination(&e->translation))
			forwarded(owner, &e->translation);
	}
	for (size_t protocol = 0; protocol < PK_COUNT(kept_ms); protocol++) {
		for (e = TAILQ_FIRST(&t->by_age[protocol]);
		     e && now_ms - e->used_ms >= kept_ms[protocol]; e = next) {
			next = TAILQ_NEXT(e, by_age);
			forget(t, e);
		}
	}
}
