/* The graph in virtual time, fed through the probe's own encoder and through Weave Scope's format. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/rng.h"
#include "graph/owners.h"
#include "report/decode.h"
#include "report/wire.h"

#define START_MS 1800000000000
#define HOST     "one;<host>"
#define WEB      "web;<container>"

struct world {
	struct graph *graph;
	struct report *report; /* of the probe "p" */
};

static void connect_probe(struct world *w, const char *id)
{
	Wire__Hello hello = WIRE__HELLO__INIT;

	hello.id = id;
	assert_int_equal(graph_connect(w->graph, &hello, NULL), 0);
}

static int set_up(void **state)
{
	struct world *w = pk_alloc(sizeof(*w));

	*w = (struct world){ graph_new(NULL, START_MS), report_new() };
	report_node(w->report, TOPOLOGY_HOST, HOST);
	connect_probe(w, "p");
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	graph_check(w->graph);
	graph_free(w->graph);
	report_free(w->report);
	free(w);
	return 0;
}

/* Sends the report's changes, or all of it. Returns the message's length. */
static size_t send_as(struct world *w, const char *probe, const char *part, struct report *r,
		      bool is_whole)
{
	struct pk_buf message = PK_BUF_INIT;
	struct pk_arena memory = { 0 };

	if (is_whole)
		report_write_whole(r, part, graph_now_ms(w->graph), &message);
	else
		report_write_changes(r, part, graph_now_ms(w->graph), &message);
	const Wire__ToApp *m = wire_unpack(&wire__to_app__descriptor, pk_buf_bytes(&message),
					   &memory);
	size_t len = message.len;

	graph_update(w->graph, probe, m->update);
	graph_check(w->graph);
	pk_arena_release(&memory);
	pk_buf_release(&message);
	return len;
}

static size_t send_changes(struct world *w)
{
	return send_as(w, "p", "", w->report, false);
}

static void pass(struct world *w, int64_t ms)
{
	graph_advance(w->graph, graph_now_ms(w->graph) + ms);
	graph_sweep(w->graph);
	graph_check(w->graph);
}

/* Takes JSON with apostrophes for quotes. */
static struct report *decoded(const char *text, const char *control_prefix)
{
	char *json = pk_strdup(text);

