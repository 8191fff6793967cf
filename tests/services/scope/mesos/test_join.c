#include "tests/lib/test.h"

#include "base/mem.h"
#include "cause/sentence.h"
#include "mesos/join.h"
#include "mesos/keys.h"
#include "mesosproto/json.h"
#include "report/mask.h"

#define T0        INT64_C(1769827380000)
#define TASK      "shop_web.instance-1._app.1"
#define APP       "/shop/web;<app>"
#define CONTAINER "c1;<container>"

struct world {
	struct graph *graph;
	struct tasks tasks;
	struct apps apps;
	struct join join;
	struct history history;
};

/* Returns the owned text with double quotes in place of single ones. */
static char *quoted(const char *text)
{
	char *copy = pk_strdup(text);

	for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	return copy;
}

static void join(struct world *w)
{
	join_run(&w->join, &w->tasks, &w->apps, w->graph);
	graph_check(w->graph);
}

static void event(struct world *w, const char *text)
{
	struct pk_arena memory = { 0 };
	struct pk_err err = PK_ERR_INIT;
	char *json = quoted(text);
	const Mesos__Master__Event *e = message_from_json(&mesos__master__event__descriptor,
							  pk_bytes_str(json), &memory, &err);

	assert_string_equal(err.text, "");
	tasks_apply(&w->tasks, e);
	join(w);
	pk_arena_release(&memory);
	free(json);
}

static void list(struct world *w, const char *text)
{
	char *json = quoted(text);
	json_auto_t *apps = value_parse(pk_bytes_str(json), NULL);
	struct app_list l = { apps, .framework_id = "f", .framework_name = "marathon",
			      .now_ms = T0 };

	assert_non_null(apps);
	assert_int_equal(vip_network_parse(&l.vips, VIP_NETWORK_DEFAULT, NULL), 0);
	apps_apply(&w->apps, &l, &w->history);
	join(w);
	free(json);
}

#define WEB(instances, tag, version)                                                               \
	"[{'id':'/shop/web','instances':" instances                                                \
	",'container':{'docker':{'image':'r:5000/web:" tag "'}},'version':'" version               \
	"','portDefinitions':[{'port':10001,'labels':{'VIP_0':'10.1.2.3:80'}}]}]"

static int begin(void **state)
{
	struct world *w = *state = pk_alloc(sizeof(*w));
	struct map_node container;

	w->graph = graph_new(NULL, T0);
	tasks_init(&w->tasks);
	apps_init(&w->apps);
	history_init(&w->history, T0);
	map_node_init(&container, TOPOLOGY_CONTAINER, CONTAINER);
	map_node_set(&container, KEY_CONTAINER_ID, "c1");
	graph_put(w->graph, "probe", &container);
	map_node_release(&container);
	list(w, WEB("1", "17", "2026-01-31T02:00:00Z"));
	event(w, "{'framework_added':{'framework':{'framework_info':{'id':{'value':'f'},'user':'u',"
		 "'name':'marathon'},'active':true,'connected':true,'recovered':false}}}");
	event(w, "{'task_added':{'task':{'name':'web.shop','task_id':{'value':'" TASK "'},"
		 "'framework_id':{'value':'f'},'agent_id':{'value':'a'},'state':'TASK_RUNNING',"
		 "'statuses':[{'task_id':{'value':'" TASK "'},'state':'TASK_RUNNING',"
		 "'container_status':{'container_id':{'value':'c1'}}}]}}}");
	return 0;
}

static int end(void **state)
{
	struct world *w = *state;

	history_release(&w->history);
	join_release(&w->join);
	apps_release(&w->apps);
	tasks_release(&w->tasks);
	graph_free(w->graph);
	free(w);
	return 0;
}

static void test_a_container_has_its_task_app_and_framework_as_parents(void **state)
{
	struct world *w = *state;
	const struct map_node *container = graph_find(w->graph, CONTAINER);

	assert_string_equal(map_node_parent(container, TOPOLOGY_TASK), "f:" TASK ";<task>");
	assert_string_equal(map_node_parent(container, TOPOLOGY_APP), APP);
	assert_string_equal(map_node_parent(container, TOPOLOGY_FRAMEWORK), "f;<framework>");
	assert_string_equal(map_node_get(graph_find(w->graph, APP), KEY_STATUS), "1 of 1 running");
	uint64_t revision = graph_totals(w->graph)->revision;

	join(w);
	assert_int_equal(graph_totals(w->graph)->revision, revision);
}

