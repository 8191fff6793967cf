/* From the master's events to DNS answers: the settings, the catalog, the names, the zone and the packets. */
#include "tests/lib/test.h"

#include "base/mem.h"
#include "discovery/dns/catalog.h"
#include "discovery/dns/dns_packet.h"
#include "framework/value_message.h"

#define JSON(...) json_loads(#__VA_ARGS__, 0, NULL)

enum { TYPE_A = 1, TYPE_NS = 2, TYPE_SOA = 6, TYPE_AAAA = 28, TYPE_SRV = 33, TYPE_ANY = 255 };
enum { CLASS_IN = 1, CLASS_CH = 3, NOERROR = 0, NXDOMAIN = 3 };

struct server {
	struct dns_config cfg;
	struct naming naming;
	struct catalog *catalog;
	struct dns_authority authority;
	struct pk_strs ips;
	struct pk_buf query, reply;
};

static const struct pk_strs *resolve(void *owner, const char *host)
{
	(void)host;
	return &((struct server *)owner)->ips;
}

static uint32_t length_as_hash(const char *text)
{
	return (uint32_t)strlen(text);
}

static int read_config(struct dns_config *cfg, const char *text, struct pk_buf *notes,
		       struct pk_err *err)
{
	struct pk_settings settings = { .table = &dns_settings, .to = cfg, .notes = notes };

	pk_opt_defaults(dns_settings.opts, dns_settings.opts_count, cfg);
	int rc = dns_config_read(&settings, "config.json", pk_bytes_str(text), err);
	return rc != 0 ? rc : dns_config_check(cfg, err);
}

/* Takes the event. */
static void tell(struct server *s, json_t *event)
{
	struct pk_arena a = { 0 };

	catalog_event(s->catalog, value_to_message(&mesos__master__event__descriptor, event, &a));
	pk_arena_release(&a);
}

static json_t *task(const char *id, const char *name)
{
	json_t *t = JSON({
		"framework_id" : { "value" : "f" },
		"agent_id" : { "value" : "m-S1" },
		"state" : "TASK_RUNNING",
		"resources" : [ {
			"name" : "ports",
			"type" : "RANGES",
			"ranges" : { "range" : [ { "begin" : 31000, "end" : 31099 } ] }
		} ]
	});

	json_object_update_new(t, json_pack("{ss s{ss}}", "name", name, "task_id", "value", id));
	return t;
}

/* Takes the array of tasks. */
static void subscribe(struct server *s, json_t *tasks)
{
	json_t *state = JSON({
		"get_frameworks" : {
			"frameworks" : [ {
				"active" : true,
				"connected" : true,
				"recovered" : false,
				"framework_info" : {
					"id" : { "value" : "f" },
					"name" : "marathon",
					"user" : "u",
					"hostname" : "host"
				}
			} ]
		},
		"get_agents" : {
			"agents" : [ {
				"active" : true,
				"version" : "1",
				"pid" : "slave(1)@10.0.0.1:5051",
				"agent_info" : { "id" : { "value" : "m-S1" }, "hostname" : "a" }
			} ]
		}
	});

	json_object_set_new(state, "get_tasks", json_pack("{so}", "tasks", tasks));
	tell(s, json_pack("{ss s{so}}", "type", "SUBSCRIBED", "subscribed", "get_state", state));
}

static void update(struct server *s, const char *id, const char *state, json_t *healthy)
{
	tell(s, json_pack("{ss s{s{ss} ss s{s{ss} ss so*}}}", "type", "TASK_UPDATED",
			  "task_updated", "framework_id", "value", "f", "state", state, "status",
			  "task_id", "value", id, "state", state, "healthy", healthy));
}

static int set_up(void **state)
{
	struct server *s = *state = pk_alloc(sizeof(*s));
	int rc = read_config(&s->cfg, "{\"masters\": [\"m:5050\"]}", NULL, NULL);

	s->ips = pk_strs_split("10.0.0.9", ",");
	s->naming = (struct naming){ &s->cfg, zone_new(), s, resolve, length_as_hash };
	s->catalog = catalog_new(&s->naming);
	s->authority = (struct dns_authority){ .cfg = &s->cfg,
					       .zone = s->naming.zone,
					       .loaded = true };
	pk_rng_seed(&s->authority.rng, 1);
	subscribe(s, json_pack("[o]", task("web._app.1", "web")));
	return rc;
}

