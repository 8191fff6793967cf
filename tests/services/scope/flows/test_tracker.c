/* How the tracker turns events and dumps into flows, in virtual time. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "flowproto/flows.pb-c.h"
#include "flows/means.h"
#include "flows/sums.h"
#include "flows/tracker.h"

#define NETNS     7
#define WINDOW_MS 15000

struct world {
	struct tracker *tracker;
	int64_t now_ms;
	struct pk_buf dumped; /* the sockets that surveys find */
	uint32_t held_inode;  /* the one socket whose process they find */
	struct pk_buf text;
};

static const struct flow_process curl = { .pid = 41, .name = "curl --password=x", .cgroup = "box" };

static void container_by_cgroup(void *owner, struct flow_process *p, char id[FLOW_NAME_BYTES])
{
	(void)owner;
	memcpy(id, p->cgroup, FLOW_NAME_BYTES);
}

static struct socket_sample client(uint64_t cookie, enum socket_state state,
				   enum socket_source source)
{
	struct socket_sample s = { .cookie = cookie,
				   .netns = NETNS,
				   .state = state,
				   .source = source,
				   .side = SOCKET_SIDE_CLIENT,
				   .tuple.source_port = 40000,
				   .tuple.destination_port = 80,
				   .sent_limit = UINT64_MAX };

	assert_true(flow_ip_parse(&s.tuple.source, "10.0.0.1") &&
		    flow_ip_parse(&s.tuple.destination, "10.0.0.2"));
	return s;
}

static void take(struct world *w, struct socket_sample s, const struct flow_process *process)
{
	tracker_take_event(w->tracker, &s, process);
	tracker_check(w->tracker);
}

static void connect_by_bpf(struct world *w, uint64_t cookie)
{
	take(w, client(cookie, SOCKET_ATTEMPTING, SOCKET_FROM_BPF), NULL);
	take(w, client(cookie, SOCKET_CONNECTING, SOCKET_FROM_BPF), &curl);
	take(w, client(cookie, SOCKET_OPEN, SOCKET_FROM_BPF), NULL);
}

static void close_after(struct world *w, uint64_t cookie, enum socket_source source, uint64_t sent)
{
	struct socket_sample s = client(cookie, SOCKET_CLOSED, source);

	s.sent = sent;
	take(w, s, NULL);
}

static void set_dump(struct world *w, uint64_t cookie, uint64_t sent)
{
	struct socket_sample s = client(cookie, SOCKET_OPEN, SOCKET_FROM_DUMP);

	s.inode = (uint32_t)cookie;
	s.sent = sent;
	pk_buf_clear(&w->dumped);
	pk_buf_add(&w->dumped, &s, sizeof(s));
}

static void finish_survey(struct world *w, struct survey_plan *plan)
{
	struct findings found = { 0 };

	pk_buf_add(&found.namespaces,
		   &(struct namespace_finding){
			   .netns = NETNS, .has_listeners = true, .has_connections = true },
		   sizeof(struct namespace_finding));
	pk_buf_add_bytes(&found.sockets, pk_buf_bytes(&w->dumped));
	if (numbers_find(&plan->inodes, w->held_inode) >= 0)
		pk_buf_add(&found.holders, &(struct holder_finding){ w->held_inode, curl },
			   sizeof(struct holder_finding));
	tracker_take_findings(w->tracker, plan, &found);
	tracker_check(w->tracker);
	findings_release(&found);
	survey_plan_release(plan);
}

static void pass(struct world *w, int64_t ms)
{
	struct pk_buf update = PK_BUF_INIT;

	for (int64_t end_ms = w->now_ms + ms; w->now_ms < end_ms;) {
		struct survey_plan plan = { .is_regular = true };

		tracker_set_time(w->tracker, w->now_ms += TRACKER_STEP_MS);
		tracker_step(w->tracker, &update);
		tracker_check(w->tracker);
		if (w->now_ms % 1000 == 100 || tracker_needs_survey(w->tracker)) {
			tracker_plan_survey(w->tracker, &plan);
			finish_survey(w, &plan);
		}
	}
	pk_buf_release(&update);
}

