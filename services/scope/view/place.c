#include "view/place.h"

#include "base/mem.h"

#define BIT(n) (1u << (n))

static bool is_listed(const char *list, const char *name)
{
	for (const char *at = list; name != NULL && *at != '\0'; at += strspn(at, ", ")) {
		size_t len = strcspn(at, ", ");

		if (pk_bytes_is(pk_bytes(at, len), name))
			return true;
		at += len;
	}
	return false;
}

/* The keys are those that mesos/ gives to apps and tasks. */
bool place_is_visible(const struct view *v, const struct map_node *n)
{
	if (v->query->team == NULL)
		return true;
	const struct map_node *app = describe_ancestor(v->graph, n, TOPOLOGY_APP);
	const struct map_node *task = describe_ancestor(v->graph, n, TOPOLOGY_TASK);
	const char *path = app != NULL    ? map_node_get(app, "marathon_app_id")
			   : task != NULL ? map_node_get(task, "mesos_label_paddock.path")
					  : NULL;

	return path != NULL && caller_may(v->query->team, RIGHT_VIEW, path);
}

bool place_passes(const struct view *v, const struct map_node *n)
{
	const struct view_query *q = v->query;
	int stopped = q->options[OPTION_STOPPED], system = q->options[OPTION_SYSTEM];

	if (!place_is_visible(v, n))
		return false;
	if (!q->is_filtered)
		return true;
	if (q->namespaces != NULL && q->kind->has_namespaces &&
	    !is_listed(q->namespaces, describe_namespace(n)))
		return false;
	if (n->topology != TOPOLOGY_CONTAINER)
		return true;
	return (stopped == STOPPED_BOTH ||
		(stopped == STOPPED_RUNNING) == describe_is_running(n)) &&
	       (system == SYSTEM_ALL ||
		(system == SYSTEM_SYSTEM) == describe_is_system(v->graph, n));
}

/* ---- the view's nodes ------------------------------------------------------------------------ */

/* `id` must live as long as the view. */
static struct view_node *node_new(struct view *v, const char *id, const char *kind)
{
	struct view_node *n = pk_arena_alloc(&v->memory, sizeof(*n));

	n->id = id;
	n->kind = kind;
	n->number = v->node_count++;
	*v->tail = n;
	v->tail = &n->next;
	map_index_put(&v->by_id, pk_bytes_str(id), n);
	return n;
}

static bool has_ended(const struct view *v, const struct map_node *n)
{
	return v->ended != NULL && report_find(v->ended, n->id) == n;
}

static struct view_node *node_for(struct view *v, const struct map_node *source)
{
	struct view_node *n = map_index_find(&v->by_id, pk_bytes_str(source->id));

	if (n != NULL)
		return n;
	n = node_new(v, source->id, topology_infos[source->topology].name);
	n->node = source;
	n->label = describe_label(source);
	n->host_id = describe_host_id(source);
	n->has_ended = has_ended(v, source);
	n->is_group = source->topology > TOPOLOGY_POD && source->topology != TOPOLOGY_TASK;
	if (!n->has_ended) {
		const struct graph_node_state *state = graph_node_state(source);

		n->silent_since_ms = state->silent_since_ms;
		n->facts_revision = state->facts_revision;
		n->figures_revision = state->figures_revision;
	}
	return n;
}

/* Returns the node with the id that is made of these three parts, which is new if there was none. */
static struct view_node *node_named(struct view *v, const char *prefix, struct pk_bytes name,
				    const char *suffix, const char *kind)
{
	pk_buf_clear(&v->scratch);
	pk_buf_add_str(&v->scratch, prefix);
	pk_buf_add_bytes(&v->scratch, name);
	pk_buf_add_str(&v->scratch, suffix);
	struct view_node *n = map_index_find(&v->by_id, pk_buf_bytes(&v->scratch));

	if (n != NULL)
		return n;
	n = node_new(v, pk_arena_text(&v->memory, pk_buf_bytes(&v->scratch)), kind);
	n->label = pk_bytes(n->id + strlen(prefix), name.len);
	n->is_group = true;
	return n;
}

