#include "view/feed.h"

#include <math.h>
#include <uthash.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "view/rows.h"
#include "view/summary.h"

#define CONTAINER_SUFFIX ";<container>"
#define DOCKER_ID_BYTES  64
#define LARGE_ITEMS      4000 /* a map with more nodes and links is large */

struct item {                    /* a node or a link that the reader has */
	uint64_t shape, figures; /* hashes */
	uint64_t round;          /* in which it was last part of the view */
	UT_hash_handle hh;
	char key[]; /* a node's id; for a link FROM NUL TO NUL, its port, and whether it is UDP */
};

struct feed {
	struct item *nodes, *links;
	uint64_t round;
	size_t stride; /* a change of figures is written in one of so many rounds */
	bool is_behind;
};

enum verdict { SAME, ADDED, CHANGED };

struct feed *view_feed_new(void)
{
	return pk_alloc(sizeof(struct feed));
}

static void free_items(struct item **table)
{
	struct item *i = *table;

	HASH_CLEAR(hh, *table);
	for (struct item *next; i != NULL; i = next) {
		next = i->hh.next;
		free(i);
	}
}

void view_feed_free(struct feed *f)
{
	if (f == NULL)
		return;
	free_items(&f->nodes);
	free_items(&f->links);
	free(f);
}

bool feed_is_behind(const struct feed *f)
{
	return f->is_behind;
}

static void begin_round(struct feed *f, size_t items, size_t at_once, struct pk_json *out)
{
	if (f->round++ == 0)
		pk_json_bool(out, "reset", true);
	f->stride = items / at_once + 1;
	f->is_behind = false;
}

/* Compares a thing with what the reader has. Unless the verdict is SAME, the caller must write the thing. */
static enum verdict judge(struct feed *f, struct item **table, struct pk_bytes key, uint64_t shape,
			  uint64_t figures)
{
	unsigned hash = (unsigned)map_hash(0, key);
	enum verdict verdict = CHANGED;
	struct item *i;

	HASH_FIND_BYHASHVALUE(hh, *table, key.data, key.len, hash, i);
	if (i == NULL) {
		verdict = ADDED;
		i = pk_alloc(sizeof(*i) + key.len + 1);
		memcpy(i->key, key.data, key.len);
		HASH_ADD_KEYPTR_BYHASHVALUE(hh, *table, i->key, key.len, hash, i);
	}
	i->round = f->round;
	if (verdict == CHANGED && i->shape == shape &&
	    (i->figures == figures || (hash + f->round) % f->stride != 0)) {
		f->is_behind |= i->figures != figures;
		return SAME;
	}
	i->shape = shape;
	i->figures = figures;
	return verdict;
}

/* Takes the items out of the table that the present view lacks, and writes each. Returns their count. */
static size_t sweep(const struct feed *f, struct item **table,
		    void (*write_gone)(const struct item *i, struct pk_json *out),
		    struct pk_json *out)
{
	size_t count = 0;

	for (struct item *i = *table, *next; i != NULL; i = next) {
		next = i->hh.next;
		if (i->round == f->round)
			continue;
		write_gone(i, out);
		HASH_DEL(*table,
			 i); /* NOLINT(clang-analyzer-unix.Malloc): only the head has no `prev` */
		free(i);
		count++;
	}
	return count;
}

static void write_gone_node(const struct item *i, struct pk_json *out)
{
	pk_json_str(out, NULL, i->key);
}

static uint64_t shape_of(const struct view_node *n)
{
	uint64_t hash = map_hash_number(map_hash(0, n->label), n->facts_revision);

	hash = map_hash_number(hash, (uint64_t)n->silent_since_ms);
	return map_hash_number(map_hash_number(hash, n->member_count), n->pod_count);
}

/* ---- Scope's form ---------------------------------------------------------------------------- */

static uint64_t adjacency_of(const struct view_node *n, size_t *last_caller)
{
	uint64_t sum = 0;

	for (const struct view_edge *e = n->out; e != NULL; e = e->next_out) {
		if (!e->to->is_hidden && last_caller[e->to->number] != n->number + 1)
			sum += map_hash(0, pk_bytes_str(e->to->id));
		last_caller[e->to->number] = n->number + 1;
	}
	return sum;
}

/* Scope writes null for an empty list. */
static size_t write_summaries(const struct view *v, const char *name, const uint8_t *verdicts,
			      enum verdict wanted, struct pk_json *out)
{
	size_t count = 0;

	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		if (verdicts[n->number] != wanted)
			continue;
		if (count++ == 0)
			pk_json_array(out, name);
		summary_write(v, n, out);
	}
	if (count > 0)
		pk_json_end(out);
	else
		pk_json_null(out, name);
	return count;
}

