/* Filters: what a claim refused on an agent, until when. */
#include "base/mem.h"
#include "master/allocator/allocator_impl.h"

void alloc_cover(const struct alloc_claim *c, struct alloc_agent *g)
{
	if (g->free_changed)
		resources_copy(&g->covered_for, &g->free);
	g->free_changed = false;
	bit_set(g->covered, c->slot, true);
}

void alloc_uncover_if_grown(const struct allocator *a, struct alloc_agent *g)
{
	if (g->free_changed && !resources_contain(&g->covered_for, &g->free))
		memset(g->covered, 0, a->slot_words * sizeof(*g->covered));
}

static void expiry_put(struct allocator *a, struct alloc_refusal *r, size_t place)
{
	a->expiries[place] = r;
	r->place = place;
}

/* Fills the hole at `at` with r, and moves it up or down to its place. */
static void expiry_settle(struct allocator *a, struct alloc_refusal *r, size_t at)
{
	struct alloc_refusal **heap = a->expiries;

	for (; at > 0 && heap[(at - 1) / 2]->until_ms > r->until_ms; at = (at - 1) / 2)
		expiry_put(a, heap[(at - 1) / 2], at);
	for (size_t child; (child = 2 * at + 1) < a->expiry_count; at = child) {
		if (child + 1 < a->expiry_count &&
		    heap[child + 1]->until_ms < heap[child]->until_ms)
			child++;
		if (heap[child]->until_ms >= r->until_ms)
			break;
		expiry_put(a, heap[child], at);
	}
	expiry_put(a, r, at);
}

static void expiry_add(struct allocator *a, struct alloc_refusal *r)
{
	if (a->expiry_count == a->expiry_cap) {
		a->expiry_cap = a->expiry_cap > 0 ? 2 * a->expiry_cap : 16;
		a->expiries = pk_realloc(a->expiries, a->expiry_cap * sizeof(*a->expiries));
	}
	expiry_settle(a, r, a->expiry_count++);
}

static void expiry_remove(struct allocator *a, const struct alloc_refusal *r)
{
	if (r->place != --a->expiry_count)
		expiry_settle(a, a->expiries[a->expiry_count], r->place);
}

/* Drops the refusals that end by then and, unless it is NULL, are part of `within`. */
static void refusals_drop(struct allocator *a, struct alloc_pair *p, int64_t by_ms,
			  const struct resources *within)
{
	for (struct alloc_refusal **at = &p->refusals, *r; (r = *at) != NULL;) {
		if (r->until_ms > by_ms ||
		    (within != NULL && !resources_contain(within, &r->what))) {
			at = &r->next;
			continue;
		}
		*at = r->next;
		resources_release(&r->what);
		expiry_remove(a, r);
		free(r);
		p->claim->refusal_count--;
		bit_set(p->agent->covered, p->claim->slot, false);
	}
}

void alloc_refusals_end(struct allocator *a, struct alloc_pair *p, int64_t now_ms)
{
	refusals_drop(a, p, now_ms, NULL);
	alloc_pair_drop_if_empty(p);
}

void allocator_refuse(struct allocator *a, struct alloc_claim *c, struct alloc_agent *g,
		      const struct resources *what, int64_t until_ms)
{
	struct alloc_pair *p = alloc_pair_of(c, g);
	struct alloc_refusal *r = pk_alloc(sizeof(*r));

	refusals_drop(a, p, until_ms, what);
	resources_copy(&r->what, what);
	r->until_ms = until_ms;
	r->next = p->refusals;
	p->refusals = r;
	r->pair = p;
	c->refusal_count++;
	expiry_add(a, r);
	if (g->shared.count == 0 && resources_equal(what, &g->free)) {
		alloc_uncover_if_grown(a, g);
		alloc_cover(c, g);
	}
}

void alloc_expire(struct allocator *a, int64_t now_ms)
{
	while (a->expiry_count > 0 && a->expiries[0]->until_ms <= now_ms)
		alloc_refusals_end(a, a->expiries[0]->pair, now_ms);
}

void allocator_revive(struct allocator *a, struct alloc_claim *c)
{
	for (struct alloc_pair *p = LIST_FIRST(&c->pairs), *next; p != NULL && c->refusal_count > 0;
	     p = next) {
		next = LIST_NEXT(p, of_claim);
		alloc_refusals_end(a, p, INT64_MAX);
	}
}

size_t allocator_filter_count(const struct allocator *a, const char *role)
{
	char *path = pk_asprintf("%s/.", role);
	const struct alloc_node *n = alloc_role_find(a, path);
	size_t count = 0;

	for (size_t i = 0; n != NULL && i < n->child_count; i++)
		count += n->children[i]->claim->refusal_count;
	free(path);
	return count;
}
