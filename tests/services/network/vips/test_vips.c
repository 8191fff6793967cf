/* The cores of VIPs and policies: from the scheduler's updates to plans, scripts, drains and verdicts. */
#include "tests/lib/test.h"

#include "base/mem.h"
#include "vips/drain.h"
#include "vips/listing.h"
#include "vips/name_files.h"
#include "vips/path_check.h"
#include "vips/reach.h"
#include "vips/script.h"

#define DB_VIP "10.1.2.3:5432"

static const struct site site = { { 0x0ad00000, 1 << 20 }, 512, .address = 0x0a000001 };
static const struct endpoint db_tcp = { 0x0a010203, 5432, IPPROTO_TCP };
static const struct endpoint db_udp = { 0x0a010203, 5432, IPPROTO_UDP };

struct node {
	struct directory d;
	struct plan *plan;
	struct drain drain;
	struct pk_buf script; /* of the last update */
};

static int set_up(void **state)
{
	struct node *n = *state = pk_alloc(sizeof(*n));

	n->d.vip_network = (struct vip_network){ 0x0ae00000, 1 << 21 };
	n->drain.timeout_ms = 1000;
	n->plan = plan_new(&n->d, &site);
	return 0;
}

static int tear_down(void **state)
{
	struct node *n = *state;

	directory_release(&n->d);
	plan_free(n->plan);
	drain_release(&n->drain);
	pk_buf_release(&n->script);
	free(n);
	return 0;
}

/* Takes `record`. */
static void update(struct node *n, const char *list, json_t *record)
{
	json_auto_t *u = json_pack("{sI ss s[o]}", "sequence", (json_int_t)n->d.sequence + 1,
				   "framework", "marathon", list, record);

	assert_true(directory_apply(&n->d, u, false));
	struct plan *next = plan_new(&n->d, &site);
	plan_check(next);
	pk_buf_clear(&n->script);
	script_change(n->plan, next, &n->script);
	drain_follow(&n->drain, n->plan, next, false, 0);
	plan_free(n->plan);
	n->plan = next;
}

static json_t *vips(const char *label, int since)
{
	return label == NULL
		       ? json_array()
		       : json_pack("[{ss ss si si si}]", "label", label, "protocol", "udp,tcp",
				   "since", since, "containerPort", 8080, "hostPort", 31000);
}

static void service(struct node *n, const char *id, const char *label, int since, const char *from)
{
	update(n, "services",
	       json_pack("{ss so so*}", "id", id, "vips", vips(label, since), "policy",
			 from != NULL ? json_pack("{ss s[s]}", "name", "guard", "from", from)
				      : NULL));
}

static void instance_at(struct node *n, const char *id, const char *service_id, const char *state,
			const char *mode, const char *host, const char *address, const char *label)
{
	update(n, "instances",
	       json_pack("{ss ss ss ss ss ss so}", "id", id, "service", service_id, "state", state,
			 "mode", mode, "host", host, "address", address, "vips", vips(label, 50)));
}

/* An instance on the overlay of this node; its address is also its id. */
static void instance(struct node *n, const char *address, const char *service_id, const char *state,
		     const char *label)
{
	instance_at(n, address, service_id, state, "container", "10.0.0.1", address, label);
}

static void assert_backends(const struct node *n, const char *expected)
{
	const struct plan_vip *v = plan_vip(n->plan, db_tcp);
	struct pk_buf text = PK_BUF_INIT;

	assert_non_null(v);
	for (size_t k = 0; k < v->backend_count; k++)
		pk_buf_printf(&text, "%s%s", k > 0 ? " " : "",
			      endpoint_text(v->backends[k].at).text);
	assert_string_equal(pk_buf_str(&text), expected);
	pk_buf_release(&text);
}

static void assert_holds(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("'%s' is not in: %s", part, text);
}

static const char *first_problem(const struct node *n)
{
	assert_int_equal(json_object_size(n->plan->problems), 1);
	return json_object_iter_key(json_object_iter(n->plan->problems));
}

static json_t *fixed_address(void)
{
	return json_pack("[{ss ss si}]", "label", "/db", "protocol", "all", "since", 10);
}