static struct view_node *pseudo_node(struct view *v, const char *prefix, struct pk_bytes name,
				     const char *kind, const char *label)
{
	struct view_node *n = node_named(v, prefix, name, "", kind);

	n->is_pseudo = true;
	n->is_group = false;
	if (label != NULL)
		n->label = pk_bytes_str(label);
	return n;
}

/* Returns the pseudo node for all that runs on a host and has no place of its own in the view. */
static struct view_node *rest_of_host(struct view *v, const char *host_id, bool is_contained)
{
	const struct view_kind *kind = v->query->kind;
	struct pk_bytes host = host_id != NULL ? map_id_name(host_id) : pk_bytes_str("unknown");
	struct view_node *n;

	if (kind->topologies == BIT(TOPOLOGY_HOST))
		n = pseudo_node(v, "pseudo:host:", host, "uncontained", NULL);
	else if ((kind->options & BIT(OPTION_UNCONNECTED)) != 0)
		n = pseudo_node(v, "pseudo:unknown:", host, "uncontained", "Unknown process");
	else if ((kind->options & BIT(OPTION_SYSTEM)) != 0 && !is_contained)
		n = pseudo_node(v, "pseudo:uncontained:", host, "uncontained", "Uncontained");
	else
		n = pseudo_node(v, "pseudo:unmanaged:", host, "uncontained", "Unmanaged");
	n->host_id = host_id;
	return n;
}

static struct view_node *outside_node(struct view *v, const char *address, bool is_client)
{
	struct view_node *n;

	if (address != NULL && is_internet(&v->networks, v->graph, address))
		n = pseudo_node(v, is_client ? "in-" : "out-", pk_bytes_str("theinternet"),
				"internet", "The Internet");
	else
		n = pseudo_node(v, "pseudo:", pk_bytes_str(address != NULL ? address : "unknown"),
				"address", NULL);
	n->is_outside = true;
	return n;
}

struct view_node *place_others(struct view *v, bool is_client)
{
	struct view_node *n = pseudo_node(
		v, "pseudo:others:", pk_bytes_str(is_client ? "in" : "out"), "address",
		is_client ? "Callers outside your groups" : "Servers outside your groups");

	n->is_outside = true;
	return n;
}

/* ---- places ---------------------------------------------------------------------------------- */

struct pk_bytes place_group_name(const struct view *v, const struct map_node *member)
{
	const char *key = v->query->kind->group_key;

	if (member->topology == TOPOLOGY_PROCESS)
		return describe_label(member);
	const char *name = strcmp(key, "docker_image_name") == 0 ? describe_image(v->graph, member)
								 : map_node_get(member, key);
	return name != NULL ? pk_bytes_str(name) : PK_BYTES_NONE;
}

static void place_in_group(struct view *v, const struct map_node *n, struct places *out)
{
	const struct view_kind *kind = v->query->kind;
	const struct map_node *member = describe_ancestor(v->graph, n, kind->members);
	struct pk_bytes name = member != NULL ? place_group_name(v, member) : PK_BYTES_NONE;
	bool is_image = strcmp(kind->group_kind, "image") == 0;

	if (name.len > 0)
		out->all[out->count++] = node_named(
			v, "", name, is_image ? ";<container_image>" : "", kind->group_kind);
}

bool place_shows_loose_nodes(const struct view *v)
{
	return v->query->is_for_page && (v->query->kind->topologies & BIT(TOPOLOGY_SERVICE)) != 0;
}

static void place_loose(struct view *v, const struct map_node *n, struct places *out)
{
	const struct map_node *container = describe_ancestor(v->graph, n, TOPOLOGY_CONTAINER);
	const struct map_node *host = describe_ancestor(v->graph, n, TOPOLOGY_HOST);

	if (container != NULL)
		out->all[out->count++] = node_for(v, container);
	else if (n->topology == TOPOLOGY_PROCESS)
		out->all[out->count++] = node_named(v, "", describe_label(n), ";<name>", "process");
	else if (n == host)
		out->all[out->count++] = node_for(v, host);
}