static int tear_down(void **state)
{
	struct server *s = *state;

	catalog_free(s->catalog);
	zone_free(s->naming.zone);
	pk_strs_release(&s->ips);
	pk_buf_release(&s->query);
	pk_buf_release(&s->reply);
	pk_opt_release(dns_settings.opts, dns_settings.opts_count, &s->cfg);
	free(s);
	return 0;
}

static size_t records(const struct server *s, const char *name, enum zone_type type)
{
	const struct zone_set *sets = zone_find(s->naming.zone, name);

	return sets != NULL ? sets[type].count : 0;
}

static void write_query(struct server *s, const char *name, uint8_t type, uint8_t class)
{
	static const uint8_t header[DNS_HEADER_BYTES] = { 1, 2, [5] = 1 };
	struct pk_strs labels = pk_strs_split(name, ".");

	pk_buf_clear(&s->query);
	pk_buf_add(&s->query, header, sizeof(header));
	for (size_t i = 0; i < labels.count; i++)
		pk_buf_printf(&s->query, "%c%s", (int)strlen(labels.items[i]), labels.items[i]);
	pk_buf_add(&s->query, (const uint8_t[]){ 0, 0, type, 0, class }, 5);
	pk_strs_release(&labels);
}

static enum dns_outcome send_query(struct server *s, bool udp)
{
	pk_buf_clear(&s->reply);
	return dns_answer(&s->authority, pk_buf_bytes(&s->query), udp, &s->reply);
}

static int rcode(const struct server *s)
{
	return s->reply.data[3] & 0xf;
}

static void test_answers_have_their_code_and_sections(void **state)
{
	static const struct {
		const char *name;
		uint8_t type, rcode, answers, authorities;
	} cases[] = {
		{ "WEB.marathon.mesos", TYPE_A, NOERROR, 1, 0 },
		{ "web.marathon.mesos", TYPE_AAAA, NOERROR, 0, 1 },
		{ "web.marathon.mesos", TYPE_ANY, NOERROR, 1, 2 },
		{ "web.marathon.mesos", TYPE_NS, NOERROR, 0, 1 },
		{ "_web._tcp.marathon.mesos", TYPE_SRV, NOERROR, 100, 0 },
		{ "_no._tcp.marathon.mesos", TYPE_SRV, NOERROR, 0, 1 },
		{ "_tcp.marathon.mesos", TYPE_A, NOERROR, 0, 1 },
		{ "mesos", TYPE_A, NOERROR, 0, 1 },
		{ "mesos", TYPE_SOA, NOERROR, 1, 1 },
		{ "mesos", TYPE_NS, NOERROR, 1, 0 },
		{ "nobody.mesos", TYPE_A, NXDOMAIN, 0, 1 },
	};
	struct server *s = *state;

	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		write_query(s, cases[i].name, cases[i].type, CLASS_IN);
		assert_int_equal(send_query(s, false), DNS_ANSWERED);
		if (rcode(s) != cases[i].rcode || s->reply.data[7] != cases[i].answers ||
		    s->reply.data[9] != cases[i].authorities)
			fail_msg("%s, type %d: code %d, %d answers, %d authorities", cases[i].name,
				 cases[i].type, rcode(s), s->reply.data[7], s->reply.data[9]);
	}
	/* The SOA record of the last answer is owned by the zone: its name points past "nobody". */
	assert_memory_equal(s->reply.data + s->query.len, "\xc0\x13", 2);

	update(s, "web._app.1", "TASK_KILLED", NULL);
	write_query(s, "_udp.marathon.mesos", TYPE_A, CLASS_IN);
	send_query(s, true);
	assert_int_equal(rcode(s), NXDOMAIN);
}

