/*
 * Weave Scope's probes report one Endpoint node "SCOPE;ADDRESS;PORT" for each end of a connection, and
 * the client's lists the server's as adjacent. SCOPE is the host for addresses that are local to it, and
 * else empty. A translated address has a second node, whose `copy_of` names the first.
 */
#include "base/arena.h"
#include "base/mem.h"
#include "graph/graph_impl.h"
#include "graph/index.h"

struct join {
	const struct graph *graph;
	struct pk_arena memory;
	struct pk_buf key;
	struct map_index owners; /* containers and hosts by "SCOPE;ADDRESS" or ";ADDRESS;PORT" */
	struct map_index places; /* of the links in `links`, by their ends and port */
	struct map_link *links;
	size_t count;
};

static const struct map_node ambiguous;

static struct pk_bytes kept_key(struct join *j)
{
	return pk_bytes(pk_arena_text(&j->memory, pk_buf_bytes(&j->key)), j->key.len);
}

/* Notes the node as the owner of the address in j->key. An address with two owners has none. */
static void add_owner(struct join *j, const struct map_node *n)
{
	const struct map_node *known = map_index_find(&j->owners, pk_buf_bytes(&j->key));

	if (known != n)
		map_index_put(&j->owners, kept_key(j), (void *)(known == NULL ? n : &ambiguous));
	pk_buf_clear(&j->key);
}

static void add_host(struct join *j, const struct map_node *host)
{
	struct facts networks = map_node_facts(host, FACTS_SETS, "local_networks");
	struct pk_bytes name = map_id_name(host->id);

	for (uint32_t i = 0; i < networks.count; i++) {
		const char *network = networks.all[i]->value;
		int len = (int)strcspn(network, "/");

		pk_buf_printf(&j->key, "%.*s;%.*s", (int)name.len, name.data, len, network);
		add_owner(j, host);
		pk_buf_printf(&j->key, ";%.*s", len, network);
		add_owner(j, host);
	}
}

static void add_container(struct join *j, const struct map_node *container)
{
	struct facts ips = map_node_facts(container, FACTS_SETS,
					  "docker_container_ips_with_scopes");
	struct facts ports = map_node_facts(container, FACTS_SETS, "docker_container_ports");
	const char *state = map_node_get(container, "docker_container_state");

	if (state != NULL && strcmp(state, "exited") == 0)
		return;
	for (uint32_t i = 0; i < ips.count; i++) {
		pk_buf_add_str(&j->key, ips.all[i]->value);
		add_owner(j, container);
	}
	for (uint32_t i = 0; i < ports.count; i++) { /* "10.77.0.11:8000->80/tcp" */
		const char *text = ports.all[i]->value, *arrow = strstr(text, "->");
		const char *colon = arrow != NULL ? memrchr(text, ':', (size_t)(arrow - text))
						  : NULL;

		if (colon == NULL)
			continue;
		pk_buf_printf(&j->key, ";%.*s;%.*s", (int)(colon - text), text,
			      (int)(arrow - colon - 1), colon + 1);
		add_owner(j, container);
	}
}

static const char *original_of(const struct join *j, const char *id)
{
	const char *original = map_node_get(graph_find(j->graph, id), "copy_of");

	return original != NULL ? original : id;
}

static const char *process_of(struct join *j, const struct map_node *endpoint)
{
	const char *host = map_node_get(endpoint, "host_node_id");
	const char *pid = map_node_get(endpoint, "pid");

	if (host == NULL || pid == NULL)
		return NULL;
	pk_buf_clear(&j->key);
	pk_buf_add_bytes(&j->key, map_id_name(host));
	pk_buf_printf(&j->key, ";%s", pid);
	return (const char *)kept_key(j).data;
}