/* Finds the places of a node of the graph; there may be none. */
static void place(struct view *v, const struct map_node *n, struct places *out)
{
	const struct view_kind *kind = v->query->kind;

	out->count = 0;
	if (kind->group_key != NULL) {
		place_in_group(v, n, out);
		return;
	}
	if ((kind->topologies & BIT(n->topology)) != 0) {
		out->all[out->count++] = node_for(v, n);
		return;
	}
	struct ancestors above = describe_ancestors(v->graph, n, kind->topologies);

	for (; out->count < above.count; out->count++)
		out->all[out->count] = node_for(v, above.all[out->count]);
	if (out->count == 0 && place_shows_loose_nodes(v))
		place_loose(v, n, out);
}

static void add_member(struct view *v, struct view_node *group, const struct map_node *n)
{
	static const struct graph_node_state of_ended = { .facts_revision = 1 };
	const struct graph_node_state *state = has_ended(v, n) ? &of_ended : graph_node_state(n);
	struct view_member *m = pk_arena_alloc(&v->memory, sizeof(*m));

	/* A group without a source of its own is silent while all its members are. */
	if (group->node == NULL &&
	    (group->members == NULL || state->silent_since_ms == 0 ||
	     (group->silent_since_ms != 0 && state->silent_since_ms > group->silent_since_ms)))
		group->silent_since_ms = state->silent_since_ms;
	*m = (struct view_member){ n, group->members };
	group->members = m;
	group->member_count++;
	group->facts_revision += state->facts_revision;
	group->figures_revision += state->figures_revision;
}

static void place_members(struct view *v, enum topology topology)
{
	struct places places;

	for (const struct map_node *n = NULL; (n = graph_next(v->graph, topology, n)) != NULL;) {
		place(v, n, &places);
		for (size_t i = 0; i < places.count; i++) {
			if (places.all[i]->node == n)
				continue;
			if (topology == TOPOLOGY_POD)
				places.all[i]->pod_count++;
			else if (place_passes(v, n))
				add_member(v, places.all[i], n);
		}
	}
}

static void place_uncontained(struct view *v)
{
	const struct map_node *n = NULL;

	while ((n = graph_next(v->graph, TOPOLOGY_PROCESS, n)) != NULL) {
		if (map_node_parent(n, TOPOLOGY_CONTAINER) == NULL)
			add_member(v, rest_of_host(v, describe_host_id(n), false), n);
	}
}

void place_nodes(struct view *v)
{
	const struct view_query *q = v->query;
	const struct view_kind *kind = q->kind;

	for (enum topology t = TOPOLOGY_NONE + 1; t < TOPOLOGIES; t++) {
		const struct map_node *n = NULL;

		while ((kind->topologies & BIT(t)) != 0 &&
		       (n = graph_next(v->graph, t, n)) != NULL) {
			if (q->only_host == NULL ||
			    !place_is_elsewhere(q->only_host, describe_host_id(n)))
				node_for(v, n);
		}
	}
	if (kind->members != TOPOLOGY_NONE)
		place_members(v, kind->members);
	if ((kind->topologies & (BIT(TOPOLOGY_SERVICE) | BIT(TOPOLOGY_DEPLOYMENT))) != 0)
		place_members(v, TOPOLOGY_POD);
	if ((kind->options & BIT(OPTION_SYSTEM)) != 0 && q->only_host == NULL && q->team == NULL &&
	    (!q->is_filtered || q->options[OPTION_PSEUDO] == OPTION_SHOW))
		place_uncontained(v);
}

/* ---- the ends of links ----------------------------------------------------------------------- */