static void test_questions_that_cannot_be_answered_are_told_why(void **state)
{
	static const uint8_t edns_version_1[] = { 0, 0, 41, 4, 0, 0, 1, 0, 0, 0, 0 };
	struct server *s = *state;

	write_query(s, "_web._tcp.marathon.mesos", TYPE_SRV, CLASS_IN);
	send_query(s, true);
	assert_true(s->reply.len <= 512 && (s->reply.data[2] & 2) != 0);

	s->query.data[11] = 1;
	pk_buf_add(&s->query, edns_version_1, sizeof(edns_version_1));
	send_query(s, true);
	assert_int_equal(s->reply.data[7], 0);
	assert_memory_equal(s->reply.data + s->reply.len - 6, "\1\0", 2); /* BADVERS, version 0 */

	write_query(s, "web.marathon.mesos", TYPE_A, CLASS_CH);
	send_query(s, true);
	assert_int_equal(rcode(s), DNS_REFUSED);
	assert_true(dns_is_failure(pk_buf_bytes(&s->reply)));

	write_query(s, "example.test", TYPE_A, CLASS_IN);
	assert_int_equal(send_query(s, true), DNS_FOREIGN);
	s->query.len--;
	s->query.data[5] = 2;
	send_query(s, true);
	assert_int_equal(rcode(s), DNS_FORMERR);
	s->query.data[2] = 0x80;
	assert_int_equal(send_query(s, true), DNS_IGNORED);

	s->authority.loaded = false;
	write_query(s, "web.marathon.mesos", TYPE_A, CLASS_IN);
	send_query(s, true);
	assert_int_equal(rcode(s), DNS_SERVFAIL);
}

static void test_a_task_gets_the_names_of_its_discovery_info(void **state)
{
	struct server *s = *state;
	json_t *shop = task("shop.1", "Big_One!");

	json_object_update_new(
		shop, JSON({
			"discovery" : {
				"visibility" : "FRAMEWORK",
				"name" : "api.shop",
				"ports" : {
					"ports" : [ {
						"number" : 80,
						"name" : "http",
						"protocol" : "tcp",
						"labels" : {
							"labels" : [ {
								"key" : "VIP_0",
								"value" : "/api:80"
							} ]
						}
					} ]
				}
			},
			"statuses" : [ {
				"task_id" : { "value" : "shop.1" },
				"state" : "TASK_RUNNING",
				"container_status" : {
					"network_infos" : [ {
						"ip_addresses" : [
							{ "ip_address" : "fd00::1" },
							{ "ip_address" :
								  "10.1.0.1" }
						]
					} ]
				}
			} ]
		}));
	tell(s, json_pack("{ss s{so}}", "type", "TASK_ADDED", "task_added", "task", shop));
	tell(s, json_pack("{ss s{so}}", "type", "TASK_ADDED", "task_added", "task",
			  task("big.1", "Big_One!")));
	assert_int_equal(records(s, "big-one.marathon.mesos.", ZONE_A), 1);
	assert_int_equal(records(s, "api-shop.marathon.mesos.", ZONE_AAAA), 1);
	assert_string_equal(
		zone_find(s->naming.zone, "api.shop.marathon.mesos.")[ZONE_A].records[0]->target,
		"10.1.0.1");
	assert_int_equal(zone_find(s->naming.zone, "_http._api-shop._tcp.marathon.mesos.")[ZONE_SRV]
				 .records[0]
				 ->port,
			 80);
	assert_int_equal(records(s, "api.marathon." VIP_DOMAIN, ZONE_A), 1);

	pk_buf_clear(&s->reply);
	catalog_enumerate(s->catalog, NULL, &(struct pk_json){ .out = &s->reply });
	json_auto_t *listed = json_loads(pk_buf_str(&s->reply), 0, NULL);
	assert_int_equal(value_count(json_array_get(value_at(listed, "frameworks"), 0), "tasks"),
			 3);
}

static void test_a_mapped_host_port_is_named_with_the_agent(void **state)
{
	struct server *s = *state;
	json_t *bridged = task("db.1", "db");

	json_object_set_new(bridged, "discovery",
			    json_pack("{ss ss s{s[{si s{s[{ss ss}]}}]}}", "visibility", "FRAMEWORK",
				      "name", "db", "ports", "ports", "number", 31000, "labels",
				      "labels", "key", "network-scope", "value", "host"));
	tell(s, json_pack("{ss s{so}}", "type", "TASK_ADDED", "task_added", "task", bridged));
	const char *host =
		zone_find(s->naming.zone, "_db._tcp.marathon.mesos.")[ZONE_SRV].records[0]->target;

	assert_true(zone_name_within(host, "marathon.slave.mesos."));
	assert_int_equal(records(s, host, ZONE_A), 1);
}

static void add_task_at(struct server *s, const char *name, const char *networks)
{
	json_t *t = task(name, name);

	json_object_set_new(t, "statuses",
			    json_pack("[{s{ss} ss s{so}}]", "task_id", "value", name, "state",
				      "TASK_RUNNING", "container_status", "network_infos",
				      json_loads(networks, 0, NULL)));
	tell(s, json_pack("{ss s{so}}", "type", "TASK_ADDED", "task_added", "task", t));
}

