#include "tree/tree_listing.h"

#include "base/mem.h"
#include "tree/tree_impl.h"

#define PIECE_NAMES  256
#define PREFIX_BYTES 9 /* of a child's key: N and the parent's id */
#define RESTARTS_MAX 16

struct piece {
	struct pk_buf from;  /* its least key; the next piece's is its limit */
	struct pk_buf names; /* as in a reply */
	uint32_t count;
	bool stale;
};

struct tree_listing {
	struct pk_buf path; /* of the node, with a slash at the end */
	uint64_t id;
	int64_t czxid;
	uint32_t changes; /* the node's creates and deletes that the pieces account for */
	struct piece *pieces;
	size_t count, cap, stale_count;
	size_t newly_stale; /* since the last step */
	unsigned restarts;  /* each doubles the size of a step, so that the listing ends */
};

static uint32_t changes_of(const struct node *n)
{
	return 2 * (uint32_t)n->cversion - n->children;
}

static bool is_of(const struct tree_listing *l, const struct node *n)
{
	return l->count > 0 && l->id == n->id && l->czxid == n->czxid;
}

static void insert_stale(struct tree_listing *l, size_t at, struct pk_bytes from)
{
	if (l->count == l->cap) {
		l->cap = l->cap > 0 ? 2 * l->cap : 64;
		l->pieces = pk_realloc(l->pieces, l->cap * sizeof(*l->pieces));
	}
	memmove(l->pieces + at + 1, l->pieces + at, (l->count++ - at) * sizeof(*l->pieces));
	l->pieces[at] = (struct piece){ .stale = true };
	pk_buf_add_bytes(&l->pieces[at].from, from);
	l->stale_count++;
}

static void clear(struct tree_listing *l)
{
	for (size_t i = 0; i < l->count; i++) {
		pk_buf_release(&l->pieces[i].from);
		pk_buf_release(&l->pieces[i].names);
	}
	free(l->pieces);
	pk_buf_release(&l->path);
}

struct tree_listing *tree_listing_new(void)
{
	return pk_alloc(sizeof(struct tree_listing));
}

void tree_listing_free(struct tree_listing *l)
{
	if (l != NULL)
		clear(l);
	free(l);
}

static void begin(struct tree_listing *l, const struct node *n, struct pk_bytes path)
{
	unsigned restarts = is_of(l, n) ? l->restarts + (l->restarts < RESTARTS_MAX) : 0;
	uint8_t prefix[PREFIX_BYTES];

	clear(l);
	*l = (struct tree_listing){
		.id = n->id, .czxid = n->czxid, .changes = changes_of(n), .restarts = restarts
	};
	if (path.len > 1)
		pk_buf_add_bytes(&l->path, path);
	pk_buf_add_str(&l->path, "/");
	insert_stale(l, 0, pk_bytes(prefix, key_u64(prefix, 'N', n->id)));
}

/* Reads piece `i` again. What does not fit becomes a stale piece behind it. */
static void refresh(struct tree_listing *l, struct tree *t, size_t i)
{
	struct piece *p = &l->pieces[i];
	struct kv_cur *cur = kv_cur_open(t->kv, pk_bytes(p->from.data, PREFIX_BYTES),
					 pk_buf_bytes(&p->from));
	struct pk_bytes key, val;

	pk_buf_clear(&p->names);
	p->count = 0;
	p->stale = false;
	l->stale_count--;
	while (kv_cur_next(cur, &key, &val) == 1 &&
	       (i + 1 == l->count || pk_bytes_cmp(key, pk_buf_bytes(&p[1].from)) < 0)) {
		if (p->count == PIECE_NAMES) {
			insert_stale(l, i + 1, key);
			break;
		}
		zk_wr_ustring(&p->names, node_name(key, val));
		p->count++;
	}
	kv_cur_close(cur);
}

bool tree_listing_step(struct tree_listing *l, struct tree *t, struct pk_bytes path)
{
	struct node n;

	if (!node_find(t, path, &n))
		return true;
	if (!is_of(l, &n) || l->changes != changes_of(&n))
		begin(l, &n, path);
	size_t left = ((size_t)TREE_LISTING_STEP_NAMES / PIECE_NAMES << l->restarts) +
		      2 * l->newly_stale;

	l->newly_stale = 0;
	for (size_t i = 0; i < l->count && left > 0; i++) {
		if (!l->pieces[i].stale)
			continue;
		refresh(l, t, i);
		left--;
	}
	return l->stale_count == 0;
}

static void note_child(struct tree_listing *l, struct pk_bytes name)
{
	size_t low = 0, high = l->count;

	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;
		const struct pk_buf *from = &l->pieces[middle].from;

		if (pk_bytes_cmp(name,
				 pk_bytes(from->data + PREFIX_BYTES, from->len - PREFIX_BYTES)) < 0)
			high = middle;
		else
			low = middle;
	}
	struct piece *p = &l->pieces[low];

	l->changes++;
	/* Many creates in one piece also add work. */
	l->newly_stale += !p->stale || l->changes % PIECE_NAMES == 0;
	l->stale_count += !p->stale;
	p->stale = true;
}

void tree_listing_note(struct tree_listing *l, const struct tree_result *r)
{
	for (size_t i = 0; l->count > 0 && i < r->event_count; i++) {
		const struct tree_event *e = &r->events[i];

		if ((e->type != ZK_EVENT_CREATED && e->type != ZK_EVENT_DELETED) ||
		    !pk_bytes_starts(e->path, pk_buf_bytes(&l->path)))
			continue;
		struct pk_bytes name = pk_bytes(e->path.data + l->path.len,
						e->path.len - l->path.len);

		/* The key of a longer name is not the name. Such a change counts as missed. */
		if (name.len <= KV_KEY_BYTES_MAX - PREFIX_BYTES &&
		    memchr(name.data, '/', name.len) == NULL)
			note_child(l, name);
	}
}

size_t tree_listing_bytes(const struct tree_listing *l)
{
	size_t bytes = 4;

	for (size_t i = 0; i < l->count; i++)
		bytes += l->pieces[i].names.len;
	return bytes;
}

size_t listing_bytes(const struct tree_listing *l, const struct node *n)
{
	if (l == NULL || !is_of(l, n) || l->changes != changes_of(n) || l->stale_count > 0)
		return 0;
	return tree_listing_bytes(l);
}

void listing_write(const struct tree_listing *l, const struct node *n, struct pk_buf *out)
{
	uint32_t count = 0;

	zk_wr_int(out, (int32_t)n->children);
	for (size_t i = 0; i < l->count; i++) {
		pk_buf_add_bytes(out, pk_buf_bytes(&l->pieces[i].names));
		count += l->pieces[i].count;
	}
	PK_ASSERT(count == n->children);
}
