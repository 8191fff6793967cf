#include "tests/lib/test.h"

#include "network/forward_rules.h"
#include "network/rtnetlink.h"

#define ETH0   2
#define BRIDGE 3
#define VXLAN  4

static struct subnet net(const char *text)
{
	struct subnet s;

	assert_int_equal(subnet_parse(&s, text, NULL), 0);
	return s;
}

/* Returns the lease of the node with the address 192.168.1.NUMBER. All nodes have the same name. */
static struct lease lease_of(unsigned number, const char *subnet)
{
	return (struct lease){ .subnet = net(subnet),
			       .range = net("10.208.0.0/21"),
			       .port = 4789,
			       .node = "localhost",
			       .address = ipv4_text(0xc0a80100 + number),
			       .mtu = 1450 };
}

#define LEASES(...)                                                                                \
	(&(struct leases){ (struct lease[]){ __VA_ARGS__ },                                        \
			   sizeof((struct lease[]){ __VA_ARGS__ }) / sizeof(struct lease) })

static void assert_step(const struct leases *leases, struct lease self, struct occupancy bridge,
			uint32_t skip, int action, const char *subnet)
{
	struct lease_step step;

	assert_int_equal(lease_next_step(&step, leases, &self, bridge, skip, NULL), 0);
	assert_int_equal(step.action, action);
	assert_string_equal(subnet_text(step.lease.subnet).text, subnet);
}

static void test_a_new_node_takes_a_free_subnet(void **state)
{
	const struct leases *others = LEASES(lease_of(1, "10.208.0.0/23"),
					     lease_of(2, "10.208.4.0/23"));
	struct lease self = lease_of(9, "0.0.0.0/23");

	(void)state;
	assert_step(others, self, (struct occupancy){ 0 }, 0, LEASE_CREATE, "10.208.2.0/23");
	assert_step(others, self, (struct occupancy){ 0 }, 1, LEASE_CREATE, "10.208.6.0/23");
	assert_step(others, self, (struct occupancy){ 0 }, 2, LEASE_CREATE, "10.208.2.0/23");
}

static void test_a_node_keeps_its_subnet_after_a_reboot_or_a_new_address(void **state)
{
	const struct leases *all = LEASES(lease_of(1, "10.208.4.0/23"));
	struct occupancy busy = { net("10.208.4.0/23"), 3 };

	(void)state;
	assert_step(all, lease_of(1, "0.0.0.0/23"), (struct occupancy){ 0 }, 0, LEASE_KEEP,
		    "10.208.4.0/23");
	assert_step(all, lease_of(7, "0.0.0.0/23"), busy, 0, LEASE_UPDATE, "10.208.4.0/23");
	assert_step(&(struct leases){ 0 }, lease_of(1, "0.0.0.0/23"), busy, 1, LEASE_CREATE,
		    "10.208.4.0/23");
}

static void test_a_second_lease_from_a_repeated_write_is_given_back(void **state)
{
	(void)state;
	assert_step(LEASES(lease_of(1, "10.208.0.0/23"), lease_of(1, "10.208.2.0/23")),
		    lease_of(1, "0.0.0.0/23"), (struct occupancy){ net("10.208.2.0/23"), 0 }, 0,
		    LEASE_DELETE, "10.208.0.0/23");
}

static void test_containers_pin_a_subnet_that_another_node_has_taken(void **state)
{
	const struct leases *all = LEASES(lease_of(2, "10.208.0.0/23"));
	struct lease self = lease_of(1, "0.0.0.0/23");
	struct occupancy bridge = { net("10.208.0.0/23"), 2 };
	struct pk_err err = PK_ERR_INIT;
	struct lease_step step;

	(void)state;
	strcpy(self.node, "returned");
	assert_int_equal(lease_next_step(&step, all, &self, bridge, 0, &err), PK_ESTATE);
	assert_non_null(strstr(err.text, "10.208.0.0/23, which now belongs to the node localhost"));
	bridge.containers = 0;
	assert_step(all, self, bridge, 0, LEASE_CREATE, "10.208.2.0/23");
}

static void test_a_new_prefix_avoids_the_subnets_of_the_old_one(void **state)
{
	(void)state;
	assert_step(LEASES(lease_of(1, "10.208.0.0/23"), lease_of(2, "10.208.2.0/23")),
		    lease_of(1, "0.0.0.0/24"), (struct occupancy){ 0 }, 0, LEASE_CREATE,
		    "10.208.4.0/24");
}

