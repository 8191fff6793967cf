/* How the two ends of flows are joined, with probes that are played by hand. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "flowproto/message.h"
#include "links/links.h"

#define HOST_NETNS 1

struct world {
	struct links *links;
	int64_t now_ms;
	uint64_t last_id;
	struct pk_buf text;
};

/* One flow. A route is "CLIENT SERVER PORT", and an owner is "CONTAINER/NAME" or "/NAME". */
struct told {
	enum flow_role role;
	const char *owner, *socket, *wire;
	uint32_t netns;
	struct flow_counts counts;
	enum flow_failure failure;
	uint32_t ports[2];
};

static Flowproto__Route *route_of(struct pk_arena *arena, const char *text)
{
	char client[FLOW_IP_TEXT_BYTES], server[FLOW_IP_TEXT_BYTES];
	struct flow_route route;

	assert_int_equal(sscanf(text, "%45s %45s %u", client, server, &route.port), 3);
	assert_true(flow_ip_parse(&route.client, client) && flow_ip_parse(&route.server, server));
	return flow_message_route(arena, &route);
}

static Flowproto__Owner *owner_of(struct pk_arena *arena, const char *text)
{
	Flowproto__Owner *m = flow_message_new(arena, &flowproto__owner__descriptor);
	const char *slash = strchr(text, '/');

	m->container = flow_message_bytes(arena, pk_bytes(text, (size_t)(slash - text)));
	m->name = flow_message_bytes(arena, pk_bytes_str(slash + 1));
	m->pid = (uint32_t)slash[1];
	return m;
}

static int send_update(struct world *w, const char *host, const Flowproto__Update *u)
{
	uint8_t bytes[4096];

	assert_true(flowproto__update__get_packed_size(u) <= sizeof(bytes));

	int rc = links_apply(w->links, host, pk_bytes(bytes, flowproto__update__pack(u, bytes)),
			     NULL);

	links_check(w->links);
	return rc;
}

static uint64_t tell(struct world *w, const char *host, struct told t)
{
	struct pk_arena arena = { 0 };
	Flowproto__Update u = FLOWPROTO__UPDATE__INIT;
	Flowproto__Flow *flow = flow_message_new(&arena, &flowproto__flow__descriptor);
	Flowproto__Figures *figures = flow_message_new(&arena, &flowproto__figures__descriptor);

	flow->id = figures->id = ++w->last_id;
	flow->role = (Flowproto__Role)t.role;
	flow->netns = t.netns ? t.netns : HOST_NETNS;
	flow->owner = t.owner ? owner_of(&arena, t.owner) : NULL;
	flow->socket = route_of(&arena, t.socket);
	flow->wire = t.wire ? route_of(&arena, t.wire) : NULL;
	figures->window = figures->total = flow_message_counts(&arena, &t.counts);
	figures->failure = (Flowproto__Failure)t.failure;
	figures->client_ports = t.ports;
	figures->n_client_ports = (t.ports[0] != 0) + (t.ports[1] != 0);
	u.flows = &flow;
	u.figures = &figures;
	u.n_flows = u.n_figures = 1;
	assert_int_equal(send_update(w, host, &u), 0);
	pk_arena_release(&arena);
	return w->last_id;
}

static void end_flow(struct world *w, const char *host, uint64_t id)
{
	Flowproto__Update u = FLOWPROTO__UPDATE__INIT;

	u.ended = &id;
	u.n_ended = 1;
	assert_int_equal(send_update(w, host, &u), 0);
}

static Flowproto__Network *network_of(struct pk_arena *arena, const char *address, uint32_t bits)
{
	Flowproto__Network *m = flow_message_new(arena, &flowproto__network__descriptor);
	struct flow_ip ip;

	assert_true(flow_ip_parse(&ip, address));
	m->address = flow_message_bytes(arena, flow_ip_bytes(&ip));
	m->prefix_bits = bits;
	return m;
}

/* Describes a host with a bridge and, unless that is NULL, a container at 172.17.0.2. Port 80 of the host was
 * last used by the container "former". */
