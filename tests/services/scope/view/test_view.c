/* Views of measured links, and the messages that follow a large map. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "api/value.h"
#include "base/mem.h"
#include "view/feed.h"
#include "view/search.h"
#include "view/summary.h"

#define HOST "one;<host>"
#define WEB  "web;<container>"
#define DB   "db;<container>"
#define APP  "shop;<app>"

static void put(struct graph *g, enum topology topology, const char *id, double memory)
{
	struct map_node n;

	map_node_init(&n, topology, id);
	map_node_add_parent(&n, TOPOLOGY_HOST, HOST);
	map_node_add(&n, "local_networks", "198.51.100.7/24");
	if (strcmp(id, DB) == 0)
		map_node_add_parent(&n, TOPOLOGY_APP, APP);
	map_node_set_metric(&n, "docker_memory_usage", memory, 0);
	graph_put(g, "test", &n);
	map_node_release(&n);
}

static int set_up(void **state)
{
	const struct map_end web = { HOST, WEB, "one;7", "/bin/curl", "172.17.0.2" };
	const struct map_end db = { HOST, DB, .address = "172.17.0.3" };
	const struct map_link links[] = {
		{ web, db, 5432, .count = 1, .bytes_sent = 10, .bytes_received = 500, .rtt_us = 100,
		  .retransmits = 2, .server_retransmits = 5 },
		{ web, db, 5432, .count = 3, .bytes_sent = 20, .rtt_us = 500 },
		{ web, db, 5432, .is_udp = true, .failed = 4, .failure = LINK_REFUSED },
		{ web, { .address = "198.51.100.9" }, 80, .count = 1 },
		{ web, { .address = "203.0.113.9" }, 80, .count = 1 },
	};
	struct graph *g = *state = graph_new(NULL, 1800000000000);

	put(g, TOPOLOGY_HOST, HOST, 0);
	put(g, TOPOLOGY_CONTAINER, WEB, 0);
	put(g, TOPOLOGY_CONTAINER, DB, 0);
	put(g, TOPOLOGY_APP, APP, 0);
	graph_set_links(g, "test", links, PK_COUNT(links));
	return 0;
}

static int tear_down(void **state)
{
	graph_free(*state);
	return 0;
}

/* Returns the owned text "LABEL ID=VALUE ...|" of each row in a node's table of connections. */
static char *rows_of(const struct graph *g, const char *view, const char *id, bool as_server)
{
	const struct view_query q = { view_kind_named(view), .splits_addresses = true };
	struct view *v = view_build(g, &q, NULL);
	struct pk_buf text = PK_BUF_INIT;
	struct pk_json j = { .out = &text };
	const json_t *row, *entry;
	size_t r, e;

	pk_json_object(&j, NULL);
	details_write_members(v, view_find(v, id), &j);
	pk_json_end(&j);
	json_auto_t *details = value_parse(pk_buf_bytes(&text), NULL);
	const json_t *table = json_array_get(value_at(details, "connections"), !as_server);

	pk_buf_clear(&text);
	json_array_foreach (value_at(table, "connections"), r, row) {
		pk_buf_printf(&text, "%s %s", value_str(row, "nodeId"), value_str(row, "label"));
		json_array_foreach (value_at(row, "metadata"), e, entry) {
			if (!value_is(entry, "value", "0") || value_is(entry, "id", "count"))
				pk_buf_printf(&text, " %s=%s", value_str(entry, "id"),
					      value_str(entry, "value"));
		}
		pk_buf_add_u8(&text, '|');
	}
	char *rows = pk_strdup(pk_buf_str(&text));

	pk_buf_release(&text);
	view_free(v);
	return rows;
}

static void rows_are_sums_as_the_node_itself_sees_them(void **state)
{
	char *client = rows_of(*state, "containers", WEB, false);
	char *server = rows_of(*state, "services", APP, true);

	assert_string_equal(client, DB
			    " db port=5432 count=4 protocol=tcp bytes_sent=30 bytes_received=500 "
			    "rtt_us=400 retransmits=2|" DB " db port=5432 count=0 protocol=udp "
			    "failed=4 failure=refused|out-theinternet 203.0.113.9 port=80 count=1 "
			    "protocol=tcp|pseudo:198.51.100.9 198.51.100.9 port=80 count=1 "
			    "protocol=tcp|");
	assert_non_null(
		strstr(server, "bytes_sent=500 bytes_received=30 rtt_us=400 retransmits=5|"));
	free(client);
	free(server);
}

static void a_process_that_has_ended_keeps_its_name_and_rows(void **state)
{
	char *by_id = rows_of(*state, "processes", "one;7", false);
	char *by_name = rows_of(*state, "processes-by-name", "/bin/curl", false);

	assert_non_null(strstr(by_id, "port=5432 count=4"));
	assert_string_equal(by_id, by_name);
	free(by_id);
	free(by_name);
}

static void a_search_finds_failed_connects(void **state)
{
	struct view_query q = { view_kind_named("containers"),
				.search = search_parse("failed>3", NULL) };
	struct view *v = view_build(*state, &q, NULL);

	assert_int_equal(v->shown_count, 1);
	assert_false(view_find(v, WEB)->is_hidden);
	view_free(v);
	view_query_release(&q);
}

/* Returns the number of nodes in the feed's next message. */
static size_t next_message(const struct graph *g, struct feed *f)
{
	const struct view_query q = { view_kind_named("containers"), .is_for_page = true };
	struct view *v = view_build(g, &q, NULL);
	struct pk_buf text = PK_BUF_INIT;
	struct pk_json j = { .out = &text };

	pk_json_object(&j, NULL);
	feed_write_map(f, v, true, &j);
	pk_json_end(&j);
	json_auto_t *message = value_parse(pk_buf_bytes(&text), NULL);

	pk_buf_release(&text);
	view_free(v);
	return value_count(message, "nodes");
}

static void the_figures_of_a_large_map_take_turns(void **state)
{
	struct feed *f = view_feed_new();
	size_t total = 0;
	char id[32];

	for (int i = 0; i < FEED_FIGURES_AT_ONCE + 100; i++) {
		snprintf(id, sizeof(id), "%d;<container>", i);
		put(*state, TOPOLOGY_CONTAINER, id, i);
	}
	size_t all = next_message(*state, f);

	while (feed_is_behind(f)) {
		size_t count = next_message(*state, f);

		assert_true(count < FEED_FIGURES_AT_ONCE);
		total += count;
	}
	assert_int_equal(total, all);
	assert_int_equal(next_message(*state, f), 0);
	view_feed_free(f);
}

static void durations_are_read_as_go_writes_them(void **state)
{
	static const char *const bad[] = {
		"", "1", "s", "-1s", "0s", "1e3s", "1 s", "1.2.3s", "1sx"
	};
	int64_t ms;

	pk_ignore(state, "no graph is needed");
	assert_true(view_parse_duration("1m30.5s", &ms) && ms == 90500);
	assert_true(view_parse_duration("500ms", &ms) && ms == 500);
	for (size_t i = 0; i < PK_COUNT(bad); i++)
		assert_false(view_parse_duration(bad[i], &ms));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(rows_are_sums_as_the_node_itself_sees_them),
		TEST(a_process_that_has_ended_keeps_its_name_and_rows),
		TEST(a_search_finds_failed_connects),
		TEST(the_figures_of_a_large_map_take_turns),
		TEST(durations_are_read_as_go_writes_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