static void test_a_stored_lease_is_read_only_at_its_own_path(void **state)
{
	const struct pk_bytes stored = pk_bytes_str(
		"{\"subnet\":\"10.208.2.0/23\",\"range\":\"10.208.0.0/"
		"21\",\"port\":4789,\"later\":1,"
		"\"node\":\"localhost\",\"node_id\":\"\",\"address\":\"192.168.1.7\",\"mtu\":"
		"1450}");
	struct lease expected = lease_of(7, "10.208.2.0/23"), l;

	(void)state;
	assert_int_equal(lease_parse(&l, LEASES_PATH "/10.208.2.0", stored, NULL), 0);
	assert_true(lease_equals(&l, &expected));
	assert_int_equal(lease_parse(&l, LEASES_PATH "/10.208.4.0", stored, NULL), PK_EINVAL);
}

/* ---- the kernel ------------------------------------------------------------------------------ */

static void add_link(struct kernel_state *k, struct kernel_link l)
{
	pk_buf_add(&k->links, &l, sizeof(l));
}

static void add_entry(struct kernel_state *k, struct kernel_entry e)
{
	pk_buf_add(&k->entries, &e, sizeof(e));
}

static struct kernel_state machine(void)
{
	struct kernel_state k = { 0 };

	add_link(&k, (struct kernel_link){ .index = ETH0, .name = "eth0", .mtu = 9000 });
	add_entry(&k, (struct kernel_entry){ ENTRY_ADDRESS, ETH0, .to = { 0xc0a80101, 24 },
					     .ip = { "192.168.1.1" } });
	add_entry(&k, (struct kernel_entry){ ENTRY_ROUTE, ETH0, .to = net("0.0.0.0/0") });
	return k;
}

static void test_address_and_mtu_come_from_the_default_route(void **state)
{
	struct kernel_state k = machine();
	struct lease self = { 0 };

	(void)state;
	assert_int_equal(kernel_complete_lease(&k, &self, NULL), 0);
	assert_string_equal(self.address.text, "192.168.1.1");
	assert_int_equal(self.mtu, 8950);
	self.address = ipv4_text(0xc0a80102);
	assert_int_equal(kernel_complete_lease(&k, &self, NULL), PK_ENOENT);
	kernel_state_release(&k);
}

static void test_a_covering_route_clashes_but_a_half_of_the_default_does_not(void **state)
{
	struct kernel_state k = machine();
	struct pk_err err = PK_ERR_INIT;

	(void)state;
	add_entry(&k, (struct kernel_entry){ ENTRY_ROUTE, ETH0, .to = net("0.0.0.0/1") });
	assert_int_equal(kernel_check_range(&k, net("10.208.0.0/12"), &err), 0);
	add_entry(&k, (struct kernel_entry){ ENTRY_ROUTE, ETH0, .to = net("10.0.0.0/8") });
	assert_int_equal(kernel_check_range(&k, net("10.208.0.0/12"), &err), PK_EEXIST);
	assert_non_null(strstr(err.text, "10.208.0.0/12 overlaps this machine's route 10.0.0.0/8"));
	kernel_state_release(&k);
}

/* Adds what the plan creates to *k, entries by way of their netlink messages. Returns the plan's length. */
static size_t apply_plan(struct kernel_state *k, const struct leases *leases)
{
	struct pk_buf changes = PK_BUF_INIT;
	struct rtnetlink_request request;

	assert_int_equal(kernel_plan(&changes, k, &leases->all[0], leases, NULL), 0);
	KERNEL_EACH (struct kernel_change, c, &changes) {
		if (c->action == LINK_CREATE) {
			struct kernel_link l = c->link;

			l.index = l.kind == LINK_BRIDGE ? BRIDGE : VXLAN;
			add_link(k, l);
		} else if (c->action == ENTRY_PUT) {
			rtnetlink_read(k, rtnetlink_change(&request, c));
		}
	}
	size_t count = changes.len / sizeof(struct kernel_change);

	pk_buf_release(&changes);
	return count;
}

