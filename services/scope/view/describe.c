#include "view/describe.h"

#include <inttypes.h>
#include <strings.h>

#define LABEL_PREFIX "docker_label_"

const char *node_state_name(enum node_state state)
{
	static const char *const names[] = { "ok", "off", "move", "warn", "bad", "unknown" };

	return names[state];
}

static bool is(const char *text, const char *word)
{
	return text != NULL && strcasecmp(text, word) == 0;
}

/* Returns the first of the keys' values that is not empty. The list ends with NULL. */
static const char *first_of(const struct map_node *n, const char *const *keys)
{
	for (; *keys != NULL; keys++) {
		const char *value = map_node_get(n, *keys);

		if (value != NULL && *value != '\0')
			return value;
	}
	return NULL;
}

#define FIRST_OF(n, ...) first_of((n), (const char *const[]){ __VA_ARGS__, NULL })

struct pk_bytes describe_label(const struct map_node *n)
{
	struct pk_bytes id = map_id_name(n->id);
	const char *name;

	switch (n->topology) {
	case TOPOLOGY_CONTAINER:
		name = FIRST_OF(n, "docker_container_name", "docker_container_hostname");
		if (name != NULL)
			return pk_bytes_str(name + (name[0] == '/' && name[1] != '\0'));
		return pk_bytes(id.data, id.len < SHORT_ID_BYTES ? id.len : SHORT_ID_BYTES);
	case TOPOLOGY_PROCESS:
		if ((name = FIRST_OF(n, "name")) == NULL && (name = FIRST_OF(n, "cmdline")) != NULL)
			return pk_bytes(name, strcspn(name, " "));
		break;
	case TOPOLOGY_HOST:
		name = FIRST_OF(n, "host_name");
		break;
	default:
		name = FIRST_OF(n, "name", "kubernetes_name", "docker_image_name");
	}
	return name != NULL ? pk_bytes_str(name) : id;
}

const char *describe_host_id(const struct map_node *n)
{
	const char *id = n->topology == TOPOLOGY_HOST ? n->id : map_node_parent(n, TOPOLOGY_HOST);

	return id != NULL ? id : map_node_get(n, "host_node_id");
}

/* Weave Scope's probes keep the facts of an image in a node of its own. */
static const char *image_value(const struct graph *g, const struct map_node *n, const char *key)
{
	const char *value = map_node_get(n, key);

	return value != NULL ? value
			     : map_node_get(graph_find(g, map_node_parent(n, TOPOLOGY_IMAGE)), key);
}

const char *describe_image(const struct graph *g, const struct map_node *n)
{
	const char *name = image_value(g, n, "docker_image_name");

	return name != NULL && *name != '\0' ? name : NULL;
}

const char *describe_namespace(const struct map_node *n)
{
	return FIRST_OF(n, "kubernetes_namespace", (LABEL_PREFIX "io.kubernetes.pod.namespace"));
}

const char *describe_status(const struct map_node *n)
{
	return n->topology == TOPOLOGY_CONTAINER
		       ? FIRST_OF(n, "docker_container_state")
		       : FIRST_OF(n, "status", "state", "kubernetes_state");
}

bool describe_is_running(const struct map_node *container)
{
	const char *status = describe_status(container);

	return status == NULL || is(status, "running") || is(status, "paused") ||
	       is(status, "restarting");
}

enum node_state describe_state(const struct map_node *n)
{
	static const struct {
		const char *status;
		enum node_state state;
	} statuses[] = { { "restarting", STATE_MOVE }, { "removing", STATE_MOVE },
			 { "pending", STATE_MOVE },    { "paused", STATE_OFF },
			 { "created", STATE_OFF },     { "exited", STATE_OFF },
			 { "ended", STATE_OFF },       { "succeeded", STATE_OFF },
			 { "dead", STATE_BAD },        { "failed", STATE_BAD },
			 { "unknown", STATE_UNKNOWN } };
	const char *given = FIRST_OF(n, "map_state", "state"), *status = describe_status(n);

	for (enum node_state s = STATE_OK; given != NULL && s <= STATE_UNKNOWN; s++) {
		if (is(given, node_state_name(s)))
			return s;
	}
	for (size_t i = 0; !is(status, "running") && i < PK_COUNT(statuses); i++) {
		if (is(status, statuses[i].status))
			return statuses[i].state;
	}
	const char *health = map_node_get(n, "docker_container_health");

	if (is(health, "unhealthy"))
		return STATE_BAD;
	return is(health, "starting") ? STATE_MOVE : STATE_OK;
}