static void describe(struct world *w, const char *host, const char *address, const char *container)
{
	struct pk_arena arena = { 0 };
	Flowproto__Update u = FLOWPROTO__UPDATE__INIT;
	Flowproto__Network *networks[] = { network_of(&arena, address, 24),
					   network_of(&arena, "172.17.0.1", 16),
					   network_of(&arena, "172.17.0.2", 16) };
	Flowproto__Namespace *namespaces[2];
	Flowproto__Listener *closed = flow_message_new(&arena, &flowproto__listener__descriptor);

	for (size_t i = 0; i < 2; i++) {
		namespaces[i] = flow_message_new(&arena, &flowproto__namespace__descriptor);
		namespaces[i]->netns = HOST_NETNS + i;
		namespaces[i]->networks = networks + 2 * i;
		namespaces[i]->n_networks = 2 - i;
	}
	if (container)
		namespaces[1]->container = flow_message_bytes(&arena, pk_bytes_str(container));
	closed->netns = HOST_NETNS;
	closed->address = network_of(&arena, "0.0.0.0", 0)->address;
	closed->port = 80;
	closed->owner = owner_of(&arena, "former/httpd");
	closed->closed = true;
	u.sockets = flow_message_new(&arena, &flowproto__sockets__descriptor);
	u.sockets->namespaces = namespaces;
	u.sockets->n_namespaces = container ? 2 : 1;
	u.sockets->listeners = &closed;
	u.sockets->n_listeners = 1;
	assert_int_equal(send_update(w, host, &u), 0);
	pk_arena_release(&arena);
}

static void write_end(struct pk_buf *out, const struct link_end *end)
{
	char address[FLOW_IP_TEXT_BYTES];

	if (end->host[0])
		pk_buf_printf(out, "%s/%s/%s", end->host, end->container, end->name);
	else
		pk_buf_add_str(out, flow_ip_text(&end->address, address));
}

/* Lets time pass. Returns a line for each link: its ends, connections, bytes sent and failure. */
static const char *links_after(struct world *w, int64_t ms)
{
	for (int64_t end_ms = w->now_ms + ms; w->now_ms < end_ms; w->now_ms += LINKS_STEP_MS) {
		links_step(w->links, w->now_ms, NULL, NULL);
		links_check(w->links);
	}
	pk_buf_clear(&w->text);
	for (const struct link *link = links_first(w->links); link; link = links_next(link)) {
		write_end(&w->text, &link->from);
		pk_buf_add_str(&w->text, " > ");
		write_end(&w->text, &link->to);
		pk_buf_printf(&w->text, ":%u %d %d%s\n", link->port, (int)link->window.connections,
			      (int)link->window.bytes_sent, flow_failure_name(link->failure));
	}
	return pk_buf_str(&w->text);
}

static int set_up(void **state)
{
	struct world *w = *state = calloc(1, sizeof(*w));

	w->links = link_table_new();
	w->now_ms = 1;
	describe(w, "a", "10.0.0.1", "web");
	describe(w, "b", "10.0.0.2", "db");
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	link_table_free(w->links);
	pk_buf_release(&w->text);
	free(w);
	return 0;
}

#define ONE                                                                                        \
	{                                                                                          \
		.connections = 1, .bytes_sent = 10                                                 \
	}

static const struct told masqueraded = {
	FLOW_CLIENT, "db/curl", "172.17.0.2 10.0.0.1 8080", "10.0.0.2 10.0.0.1 8080",
	2,           ONE,       .ports = { 40000 }
};
static const struct told published = {
	FLOW_SERVER, "web/httpd", "10.0.0.2 172.17.0.2 80", "10.0.0.2 10.0.0.1 8080",
	2,           ONE,         .ports = { 40000 }
};

static void no_wrong_link_shows_while_one_end_is_late(void **state)
{
	struct world *w = *state;

	tell(w, "b", masqueraded);
	assert_string_equal(links_after(w, 1000), "");
	tell(w, "a", published);
	assert_string_equal(links_after(w, 100), "b/db/curl > a/web/httpd:80 1 10\n");
}

static void either_end_may_leave_the_window_first(void **state)
{
	struct world *w = *state;
	uint64_t client = tell(w, "b", masqueraded), server = tell(w, "a", published);

	links_after(w, 100);
	end_flow(w, "a", server);
	assert_string_equal(links_after(w, 10000), "b/db/curl > a/web/httpd:80 1 10\n");
	tell(w, "a", published);
	links_after(w, 100);
	end_flow(w, "b", client);
	assert_string_equal(links_after(w, 10000), "");
}