/* Fills in the end for an endpoint's id. Returns its port, or -1 if the id has another form. */
static long resolve(struct join *j, const char *reported_id, struct map_end *end)
{
	const char *id = original_of(j, reported_id);
	const char *address = strchr(id, ';'), *port = strrchr(id, ';');
	const struct map_node *endpoint = graph_find(j->graph, id);

	if (address == port)
		return -1;
	if (map_node_get(endpoint, "pid") == NULL)
		endpoint = graph_find(j->graph, reported_id);
	*end = (struct map_end){
		.address = pk_arena_text(&j->memory,
					 pk_bytes(address + 1, (size_t)(port - address - 1))),
		.process = process_of(j, endpoint),
	};
	const struct map_node *owner = map_index_find(&j->owners, pk_bytes_str(id));

	if (owner == NULL)
		owner = map_index_find(&j->owners, pk_bytes(id, (size_t)(port - id)));
	if (end->process != NULL)
		end->host = map_node_get(endpoint, "host_node_id");
	else if (owner != NULL && owner->topology == TOPOLOGY_HOST)
		end->host = owner->id;
	if (owner != NULL && owner->topology == TOPOLOGY_CONTAINER &&
	    graph_find(j->graph, end->process) == NULL) {
		end->container = owner->id;
		end->host = map_node_get(owner, "host_node_id");
	}
	return strtol(port + 1, NULL, 10);
}

static void add_end_to_key(struct join *j, const struct map_end *end)
{
	pk_buf_printf(&j->key, "%s|%s|%s|%s|", end->host != NULL ? end->host : "",
		      end->container != NULL ? end->container : "",
		      end->process != NULL ? end->process : "", end->address);
}

static void add_connection(struct join *j, const struct map_node *client, const char *server_id)
{
	struct map_link link = { .is_unmeasured = true };
	long port = resolve(j, server_id, &link.to);
	const char *counted = map_node_get(client, "conn_count");
	long count = counted != NULL ? strtol(counted, NULL, 10) : 1;

	if (port < 0 || port > UINT16_MAX || resolve(j, client->id, &link.from) < 0)
		return;
	link.port = (uint16_t)port;
	pk_buf_clear(&j->key);
	add_end_to_key(j, &link.from);
	add_end_to_key(j, &link.to);
	pk_buf_printf(&j->key, "%ld", port);
	size_t *place = map_index_find(&j->places, pk_buf_bytes(&j->key));

	if (place == NULL) {
		place = pk_arena_alloc(&j->memory, sizeof(*place));
		*place = j->count++;
		if ((*place & j->count) == 0) /* the count is a power of two */
			j->links = pk_realloc(j->links, 2 * j->count * sizeof(*j->links));
		j->links[*place] = link;
		map_index_put(&j->places, kept_key(j), place);
	}
	j->links[*place].count += count > 0 && count <= INT32_MAX ? (uint64_t)count : 1;
}

/* Adds the connections of one client endpoint. Each may be reported under several translated addresses. */
static void add_client(struct join *j, const struct map_node *client)
{
	const struct map_node *original = graph_find(j->graph, map_node_get(client, "copy_of"));
	const struct facts *servers = &client->lists[FACTS_ADJACENCY];

	if (original != NULL && original != client && original->lists[FACTS_ADJACENCY].count > 0)
		return;
	for (uint32_t i = 0; i < servers->count; i++) {
		const char *id = servers->all[i]->key, *real = original_of(j, id);

		if (strcmp(real, id) == 0 ||
		    map_node_facts(client, FACTS_ADJACENCY, real).count == 0)
			add_connection(j, client, id);
	}
}

void endpoints_join(struct graph *g)
{
	struct join j = { .graph = g };
	const struct map_node *n = NULL;

	while ((n = graph_next(g, TOPOLOGY_HOST, n)) != NULL)
		add_host(&j, n);
	while ((n = graph_next(g, TOPOLOGY_CONTAINER, n)) != NULL)
		add_container(&j, n);
	while ((n = graph_next(g, TOPOLOGY_ENDPOINT, n)) != NULL)
		add_client(&j, n);
	graph_set_links(g, "endpoints", j.links, j.count);
	g->endpoints_changed = false;
	free(j.links);
	map_index_release(&j.owners);
	map_index_release(&j.places);
	pk_buf_release(&j.key);
	pk_arena_release(&j.memory);
}