static const char *only_address(const struct server *s, const char *name)
{
	const struct zone_set *sets = zone_find(s->naming.zone, name);

	assert_non_null(sets);
	assert_int_equal(sets[ZONE_A].count, 1);
	return sets[ZONE_A].records[0]->target;
}

static void test_autoip_is_the_address_at_which_a_task_is_reached(void **state)
{
	struct server *s = *state;

	subscribe(s, json_array());
	add_task_at(s, "host", "[]");
	add_task_at(s, "overlay", "[{\"ip_addresses\": [{\"ip_address\": \"10.208.0.2\"}]}]");
	add_task_at(s, "bridged",
		    "[{\"ip_addresses\": [{\"ip_address\": \"172.31.252.2\"}],"
		    "\"port_mappings\": [{\"host_port\": 31000, \"container_port\": 80}]}]");
	const char *agent = only_address(s, "host.marathon.slave.mesos.");
	assert_string_equal(only_address(s, "host.marathon." NAMING_AUTO_IP), agent);
	assert_string_equal(only_address(s, "host.marathon." NAMING_CONTAINER_IP), agent);
	assert_string_equal(only_address(s, "overlay.marathon." NAMING_AUTO_IP), "10.208.0.2");
	assert_string_equal(only_address(s, "overlay.marathon." NAMING_AGENT_IP), agent);
	assert_string_equal(only_address(s, "bridged.marathon." NAMING_AUTO_IP), agent);
	assert_string_equal(only_address(s, "bridged.marathon." NAMING_CONTAINER_IP),
			    "172.31.252.2");
}

static void test_names_follow_health_and_the_schedulers_verdict(void **state)
{
	struct server *s = *state;
	json_auto_t *starting = JSON(
		[ { "healthChecks" : [ {} ], "tasks" : [ { "id" : "web._app.1" } ] } ]);
	json_auto_t *updated = JSON([ {
		"healthChecks" : [ {} ],
		"taskVersions" : { "1" : {} },
		"tasks" : [ { "id" : "web._app.1", "version" : "1" } ]
	} ]);

	s->cfg.healthy_only = true;
	update(s, "web._app.1", "TASK_RUNNING", json_false());
	assert_int_equal(records(s, "web.marathon.mesos.", ZONE_A), 0);
	update(s, "web._app.1", "TASK_RUNNING", json_true());
	assert_int_equal(records(s, "web.marathon.mesos.", ZONE_A), 1);
	catalog_apps(s->catalog, starting);
	assert_int_equal(records(s, "web.marathon.mesos.", ZONE_A), 0);
	catalog_apps(s->catalog, updated);
	assert_int_equal(records(s, "web.marathon.mesos.", ZONE_A), 1);
}

static void test_names_go_with_their_tasks_agents_and_frameworks(void **state)
{
	struct server *s = *state;

	subscribe(s, json_pack("[o]", task("db.1", "db")));
	assert_int_equal(records(s, "web.marathon.mesos.", ZONE_A), 0);
	assert_int_equal(records(s, "db.marathon.slave.mesos.", ZONE_A), 1);
	catalog_framework_pid(s->catalog, "f", &(struct pid){ .host = "10.0.0.9", .port = 9 });
	catalog_hosts_changed(s->catalog);
	assert_int_equal(records(s, "_framework._tcp.marathon.mesos.", ZONE_SRV), 1);
	tell(s, JSON({
		     "type" : "AGENT_REMOVED",
		     "agent_removed" : { "agent_id" : { "value" : "m-S1" } }
	     }));
	assert_int_equal(
		records(s, "db.marathon.mesos.", ZONE_A) + records(s, "slave.mesos.", ZONE_A), 0);
	tell(s, JSON({
		     "type" : "FRAMEWORK_REMOVED",
		     "framework_removed" : {
			     "framework_info" :
				     { "id" : { "value" : "f" }, "name" : "marathon", "user" : "u" }
		     }
	     }));
	assert_int_equal(zone_count(s->naming.zone), 0);
	assert_false(zone_has_names_below(s->naming.zone, "mesos."));
}

static void test_masters_get_their_names(void **state)
{
	static const struct master_address all[] = { { "m1", 5050 }, { "m2", 5051 } };
	struct server *s = *state;
	struct zone_set claims = { 0 };

	naming_masters(&s->naming, &claims, &all[1], all, PK_COUNT(all));
	assert_int_equal(
		zone_find(s->naming.zone, "_leader._tcp.mesos.")[ZONE_SRV].records[0]->port, 5051);
	assert_int_equal(records(s, "master1.mesos.", ZONE_A), 1);
	zone_release(s->naming.zone, &claims);
}

