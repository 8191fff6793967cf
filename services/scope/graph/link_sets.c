#include "base/mem.h"
#include "graph/graph_impl.h"

#define LINK_TEXTS 14

struct link_set { /* one allocation: the set, its links, and all their texts */
	const char *name;
	size_t count, bytes;
	UT_hash_handle hh;
	struct map_link links[];
};

const char *link_failure_name(enum link_failure failure)
{
	static const char *const names[] = { [LINK_REFUSED] = "refused",
					     [LINK_TIMEOUT] = "timeout",
					     [LINK_UNREACHABLE] = "unreachable" };

	return (size_t)failure < PK_COUNT(names) ? names[failure] : NULL;
}

struct link_texts {
	const char **all[LINK_TEXTS];
};

static struct link_texts texts_of(struct map_link *l)
{
	return (struct link_texts){ { &l->from.host, &l->from.container, &l->from.process,
				      &l->from.name, &l->from.address, &l->to.host,
				      &l->to.container, &l->to.process, &l->to.name, &l->to.address,
				      &l->dialled, &l->via, &l->service, &l->from_service } };
}

static bool is_empty(const char *text)
{
	return text == NULL || *text == '\0';
}

/* `kept` is a link of a set, which has NULL for every empty text. */
static bool has_same_shape(struct map_link kept, struct map_link other)
{
	struct link_texts a = texts_of(&kept), b = texts_of(&other);

	for (size_t i = 0; i < LINK_TEXTS; i++) {
		if (is_empty(*b.all[i]) ? *a.all[i] != NULL
					: *a.all[i] == NULL || strcmp(*a.all[i], *b.all[i]) != 0)
			return false;
	}
	return kept.port == other.port && kept.is_udp == other.is_udp &&
	       kept.failure == other.failure && kept.dialled_port == other.dialled_port &&
	       kept.is_unmeasured == other.is_unmeasured;
}

/* Returns whether any figure was different. */
static bool copy_figures(struct map_link *to, const struct map_link *from)
{
	bool differs = to->count != from->count || to->failed != from->failed ||
		       to->bytes_sent != from->bytes_sent ||
		       to->bytes_received != from->bytes_received ||
		       to->retransmits != from->retransmits || to->rtt_us != from->rtt_us ||
		       to->server_retransmits != from->server_retransmits ||
		       to->server_rtt_us != from->server_rtt_us;

	to->count = from->count;
	to->failed = from->failed;
	to->bytes_sent = from->bytes_sent;
	to->bytes_received = from->bytes_received;
	to->retransmits = from->retransmits;
	to->rtt_us = from->rtt_us;
	to->server_retransmits = from->server_retransmits;
	to->server_rtt_us = from->server_rtt_us;
	return differs;
}

/* Returns false, and changes nothing, unless the links differ from the set's in their figures at most. */
static bool update_in_place(struct graph *g, struct link_set *set, const struct map_link *links,
			    size_t count)
{
	if (set->count != count)
		return false;
	for (size_t i = 0; i < count; i++) {
		if (!has_same_shape(set->links[i], links[i]))
			return false;
	}
	for (size_t i = 0; i < count; i++)
		g->totals.revision += copy_figures(&set->links[i], &links[i]);
	return true;
}

static size_t bytes_of(const char *name, const struct map_link *links, size_t count)
{
	size_t bytes = sizeof(struct link_set) + count * sizeof(*links) + strlen(name) + 1;

	for (size_t i = 0; i < count; i++) {
		struct map_link link = links[i];
		struct link_texts texts = texts_of(&link);

		for (size_t t = 0; t < LINK_TEXTS; t++)
			bytes += is_empty(*texts.all[t]) ? 0 : strlen(*texts.all[t]) + 1;
	}
	return bytes;
}

static const char *keep_text(char **room, const char *text)
{
	const char *copy = *room;

	*room = stpcpy(*room, text) + 1;
	return copy;
}

static struct link_set *set_new(const char *name, const struct map_link *links, size_t count,
				size_t bytes)
{
	struct link_set *set = pk_alloc(bytes);
	char *room = (char *)(set->links + count);

	set->name = keep_text(&room, name);
	set->count = count;
	set->bytes = bytes;
	for (size_t i = 0; i < count; i++) {
		struct link_texts texts = texts_of(&set->links[i]);

		set->links[i] = links[i];
		for (size_t t = 0; t < LINK_TEXTS; t++)
			*texts.all[t] = is_empty(*texts.all[t]) ? NULL
								: keep_text(&room, *texts.all[t]);
	}
	return set;
}

static void set_free(struct graph *g, struct link_set *set)
{
	HASH_DEL(g->link_sets, set);
	g->totals.links -= set->count;
	g->totals.bytes -= set->bytes;
	free(set);
}

void graph_set_links(struct graph *g, const char *name, const struct map_link *links, size_t count)
{
	struct link_set *old, *fresh = NULL;

	HASH_FIND_STR(g->link_sets, name, old);
	if (old != NULL ? update_in_place(g, old, links, count) : count == 0)
		return;
	size_t bytes = bytes_of(name, links, count), held = old != NULL ? old->bytes : 0;

	if (count > 0 && (bytes <= held || graph_has_room(g, NULL, bytes - held)))
		fresh = set_new(name, links, count, bytes);
	if (old != NULL)
		set_free(g, old);
	if (fresh != NULL) {
		HASH_ADD_KEYPTR(hh, g->link_sets, fresh->name, strlen(fresh->name), fresh);
		g->totals.links += count;
		g->totals.bytes += bytes;
	}
	graph_shape_changed(g);
}

void graph_each_link(const struct graph *g, graph_link_f *each, void *arg)
{
	for (const struct link_set *set = g->link_sets; set != NULL; set = set->hh.next) {
		for (size_t i = 0; i < set->count; i++)
			each(arg, &set->links[i]);
	}
}

void link_sets_free(struct graph *g)
{
	for (struct link_set *set = g->link_sets, *next; set != NULL; set = next) {
		next = set->hh.next;
		set_free(g, set);
	}
}