/* Returns a line for each flow: its owner, connections, bytes sent, failures and translated port. */
static const char *flows_after(struct world *w, int64_t ms)
{
	struct pk_buf whole = PK_BUF_INIT;

	pass(w, ms);
	tracker_write_whole(w->tracker, &whole);

	Flowproto__Update *u = flowproto__update__unpack(NULL, whole.len, whole.data);

	pk_buf_clear(&w->text);
	for (size_t i = 0; i < u->n_flows; i++) {
		const Flowproto__Owner *o = u->flows[i]->owner;
		const Flowproto__Counts *c = u->figures[i]->window;

		if (o && o->pid != 0)
			pk_buf_printf(&w->text, "%.*s/%.*s ", (int)o->container.len,
				      o->container.data, (int)o->name.len, o->name.data);
		pk_buf_printf(&w->text, "%d %d %d%s", (int)c->connections, (int)c->bytes_sent,
			      (int)c->failed,
			      flow_failure_name((enum flow_failure)u->figures[i]->failure));
		if (u->flows[i]->wire)
			pk_buf_printf(&w->text, " to %u", u->flows[i]->wire->port);
		pk_buf_add_str(&w->text, "\n");
	}
	flowproto__update__free_unpacked(u, NULL);
	pk_buf_release(&whole);
	return pk_buf_str(&w->text);
}

static struct world *begin(void **state, bool has_bpf, bool sees_all_processes)
{
	struct world *w = *state = calloc(1, sizeof(*w));

	w->tracker = tracker_new(&(struct tracker_config){ .window_ms = WINDOW_MS,
							   .host_netns = NETNS,
							   .has_bpf = has_bpf,
							   .sees_all_users = true,
							   .sees_all_processes = sees_all_processes,
							   .container_of = container_by_cgroup });
	tracker_set_time(w->tracker, w->now_ms = 1000);
	return w;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	tracker_free(w->tracker);
	pk_buf_release(&w->dumped);
	pk_buf_release(&w->text);
	free(w);
	return 0;
}

static void short_connections_count_for_one_window_and_leave_nothing(void **state)
{
	struct world *w = begin(state, true, true);

	for (uint64_t cookie = 1; cookie <= 500; cookie++) {
		connect_by_bpf(w, cookie);
		close_after(w, cookie, SOCKET_FROM_BPF, 100);
	}
	assert_string_equal(flows_after(w, WINDOW_MS), "box/curl 500 50000 0\n");
	assert_string_equal(flows_after(w, 1200), "");
	assert_int_equal(tracker_size(w->tracker), 0);
}

static void an_old_connection_counts_without_its_earlier_bytes(void **state)
{
	struct world *w = begin(state, true, true);

	w->held_inode = 5;
	set_dump(w, 5, 1000000);
	assert_string_equal(flows_after(w, 60000), "box/curl 1 0 0\n");
	set_dump(w, 5, 1000020);
	assert_string_equal(flows_after(w, 2000), "box/curl 1 20 0\n");
	pk_buf_clear(&w->dumped);
	close_after(w, 5, SOCKET_FROM_BPF, 1000025);
	assert_string_equal(flows_after(w, 2000), "box/curl 1 25 0\n");
}

static void a_dump_that_is_older_than_a_close_does_not_count_twice(void **state)
{
	struct world *w = begin(state, true, true);
	struct survey_plan plan = { .is_regular = true };

	pass(w, 1000);
	connect_by_bpf(w, 5);
	tracker_plan_survey(w->tracker, &plan);
	set_dump(w, 5, 50);
	close_after(w, 5, SOCKET_FROM_BPF, 100);
	finish_survey(w, &plan);
	pk_buf_clear(&w->dumped);
	assert_string_equal(flows_after(w, 5000), "box/curl 1 100 0\n");
}

static void a_late_destroy_event_does_not_count_twice(void **state)
{
	struct world *w = begin(state, false, true);

	pass(w, 1000);
	w->held_inode = 5;
	set_dump(w, 5, 50);
	pass(w, 2000);
	pk_buf_clear(&w->dumped);
	pass(w, 5000);
	close_after(w, 5, SOCKET_FROM_DESTROY, 50);
	assert_string_equal(flows_after(w, 1000), "box/curl 1 50 0\n");
}

static void a_connection_whose_close_was_lost_still_ends(void **state)
{
	struct world *w = begin(state, true, true);

	connect_by_bpf(w, 5);
	assert_string_equal(flows_after(w, WINDOW_MS + 5000), "");
	assert_int_equal(tracker_size(w->tracker), 0);
}

static void a_hanging_connect_is_one_timeout_until_it_succeeds(void **state)
{
	struct world *w = begin(state, true, true);
	struct socket_sample hanging = client(5, SOCKET_CONNECTING, SOCKET_FROM_DUMP);

	take(w, client(5, SOCKET_CONNECTING, SOCKET_FROM_BPF), &curl);
	pk_buf_add(&w->dumped, &hanging, sizeof(hanging));
	assert_string_equal(flows_after(w, TRACKER_HANGING_MS - 100), "");
	assert_string_equal(flows_after(w, 60000), "box/curl 0 0 1timeout\n");
	take(w, client(5, SOCKET_OPEN, SOCKET_FROM_BPF), NULL);
	assert_string_equal(flows_after(w, 100), "box/curl 1 0 0\n");
}