static void test_a_config_file_of_mesos_dns_is_read_and_shown_without_its_password(void **state)
{
	static const char text[] =
		"{\"zk\": \"zk://u:secret@zk1:2181/mesos\", \"refreshSeconds\": 60, \"TTL\": 7, "
		"\"httpon\": true, "
		"\"resolvers\": [\"192.0.2.1\", \"192.0.2.2\"], \"SOARname\": \"root@ns1.mesos\", "
		"\"SOAMinttl\": 60, \"email\": \"x\", "
		"\"zoneResolvers\": {\"corp\": [\"192.0.2.3\"]}, \"MesosCredentials\": "
		"{\"Principal\": \"p\", \"Secret\": \"s\"}}";
	struct pk_buf notes = PK_BUF_INIT, shown = PK_BUF_INIT;
	struct dns_config cfg = { 0 };

	(void)state;
	assert_int_equal(read_config(&cfg, text, &notes, NULL), 0);
	assert_non_null(strstr(pk_buf_str(&notes), "'email' is no setting"));
	assert_string_equal(cfg.credentials, "p:s");
	assert_string_equal(cfg.zone_resolvers, "corp=192.0.2.3");
	dns_config_write(&cfg, &(struct pk_json){ .out = &shown });
	json_auto_t *v = json_loads(pk_buf_str(&shown), 0, NULL);
	assert_string_equal(value_text(v, "Zk"), "zk://zk1:2181/mesos");
	assert_string_equal(value_text(v, "SOARname"), "root.ns1.mesos.");
	assert_int_equal(value_count(v, "Resolvers"), 2);
	pk_opt_release(dns_settings.opts, dns_settings.opts_count, &cfg);
	pk_buf_release(&notes);
	pk_buf_release(&shown);
}