static void named_instance(struct node *n, const char *address, const char *state)
{
	update(n, "instances",
	       json_pack("{ss ss ss ss ss so}", "id", address, "service", "/db", "state", state,
			 "mode", "container", "address", address, "vips", fixed_address()));
}

static void test_a_fixed_address_belongs_to_one_service_on_every_port(void **state)
{
	struct node *n = *state;
	struct sweep sweep = { 0 };

	update(n, "services",
	       json_pack("{ss s[s] so}", "id", "/db", "names", "db.paddock.internal", "vips",
			 fixed_address()));
	const struct endpoint at = { n->plan->vips[0].at.address, 5432, IPPROTO_TCP };

	assert_true(value_lists(json_array_get(n->plan->names, 0), address_text(at.address).text));
	named_instance(n, "10.208.0.2", "unfit");
	assert_holds(pk_buf_str(&n->script), " . 0 : 10.208.0.2");
	named_instance(n, "10.208.0.3", "serving");
	assert_int_equal(plan_vip(n->plan, at)->backend_count, 1);
	service(n, "/later", endpoint_text(at).text, 20, NULL);
	assert_string_equal(plan_vip(n->plan, at)->service, "/db");
	assert_holds(first_problem(n), "/later does not get the VIP");

	named_instance(n, "10.208.0.3", "leaving");
	assert_true(sweep_begin(&sweep, &n->drain, n->plan));
	assert_false(sweep_judge(
		&sweep, &(struct flow){ at, { 0x0ad00003, 5432, IPPROTO_TCP }, .is_open = true }));
	sweep_end(&sweep, &n->drain, n->plan, false, 0);
	json_auto_t *busy = drain_busy(&n->drain);

	assert_true(value_lists(busy, "10.208.0.3"));
}

static void test_a_vip_leads_only_to_serving_instances(void **state)
{
	struct node *n = *state;

	service(n, "/db", DB_VIP, 1, NULL);
	assert_holds(pk_buf_str(&n->script), "10.1.2.3 . 6 . 5432 : goto pick_0");
	instance(n, "10.208.0.2", "/db", "serving", DB_VIP);
	instance(n, "10.208.0.3", "/db", "unfit", DB_VIP);
	assert_int_equal(n->script.len, 0);
	instance(n, "10.208.0.4", "/db", "leaving", DB_VIP);
	assert_backends(n, "10.208.0.2:8080");
	instance(n, "10.208.0.2", "/db", "unchecked", DB_VIP);
	instance(n, "10.208.0.3", "/db", "unchecked", DB_VIP);
	assert_backends(n, "10.208.0.2:8080");
	update(n, "goneInstances", json_string("10.208.0.2"));
	assert_backends(n, "");
}

static void test_each_network_mode_has_its_own_way_to_a_backend(void **state)
{
	struct node *n = *state;

	service(n, "/db", DB_VIP, 1, NULL);
	instance_at(n, "a", "/db", "serving", "host", "worker", "10.0.0.2", DB_VIP);
	instance_at(n, "b", "/db", "serving", "container/bridge", "10.0.0.3", "172.17.0.2", DB_VIP);
	instance_at(n, "c", "/db", "serving", "container/bridge", "10.0.0.1", "172.17.0.9", DB_VIP);
	assert_backends(n, "10.0.0.2:31000 10.0.0.3:31000 172.17.0.9:8080");
	assert_holds(pk_buf_str(&n->script), "goto pick_4");
	instance_at(n, "c", "/db", "serving", "container/bridge", "10.0.0.1", "10.0.0.1", DB_VIP);
	assert_backends(n, "10.0.0.1:31000 10.0.0.2:31000 10.0.0.3:31000");
	instance_at(n, "d", "/db", "serving", "container/bridge", "worker", "172.17.0.3", DB_VIP);
	assert_holds(first_problem(n), "no known IPv4 address");
}

static void test_the_app_that_asked_first_keeps_a_vip(void **state)
{
	struct node *n = *state;

	service(n, "/a", DB_VIP, 20, NULL);
	instance(n, "10.208.0.2", "/a", "serving", DB_VIP);
	service(n, "/z", DB_VIP, 10, NULL);
	assert_backends(n, "");
	assert_holds(first_problem(n), "/a does not get the VIP");
	update(n, "deletedServices", json_string("/z"));
	assert_backends(n, "10.208.0.2:8080");
	service(n, "/b", "db", 1, NULL);
	assert_holds(first_problem(n), "neither /NAME:PORT nor ADDRESS:PORT");
}