/* Returns a node for a process that the graph does not have, from what its link tells. */
static const struct map_node *ended_process(struct view *v, const struct map_end *end)
{
	const char *pid = strrchr(end->process, ';');

	if (v->ended == NULL)
		v->ended = report_new();
	struct map_node *n = report_find(v->ended, end->process);

	if (n != NULL)
		return n;
	n = report_node(v->ended, TOPOLOGY_PROCESS, end->process);
	map_node_set(n, "name", end->name);
	map_node_set(n, "pid", pid != NULL ? pid + 1 : NULL);
	map_node_set(n, "state", "ended");
	if (end->host != NULL)
		map_node_add_parent(n, TOPOLOGY_HOST, end->host);
	if (end->container != NULL)
		map_node_add_parent(n, TOPOLOGY_CONTAINER, end->container);
	return n;
}

static const struct map_node *find_as(const struct view *v, const char *id, enum topology topology)
{
	const struct map_node *n = graph_find(v->graph, id);

	return n != NULL && n->topology == topology ? n : NULL;
}

/* Returns the node that stands for the end most exactly, as far as the view can tell the difference. */
static const struct map_node *node_of_end(struct view *v, const struct map_end *end)
{
	const struct view_kind *kind = v->query->kind;
	bool shows_processes = (kind->options & BIT(OPTION_UNCONNECTED)) != 0;
	const struct map_node *n = NULL;

	if (kind->topologies == BIT(TOPOLOGY_HOST))
		n = find_as(v, end->host, TOPOLOGY_HOST);
	else if (!shows_processes)
		n = find_as(v, end->container, TOPOLOGY_CONTAINER);
	if (n == NULL && end->process != NULL) {
		n = find_as(v, end->process, TOPOLOGY_PROCESS);
		if (n == NULL && (shows_processes || place_shows_loose_nodes(v)))
			n = ended_process(v, end);
	}
	if (n == NULL)
		n = find_as(v, end->container, TOPOLOGY_CONTAINER);
	return n != NULL ? n : find_as(v, end->host, TOPOLOGY_HOST);
}

/* A group may meet a process only here: one that has ended, or one that the page shows for its links. */
static void join_group(struct view *v, struct view_node *group, const struct map_node *process)
{
	struct pk_bytes key = pk_bytes_str(process->id);

	if (map_index_find(&v->joined, key) != NULL)
		return;
	map_index_put(&v->joined, key, group);
	add_member(v, group, process);
}

/* Returns the view's own node for the end's container, or NULL. Finding it here is cheaper than in the graph. */
static struct view_node *shown_container(const struct view *v, const struct map_end *end)
{
	if (v->query->kind->topologies != BIT(TOPOLOGY_CONTAINER) || end->container == NULL)
		return NULL;
	struct view_node *n = map_index_find(&v->by_id, pk_bytes_str(end->container));

	return n != NULL && n->node != NULL ? n : NULL;
}

void place_end(struct view *v, const struct map_end *end, bool is_client, struct places *out)
{
	out->all[0] = shown_container(v, end);
	out->count = out->all[0] != NULL;
	if (out->count > 0)
		return;
	const struct map_node *n = node_of_end(v, end);

	if (n != NULL)
		place(v, n, out);
	if (out->count == 1 && out->all[0]->node == NULL && n->topology == TOPOLOGY_PROCESS &&
	    (place_shows_loose_nodes(v) ||
	     (has_ended(v, n) && v->query->kind->members == TOPOLOGY_PROCESS)))
		join_group(v, out->all[0], n);
	if (out->count > 0)
		return;
	const char *host_id = end->host != NULL || n == NULL ? end->host : describe_host_id(n);
	bool is_contained = end->container != NULL ||
			    map_node_parent(n, TOPOLOGY_CONTAINER) != NULL;

	out->all[out->count++] = n != NULL || host_id != NULL
					 ? rest_of_host(v, host_id, is_contained)
					 : outside_node(v, end->address, is_client);
}