static void a_connect_without_a_route_is_unreachable(void **state)
{
	struct world *w = begin(state, true, true);

	take(w, client(5, SOCKET_ATTEMPTING, SOCKET_FROM_BPF), NULL);
	take(w, client(5, SOCKET_CLOSED, SOCKET_FROM_BPF), &curl);
	assert_string_equal(flows_after(w, 500), "box/curl 0 0 1unreachable\n");
}

static void a_socket_that_was_disconnected_is_no_refusal(void **state)
{
	struct world *w = begin(state, false, true);
	struct socket_sample check = client(5, SOCKET_FAILED, SOCKET_FROM_DESTROY);

	check.failure = FLOW_REFUSED;
	check.tuple.destination_port = 0;
	take(w, check, NULL);
	assert_string_equal(flows_after(w, 3000), "");
	check.cookie++;
	check.tuple.destination_port = 80;
	take(w, check, NULL);
	assert_non_null(strstr(flows_after(w, 3000), "1refused"));
}

static void both_halves_of_a_translated_conversation_are_one_client(void **state)
{
	struct world *w = begin(state, true, true);
	struct socket_sample reply = client(5, SOCKET_OPEN, SOCKET_FROM_BPF), request = reply;

	request.protocol = reply.protocol = FLOW_UDP;
	request.tuple.destination_port = 5353;
	request.sent = 30;
	reply.side = SOCKET_SIDE_SERVER;
	take(w, request, &curl);
	take(w, reply, &curl);
	tracker_take_translation(
		w->tracker, &(struct translation){ NETNS, FLOW_UDP, reply.tuple, request.tuple });
	assert_string_equal(flows_after(w, WINDOW_MS), "box/curl 1 30 0 to 5353\n");
	assert_false(tracker_take_conversation(w->tracker, &request));
	assert_false(tracker_take_conversation(w->tracker, &reply));
	assert_string_equal(flows_after(w, 1200), "");
}

static void sockets_outside_the_pid_namespace_are_not_reported(void **state)
{
	struct world *w = begin(state, false, false);

	set_dump(w, 5, 0);
	pass(w, 3000);
	close_after(w, 6, SOCKET_FROM_DESTROY, 10);
	assert_string_equal(flows_after(w, 1000), "");
}

static void a_full_table_folds_public_clients_and_refuses_others(void **state)
{
	struct sums *sums = sums_new(WINDOW_MS);
	struct sum_name name = { .role = FLOW_FORWARDER };

	(void)state;
	assert_true(flow_ip_parse(&name.socket.client, "2001:db8::"));
	for (uint32_t i = 0; i < 2 * FLOWS_MAX; i++) {
		memcpy(name.socket.client.bytes + 12, &i, sizeof(i));
		assert_non_null(sum_get(sums, &name));
	}
	assert_int_equal(sums_count(sums), SUMS_FOLD_FROM + 1);
	name.role = FLOW_CLIENT;
	while (sum_get(sums, &name))
		name.socket.port++;
	assert_int_equal(sums_count(sums), FLOWS_MAX);
	sums_free(sums);
}

static void each_missing_means_is_named_with_its_cure(void **state)
{
	struct means all = { .has_diag = true,
			     .has_conntrack = true,
			     .may_use_conntrack = true,
			     .may_enter_namespaces = true,
			     .may_see_all_users = true };
	struct pk_buf text = PK_BUF_INIT;

	(void)state;
	means_write_blind_spots(&all, &text);
	assert_int_equal(text.len, 0);
	all.bpf = BPF_NOT_BUILT;
	all.has_conntrack = all.has_diag = false;
	means_write_blind_spots(&all, &text);
	assert_non_null(strstr(pk_buf_str(&text), "install clang"));
	assert_non_null(strstr(pk_buf_str(&text), "nf_conntrack_netlink"));
	assert_non_null(strstr(pk_buf_str(&text), "tcp_diag"));
	pk_buf_release(&text);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(short_connections_count_for_one_window_and_leave_nothing),
		TEST(an_old_connection_counts_without_its_earlier_bytes),
		TEST(a_dump_that_is_older_than_a_close_does_not_count_twice),
		TEST(a_late_destroy_event_does_not_count_twice),
		TEST(a_connection_whose_close_was_lost_still_ends),
		TEST(a_hanging_connect_is_one_timeout_until_it_succeeds),
		TEST(a_connect_without_a_route_is_unreachable),
		TEST(a_socket_that_was_disconnected_is_no_refusal),
		TEST(both_halves_of_a_translated_conversation_are_one_client),
		TEST(sockets_outside_the_pid_namespace_are_not_reported),
		cmocka_unit_test(a_full_table_folds_public_clients_and_refuses_others),
		cmocka_unit_test(each_missing_means_is_named_with_its_cure),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