	for (char *c = json; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	struct report *r = report_decode(REPORT_JSON, pk_bytes_str(json), control_prefix, NULL);

	assert_non_null(r);
	free(json);
	return r;
}

static void post(struct world *w, const char *text)
{
	struct report *r = decoded(text, "");

	assert_int_equal(graph_merge_report(w->graph, "weave", r, NULL), 0);
	graph_check(w->graph);
	report_free(r);
}

static const char *value_of(struct world *w, const char *id, const char *key)
{
	const char *value = map_node_get(graph_find(w->graph, id), key);

	return value != NULL ? value : "(none)";
}

static void an_unchanged_report_costs_only_a_heartbeat(void **state)
{
	struct world *w = *state;
	struct map_node *web = report_node(w->report, TOPOLOGY_CONTAINER, WEB);

	map_node_set(web, "docker_container_name", "web");
	map_node_set_metric(web, "docker_memory_usage", 1, 2);
	send_changes(w);
	struct graph_totals before = *graph_totals(w->graph);

	map_node_set(web, "docker_container_name", "web");
	map_node_set_metric(web, "docker_memory_usage", 1, 2);
	assert_true(send_changes(w) < 16);
	assert_int_equal(graph_totals(w->graph)->revision, before.revision);
	map_node_set_metric(web, "docker_memory_usage", 2, 2);
	send_changes(w);
	assert_true(graph_totals(w->graph)->revision > before.revision);
	assert_int_equal(graph_totals(w->graph)->shape_revision, before.shape_revision);
}

static void a_probe_is_silent_from_fifteen_seconds_after_its_last_report(void **state)
{
	struct world *w = *state;

	send_changes(w);
	graph_disconnect(w->graph, "p");
	pass(w, 14999);
	assert_int_equal(graph_node_state(graph_find(w->graph, HOST))->silent_since_ms, 0);
	pass(w, 1);
	assert_int_equal(graph_node_state(graph_find(w->graph, HOST))->silent_since_ms, START_MS);
	pass(w, 24 * 3600 * 1000);
	assert_null(graph_find(w->graph, HOST));
	assert_int_equal(graph_totals(w->graph)->bytes, 0);
}

static void a_new_probe_replaces_one_whose_connection_was_cut(void **state)
{
	struct world *w = *state;

	report_node(w->report, TOPOLOGY_CONTAINER, WEB);
	send_changes(w);
	pass(w, 20000); /* the app has not noticed that the connection is dead */
	report_remove(w->report, WEB);
	connect_probe(w, "next");
	send_as(w, "next", "", w->report, true);
	assert_string_equal(graph_node_state(graph_find(w->graph, HOST))->source, "next");
	assert_null(graph_find(w->graph, WEB));
}

static void a_plugin_adds_to_a_node_and_takes_nothing_away(void **state)
{
	struct world *w = *state;
	struct report *plugin = decoded(
		"{'Container': {'nodes': {'" WEB "': {'latest': {'fan': "
		"{'value': '7'}}, 'latestControls': {'spin': {'value': {}}, "
		"'old': {'value': {'dead': true}}}}}}}",
		"fans~");
	struct report *empty = report_new();

	map_node_add_control(report_node(w->report, TOPOLOGY_CONTAINER, WEB),
			     "docker_stop_container");
	send_changes(w);
	send_as(w, "p", "fans", plugin, true);
	const struct facts *controls = &graph_find(w->graph, WEB)->lists[FACTS_CONTROLS];

	assert_string_equal(value_of(w, WEB, "fan"), "7");
	assert_int_equal(controls->count, 2);
	assert_string_equal(controls->all[1]->key, "fans~spin");
	assert_string_equal(controls->all[1]->value, "p");
	send_as(w, "p", "fans", empty, true);
	assert_string_equal(value_of(w, WEB, "fan"), "(none)");
	report_free(plugin);
	report_free(empty);
}

static void an_annotation_shows_only_with_its_node(void **state)
{
	struct world *w = *state;
	struct map_node note;

	map_node_init(&note, TOPOLOGY_CONTAINER, WEB);
	note.annotates = true;
	map_node_set(&note, "paddock_tag_team", "shop");
	graph_put(w->graph, "tags", &note);
	map_node_release(&note);
	assert_null(graph_find(w->graph, WEB));
	report_node(w->report, TOPOLOGY_CONTAINER, WEB);
	send_changes(w);
	assert_string_equal(value_of(w, WEB, "paddock_tag_team"), "shop");
}

#define HOST_WITH(time, os)                                                                        \
	"{'Host': {'nodes': {'h': {'latest': {'os': {'timestamp': '" time "', 'value': '" os       \
	"'}}}}}}"

static void a_report_of_scope_counts_for_fifteen_seconds(void **state)
{
	struct world *w = *state;

	post(w, "{'Container': {'nodes': {'" WEB "': {}}}}");
	post(w, HOST_WITH("2099-01-01T00:00:00Z", "from a wrong clock"));
	pass(w, 10000);
	post(w, HOST_WITH("2027-01-01T00:00:00Z", "linux"));
	assert_non_null(graph_find(w->graph, WEB));
	assert_string_equal(value_of(w, "h", "os"), "from a wrong clock");
	pass(w, 6000);
	post(w, HOST_WITH("2027-01-01T00:00:06Z", "linux"));
	assert_null(graph_find(w->graph, WEB));
	assert_string_equal(value_of(w, "h", "os"), "linux");
}

static void old_samples_are_thinned_to_one_in_fifteen_seconds(void **state)
{
	struct world *w = *state;

	for (int second = 0; second < 600; second++) {
		map_node_set_metric(report_find(w->report, HOST), "load1", second, 0);
		send_changes(w);
		pass(w, 1000);
	}
	const struct map_metric *m = map_node_metric(graph_find(w->graph, HOST), "load1");

	assert_int_equal(m->sample_count, MAP_SAMPLES_MAX);
	assert_int_equal(m->samples[1].at_ms - m->samples[0].at_ms, MAP_SAMPLE_STEP_MS);
	assert_true(m->samples[0].value <= 330 && m->samples[MAP_SAMPLES_MAX - 1].value == 599);
}

static void assert_same_nodes(const struct graph *g, const struct report *r)
{
	assert_int_equal(graph_count(g, TOPOLOGY_PROCESS) + 1, report_count(r));
	for (struct map_node *n = NULL; (n = report_next(r, n)) != NULL;) {
		const struct map_node *known = graph_find(g, n->id);

		assert_false(map_node_copy_facts(n, known));
		assert_int_equal(known->metric_count, n->metric_count);
		for (uint32_t i = 0; i < n->metric_count; i++)
			assert_true(map_node_metric(known, n->metrics[i]->name)->value ==
				    n->metrics[i]->value);
	}
}

static void change_at_random(struct report *r, struct pk_rng *rng)
{
	char id[32], key[2] = { (char)('a' + pk_rng_below(rng, 3)) };

	snprintf(id, sizeof(id), "one;%u", (unsigned)pk_rng_below(rng, 8));
	struct map_node *n = report_node(r, TOPOLOGY_PROCESS, id);

	switch (pk_rng_below(rng, 6)) {
	case 0:
		report_remove(r, id);
		break;
	case 1:
		map_node_set(n, key, pk_rng_below(rng, 2) == 0 ? id : NULL);
		break;
	case 2:
		map_node_add(n, "set", key);
		break;
	case 3:
		map_node_remove_metric(n, key);
		break;
	default:
		map_node_set_metric(n, key, (double)pk_rng_below(rng, 3), 0);
	}
}

static void any_changes_arrive_and_survive_a_snapshot(void **state)
{
	struct world *w = *state;
	struct pk_buf snapshot = PK_BUF_INIT;
	struct pk_rng rng;

	pk_rng_seed(&rng, 1);
	for (int round = 0; round < 2000; round++) {
		for (uint64_t left = pk_rng_below(&rng, 5); left > 0; left--)
			change_at_random(w->report, &rng);
		send_changes(w);
		assert_same_nodes(w->graph, w->report);
		pass(w, 500);
	}
	graph_set_links(w->graph, "one", &(struct map_link){ .from.host = HOST, .port = 80 }, 1);
	graph_save(w->graph, &snapshot);
	struct graph *past = graph_restore(pk_buf_bytes(&snapshot), NULL);

	assert_same_nodes(past, w->report);
	assert_int_equal(graph_totals(past)->links, 1);
	assert_int_equal(graph_now_ms(past), graph_now_ms(w->graph));
	assert_null(graph_restore(pk_bytes(snapshot.data, snapshot.len - 1), NULL));
	graph_free(past);
	pk_buf_release(&snapshot);
}

static void a_machine_has_its_own_probes_and_a_share_of_the_graph(void **state)
{
	struct world *w = *state;
	char id[40];

	graph_free(w->graph);
	w->graph = graph_new(&(struct graph_limits){ .bytes_max = 1 << 20 }, START_MS);
	for (int k = 0; k < GRAPH_PROBES_OF_MACHINE_MAX; k++) {
		snprintf(id, sizeof(id), "%d", k);
		assert_int_equal(graph_claim_probe(w->graph, id, "one", NULL), 0);
		connect_probe(w, id);
	}
	assert_int_equal(graph_claim_probe(w->graph, "0", "two", NULL), PK_EAUTH);
	assert_int_equal(graph_claim_probe(w->graph, "new", "one", NULL), PK_ELIMIT);
	graph_disconnect(w->graph, "1");
	assert_int_equal(graph_claim_probe(w->graph, "new", "one", NULL), 0);

	struct report *large = report_new();
	for (int k = 0; k < 10000; k++) {
		snprintf(id, sizeof(id), "%d;<container>", k);
		report_node(large, TOPOLOGY_CONTAINER, id);
	}
	send_as(w, "0", "", large, true);
	report_free(large);
	assert_null(graph_find(w->graph, id));
	assert_int_equal(graph_claim_probe(w->graph, "p", "two", NULL), 0);
	connect_probe(w, "p");
	send_as(w, "p", "", w->report, true);
	assert_non_null(graph_find(w->graph, HOST));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(an_unchanged_report_costs_only_a_heartbeat),
		TEST(a_probe_is_silent_from_fifteen_seconds_after_its_last_report),
		TEST(a_new_probe_replaces_one_whose_connection_was_cut),
		TEST(a_plugin_adds_to_a_node_and_takes_nothing_away),
		TEST(an_annotation_shows_only_with_its_node),
		TEST(a_report_of_scope_counts_for_fifteen_seconds),
		TEST(old_samples_are_thinned_to_one_in_fifteen_seconds),
		TEST(a_machine_has_its_own_probes_and_a_share_of_the_graph),
		TEST(any_changes_arrive_and_survive_a_snapshot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
