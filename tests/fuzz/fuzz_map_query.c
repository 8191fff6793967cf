/*
 * tests/fuzz/fuzz_map_query.c - any text as a search, a time and a duration in a request to the map.
 */
#include "base/mem.h"
#include "tests/fuzz/map_views.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct parameter {
	const char *name, *value;
};

static const char *get(void *parameter, const char *name)
{
	const struct parameter *p = parameter;

	return strcmp(name, p->name) == 0 ? p->value : NULL;
}

static struct graph *small_graph(void)
{
	struct graph *g = graph_new(NULL, 1800000000000);
	struct map_node n;

	map_node_init(&n, TOPOLOGY_CONTAINER, "0123456789abcdef;<container>");
	map_node_set(&n, "docker_container_name", "web");
	map_node_set(&n, "docker_image_name", "shop/web");
	map_node_set(&n, "docker_label_team", "shop");
	map_node_set_metric(&n, "docker_cpu_total_usage", 50, 100);
	map_node_add_parent(&n, TOPOLOGY_HOST, "one;<host>");
	graph_put(g, "test", &n);
	map_node_release(&n);
	return g;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const names[] = { "q", "timestamp", "namespace", "stopped" };
	char *text = pk_strndup(size > 0 ? (const char *)data : "", size);
	struct graph *g = small_graph();
	struct pk_err err = PK_ERR_INIT;
	int64_t ms;

	for (size_t i = 0; i < PK_COUNT(names); i++) {
		struct view_query q;

		if (view_query_parse(&q, view_kinds, get, &(struct parameter){ names[i], text },
				     &err) == 0)
			write_view(g, &q);
		view_query_release(&q);
	}
	PK_ASSERT(!view_parse_duration(text, &ms) || ms > 0);
	graph_free(g);
	free(text);
	return 0;
}