static void equal_addresses_on_two_hosts_stay_apart(void **state)
{
	struct world *w = *state;

	describe(w, "a", "10.0.0.1", NULL);
	tell(w, "b",
	     (struct told){ FLOW_CLIENT, "/curl", "172.17.0.1 172.17.0.2 80", .counts = ONE,
			    .ports = { 1 } });
	tell(w, "b",
	     (struct told){ FLOW_SERVER, "db/httpd", "172.17.0.1 172.17.0.2 80", .counts = ONE,
			    .ports = { 1 } });
	tell(w, "a",
	     (struct told){ FLOW_CLIENT, "/wget", "172.17.0.1 172.17.0.2 80", .counts.failed = 1,
			    .failure = FLOW_UNREACHABLE });
	assert_string_equal(links_after(w, 10000), "b//curl > b/db/httpd:80 1 10\n"
						   "a//wget > 172.17.0.2:80 0 0unreachable\n");
}

static void loopback_stays_within_its_namespace(void **state)
{
	struct world *w = *state;

	tell(w, "a",
	     (struct told){ FLOW_SERVER, "/other", "::1 ::1 81", .counts = ONE, .ports = { 1 } });
	tell(w, "a",
	     (struct told){ FLOW_CLIENT,
			    "web/curl",
			    "::1 ::1 81",
			    NULL,
			    2,
			    { .failed = 1 },
			    .failure = FLOW_REFUSED });
	assert_string_equal(links_after(w, 1000), "a/web/curl > a/web/:81 0 0refused\n");
}

static void client_ports_pair_many_clients_with_many_servers(void **state)
{
	struct world *w = *state;
	struct told second_client = masqueraded, second_server = published;

	second_client.owner = "db/wget";
	second_server.owner = "api/java";
	second_server.socket = "10.0.0.2 172.17.0.3 80";
	second_client.ports[0] = second_server.ports[0] = 40001;
	tell(w, "a", published);
	tell(w, "a", second_server);
	tell(w, "b", masqueraded);
	tell(w, "b", second_client);
	assert_string_equal(links_after(w, 10000), "b/db/curl > a/web/httpd:80 1 10\n"
						   "b/db/wget > a/api/java:80 1 10\n");
}

static void a_balanced_client_gets_each_servers_own_figures(void **state)
{
	struct world *w = *state;
	struct told client = masqueraded, first = published, second = published;

	client.counts = (struct flow_counts){ .connections = 2, .bytes_sent = 1000 };
	first.counts = (struct flow_counts){ .connections = 1, .bytes_received = 990 };
	second.counts = (struct flow_counts){ .connections = 1, .bytes_received = 10 };
	second.owner = "api/java";
	client.ports[1] = second.ports[0] = 40001;
	tell(w, "a", first);
	tell(w, "a", second);
	tell(w, "b", client);
	assert_string_equal(links_after(w, 1000), "b/db/curl > a/api/java:80 1 10\n"
						  "b/db/curl > a/web/httpd:80 1 990\n");
}

static void a_client_is_not_credited_with_the_connections_of_strangers(void **state)
{
	struct world *w = *state;
	struct told client = masqueraded, first = published, shared = published;

	client.counts = (struct flow_counts){ .connections = 2, .bytes_sent = 20 };
	first.counts = (struct flow_counts){ .connections = 1, .bytes_received = 10 };
	shared.counts = (struct flow_counts){ .connections = 140, .bytes_received = 9000 };
	shared.owner = "api/java";
	client.ports[1] = shared.ports[0] = 40001;
	tell(w, "a", first);
	tell(w, "a", shared);
	tell(w, "b", client);
	assert_string_equal(links_after(w, 1000), "b/db/curl > a/api/java:80 1 10\n"
						  "b/db/curl > a/web/httpd:80 1 10\n");
}

static void a_refusal_behind_a_published_port_ends_at_the_container(void **state)
{
	struct world *w = *state;
	struct told client = masqueraded;

	client.counts = (struct flow_counts){ .failed = 3 };
	client.failure = FLOW_REFUSED;
	tell(w, "b", client);
	tell(w, "a",
	     (struct told){ FLOW_FORWARDER, NULL, "10.0.0.2 10.0.0.1 8080",
			    "10.0.0.2 172.17.0.2 80", .counts = ONE });
	assert_string_equal(links_after(w, 100), "b/db/curl > a/web/:80 0 0refused\n");
	describe(w, "a", "10.0.0.1", NULL);
	assert_string_equal(links_after(w, 100), "b/db/curl > a/web/:80 0 0refused\n");
}

