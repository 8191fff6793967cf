#include <math.h>

#include "base/mem.h"
#include "master/allocator/allocator_impl.h"

void alloc_node_touch(struct alloc_node *n)
{
	n->stale = true;
	for (struct alloc_node *p = n->parent; p != NULL; n = p, p = p->parent) {
		p->stale = true;
		p->changed = p->changed == NULL || p->changed == n ? n : p;
	}
}

void alloc_node_add(struct alloc_node *parent, struct alloc_node *child)
{
	if (parent->child_count == parent->child_cap) {
		parent->child_cap = parent->child_cap > 0 ? 2 * parent->child_cap : 4;
		parent->children = pk_realloc(parent->children,
					      parent->child_cap * sizeof(struct alloc_node *));
	}
	parent->children[parent->child_count++] = child;
	child->parent = parent;
	alloc_node_touch(child);
	if (child->top == NULL)
		child->top = parent->top;
}

static bool is_needed(const struct alloc_node *n)
{
	if (n->child_count > 0 || n->weight != 1)
		return true;
	for (size_t i = 0; n->parent->parent == NULL && i < ALLOC_NAMES_MAX; i++)
		if (n->top->guarantee[i] > 0 || n->top->limit[i] != UNLIMITED ||
		    n->top->reserved[i] > 0)
			return true;
	return false;
}

static size_t place_of(const struct alloc_node *child)
{
	size_t at = 0;

	while (child->parent->children[at] != child)
		at++;
	return at;
}

void alloc_node_take_out(struct alloc_node *child)
{
	struct alloc_node *p = child->parent;
	size_t i = place_of(child);

	if (p->changed == child)
		p->changed = p;
	memmove(&p->children[i], &p->children[i + 1],
		(p->child_count - i - 1) * sizeof(*p->children));
	p->child_count--;
	if (p->parent == NULL || is_needed(p))
		return;
	if (p->parent->parent == NULL)
		free(p->top);
	alloc_node_take_out(p);
	alloc_node_free(p);
	free(p);
}

void alloc_node_free(struct alloc_node *n)
{
	for (size_t i = 0; i < n->child_count; i++) {
		struct alloc_node *child = n->children[i];

		if (child->claim != NULL)
			continue;
		alloc_node_free(child);
		if (child->parent->parent == NULL) /* a role without parent has a top of its own */
			free(child->top);
		free(child);
	}
	free(n->children);
	free(n->name);
	free(n->path);
}

static struct alloc_node *child_named(const struct alloc_node *n, const char *name, size_t len)
{
	for (size_t i = 0; i < n->child_count; i++) {
		struct alloc_node *c = n->children[i];

		if (c->claim == NULL && strncmp(c->name, name, len) == 0 && c->name[len] == 0)
			return c;
	}
	return NULL;
}

static struct alloc_node *node_new(struct alloc_node *parent, const char *name, size_t len)
{
	struct alloc_node *n = pk_alloc(sizeof(*n));

	n->name = pk_strndup(name, len);
	n->path = parent->path != NULL ? pk_asprintf("%s/%s", parent->path, n->name)
				       : pk_strdup(n->name);
	n->weight = 1;
	if (parent->parent == NULL && parent->path == NULL) {
		n->top = pk_alloc(sizeof(*n->top));
		for (size_t i = 0; i < ALLOC_NAMES_MAX; i++)
			n->top->limit[i] = UNLIMITED;
	}
	alloc_node_add(parent, n);
	return n;
}

struct alloc_node *alloc_role(struct allocator *a, const char *path)
{
	struct alloc_node *n = &a->root;

	for (const char *at = path; *at != 0;) {
		size_t len = strcspn(at, "/");
		struct alloc_node *next = child_named(n, at, len);

		n = next != NULL ? next : node_new(n, at, len);
		at += len + (at[len] == '/');
	}
	PK_ASSERT(n != &a->root);
	return n;
}

const struct alloc_node *alloc_role_find(const struct allocator *a, const char *path)
{
	const struct alloc_node *n = &a->root;

	for (const char *at = path; n != NULL && *at != 0;) {
		size_t len = strcspn(at, "/");

		n = child_named(n, at, len);
		at += len + (at[len] == '/');
	}
	return n;
}