static void test_a_wrong_setting_is_named(void **state)
{
	static const char *const cases[][2] = {
		{ "[]", "JSON object" },
		{ "{}", "--masters" },
		{ "{\"masters\": \"m\", \"dnson\": false, \"httpon\": false}", "both off" },
		{ "{\"masters\": \"m\", \"marathon\": \"http://m\"}", "healthyonly" },
		{ "{\"masters\": \"m\", \"domain\": \"a b\"}", "no domain name" },
		{ "{\"masters\": \"m\", \"IPSources\": [\"rkt\"]}", "rkt" },
		{ "{\"masters\": \"m\", \"vipnetwork\": \"10.0.0.0/30\"}", "/8 to /24" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		struct pk_err err = PK_ERR_INIT;
		struct dns_config cfg = { 0 };

		assert_int_not_equal(read_config(&cfg, cases[i][0], NULL, &err), 0);
		assert_non_null(strstr(err.text, cases[i][1]));
		pk_opt_release(dns_settings.opts, dns_settings.opts_count, &cfg);
	}
}

static void test_other_domains_are_resolved_for_the_cluster_and_named_networks(void **state)
{
	static const char *const friends[] = { "127.0.0.9", "::1",      "172.31.253.7",
					       "10.1.2.3",  "10.9.0.5", "2001:db8::5" };
	static const char *const strangers[] = { "10.1.4.1", "10.9.0.6", "172.31.251.7",
						 "2001:db9::5", "" };
	static const char *const malformed[] = { "10.0.0.0/33", "10.0.0.0/", "10.0.0/8", "::/x",
						 "lan" };
	struct zone *zone = zone_new();
	struct zone_set agent = { 0 };
	struct recursion r;

	(void)state;
	zone_add_address(zone, &agent, "slave.mesos.", "10.9.0.5");
	assert_int_equal(recursion_init(&r, "10.1.0.0/22, 2001:db8::/32", NULL), 0);
	for (size_t i = 0; i < PK_COUNT(friends); i++)
		assert_true(recursion_serves(&r, zone, "mesos.", friends[i]));
	for (size_t i = 0; i < PK_COUNT(strangers); i++)
		assert_false(recursion_serves(&r, zone, "mesos.", strangers[i]));
	for (size_t i = 0; i < PK_COUNT(malformed); i++)
		assert_int_equal(recursion_init(&r, malformed[i], NULL), PK_EINVAL);
	zone_release(zone, &agent);
	zone_free(zone);
}

static bool is_listed_for(const struct server *s, const char *path)
{
	struct caller *viewer = caller_new_user("vera", NULL);
	struct pk_buf text = PK_BUF_INIT;
	struct pk_json out = { .out = &text };

	caller_grant(viewer, RIGHT_VIEW, path);
	catalog_enumerate(s->catalog, viewer, &out);
	bool listed = strstr(pk_buf_str(&text), "twice") != NULL;
	pk_buf_release(&text);
	caller_unref(viewer);
	return listed;
}

static void test_the_last_path_label_counts_as_at_the_master(void **state)
{
	json_t *t = task("twice.1", "twice");

	json_object_set_new(t, "labels",
			    json_pack("{s[{ss ss}{ss ss}]}", "labels", "key", "paddock.path",
				      "value", "/bank", "key", "paddock.path", "value", "/shop"));
	subscribe(*state, json_pack("[o]", t));
	assert_true(is_listed_for(*state, "/shop"));
	assert_false(is_listed_for(*state, "/bank"));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

static void test_a_routable_name_leads_to_its_task_from_every_machine(void **state)
{
	struct server *s = *state;
	json_t *docker = task("docker", "docker");

	s->cfg.sources[0] = IP_ROUTABLE;
	add_task_at(s, "bridged",
		    "[{\"name\": \"mesos-bridge\", \"ip_addresses\": [{\"ip_address\": "
		    "\"172.31.252.2\"}]}]");
	add_task_at(s, "both",
		    "[{\"name\": \"bridge\", \"ip_addresses\": [{\"ip_address\": \"172.17.0.2\"}]},"
		    "{\"name\": \"dcos\", \"ip_addresses\": [{\"ip_address\": \"10.208.0.2\"}]}]");
	assert_string_equal(only_address(s, "bridged.marathon.mesos."), "10.0.0.1");
	assert_string_equal(only_address(s, "bridged.marathon." NAMING_AUTO_IP), "10.0.0.1");
	assert_string_equal(only_address(s, "both.marathon.mesos."), "10.208.0.2");

	/* Apache's agent runs a task whose framework announces the container's ports, of which one is mapped. */
	json_object_set_new(docker, "container",
			    json_pack("{ss s{ss ss s[{si si}]}}", "type", "DOCKER", "docker",
				      "image", "x", "network", "BRIDGE", "port_mappings",
				      "host_port", 31000, "container_port", 80));
	json_object_set_new(docker, "discovery",
			    json_pack("{ss ss s{s[{si} {si}]}}", "visibility", "FRAMEWORK", "name",
				      "docker", "ports", "ports", "number", 80, "number", 22));
	json_object_set_new(docker, "statuses",
			    json_pack("[{s{ss} ss s{s[{s[{ss}]}]}}]", "task_id", "value", "docker",
				      "state", "TASK_RUNNING", "container_status", "network_infos",
				      "ip_addresses", "ip_address", "172.17.0.3"));
	tell(s, json_pack("{ss s{so}}", "type", "TASK_ADDED", "task_added", "task", docker));
	assert_int_equal(records(s, "_docker._tcp.marathon.mesos.", ZONE_SRV), 1);
	const struct zone_record *service =
		zone_find(s->naming.zone, "_docker._tcp.marathon.mesos.")[ZONE_SRV].records[0];
	assert_int_equal(service->port, 31000);
	assert_string_equal(only_address(s, service->target), "10.0.0.1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_a_routable_name_leads_to_its_task_from_every_machine, set_up,
			tear_down),
		TEST(test_answers_have_their_code_and_sections),
		TEST(test_questions_that_cannot_be_answered_are_told_why),
		TEST(test_a_task_gets_the_names_of_its_discovery_info),
		TEST(test_a_mapped_host_port_is_named_with_the_agent),
		TEST(test_autoip_is_the_address_at_which_a_task_is_reached),
		TEST(test_names_follow_health_and_the_schedulers_verdict),
		TEST(test_names_go_with_their_tasks_agents_and_frameworks),
		TEST(test_the_last_path_label_counts_as_at_the_master),
		TEST(test_masters_get_their_names),
		cmocka_unit_test(
			test_a_config_file_of_mesos_dns_is_read_and_shown_without_its_password),
		cmocka_unit_test(test_a_wrong_setting_is_named),
		cmocka_unit_test(
			test_other_domains_are_resolved_for_the_cluster_and_named_networks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