static bool ends_with(const char *text, const char *end)
{
	return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

bool describe_is_system(const struct graph *g, const struct map_node *container)
{
	const char *image = describe_image(g, container);

	return is(map_node_get(container, LABEL_PREFIX "works.weave.role"), "system") ||
	       is(image_value(g, container, "docker_image_label_works.weave.role"), "system") ||
	       is(map_node_get(container, LABEL_PREFIX "io.kubernetes.docker.type"),
		  "podsandbox") ||
	       is(describe_namespace(container), "kube-system") ||
	       is(map_node_get(container, "docker_container_name"), "weavescope") ||
	       (image != NULL &&
		(is(image, "weaveworks/scope") || ends_with(image, "k8s.io/pause") ||
		 ends_with(image, "gcr.io/pause")));
}

/* ---- values ---------------------------------------------------------------------------------- */

static void add_uptime_words(struct pk_buf *out, int64_t seconds)
{
	static const struct {
		const char *name;
		int64_t seconds;
	} units[] = { { "day", 86400 }, { "hour", 3600 }, { "minute", 60 }, { "second", 1 } };
	size_t u = 0;

	while (u + 1 < PK_COUNT(units) && seconds < 2 * units[u].seconds)
		u++;
	pk_buf_printf(out, "Up %" PRId64 " %s%s", seconds / units[u].seconds, units[u].name,
		      seconds == 1 ? "" : "s");
}

/* A silent node's uptime stops, since nobody knows whether it still runs. */
static const char *uptime_value(const struct graph *g, const struct map_node *n, const char *key,
				struct pk_buf *scratch)
{
	bool is_number = strcmp(key, "uptime") == 0 || strcmp(key, "docker_container_uptime") == 0;

	if (!(is_number || strcmp(key, "docker_container_state_human") == 0) ||
	    !describe_is_running(n))
		return NULL;
	int64_t silent_ms = graph_node_state(n)->silent_since_ms;
	int64_t age_ms = (silent_ms != 0 ? silent_ms : graph_now_ms(g)) - n->started_ms;
	int64_t seconds = age_ms > 0 ? age_ms / 1000 : 0;

	if (is_number)
		pk_buf_printf(scratch, "%" PRId64, seconds);
	else
		add_uptime_words(scratch, seconds);
	return pk_buf_str(scratch);
}

const char *describe_value(const struct graph *g, const struct map_node *n, const char *key,
			   struct pk_buf *scratch)
{
	const char *value = map_node_get(n, key);

	if (value != NULL)
		return value;
	struct facts set = map_node_facts(n, FACTS_SETS, key);

	pk_buf_clear(scratch);
	for (uint32_t i = 0; i < set.count; i++) {
		pk_buf_add_str(scratch, i > 0 ? ", " : "");
		pk_buf_add_str(scratch, set.all[i]->value);
	}
	if (set.count > 0)
		return pk_buf_str(scratch);
	if (strncmp(key, "docker_image_", strlen("docker_image_")) == 0)
		return image_value(g, n, key);
	return n->started_ms != 0 ? uptime_value(g, n, key, scratch) : NULL;
}

static bool has_name(const struct map_metric *m, const char *const names[3])
{
	for (size_t i = 0; i < 3; i++) {
		if (m->name[0] == names[i][0] && strcmp(m->name, names[i]) == 0)
			return true;
	}
	return false;
}

struct node_figures describe_figures(const struct map_node *n)
{
	static const char *const cpu[] = { "docker_cpu_total_usage", "process_cpu_usage_percent",
					   "host_cpu_usage_percent" };
	static const char *const memory[] = { "docker_memory_usage", "process_memory_usage_bytes",
					      "host_mem_usage_bytes" };
	static const char *const net[] = { "net_rx_bytes_per_second", "net_tx_bytes_per_second",
					   "" };
	struct node_figures f = { -1, -1, -1, -1 };

	for (uint32_t i = 0; i < n->metric_count; i++) {
		const struct map_metric *m = n->metrics[i];

		if (has_name(m, cpu)) {
			f.cpu = m->value;
		} else if (has_name(m, memory)) {
			f.memory = m->value;
			f.memory_max = m->max > 0 && m->max < 0x1p62 ? m->max : -1;
		} else if (has_name(m, net)) {
			f.net = (f.net > 0 ? f.net : 0) + m->value;
		}
	}
	return f;
}

/* ---- ancestors ------------------------------------------------------------------------------- */

static void add_ancestor(struct ancestors *a, const struct map_node *n)
{
	for (size_t i = 0; i < a->count; i++) {
		if (a->all[i] == n)
			return;
	}
	if (a->count < ANCESTORS_MAX)
		a->all[a->count++] = n;
}

static void add_parents(const struct graph *g, const struct map_node *n, unsigned topologies,
			struct ancestors *a)
{
	for (; topologies != 0; topologies &= topologies - 1) {
		enum topology t = (enum topology)__builtin_ctz(topologies);
		struct facts parents = map_node_facts(n, FACTS_PARENTS, topology_infos[t].name);

		for (uint32_t i = 0; i < parents.count; i++) {
			const struct map_node *parent = graph_find(g, parents.all[i]->value);

			if (parent != NULL && parent->topology == t)
				add_ancestor(a, parent);
		}
	}
}

/* Returns the node that contains this one on the way up, which is at most two steps long. */
static const struct map_node *step_up(const struct graph *g, const struct map_node *n)
{
	struct ancestors a = { .count = 0 };

	if (n->topology == TOPOLOGY_PROCESS)
		add_parents(g, n, 1u << TOPOLOGY_CONTAINER, &a);
	else if (n->topology == TOPOLOGY_CONTAINER)
		add_parents(g, n, 1u << TOPOLOGY_POD | 1u << TOPOLOGY_TASK, &a);
	return a.count > 0 ? a.all[0] : NULL;
}

struct ancestors describe_ancestors(const struct graph *g, const struct map_node *n,
				    unsigned topologies)
{
	struct ancestors a = { .count = 0 };

	for (; n != NULL; n = step_up(g, n)) {
		const struct map_node *host = topologies == 1u << TOPOLOGY_HOST
						      ? graph_find(g, describe_host_id(n))
						      : NULL;

		if ((topologies & 1u << n->topology) != 0)
			add_ancestor(&a, n);
		else if (host != NULL && host->topology == TOPOLOGY_HOST)
			add_ancestor(&a, host);
		else
			add_parents(g, n, topologies, &a);
		if (a.count > 0)
			break;
	}
	return a;
}

const struct map_node *describe_ancestor(const struct graph *g, const struct map_node *n,
					 enum topology topology)
{
	if (n != NULL && n->topology == topology)
		return n;
	struct ancestors a = describe_ancestors(g, n, 1u << topology);

	return a.count > 0 ? a.all[0] : NULL;
}