struct alloc_node *alloc_stand(struct allocator *a, struct alloc_node *role)
{
	struct alloc_node *stand = child_named(role, ".", 1);

	PK_ASSERT(role != &a->root);
	return stand != NULL ? stand : node_new(role, ".", 1);
}

/* ---- order ----------------------------------------------------------------------------------- */

double alloc_share(const struct allocator *a, const struct alloc_node *n)
{
	double most = 0;

	for (uint32_t i = 0; i < a->name_count; i++) {
		if (a->total[i] <= 0 || a->excluded[i])
			continue;
		double part = (double)n->held[i] / (double)a->total[i];
		if (part > most)
			most = part;
	}
	return most / n->weight;
}

static int order(const struct alloc_node *x, const struct alloc_node *y)
{
	if (x->share != y->share)
		return x->share < y->share ? -1 : 1;
	if (x->given != y->given)
		return x->given < y->given ? -1 : 1;
	return strcmp(x->name, y->name);
}

static int order_of_entries(const void *x, const void *y)
{
	return order(*(struct alloc_node *const *)x, *(struct alloc_node *const *)y);
}

/* Moves the one child that is out of order to its place. */
static void reinsert(struct alloc_node *n, size_t at)
{
	struct alloc_node **all = n->children, *child = all[at];
	size_t low = 0, high = n->child_count - 1;

	memmove(all + at, all + at + 1, (high - at) * sizeof(*all));
	/* A child that has just been served usually goes to the end. */
	if (high > 0 && order(all[high - 1], child) < 0)
		low = high;
	while (low < high) {
		size_t middle = (low + high) / 2;

		if (order(all[middle], child) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	memmove(all + low + 1, all + low, (n->child_count - 1 - low) * sizeof(*all));
	all[low] = child;
	/* The first child is served next, and has not been read since its last turn. */
	__builtin_prefetch(all[0]);
	__builtin_prefetch(all[0]->held);
	if (child->claim != NULL)
		__builtin_prefetch(PK_CONTAINER(all[0], struct alloc_claim, node));
}

void allocator_randomize(struct allocator *a, bool roles, bool claims)
{
	a->random_roles = roles;
	a->random_claims = claims;
}

/* Exponentially distributed, so the chance to have the smallest is in proportion to the weight. */
static double draw(struct allocator *a, const struct alloc_node *n)
{
	return -log((double)(pk_rng_below(&a->rng, UINT32_MAX) + 1) / UINT32_MAX) / n->weight;
}

void alloc_sort(struct allocator *a, struct alloc_node *n)
{
	bool all = n->sorted_at != a->totals || a->random_roles || a->random_claims;

	if (!n->stale && !all)
		return;
	if (all || n->changed == n) {
		for (size_t i = 0; i < n->child_count; i++)
			alloc_sort(a, n->children[i]);
		if (n->child_count > 1)
			qsort(n->children, n->child_count, sizeof(*n->children), order_of_entries);
	} else if (n->changed != NULL) {
		alloc_sort(a, n->changed);
		reinsert(n, place_of(n->changed));
	}
	n->changed = NULL;
	n->share = (n->claim != NULL ? a->random_claims : a->random_roles) ? draw(a, n)
									   : alloc_share(a, n);
	n->sorted_at = a->totals;
	n->stale = false;
}

static size_t depth(const struct alloc_node *n)
{
	size_t d = 0;

	for (; n->parent != NULL; n = n->parent)
		d++;
	return d;
}

/* In the order of a walk through the sorted tree. */
bool alloc_before(const struct alloc_claim *x, const struct alloc_claim *y)
{
	const struct alloc_node *l = &x->node, *r = &y->node;
	size_t dl = depth(l), dr = depth(r);

	for (; dl > dr; dl--)
		l = l->parent;
	for (; dr > dl; dr--)
		r = r->parent;
	while (l->parent != r->parent) {
		l = l->parent;
		r = r->parent;
	}
	return order(l, r) < 0;
}
