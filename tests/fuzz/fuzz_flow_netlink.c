/*
 * tests/fuzz/fuzz_flow_netlink.c - any bytes as a series of netlink messages. What the decoders accept goes through
 * the tracker, as events and as a dump, and the tracker's invariants hold.
 */
#include <libmnl/libmnl.h>

#include "base/mem.h"
#include "flows/netlink.h"
#include "flows/tracker.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void no_container(void *owner, struct flow_process *process, char id[FLOW_NAME_BYTES])
{
	(void)owner;
	(void)process;
	id[0] = '\0';
}

static void take(struct tracker *t, const struct nlmsghdr *m)
{
	struct namespace_finding place = { .has_listeners = true,
					   .has_connections = true,
					   .has_networks = true };
	struct survey_plan plan = { .is_regular = true };
	struct findings found = { 0 };
	struct translation translation;
	struct socket_sample s;

	if (netlink_read_translation(m, &translation))
		tracker_take_translation(t, &translation);
	if (netlink_read_socket(m, SOCKET_FROM_DESTROY, FLOW_TCP, &s))
		tracker_take_event(t, &s, NULL);
	else if (netlink_read_socket(m, SOCKET_FROM_DUMP, m->nlmsg_seq % 2, &s))
		pk_buf_add(&found.sockets, &s, sizeof(s));
	place.network_count = netlink_read_network(m, place.networks);
	pk_buf_add(&found.namespaces, &place, sizeof(place));
	tracker_plan_survey(t, &plan);
	tracker_take_findings(t, &plan, &found);
	survey_plan_release(&plan);
	findings_release(&found);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct tracker *t = tracker_new(&(struct tracker_config){
		.window_ms = 3000, .sees_all_processes = true, .container_of = no_container });
	struct nlmsghdr *aligned = pk_memdup(data, size);
	struct pk_buf update = PK_BUF_INIT;
	int64_t now_ms = 0;
	int len = (int)size;

	/* libmnl takes a length above INT_MAX for a negative one; the kernel sends none. */
	for (struct nlmsghdr *m = aligned; mnl_nlmsg_ok(m, len) && m->nlmsg_len <= size;
	     m = mnl_nlmsg_next(m, &len)) {
		tracker_set_time(t, now_ms += 700);
		take(t, m);
		tracker_step(t, &update);
		tracker_check(t);
	}
	tracker_write_whole(t, &update);
	pk_buf_release(&update);
	tracker_free(t);
	free(aligned);
	return 0;
}
