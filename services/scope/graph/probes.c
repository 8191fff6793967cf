#include "base/mem.h"
#include "base/utf8.h"
#include "graph/graph_impl.h"
#include "graph/owners.h"
#include "report/wire.h"

#define PROBE_TEXT_BYTES_MAX 255  /* of an id, a host name or a version */
#define CLOCK_TOLERANCE_MS   5000 /* a smaller difference may be the network's delay */
#define TIME_MS_MAX          ((int64_t)1 << 48)

static int check_id(const char *id, struct pk_err *err)
{
	if (*id != '\0' && strlen(id) <= PROBE_TEXT_BYTES_MAX)
		return 0;
	return pk_err_set(err, PK_EINVAL, "a probe's id must be 1 to %d bytes long",
			  PROBE_TEXT_BYTES_MAX);
}

static struct probe *probe_find(const struct graph *g, const char *id)
{
	struct probe *p;

	HASH_FIND_STR(g->probes, id, p);
	return p;
}

const struct graph_probe *graph_find_probe(const struct graph *g, const char *id)
{
	return (const struct graph_probe *)probe_find(g, id);
}

const struct graph_probe *graph_next_probe(const struct graph *g, const struct graph_probe *p)
{
	return p != NULL ? ((const struct probe *)p)->hh.next : (const void *)g->probes;
}

void probe_set_text(const char **field, const char *text)
{
	struct pk_buf line = PK_BUF_INIT;

	pk_utf8_add_line(&line, pk_utf8_cut(pk_bytes_str(text), PROBE_TEXT_BYTES_MAX));
	free((char *)*field);
	*field = pk_strdup(pk_buf_str(&line));
	pk_buf_release(&line);
}

void probe_set_plugins(struct probe *p, Wire__Plugin *const *plugins, size_t count)
{
	plugins_release(&p->about.plugins);
	for (size_t i = 0; i < count; i++)
		plugins_put(&p->about.plugins, plugins[i]);
}

void probe_free(struct graph *g, struct probe *p)
{
	while (p->sources != NULL)
		source_free(g, &p->sources, p->sources);
	HASH_DEL(g->probes, p);
	plugins_release(&p->about.plugins);
	free((char *)p->about.id);
	free((char *)p->about.hostname);
	free((char *)p->about.version);
	free((char *)p->about.host_id);
	free(p->machine);
	free(p);
}

/* Frees the probe that has been silent for longest, if there is one that is not connected. */
static void make_room(struct graph *g)
{
	struct probe *oldest = NULL;

	for (struct probe *p = g->probes; p != NULL; p = p->hh.next) {
		if (p->about.is_silent && !p->about.is_connected &&
		    (oldest == NULL || p->about.seen_ms < oldest->about.seen_ms))
			oldest = p;
	}
	if (oldest != NULL)
		probe_free(g, oldest);
}

struct probe *probe_ensure(struct graph *g, const char *id)
{
	struct probe *p = probe_find(g, id);

	if (p != NULL)
		return p;
	if (HASH_COUNT(g->probes) == GRAPH_PROBES_MAX)
		make_room(g);
	if (HASH_COUNT(g->probes) == GRAPH_PROBES_MAX)
		return NULL;
	p = pk_alloc(sizeof(*p));
	p->about = (struct graph_probe){ .id = pk_strdup(id), .seen_ms = g->now_ms };
	probe_set_text(&p->about.hostname, "");
	probe_set_text(&p->about.version, "");
	source_ensure(&p->sources, p, "");
	HASH_ADD_KEYPTR(hh, g->probes, p->about.id, strlen(id), p);
	return p;
}

/* ---- alive, silent, gone --------------------------------------------------------------------- */

static void set_silent(struct graph *g, struct probe *p, bool is_silent)
{
	p->about.is_silent = is_silent;
	for (struct source *s = p->sources; s != NULL; s = s->next)
		source_set_silent(g, s, is_silent ? p->about.seen_ms : 0);
}

static bool is_away(const struct probe *p)
{
	return p->about.is_silent || (!p->about.is_foreign && !p->about.is_connected);
}

/* Returns another probe of the same host that is away, or one that is not; or NULL. */
static struct probe *rival_of(const struct probe *p, bool away)
{
	const struct piece *host = p->about.host_id != NULL
					   ? piece_find(p->sources, p->about.host_id)
					   : NULL;

	for (struct piece *other = host != NULL ? host->entry->pieces : NULL; other != NULL;
	     other = other->next) {
		struct probe *q = other->source->probe;

		if (q != NULL && q != p && is_away(q) == away && q->about.host_id != NULL &&
		    strcmp(q->about.host_id, p->about.host_id) == 0)
			return q;
	}
	return NULL;
}

void probe_heard(struct graph *g, struct probe *p)
{
	struct probe *former = rival_of(p, true);

	p->about.seen_ms = g->now_ms;
	set_silent(g, p, false);
	if (former != NULL)
		probe_free(g, former);
}

void graph_sweep(struct graph *g)
{
	for (struct probe *p = g->probes, *next; p != NULL; p = next) {
		int64_t age_ms = g->now_ms - p->about.seen_ms;

		next = p->hh.next;
		if (age_ms >= g->limits.silent_ms)
			set_silent(g, p, true);
		if (is_away(p) && (age_ms >= g->limits.forget_ms || rival_of(p, false) != NULL))
			probe_free(g, p);
	}
	if (g->endpoints_changed)
		endpoints_join(g);
}

