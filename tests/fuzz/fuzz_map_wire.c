/*
 * tests/fuzz/fuzz_map_wire.c - any bytes as a message of paddock-probe, and as a stored graph.
 */
#include "report/wire.h"
#include "tests/fuzz/map_views.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void apply(const Wire__ToApp *m)
{
	struct graph *g = graph_new(NULL, 1800000000000);
	struct pk_buf snapshot = PK_BUF_INIT;

	if (graph_connect(g, m->hello, NULL) == 0) {
		graph_update(g, m->hello->id, m->update);
		graph_advance(g, graph_now_ms(g) + 20000);
		graph_sweep(g);
		graph_update(g, m->hello->id, m->update);
		write_all_views(g);
	}
	graph_save(g, &snapshot);
	struct graph *past = graph_restore(pk_buf_bytes(&snapshot), NULL);

	PK_ASSERT(past != NULL &&
		  graph_count(past, TOPOLOGY_CONTAINER) == graph_count(g, TOPOLOGY_CONTAINER));
	pk_buf_release(&snapshot);
	graph_free(past);
	graph_free(g);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_arena memory = { 0 };
	const Wire__ToApp *m = wire_unpack(&wire__to_app__descriptor, pk_bytes(data, size),
					   &memory);
	struct graph *past = graph_restore(pk_bytes(data, size), NULL);

	if (m != NULL && m->hello != NULL && m->update != NULL)
		apply(m);
	if (past != NULL)
		write_all_views(past);
	graph_free(past);
	pk_arena_release(&memory);
	return 0;
}
