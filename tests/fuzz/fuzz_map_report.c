/*
 * tests/fuzz/fuzz_map_report.c - any bytes as a report of Weave Scope's probes and plugins, in JSON and in msgpack.
 * A report that is accepted can be merged, shown in every view, and sent on as a plugin's.
 */
#include "report/decode.h"
#include "report/wire.h"
#include "tests/fuzz/map_views.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void use(const struct report *r)
{
	struct graph *g = graph_new(NULL, 1800000000000);
	struct report *kept = report_new();
	struct pk_buf message = PK_BUF_INIT;
	struct pk_arena memory = { 0 };

	pk_ignore(graph_merge_report(g, NULL, r, NULL), "a refusal is an answer too");
	graph_advance(g, graph_now_ms(g) + 20000);
	graph_sweep(g);
	pk_ignore(graph_merge_report(g, "second", r, NULL), "the same");
	write_all_views(g);
	report_assign(kept, r);
	report_write_changes(kept, "plugin", 0, &message);
	PK_ASSERT(wire_unpack(&wire__to_app__descriptor, pk_buf_bytes(&message), &memory) != NULL);
	pk_arena_release(&memory);
	pk_buf_release(&message);
	report_free(kept);
	graph_free(g);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (enum report_format format = REPORT_JSON; format <= REPORT_MSGPACK; format++) {
		struct pk_err err = PK_ERR_INIT;
		struct report *r = report_decode(format, pk_bytes(data, size), "plugin~", &err);

		PK_ASSERT((r == NULL) == (err.code != 0));
		if (r != NULL)
			use(r);
		report_free(r);
	}
	return 0;
}