static void test_a_link_to_an_ended_container_still_names_its_app(void **state)
{
	struct map_link link = { .from.container = CONTAINER,
				 .to.container = CONTAINER,
				 .port = 8443 };
	struct world *w = *state;

	join_name_link(&w->join, &w->apps, w->graph, &link);
	assert_null(link.service);
	event(w, "{'task_updated':{'framework_id':{'value':'f'},'state':'TASK_KILLED','status':{"
		 "'task_id':{'value':'" TASK "'},'state':'TASK_KILLED'}}}");
	assert_int_equal(graph_count(w->graph, TOPOLOGY_TASK), 0);
	assert_string_equal(map_node_get(graph_find(w->graph, APP), KEY_STATE), "bad");
	join_name_link(&w->join, &w->apps, w->graph, &link);
	assert_string_equal(link.service, APP);
	assert_string_equal(link.from_service, APP);
}

static void test_a_service_port_counts_only_on_a_balancer(void **state)
{
	struct map_link other = { .to = { .name = "nginx", .address = "10.0.0.1" }, .port = 10001 };
	struct map_link balancer = { .to = { .name = "/usr/sbin/haproxy" }, .port = 10001 };
	struct map_link vip = { .to.address = "10.1.2.3", .port = 80 };
	struct world *w = *state;

	join_name_link(&w->join, &w->apps, w->graph, &other);
	join_name_link(&w->join, &w->apps, w->graph, &balancer);
	join_name_link(&w->join, &w->apps, w->graph, &vip);
	assert_null(other.service);
	assert_string_equal(balancer.service, APP);
	assert_string_equal(vip.service, APP);
	assert_string_equal(vip.via, "the VIP 10.1.2.3");
}

static void test_each_difference_between_lists_is_one_change(void **state)
{
	struct pk_buf told = PK_BUF_INIT;
	struct world *w = *state;

	list(w, WEB("1", "17", "2026-01-31T02:00:00Z"));
	list(w, WEB("1", "18@sha256:ab", "2026-01-31T02:42:57Z"));
	list(w, WEB("3", "18", "2026-01-31T02:42:58Z"));
	list(w, "[]");
	for (size_t i = 0; i < json_array_size(w->history.changes); i++) {
		sentence_change(json_array_get(w->history.changes, i), &told);
		pk_buf_add_str(&told, ". ");
	}
	assert_string_equal(
		pk_buf_str(&told),
		"shop/web went to version 18. shop/web went to version 2026-01-31T02:42:58Z. "
		"shop/web was scaled from 1 to 3 instances. shop/web was removed. ");
	assert_null(graph_find(w->graph, APP));
	pk_buf_release(&told);
}

static void test_an_ended_task_leaves_nothing_behind(void **state)
{
	struct pk_buf changes = PK_BUF_INIT;
	struct world *w = *state;

	event(w, "{'task_updated':{'framework_id':{'value':'f'},'state':'TASK_KILLED','status':{"
		 "'task_id':{'value':'" TASK "'},'state':'TASK_KILLED'}}}");
	assert_false(report_write_changes(w->tasks.nodes, "", T0, &changes));
	pk_buf_release(&changes);
}

static void test_labels_that_look_secret_are_masked(void **state)
{
	struct world *w = *state;

	list(w,
	     "[{'id':'/shop/web','instances':1,'labels':{'DB_PASSWORD':'hunter2','team':'shop'}}]");
	const struct map_node *app = graph_find(w->graph, APP);

	assert_string_equal(map_node_get(app, "marathon_label_DB_PASSWORD"), MASK_TEXT);
	assert_string_equal(map_node_get(app, "marathon_label_team"), "shop");
}

#define IN_WORLD(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_WORLD(test_a_container_has_its_task_app_and_framework_as_parents),
		IN_WORLD(test_a_link_to_an_ended_container_still_names_its_app),
		IN_WORLD(test_a_service_port_counts_only_on_a_balancer),
		IN_WORLD(test_each_difference_between_lists_is_one_change),
		IN_WORLD(test_an_ended_task_leaves_nothing_behind),
		IN_WORLD(test_labels_that_look_secret_are_masked),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