bool feed_write_summaries(struct feed *f, const struct view *v, struct pk_json *out)
{
	size_t *last_caller = pk_alloc((v->node_count + 1) * sizeof(*last_caller));
	uint8_t *verdicts = pk_alloc(v->node_count + 1);

	begin_round(f, v->shown_count, FEED_SUMMARIES_AT_ONCE, out);
	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		if (!n->is_hidden)
			verdicts[n->number] = judge(f, &f->nodes, pk_bytes_str(n->id),
						    shape_of(n) + adjacency_of(n, last_caller),
						    n->members == NULL ? n->figures_revision : 0);
	}
	size_t count = write_summaries(v, "add", verdicts, ADDED, out);

	count += write_summaries(v, "update", verdicts, CHANGED, out);
	if (HASH_COUNT(f->nodes) > v->shown_count) {
		pk_json_array(out, "remove");
		count += sweep(f, &f->nodes, write_gone_node, out);
		pk_json_end(out);
	} else {
		pk_json_null(out, "remove");
	}
	free(last_caller);
	free(verdicts);
	return count > 0 || f->round == 1;
}

/* ---- the page's form ------------------------------------------------------------------------- */

static void write_text(struct pk_json *out, const char *name, struct pk_bytes text)
{
	if (text.len > 0)
		pk_json_bytes(out, name, text);
}

static void write_word(struct pk_json *out, const char *name, const char *word)
{
	if (word != NULL)
		pk_json_str(out, name, word);
}

static void write_count(struct pk_json *out, const char *name, uint64_t count)
{
	if (count > 0)
		pk_json_uint(out, name, count);
}

static void write_node_figures(const struct view_node *n, struct pk_json *out)
{
	struct node_figures f = view_node_figures(n);
	const struct {
		const char *name;
		double value;
	} figures[] = { { "cpu", f.cpu < 0 ? -1 : round(f.cpu * 100) / 100 },
			{ "memory", f.memory },
			{ "memory_max", f.memory_max },
			{ "net", round(f.net) } };

	for (size_t i = 0; i < PK_COUNT(figures); i++) {
		if (figures[i].value >= 0)
			rows_write_number(out, figures[i].name, figures[i].value);
	}
}

/* Returns the group of an app's project, or NULL. The label counts only if it names a group above the app. */
static const char *project_of(const struct view_node *n)
{
	const char *group = map_node_get(n->node, "marathon_label_PADDOCK_PROJECT");

	if (group == NULL || *group != '/' || n->label.len < strlen(group))
		return NULL;
	struct pk_bytes name = pk_bytes_str(group + 1);

	return pk_bytes_starts(n->label, name) && n->label.data[name.len] == '/' ? group : NULL;
}

static void write_node(const struct view *v, const struct view_node *n, const char *id,
		       bool with_figures, struct pk_json *out)
{
	const struct map_node *container = describe_ancestor(v->graph, n->node, TOPOLOGY_CONTAINER);
	struct pk_buf minor = PK_BUF_INIT;

	view_node_minor(n, &minor);
	pk_json_object(out, NULL);
	pk_json_str(out, "id", id);
	pk_json_bytes(out, "label", n->label);
	pk_json_str(out, "kind", n->kind);
	pk_json_str(out, "state", node_state_name(view_node_state(n)));
	write_word(out, "status", n->node != NULL ? describe_status(n->node) : NULL);
	pk_json_str(out, "minor", pk_buf_str(&minor));
	write_text(out, "host", n->host_id != NULL ? map_id_name(n->host_id) : PK_BYTES_NONE);
	write_word(out, "image", container != NULL ? describe_image(v->graph, container) : NULL);
	write_text(out, "service", view_node_service(v, n));
	write_word(out, "namespace", describe_namespace(container != NULL ? container : n->node));
	write_word(out, "project", project_of(n));
	if (n->is_pseudo)
		pk_json_bool(out, "pseudo", true);
	stamp_write(out, "silent_since", n->silent_since_ms);
	write_count(out, "members", n->member_count);
	write_count(out, "failed", n->failed);
	if (with_figures)
		write_node_figures(n, out);
	pk_json_end(out);
	pk_buf_release(&minor);
}

static void write_link_key(const char *from, const char *to, unsigned port, bool is_udp,
			   struct pk_json *out)
{
	write_word(out, "from", from);
	write_word(out, "to", to);
	pk_json_uint(out, "port", port);
	pk_json_str(out, "protocol", is_udp ? "udp" : "tcp");
}

/* With `places`, the link has no figures, and names its ends by their places in the list of nodes. */
static void write_link(const struct view_edge *e, const char *from, const char *to,
		       const size_t *places, struct pk_json *out)
{
	const struct map_link *sum = &e->sum;

	pk_json_object(out, NULL);
	if (places != NULL) {
		pk_json_uint(out, "from", places[e->from->number]);
		pk_json_uint(out, "to", places[e->to->number]);
		from = to = NULL;
	}
	write_link_key(from, to, sum->port, sum->is_udp, out);
	write_count(out, "failed", sum->failed);
	write_word(out, "failure", link_failure_name(sum->failure));
	write_word(out, "via", sum->via);
	write_text(out, "service", e->service);
	stamp_write(out, "silent_since", e->from->silent_since_ms);
	if (places == NULL) {
		write_count(out, "count", sum->count);
		write_count(out, "bytes_sent", sum->bytes_sent);
		write_count(out, "bytes_received", sum->bytes_received);
		write_count(out, "rtt_us", sum->rtt_us != 0 ? sum->rtt_us : sum->server_rtt_us);
		write_count(out, "retransmits", sum->retransmits + sum->server_retransmits);
	}
	pk_json_end(out);
}

