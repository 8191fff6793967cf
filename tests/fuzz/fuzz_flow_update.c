/*
 * tests/fuzz/fuzz_flow_update.c - any bytes as a series of messages about flows from three probes. Each message
 * follows two bytes: its length, and a byte that chooses the probe and the time that passes afterwards.
 */
#include "links/links.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_link(void *owner, const struct link *link, bool is_gone)
{
	(void)owner;
	PK_ASSERT(is_gone || link->from.host[0] != '\0' || link->to.host[0] != '\0');
	PK_ASSERT(strlen(link->from.name) < FLOW_NAME_BYTES &&
		  strlen(link->to.container) < FLOW_NAME_BYTES);
	PK_ASSERT(link->failure <= FLOW_UNREACHABLE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const hosts[] = { "a", "b", "c" };
	struct pk_rd in = { .in = pk_bytes(data, size) };
	struct links *l = link_table_new();
	int64_t now_ms = 1;

	while (!in.bad) {
		uint8_t len = pk_rd_u8(&in), choice = pk_rd_u8(&in);

		pk_ignore(links_apply(l, hosts[choice % PK_COUNT(hosts)], pk_rd_bytes(&in, len),
				      NULL),
			  "most inputs are bad");
		links_check(l);
		links_step(l, now_ms += choice * LINKS_STEP_MS, check_link, NULL);
		links_check(l);
	}
	link_table_free(l);
	return 0;
}