static void test_a_policy_lists_a_group_but_not_its_namesakes(void **state)
{
	struct node *n = *state;

	service(n, "/db", NULL, 0, NULL);
	instance(n, "10.208.0.2", "/db", "unfit", NULL);
	instance(n, "10.208.0.3", "/shop/web", "unfit", NULL);
	instance(n, "10.208.0.4", "/shop-old/web", "serving", NULL);
	instance(n, "10.208.0.5", "/db2", "serving", NULL);
	service(n, "/db", NULL, 0, "/shop");
	assert_holds(pk_buf_str(&n->script), "sources_1 {\n10.208.0.2,\n10.208.0.3\n}");
	assert_holds(pk_buf_str(&n->script), "guarded {\n10.208.0.2 : goto policy_1\n}");
	service(n, "/db", NULL, 0, NULL);
	const char *script = pk_buf_str(&n->script);
	assert_holds(script, "delete chain");
	assert_true(strstr(script, "guarded") < strstr(script, "delete chain"));
}

static void test_a_task_that_a_policy_lists_many_times_takes_one_entry(void **state)
{
	struct node *n = *state;
	json_t *from = json_array();

	for (uint32_t k = 0; k < PLAN_ELEMENTS_MAX / 1000 + 1; k++)
		instance(n, address_text(site.overlay.first + 2 + k).text, "/web", "serving", NULL);
	for (int k = 0; k < 1000; k++)
		json_array_append_new(from, json_string("/"));
	update(n, "services", json_pack("{ss s{so}}", "id", "/greedy", "policy", "from", from));
	service(n, "/db", NULL, 0, "/web");
	assert_int_equal(json_object_size(n->plan->problems), 0);
	assert_holds(pk_buf_str(&n->script), "sources_2 {\n10.208.0.2,");
}

static void test_a_group_that_needs_too_many_entries_takes_none_from_the_others(void **state)
{
	struct node *n = *state;
	json_auto_t *many = json_pack("{si s[] s[]}", "sequence", 1, "services", "instances");
	const char *sentence;
	json_t *id;

	for (uint32_t k = 0; k < 560; k++) {
		json_auto_t *app = json_sprintf("/blog/%u", k);

		json_array_append_new(
			value_at(many, "services"),
			json_pack("{sO s{s[s]}}", "id", app, "policy", "from", "/blog"));
		json_array_append_new(value_at(many, "instances"),
				      json_pack("{sO sO ss ss}", "id", app, "service", app, "mode",
						"container", "address",
						address_text(site.overlay.first + 1026 + k).text));
	}
	assert_true(directory_apply(&n->d, many, true));
	instance(n, "10.208.0.2", "/shop/web", "serving", NULL);
	service(n, "/shop/db", DB_VIP, 1, "/shop/web");
	assert_holds(pk_buf_str(&n->script), "sources_561 {\n10.208.0.2\n}");
	assert_non_null(plan_vip(n->plan, db_tcp));
	assert_in_range(n->plan->element_count, PLAN_ELEMENTS_MAX, PLAN_ELEMENTS_MAX + 2 * 561);
	assert_true(json_object_size(n->plan->problems) > 0);
	json_object_foreach (n->plan->problems, sentence, id)
		assert_holds(sentence, "of /blog/");
}

static void test_a_run_stays_until_a_new_scheduler_has_heard_the_master(void **state)
{
	struct node *n = *state;
	json_auto_t *early = json_pack("{si sb}", "sequence", 9, "lacksOthers", true);
	json_auto_t *later = json_pack("{si sb}", "sequence", 10, "listsOthers", true);

	instance(n, "10.208.0.2", "/web", "serving", NULL);
	update(n, "instances", json_pack("{ss sb}", "id", "run", "other", true));
	assert_true(directory_apply(&n->d, early, true));
	assert_non_null(directory_instance(&n->d, "run"));
	assert_true(directory_apply(&n->d, later, false));
	assert_null(n->d.instances);
}

