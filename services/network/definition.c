#include "network/definition.h"

#define DOCKER_OPTION "com.docker.network."

static void write_ipam(struct pk_json *j, struct subnet subnet, struct subnet lower)
{
	pk_json_object(j, "ipam");
	pk_json_str(j, "type", "host-local");
	pk_json_str(j, "dataDir", RUN_DIR "/addresses");
	pk_json_str(j, "subnet", subnet_text(subnet).text);
	pk_json_str(j, "gateway", ipv4_text(subnet.first + 1).text);
	pk_json_str(j, "rangeStart", ipv4_text(subnet.first + 2).text);
	pk_json_str(j, "rangeEnd", ipv4_text(lower.first + (uint32_t)subnet_size(lower) - 1).text);
	pk_json_array(j, "routes");
	pk_json_object(j, NULL);
	pk_json_str(j, "dst", "0.0.0.0/0");
	pk_json_str(j, "gw", ipv4_text(subnet.first + 1).text);
	pk_json_end(j);
	pk_json_end(j);
	pk_json_end(j);
}

static void write_docker_network(struct pk_json *j, const struct lease *self, struct subnet upper)
{
	pk_json_object(j, "dockerNetwork");
	pk_json_str(j, "Name", OVERLAY_NAME);
	pk_json_str(j, "Driver", "bridge");
	pk_json_object(j, "IPAM");
	pk_json_array(j, "Config");
	pk_json_object(j, NULL);
	pk_json_str(j, "Subnet", subnet_text(self->subnet).text);
	pk_json_str(j, "IPRange", subnet_text(upper).text);
	pk_json_str(j, "Gateway", ipv4_text(self->subnet.first + 1).text);
	pk_json_end(j);
	pk_json_end(j);
	pk_json_end(j);
	pk_json_object(j, "Options");
	pk_json_str(j, DOCKER_OPTION "bridge.name", OVERLAY_BRIDGE);
	/* The Engine would also masquerade packets to other nodes, which must see their real source. */
	pk_json_str(j, DOCKER_OPTION "bridge.enable_ip_masquerade", "false");
	pk_json_printf(j, DOCKER_OPTION "driver.mtu", "%u", self->mtu);
	/* From version 28 on, the Engine drops packets that other links route to its containers. */
	pk_json_str(j, DOCKER_OPTION "bridge.trusted_host_interfaces",
		    lease_has_key(self) ? OVERLAY_VXLAN ":" OVERLAY_WIREGUARD : OVERLAY_VXLAN);
	pk_json_end(j);
	pk_json_end(j);
}

void definition_write(const struct lease *self, struct pk_buf *out)
{
	struct subnet lower = { self->subnet.first, self->subnet.bits + 1 };
	struct subnet upper = { lower.first + (uint32_t)subnet_size(lower), lower.bits };
	struct pk_json j = { .out = out, .indent = 2 };

	pk_json_object(&j, NULL);
	pk_json_str(&j, "cniVersion", "0.4.0");
	pk_json_str(&j, "name", OVERLAY_NAME);
	pk_json_str(&j, "type", "bridge");
	pk_json_str(&j, "bridge", OVERLAY_BRIDGE);
	pk_json_int(&j, "mtu", self->mtu);
	pk_json_bool(&j, "hairpinMode", true); /* a task may reach itself through its VIP */
	if (self->strict_addresses)
		pk_json_bool(&j, "checkSources", true);
	write_ipam(&j, self->subnet, lower);
	write_docker_network(&j, self, upper);
	pk_json_end(&j);
}

void definition_write_unavailable(const char *reason, struct pk_buf *out)
{
	struct pk_json j = { .out = out, .indent = 2 };

	pk_json_object(&j, NULL);
	pk_json_str(&j, "name", OVERLAY_NAME);
	pk_json_str(&j, "unavailable", reason);
	pk_json_end(&j);
}
