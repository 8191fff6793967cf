/*
 * tests/master/standby.h - a core that follows a table late and in any order, as a standby master does.
 * When it takes over it must hold what a core holds that has read the table just then.
 */
#ifndef PK_TESTS_MASTER_STANDBY_H
#define PK_TESTS_MASTER_STANDBY_H

#include "base/rng.h"
#include "master/eviction/eviction.h"
#include "tests/master/table.h"

struct standby {
	struct rows pending, seen; /* what it writes; the names and serials that it has read */
	struct master *m;
	struct pk_rng rng;
};

static inline void standby_note(void *owner, int level, const char *event, const char *text)
{
	(void)owner, (void)level, (void)event, (void)text;
}

static inline void standby_init(struct standby *s, uint64_t seed)
{
	const struct master_config cfg = { .id = "s",
					   .pid = "master@10.0.0.98:1",
					   .hostname = "s" };

	TAILQ_INIT(&s->pending);
	TAILQ_INIT(&s->seen);
	pk_rng_seed(&s->rng, seed);
	s->m = master_new(&cfg, &(struct master_owner){ .owner = s,
							.remove = pending_remove,
							.put = pending_put,
							.note = standby_note });
}

static inline void standby_release(struct standby *s)
{
	master_free(s->m);
	rows_clear(&s->pending);
	rows_clear(&s->seen);
}

/* Reads each change with a chance of one in `one_in`. */
static inline void standby_follow(struct standby *s, const struct rows *table, uint64_t one_in)
{
	for (const struct row *r = TAILQ_FIRST(table); r != NULL; r = TAILQ_NEXT(r, next)) {
		if (pk_rng_below(&s->rng, one_in) != 0)
			continue;
		struct row *seen = rows_find(&s->seen, r->name);
		if (seen != NULL && seen->serial == r->serial)
			continue;
		(seen != NULL ? seen : rows_add(&s->seen, r->name))->serial = r->serial;
		int rc = master_recover(s->m, pk_bytes_str(r->name), pk_buf_bytes(&r->value), NULL);
		PK_ASSERT(rc == 0);
	}
	for (struct row *r = TAILQ_FIRST(&s->seen), *next; r != NULL; r = next) {
		next = TAILQ_NEXT(r, next);
		if (pk_rng_below(&s->rng, one_in) != 0 || rows_find(table, r->name) != NULL)
			continue;
		bool forgotten = master_forget(s->m, pk_bytes_str(r->name));
		PK_ASSERT(forgotten);
		TAILQ_REMOVE(&s->seen, r, next);
		row_free(r);
	}
}

/* Blind to the order of the bytes: that of resources follows the order in which they became known. */
static inline uint64_t digest_of(struct pk_bytes b)
{
	uint64_t sum = 1;

	for (size_t i = 0; i < b.len; i++)
		sum += (b.data[i] + 1ull) * (b.data[i] + 77ull) * (b.data[i] + 1009ull);
	return sum * sum;
}

static inline uint64_t message_digest(const void *message)
{
	struct pk_buf b = PK_BUF_INIT;

	if (message != NULL)
		message_encode(message, &b);
	uint64_t sum = digest_of(pk_buf_bytes(&b));
	pk_buf_release(&b);
	return sum;
}

/* Takes the lead, and sums up all that can be seen of the core, and the records that it removes. */
static inline uint64_t standby_lead(struct standby *s, const struct rows *table)
{
	struct pk_arena a = { 0 };
	uint64_t sum = 0;

	standby_follow(s, table, 1);
	master_lead(s->m);
	master_check(s->m);
	for (const struct agent *g = s->m->agents; g != NULL; g = g->hh.next)
		sum += message_digest(agent_describe(g, &a)) * (g->state + 1) + g->unconfirmed +
		       2 * (g->machine != NULL);
	for (const struct framework *f = s->m->frameworks; f != NULL; f = f->hh.next) {
		sum += message_digest(framework_describe(f, &a)) + f->removed;
		for (const struct task *t = f->tasks; t != NULL; t = t->hh.next)
			sum += message_digest(task_describe(t, &a)) + t->launch.len + t->kill.len +
			       (t->eviction != NULL);
		for (const struct executor *x = TAILQ_FIRST(&f->executors); x != NULL;
		     x = TAILQ_NEXT(x, of_framework))
			sum += digest_of(pk_buf_bytes(&x->info));
		for (const struct operation *op = f->operations; op != NULL; op = op->hh.next)
			sum += digest_of(pk_buf_bytes(&op->info));
	}
	for (const struct role *r = s->m->roles; r != NULL; r = r->hh.next)
		sum += message_digest(r->quota) + r->has_priority + 2 * (uint64_t)r->priority +
		       (uint64_t)(r->weight < 1e9 ? 1000 * r->weight : 1);
	for (const struct place *p = TAILQ_FIRST(&s->m->evictions->places); p != NULL;
	     p = TAILQ_NEXT(p, of_master))
		sum += digest_of(pk_bytes_str(p->text)) + p->victim_count;
	sum += message_digest(maintenance_describe(s->m, &a)) + s->m->completed_count;
	for (const struct row *r = TAILQ_FIRST(&s->pending); r != NULL; r = TAILQ_NEXT(r, next))
		sum += digest_of(pk_bytes_str(r->name));
	pk_arena_release(&a);
	return sum;
}

/* Whether it takes over with the right state. It then begins anew. */
static inline bool standby_is_right(struct standby *s, const struct rows *table)
{
	struct standby fresh;

	standby_init(&fresh, 0);
	bool same = standby_lead(s, table) == standby_lead(&fresh, table);
	standby_release(&fresh);
	standby_release(s);
	standby_init(s, pk_rng_next(&s->rng));
	return same;
}

#endif