static void test_an_update_that_the_whole_state_includes_is_skipped(void **state)
{
	struct node *n = *state;
	json_auto_t *whole = json_pack("{si}", "sequence", 9);
	json_auto_t *old = json_pack("{si s[{ss}]}", "sequence", 9, "services", "id", "/old");

	service(n, "/db", DB_VIP, 1, NULL);
	assert_true(directory_apply(&n->d, whole, true));
	assert_true(directory_apply(&n->d, old, false));
	assert_null(n->d.services);
	assert_false(directory_apply(&n->d, json_null(), true));
}

static size_t busy_after_sweep(struct node *n, const struct flow *f, int64_t now_ms)
{
	struct sweep s = { 0 };

	assert_true(sweep_begin(&s, &n->drain, n->plan));
	assert_false(sweep_judge(&s, f));
	sweep_end(&s, &n->drain, n->plan, false, now_ms);
	json_auto_t *busy = drain_busy(&n->drain);
	return json_array_size(busy);
}

static void test_an_instance_is_busy_until_its_connections_end_or_the_time_is_up(void **state)
{
	struct node *n = *state;
	struct flow f = { db_tcp, { 0x0ad00002, 8080, IPPROTO_TCP }, .is_open = true };

	service(n, "/db", DB_VIP, 1, NULL);
	instance(n, "10.208.0.2", "/db", "leaving", DB_VIP);
	instance(n, "10.208.0.3", "/db", "leaving", DB_VIP);
	assert_int_equal(busy_after_sweep(n, &f, 10), 1);
	assert_int_equal(busy_after_sweep(n, &f, 999), 1);
	assert_int_equal(busy_after_sweep(n, &f, 1000), 0);
	assert_false(sweep_begin(&(struct sweep){ 0 }, &n->drain, n->plan));
}

static void test_a_udp_flow_leaves_a_backend_that_has_left(void **state)
{
	struct node *n = *state;
	struct sweep s = { 0 };

	service(n, "/db", DB_VIP, 1, NULL);
	instance(n, "10.208.0.2", "/db", "serving", DB_VIP);
	instance(n, "10.208.0.3", "/db", "serving", DB_VIP);
	pk_buf_clear(&n->drain.changed);
	instance(n, "10.208.0.3", "/db", "unfit", DB_VIP);
	assert_true(sweep_begin(&s, &n->drain, n->plan));
	assert_false(
		sweep_judge(&s, &(struct flow){ .asked = db_udp,
						.reached = { 0x0ad00002, 8080, IPPROTO_UDP } }));
	assert_true(
		sweep_judge(&s, &(struct flow){ .asked = db_udp,
						.reached = { 0x0ad00003, 8080, IPPROTO_UDP } }));
	sweep_end(&s, &n->drain, n->plan, false, 0);
}

/* `results` has a letter for each try: answered, refused, unreachable or silent. Returns owned. */
static char *verdict_of(struct node *n, const char *from, const char *to, const char *results,
			const struct caller *caller)
{
	json_auto_t *question = json_pack("{ss ss}", "task", from, "to", to);
	const struct path_check_map map = { &n->d, n->plan, &site };
	struct pk_err err = PK_ERR_INIT;
	static const char letters[] = "arus";
	struct path_check w = { 0 };

	if (path_check_read(&w, question, &map, caller, &err) != 0)
		return pk_strdup(err.text);
	path_check_choose_tries(&w, &map, caller);
	assert_int_equal(w.try_count, strlen(results));
	for (size_t k = 0; k < w.try_count; k++)
		w.tries[k].result = (enum path_check_result)(strchr(letters, results[k]) - letters);
	json_auto_t *v = path_check_judge(&w, &map, caller);
	const json_t *last = json_array_get(value_at(v, "steps"), value_count(v, "steps") - 1);
	return pk_asprintf("%s: %s", value_text_or(v, "endsAt", "open"), value_str(last, "text"));
}

static void assert_verdict(struct node *n, const char *from, const char *to, const char *results,
			   const struct caller *caller, const char *part)
{
	char *text = verdict_of(n, from, to, results, caller);

	assert_holds(text, part);
	free(text);
}

