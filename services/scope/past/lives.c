#include "past/lives.h"

#include <uthash.h>

#include "base/mem.h"
#include "past/parties.h"
#include "view/describe.h"

#define NEW_MS   10000 /* a container that is older when it is first seen has not just started */
#define GONE_MS  HISTORY_BEFORE_MS
#define GONE_MAX 256

struct life {
	UT_hash_handle hh;
	char *party_id, *party_label;
	const char *party_view; /* static */
	char *host;             /* of a container; may be NULL */
	uint64_t round;         /* in which it was last in the graph */
	int64_t gone_ms;
	long oom_kills;
	bool is_running, is_silent;
	char id[];
};

static void life_free(struct life *life)
{
	free(life->party_id);
	free(life->party_label);
	free(life->host);
	free(life);
}

void lives_release(struct lives *l)
{
	struct life *life = l->all;

	HASH_CLEAR(hh, l->all);
	for (struct life *next; life != NULL; life = next) {
		next = life->hh.next;
		life_free(life);
	}
}

static struct life *life_find(const struct lives *l, const char *id)
{
	struct life *life;

	HASH_FIND_STR(l->all, id, life);
	return life;
}

static struct life *life_add(struct lives *l, const char *id)
{
	size_t len = strlen(id);
	struct life *life = pk_alloc(sizeof(*life) + len + 1);

	memcpy(life->id, id, len);
	HASH_ADD_KEYPTR(hh, l->all, life->id, len, life);
	return life;
}

static void life_remove(struct lives *l, struct life *life)
{
	HASH_DEL(l->all, life);
	life_free(life);
}

/* A container that stops loses its service at about the same time, and must still count for it. */
static void take_party(struct life *life, const struct graph *g, const struct map_node *n)
{
	struct pk_buf label = PK_BUF_INIT;
	struct party p = party_of_node(g, n, &label);

	if (life->party_id == NULL || p.id != n->id || strcmp(life->party_id, n->id) == 0) {
		free(life->party_id);
		free(life->party_label);
		life->party_id = pk_strdup(p.id);
		life->party_label = pk_strdup(p.label);
		life->party_view = p.view;
	}
	pk_buf_release(&label);
}

static void tell(const struct life *life, const char *kind, int64_t time_ms, struct history *h)
{
	history_add_change(h, &(struct change){ time_ms, kind,
						.party = { life->party_id, life->party_label,
							   life->party_view } });
}

static void observe_container(struct life *life, bool is_new, const struct graph *g,
			      const struct map_node *n, struct history *h)
{
	const char *kills = map_node_get(n, "docker_container_oom_kills");
	long oom_kills = kills != NULL ? strtol(kills, NULL, 10) : 0;
	bool is_running = describe_is_running(n);
	int64_t now_ms = graph_now_ms(g);

	if (life->host == NULL && describe_host_id(n) != NULL)
		life->host = pk_strdup(describe_host_id(n));
	if (!is_new && oom_kills > life->oom_kills)
		tell(life, "oom", now_ms, h);
	if (is_running && !life->is_running && (!is_new || now_ms - n->started_ms < NEW_MS))
		tell(life, "started", now_ms, h);
	if (!is_running && life->is_running)
		tell(life, "stopped", now_ms, h);
	life->oom_kills = oom_kills;
	life->is_running = is_running;
}

static void observe(struct lives *l, const struct graph *g, const struct map_node *n,
		    struct history *h)
{
	const struct graph_node_state *state = graph_node_state(n);
	struct life *life = life_find(l, n->id);
	bool is_new = life == NULL;

	if (is_new)
		life = life_add(l, n->id);
	if (is_new || life->gone_ms != 0 || state->facts_revision > l->revision) {
		take_party(life, g, n);
		if (n->topology == TOPOLOGY_CONTAINER)
			observe_container(life, is_new, g, n, h);
	}
	if (n->topology == TOPOLOGY_HOST && state->silent_since_ms != 0 && !life->is_silent)
		tell(life, "silent", state->silent_since_ms, h);
	life->is_silent = state->silent_since_ms != 0;
	life->round = l->round;
	life->gone_ms = 0;
}

/* Nothing is known of a container that has gone together with its host, or while that was silent. */
static void observe_gone(struct lives *l, const struct graph *g, struct history *h)
{
	int64_t now_ms = graph_now_ms(g);
	size_t gone = 0;

	for (struct life *life = l->all, *next; life != NULL; life = next) {
		next = life->hh.next;
		if (life->round == l->round)
			continue;
		if (life->is_running && !life->is_silent && graph_find(g, life->host) != NULL)
			tell(life, "stopped", now_ms, h);
		life->is_running = false;
		life->gone_ms = life->gone_ms != 0 ? life->gone_ms : now_ms;
		if (now_ms - life->gone_ms > GONE_MS || ++gone > GONE_MAX)
			life_remove(l, life);
	}
}

void lives_observe(struct lives *l, const struct graph *g, struct history *h)
{
	static const enum topology observed[] = { TOPOLOGY_HOST, TOPOLOGY_CONTAINER };

	if (graph_totals(g)->shape_revision <= l->revision)
		return;
	l->round++;
	for (size_t i = 0; i < PK_COUNT(observed); i++)
		for (const struct map_node *n = NULL; (n = graph_next(g, observed[i], n)) != NULL;)
			observe(l, g, n, h);
	observe_gone(l, g, h);
	l->revision = graph_totals(g)->revision;
}

bool lives_find_party(const struct lives *l, const char *id, struct party *out)
{
	const struct life *life = id != NULL ? life_find(l, id) : NULL;

	if (life != NULL)
		*out = (struct party){ life->party_id, life->party_label, life->party_view };
	return life != NULL;
}