/* Returns whether the machine may have one more probe. It forgets one that is away to make room. */
static bool make_room_for_machine(struct graph *g, const char *machine)
{
	struct probe *away = NULL;
	size_t count = 0;

	for (struct probe *p = g->probes; p != NULL; p = p->hh.next) {
		if (p->machine == NULL || strcmp(p->machine, machine) != 0)
			continue;
		count++;
		if (away == NULL && is_away(p) && !p->about.is_connected)
			away = p;
	}
	if (count < GRAPH_PROBES_OF_MACHINE_MAX)
		return true;
	if (away == NULL)
		return false;
	probe_free(g, away);
	return true;
}

int graph_claim_probe(struct graph *g, const char *id, const char *machine, struct pk_err *err)
{
	if (machine == NULL)
		return 0;
	struct probe *p = probe_find(g, id);

	if (p != NULL && p->machine != NULL && strcmp(p->machine, machine) == 0)
		return 0;
	if (p != NULL)
		return pk_err_set(err, PK_EAUTH, "the probe's id belongs to another machine");
	if (check_id(id, err) != 0)
		return PK_EINVAL;
	if (!make_room_for_machine(g, machine) || (p = probe_ensure(g, id)) == NULL)
		return pk_err_set(err, PK_ELIMIT, "a machine may have %d probes, and the app %d",
				  GRAPH_PROBES_OF_MACHINE_MAX, GRAPH_PROBES_MAX);
	p->machine = pk_strdup(machine);
	return 0;
}

/* ---- Paddock's own probes -------------------------------------------------------------------- */

int graph_connect(struct graph *g, const Wire__Hello *hello, struct pk_err *err)
{
	if (check_id(hello->id, err) != 0)
		return PK_EINVAL;
	struct probe *p = probe_ensure(g, hello->id);

	if (p == NULL)
		return pk_err_set(err, PK_ELIMIT, "the app has %d probes already",
				  GRAPH_PROBES_MAX);
	/* The plugins that still exist are about to be reported again. */
	while (p->sources->next != NULL)
		source_free(g, &p->sources, p->sources->next);
	probe_set_text(&p->about.hostname, hello->hostname);
	probe_set_text(&p->about.version, hello->version);
	p->about.is_connected = true;
	p->about.is_foreign = false;
	return 0;
}

void graph_disconnect(struct graph *g, const char *probe_id)
{
	struct probe *p = probe_find(g, probe_id);

	if (p != NULL)
		p->about.is_connected = false;
}

/* Returns a time of the probe's clock as the app's clock would have shown it. */
static int64_t corrected(const struct graph *g, const Wire__Update *u, int64_t at_ms)
{
	if (at_ms <= 0 || at_ms > TIME_MS_MAX || u->now_ms < 0 || u->now_ms > TIME_MS_MAX)
		return 0;
	int64_t offset_ms = g->now_ms - u->now_ms;

	return llabs(offset_ms) > CLOCK_TOLERANCE_MS ? at_ms + offset_ms : at_ms;
}

static void update_node(struct graph *g, struct source *s, const Wire__Update *u,
			const Wire__Node *in)
{
	struct graph_probe *about = &s->probe->about;
	struct map_node n;

	if (in->topology == TOPOLOGY_NONE) {
		struct piece *p = piece_find(s, in->id);

		for (size_t i = 0; p != NULL && i < in->n_metrics; i++)
			piece_record(g, p, in->metrics[i]->name, in->metrics[i]->value,
				     in->metrics[i]->max);
	}
	if (!wire_knows_topology(in->topology))
		return;
	wire_to_node(in, &n);
	n.started_ms = corrected(g, u, n.started_ms);
	if (piece_store(g, s, &n) != NULL && n.topology == TOPOLOGY_HOST && *s->name == '\0') {
		free((char *)about->host_id);
		about->host_id = pk_strdup(n.id);
	}
	map_node_release(&n);
}

/* Returns the source for a part, or NULL if the probe has too many. */
static struct source *part_of(struct probe *p, const char *name)
{
	size_t count = 0;

	for (struct source *s = p->sources; s != NULL; s = s->next, count++) {
		if (strcmp(s->name, name) == 0)
			return s;
	}
	return count <= REPORT_PLUGINS_MAX && strlen(name) <= PROBE_TEXT_BYTES_MAX
		       ? source_ensure(&p->sources, p, name)
		       : NULL;
}

void graph_update(struct graph *g, const char *probe_id, const Wire__Update *u)
{
	struct probe *p = probe_find(g, probe_id);
	struct source *s = p != NULL ? part_of(p, u->part) : NULL;

	if (s == NULL)
		return;
	s->round += u->whole;
	for (size_t i = 0; i < u->n_removed; i++) {
		struct piece *gone = piece_find(s, u->removed[i]);

		if (gone != NULL)
			piece_remove(g, gone);
	}
	for (size_t i = 0; i < u->n_nodes; i++)
		update_node(g, s, u, u->nodes[i]);
	if (u->whole)
		source_drop_old_round(g, s);
	for (size_t i = 0; i < u->n_templates; i++)
		graph_put_template(g, u->templates[i]);
	if (s == p->sources && u->has_plugins)
		probe_set_plugins(p, u->plugins, u->n_plugins);
	if (s != p->sources && s->pieces == NULL)
		source_free(g, &p->sources, s);
	probe_heard(g, p);
}
