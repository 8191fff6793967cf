/*
 * tests/fuzz/fuzz_overlay.c - any bytes as a stored lease, as a listing of iptables, and as the kernel's netlink
 * messages. A lease that is accepted survives being written, and all that was read goes through the planning.
 */
#include <libmnl/libmnl.h>

#include "base/mem.h"
#include "network/forward_rules.h"
#include "network/rtnetlink.h"

#define PATH LEASES_PATH "/10.208.2.0"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_lease(struct leases *leases, struct pk_bytes data)
{
	struct pk_buf text = PK_BUF_INIT;
	struct pk_json j = { .out = &text };
	struct lease l, again;

	if (lease_parse(&l, PATH, data, &PK_ERR_INIT) != 0)
		return;
	pk_json_object(&j, NULL);
	lease_write(&l, &j);
	pk_json_end(&j);
	PK_ASSERT(lease_parse(&again, PATH, pk_buf_bytes(&text), &PK_ERR_INIT) == 0);
	PK_ASSERT(lease_equals(&l, &again));
	leases_add(leases, &l);
	pk_buf_release(&text);
}

static void read_messages(struct kernel_state *k, const uint8_t *data, size_t size)
{
	struct nlmsghdr *aligned = pk_memdup(data, size);
	int len = (int)size;

	/* libmnl takes a length above INT_MAX for a negative one; the kernel sends none. */
	for (struct nlmsghdr *m = aligned; mnl_nlmsg_ok(m, len) && m->nlmsg_len <= size;
	     m = mnl_nlmsg_next(m, &len))
		rtnetlink_read(k, m);
	free(aligned);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct lease self = { .subnet = { 0x0ad00000, 23 },
			      .range = { 0x0ad00000, 12 },
			      .port = 4789 };
	struct pk_buf listing = PK_BUF_INIT, rules = PK_BUF_INIT, changes = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct kernel_state k = { 0 };
	struct leases leases = { 0 };
	struct rtnetlink_request request;
	struct lease_step step;

	pk_buf_add(&listing, data, size);
	forward_rules_plan(pk_buf_str(&listing), &rules);
	read_lease(&leases, pk_bytes(data, size));
	read_messages(&k, data, size);
	pk_ignore(kernel_check_range(&k, self.range, &err), "either answer is right");
	pk_ignore(kernel_complete_lease(&k, &self, &err),
		  "the planning also takes an empty address");
	if (lease_next_step(&step, &leases, &self, kernel_occupancy(&k), 1, &err) == 0 &&
	    step.action != LEASE_DELETE)
		PK_ASSERT(subnet_contains(self.range, step.lease.subnet));
	if (kernel_plan(&changes, &k, &self, &leases, &err) == 0) {
		KERNEL_EACH (struct kernel_change, c, &changes)
			PK_ASSERT(rtnetlink_change(&request, c)->nlmsg_len <= sizeof(request));
	}
	kernel_state_release(&k);
	leases_release(&leases);
	pk_buf_release(&listing);
	pk_buf_release(&rules);
	pk_buf_release(&changes);
	return 0;
}