static void add_shop(struct node *n)
{
	service(n, "/db", DB_VIP, 1, "/web");
	instance(n, "10.208.0.2", "/db", "serving", DB_VIP);
	instance(n, "10.208.0.3", "/db", "serving", DB_VIP);
	instance_at(n, "web", "/web", "serving", "container", "10.0.0.1", "10.208.0.8", NULL);
	instance_at(n, "third", "/third", "serving", "container", "10.0.0.1", "10.208.0.9", NULL);
}

static void test_a_verdict_names_where_the_way_ends(void **state)
{
	struct node *n = *state;

	add_shop(n);
	assert_verdict(n, "web._app.1", DB_VIP, "aaa", NULL, "open: 10.208.0.2:8080 accepts");
	assert_verdict(n, "web", DB_VIP, "aar", NULL,
		       "port: Nothing listens on port 8080/tcp of 10.208.0.3");
	assert_verdict(n, "web", DB_VIP, "asa", NULL, "route: 10.208.0.2:8080 gave no answer");
	assert_verdict(n, "web", DB_VIP, "saa", NULL, "VIP: The tasks behind");
	assert_verdict(n, "web", DB_VIP, "uaa", NULL, "route: The tasks behind");
	assert_verdict(n, "web", "10.1.2.3:80", "s", NULL,
		       "VIP: 10.1.2.3 has no VIP on port 80/tcp");
	assert_verdict(n, "web", "/nothing:80", "", NULL, "name: /nothing is no app");
	assert_verdict(
		n, "third", "/db:8080", "ss", NULL,
		"policy: The network policy \"guard\" of /db blocks /third. It allows /web.");
	assert_verdict(n, "web", "db:0", "", NULL, "is no target");
	assert_verdict(n, "web", "[fd00::1]:80", "", NULL, "is no target");
	assert_verdict(n, "nobody", DB_VIP, "", NULL, "knows no task");
}

static void test_a_caller_learns_nothing_of_hidden_apps(void **state)
{
	struct node *n = *state;
	struct caller *alice = caller_new_user("alice", NULL);
	struct pk_buf listing = PK_BUF_INIT;

	add_shop(n);
	caller_grant(alice, RIGHTS_VIEWER, "/third");
	assert_verdict(n, "third", DB_VIP, "", alice, "needs an operator");
	assert_verdict(n, "web", DB_VIP, "", alice, "knows no task");
	caller_grant(alice, RIGHTS_OPERATOR, "/third");
	char *text = verdict_of(n, "third", DB_VIP, "sss", alice);
	assert_string_equal(
		text, "policy: The network policy of an app that you may not see blocks /third.");
	listing_write(&n->d, n->plan, alice, &listing);
	assert_null(strstr(pk_buf_str(&listing), "/db"));
	pk_buf_release(&listing);
	free(text);
	caller_unref(alice);
}

static void test_names_follow_the_files_of_the_task(void **state)
{
	const char *conf =
		"# nameserver 10.0.0.9\nnameserver 10.0.0.1\r\nsearch a.org\nnameserver ::1";
	struct pk_strs servers = name_files_servers(conf),
		       names = name_files_candidates(conf, "db");

	(void)state;
	assert_int_equal(servers.count, 2);
	assert_string_equal(servers.items[0], "10.0.0.1");
	assert_int_equal(names.count, 2);
	assert_string_equal(names.items[0], "db.a.org");
	assert_int_equal(name_files_host("::1 db\n10.0.0.7 x DB # y\n", "db"), 0x0a000007);
	assert_int_equal(name_files_host("10.0.0.7 x # db\n", "db"), 0);
	pk_strs_release(&servers);
	pk_strs_release(&names);
}

static void add_two_backends(struct node *n, struct reach *r)
{
	n->d.unreachable = &r->unreachable;
	service(n, "/db", DB_VIP, 1, NULL);
	instance(n, "10.208.0.2", "/db", "serving", DB_VIP);
	instance(n, "10.208.0.3", "/db", "serving", DB_VIP);
	reach_follow(r, n->plan);
}