static void write_gone_link(const struct item *i, struct pk_json *out)
{
	const char *to = i->key + strlen(i->key) + 1;
	const uint8_t *port = (const uint8_t *)to + strlen(to) + 1;

	pk_json_object(out, NULL);
	write_link_key(i->key, to, pk_get_le16(port), port[2] != 0, out);
	pk_json_end(out);
}

static bool can_be_short(const struct view *v, const struct view_node *n)
{
	return v->query->is_compact && n->node != NULL && n->node->topology == TOPOLOGY_CONTAINER &&
	       map_id_name(n->id).len == DOCKER_ID_BYTES;
}

/* Returns the id that each node is written with, by its number. Containers that begin alike keep their whole ids. */
static const char **ids_of(const struct view *v, struct pk_arena *memory)
{
	const char **ids = pk_arena_alloc(memory, (v->node_count + 1) * sizeof(*ids));
	struct map_index firsts = { 0 };

	for (struct view_node *n = v->nodes; n != NULL; n = n->next) {
		struct pk_bytes prefix = pk_bytes(n->id, SHORT_ID_BYTES);
		const struct view_node *twin = can_be_short(v, n) ? map_index_find(&firsts, prefix)
								  : NULL;

		ids[n->number] = n->id;
		if (twin != NULL) {
			ids[twin->number] = twin->id;
		} else if (can_be_short(v, n)) {
			char *id = pk_arena_alloc(memory,
						  SHORT_ID_BYTES + sizeof(CONTAINER_SUFFIX));

			strcpy(mempcpy(id, n->id, SHORT_ID_BYTES), CONTAINER_SUFFIX);
			ids[n->number] = id;
			map_index_put(&firsts, prefix, n);
		}
	}
	map_index_release(&firsts);
	return ids;
}

static enum verdict judge_link(struct feed *f, const struct view_edge *e, const char *const *ids,
			       bool with_figures, struct pk_buf *key)
{
	const struct map_link *s = &e->sum;
	const uint64_t figures[] = { s->count,         s->failed,
				     s->bytes_sent,    s->bytes_received,
				     s->retransmits,   s->rtt_us,
				     s->server_rtt_us, s->server_retransmits };
	uint64_t shape = map_hash(s->failure + (uint64_t)e->from->silent_since_ms, e->service);

	pk_buf_clear(key);
	pk_buf_add(key, ids[e->from->number], strlen(ids[e->from->number]) + 1);
	pk_buf_add(key, ids[e->to->number], strlen(ids[e->to->number]) + 1);
	pk_buf_add_le16(key, s->port);
	pk_buf_add_u8(key, s->is_udp);
	return judge(f, &f->links, pk_buf_bytes(key), shape + (s->via != NULL),
		     with_figures ? map_hash(0, pk_bytes(figures, sizeof(figures))) : 0);
}

static size_t write_links(struct feed *f, const struct view *v, const char *const *ids,
			  const size_t *places, struct pk_json *out)
{
	struct pk_buf key = PK_BUF_INIT;
	size_t count = 0;

	pk_json_array(out, "links");
	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		for (const struct view_edge *e = n->out; e != NULL; e = e->next_out) {
			if (!view_edge_is_shown(e) ||
			    judge_link(f, e, ids, places == NULL, &key) == SAME)
				continue;
			write_link(e, ids[n->number], ids[e->to->number], places, out);
			count++;
		}
	}
	pk_json_end(out);
	pk_buf_release(&key);
	return count;
}

bool feed_write_map(struct feed *f, const struct view *v, bool figures_later, struct pk_json *out)
{
	size_t items = v->shown_count + v->edges.count, count = 0;
	bool with_figures = !figures_later || f->round > 0 || items <= LARGE_ITEMS;
	struct pk_arena memory = { 0 };
	const char **ids = ids_of(v, &memory);
	size_t *places = pk_arena_alloc(&memory, (v->node_count + 1) * sizeof(*places));

	begin_round(f, items, FEED_FIGURES_AT_ONCE, out);
	pk_json_array(out, "nodes");
	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		uint64_t figures = with_figures ? map_hash_number(n->figures_revision, n->failed)
						: 0;

		if (n->is_hidden || judge(f, &f->nodes, pk_bytes_str(ids[n->number]),
					  shape_of(n) + (n->failed > 0), figures) == SAME)
			continue;
		write_node(v, n, ids[n->number], with_figures, out);
		places[n->number] = count++;
	}
	pk_json_end(out);
	count += write_links(f, v, ids, with_figures ? NULL : places, out);
	pk_json_array(out, "gone_nodes");
	count += sweep(f, &f->nodes, write_gone_node, out);
	pk_json_end(out);
	pk_json_array(out, "gone_links");
	count += sweep(f, &f->links, write_gone_link, out);
	pk_json_end(out);
	f->is_behind |= !with_figures;
	pk_arena_release(&memory);
	return count > 0 || f->round == 1;
}