static void test_a_node_that_comes_or_goes_changes_only_its_three_entries(void **state)
{
	struct kernel_state k = machine();
	struct lease self = lease_of(1, "10.208.0.0/23"), two = lease_of(2, "10.208.2.0/23");
	struct lease three = lease_of(3, "10.208.4.0/23"), stranger = lease_of(4, "10.208.6.0/23");

	(void)state;
	three.mtu = 1250;
	stranger.port = 1;
	assert_int_equal(apply_plan(&k, LEASES(self, two)), 2);
	assert_int_equal(apply_plan(&k, LEASES(self, two)), 2 + 3);
	assert_int_equal(apply_plan(&k, LEASES(self, two, three)), 3);
	assert_int_equal(apply_plan(&k, LEASES(self, two, three, stranger)), 0);
	assert_int_equal(apply_plan(&k, LEASES(self, three)), 3);
	assert_int_equal(kernel_check_range(&k, self.range, NULL), 0);
	kernel_state_release(&k);
}

static void test_a_foreign_link_with_our_name_is_left_alone(void **state)
{
	struct kernel_state k = machine();
	struct lease self = lease_of(1, "10.208.0.0/23");
	struct pk_buf changes = PK_BUF_INIT;

	(void)state;
	add_link(&k, (struct kernel_link){ .index = BRIDGE, .name = OVERLAY_BRIDGE });
	assert_int_equal(kernel_plan(&changes, &k, &self, LEASES(self), NULL), PK_EFOREIGN);
	assert_int_equal(changes.len, 0);
	kernel_state_release(&k);
}

static void test_forward_rules_follow_the_administrators_and_are_added_only_if_needed(void **state)
{
	struct pk_buf rules = PK_BUF_INIT;

	(void)state;
	forward_rules_plan("-P INPUT DROP\n-P FORWARD ACCEPT\n", &rules);
	assert_int_equal(rules.len, 0);
	forward_rules_plan(
		"-P FORWARD DROP\n-A FORWARD -j DOCKER-USER\n-A DOCKER-USER -i eth1 -j DROP\n"
		"-A DOCKER-USER -j RETURN\n",
		&rules);
	assert_non_null(strstr(pk_buf_str(&rules), "*filter\n-I DOCKER-USER 2 -i paddock-+ "));
	pk_buf_release(&rules);
}

static void test_only_our_forward_rules_are_removed(void **state)
{
	struct pk_buf rules = PK_BUF_INIT;

	(void)state;
	forward_rules_plan_removal("-P FORWARD DROP\n-A FORWARD -i paddock-+ -j ACCEPT\n", &rules);
	assert_int_equal(rules.len, 0);
	forward_rules_plan_removal(
		"-A FORWARD -i paddock-+ -m comment --comment paddock-net -j ACCEPT\n"
		"-A DOCKER-USER -i eth1 -j DROP\n"
		"-A DOCKER-USER -i paddock-+ -m comment --comment paddock-net -j ACCEPT\n",
		&rules);
	assert_string_equal(
		pk_buf_str(&rules),
		"*filter\n-D FORWARD -i paddock-+ -m comment --comment paddock-net -j ACCEPT\n"
		"-D DOCKER-USER -i paddock-+ -m comment --comment paddock-net -j ACCEPT\nCOMMIT\n");
	pk_buf_release(&rules);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_new_node_takes_a_free_subnet),
		cmocka_unit_test(test_a_node_keeps_its_subnet_after_a_reboot_or_a_new_address),
		cmocka_unit_test(test_a_second_lease_from_a_repeated_write_is_given_back),
		cmocka_unit_test(test_containers_pin_a_subnet_that_another_node_has_taken),
		cmocka_unit_test(test_a_new_prefix_avoids_the_subnets_of_the_old_one),
		cmocka_unit_test(test_a_stored_lease_is_read_only_at_its_own_path),
		cmocka_unit_test(test_address_and_mtu_come_from_the_default_route),
		cmocka_unit_test(test_a_covering_route_clashes_but_a_half_of_the_default_does_not),
		cmocka_unit_test(test_a_node_that_comes_or_goes_changes_only_its_three_entries),
		cmocka_unit_test(test_a_foreign_link_with_our_name_is_left_alone),
		cmocka_unit_test(
			test_forward_rules_follow_the_administrators_and_are_added_only_if_needed),
		cmocka_unit_test(test_only_our_forward_rules_are_removed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