static void probe(struct node *n, struct reach *r, uint32_t address, bool answered)
{
	reach_result(r, (struct endpoint){ address, 8080, IPPROTO_TCP }, answered);
	assert_true(reach_conclude(r));
	service(n, "/db", DB_VIP, 1, NULL);
	reach_follow(r, n->plan);
}

static void test_an_unreachable_backend_is_left_out_unless_all_are(void **state)
{
	struct reach r = { 0 };

	add_two_backends(*state, &r);
	probe(*state, &r, 0x0ad00002, false);
	assert_backends(*state, "10.208.0.3:8080");
	probe(*state, &r, 0x0ad00003, false);
	assert_backends(*state, "10.208.0.2:8080 10.208.0.3:8080");
	probe(*state, &r, 0x0ad00002, true);
	assert_backends(*state, "10.208.0.2:8080");
	reach_release(&r);
}

static void test_only_an_address_that_has_answered_a_ping_can_miss_one(void **state)
{
	const struct endpoint answering = { 0x0ad00002, 8080, IPPROTO_UDP };
	struct reach r = { 0 };
	struct endpoint due[4];

	add_two_backends(*state, &r);
	reach_result(&r, answering, true);
	for (int64_t k = 0; k <= REACH_PINGS_MISSED; k++) {
		assert_false(reach_conclude(&r));
		assert_int_equal(reach_begin_probes(&r, k * REACH_PAUSE_MS, due, PK_COUNT(due)), 2);
	}
	assert_true(reach_conclude(&r) && endpoints_have(&r.unreachable, answering));
	assert_int_equal(r.unreachable.len, sizeof(answering));
	reach_release(&r);
}

static void test_a_saved_directory_gives_the_same_rules(void **state)
{
	struct node *n = *state;
	struct pk_buf text = PK_BUF_INIT;

	service(n, "/db", DB_VIP, 1, "/shop");
	instance(n, "10.208.0.2", "/db", "serving", DB_VIP);
	instance(n, "10.208.0.3", "/db", "leaving", DB_VIP);
	instance_at(n, "bridged", "/db", "serving", "container/bridge", "10.0.0.1", "172.17.0.2",
		    DB_VIP);
	instance_at(n, "plain", "/db", "serving", "host", "a-name", "10.0.0.2", DB_VIP);
	directory_write(&n->d, &(struct pk_json){ .out = &text }, NULL);
	json_auto_t *saved = value_parse(pk_buf_bytes(&text), NULL);

	assert_true(directory_apply(&n->d, saved, true));
	service(n, "/other", NULL, 1, NULL);
	assert_string_equal(pk_buf_str(&n->script), "");
	pk_buf_release(&text);
}

#define ON_A_NODE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ON_A_NODE(test_a_vip_leads_only_to_serving_instances),
		ON_A_NODE(test_a_fixed_address_belongs_to_one_service_on_every_port),
		ON_A_NODE(test_each_network_mode_has_its_own_way_to_a_backend),
		ON_A_NODE(test_the_app_that_asked_first_keeps_a_vip),
		ON_A_NODE(test_a_policy_lists_a_group_but_not_its_namesakes),
		ON_A_NODE(test_a_task_that_a_policy_lists_many_times_takes_one_entry),
		ON_A_NODE(test_a_group_that_needs_too_many_entries_takes_none_from_the_others),
		ON_A_NODE(test_a_run_stays_until_a_new_scheduler_has_heard_the_master),
		ON_A_NODE(test_an_update_that_the_whole_state_includes_is_skipped),
		ON_A_NODE(test_an_instance_is_busy_until_its_connections_end_or_the_time_is_up),
		ON_A_NODE(test_a_udp_flow_leaves_a_backend_that_has_left),
		ON_A_NODE(test_an_unreachable_backend_is_left_out_unless_all_are),
		ON_A_NODE(test_only_an_address_that_has_answered_a_ping_can_miss_one),
		ON_A_NODE(test_a_saved_directory_gives_the_same_rules),
		ON_A_NODE(test_a_verdict_names_where_the_way_ends),
		ON_A_NODE(test_a_caller_learns_nothing_of_hidden_apps),
		cmocka_unit_test(test_names_follow_the_files_of_the_task),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