static void a_refusal_ends_at_the_container_that_listened_last(void **state)
{
	struct world *w = *state;

	tell(w, "b",
	     (struct told){ FLOW_CLIENT, "/curl", "10.0.0.2 10.0.0.1 80", .counts.failed = 1,
			    .failure = FLOW_REFUSED });
	assert_string_equal(links_after(w, 100), "b//curl > a/former/:80 0 0refused\n");
}

static void docker_proxy_is_looked_through(void **state)
{
	struct world *w = *state;

	tell(w, "a",
	     (struct told){ FLOW_CLIENT, "/curl", "127.0.0.1 127.0.0.1 8080", .counts = ONE,
			    .ports = { 1 } });
	tell(w, "a",
	     (struct told){ FLOW_SERVER, "/docker-proxy", "127.0.0.1 127.0.0.1 8080", .counts = ONE,
			    .ports = { 1 } });
	tell(w, "a",
	     (struct told){ FLOW_CLIENT, "/docker-proxy", "172.17.0.1 172.17.0.2 80", .counts = ONE,
			    .ports = { 2 } });
	tell(w, "a",
	     (struct told){ FLOW_SERVER, "web/httpd", "172.17.0.1 172.17.0.2 80", NULL, 2, ONE,
			    .ports = { 2 } });
	assert_string_equal(links_after(w, 10000), "a//curl > a/web/httpd:80 1 10\n");
}

static void a_server_reports_clients_that_have_no_probe(void **state)
{
	struct world *w = *state;

	tell(w, "a",
	     (struct told){ FLOW_SERVER, "/sshd", "203.0.113.9 10.0.0.1 22",
			    .counts = { .connections = 2, .bytes_received = 7 } });
	assert_string_equal(links_after(w, 100), "203.0.113.9 > a//sshd:22 2 7\n");
}

static void totals_outlive_the_flows_of_a_link(void **state)
{
	struct world *w = *state;
	struct told refused = { FLOW_CLIENT, "/curl", "10.0.0.2 10.0.0.1 81", .counts.failed = 2,
				.failure = FLOW_REFUSED };
	uint64_t first = tell(w, "b", refused);

	links_after(w, 100);
	end_flow(w, "b", first);
	tell(w, "b", refused);
	links_after(w, 100);
	assert_int_equal(links_first(w->links)->window.failed, 2);
	assert_int_equal(links_first(w->links)->total.failed, 4);
}

static void a_bad_message_changes_nothing(void **state)
{
	struct world *w = *state;
	Flowproto__Update u = FLOWPROTO__UPDATE__INIT;
	Flowproto__Flow without_route = FLOWPROTO__FLOW__INIT, *flows = &without_route;

	tell(w, "b", masqueraded);
	tell(w, "a", published);
	u.whole = true;
	u.flows = &flows;
	u.n_flows = 1;
	assert_int_equal(send_update(w, "b", &u), PK_EPROTO);
	assert_int_equal(links_apply(w->links, "b", pk_bytes_str("\x12\x7f"), NULL), PK_EPROTO);
	assert_string_equal(links_after(w, 100), "b/db/curl > a/web/httpd:80 1 10\n");
	u.n_flows = 0;
	assert_int_equal(send_update(w, "b", &u), 0);
	assert_string_equal(links_after(w, 100), "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(no_wrong_link_shows_while_one_end_is_late),
		TEST(either_end_may_leave_the_window_first),
		TEST(equal_addresses_on_two_hosts_stay_apart),
		TEST(loopback_stays_within_its_namespace),
		TEST(client_ports_pair_many_clients_with_many_servers),
		TEST(a_balanced_client_gets_each_servers_own_figures),
		TEST(a_client_is_not_credited_with_the_connections_of_strangers),
		TEST(a_refusal_behind_a_published_port_ends_at_the_container),
		TEST(a_refusal_ends_at_the_container_that_listened_last),
		TEST(docker_proxy_is_looked_through),
		TEST(a_server_reports_clients_that_have_no_probe),
		TEST(totals_outlive_the_flows_of_a_link),
		TEST(a_bad_message_changes_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
