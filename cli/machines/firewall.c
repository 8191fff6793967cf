#include "cli/machines/firewall.h"

#include "base/daemons.h"
#include "cli/doc.h"

/* The pattern matches paddock0, paddock-br and paddock-vx. The Docker Engine puts paddock-br into a zone of its own, and
 * would fail if another zone had exactly that name. */
#define OUR_LINKS "paddock+"
#define VRRP      "112"

enum audience { EVERYBODY, CLUSTER };
typedef void write_range_f(long first, long last, const char *protocol, struct pk_buf *out);

static long number_or(const json_t *seed, const char *key, const char *usual)
{
	const char *text = seed_text(seed, key);

	return strtol(text != NULL ? text : usual, NULL, 10);
}

/* Writes each range of the agent's ports:[A-B,C-D], of any role. */
static void write_task_ports(const json_t *seed, write_range_f *write_range, struct pk_buf *out)
{
	const char *resources = seed_text(seed, "agent.resources");
	const char *at = resources != NULL ? strstr(resources, "ports") : NULL;

	for (at = at != NULL ? at : "[31000-32000]"; at != NULL && (at = strchr(at, '[')) != NULL;
	     at = strstr(at, "ports")) {
		for (char *end; *(at += strcspn(at, "0123456789]")) != ']' && *at != '\0';
		     at = end) {
			long first = strtol(at, &end, 10);
			long last = strtol(end + strcspn(end, "0123456789]"), &end, 10);

			write_range(first, last, "tcp", out);
			write_range(first, last, "udp", out);
		}
	}
}

/* The ports of all roles are written, because a join token decides the role only later. */
static void write_ports(const json_t *seed, enum audience audience, write_range_f *write_range,
			struct pk_buf *out)
{
	long https = number_or(seed, "lb.https_port", "443");

	for (const struct pk_port *p = pk_ports; p < pk_ports + pk_port_count; p++) {
		bool is_public = p->daemon == DAEMON_GATEWAY ||
				 (p->traits & (PORT_FOR_APPS | PORT_OPTIONAL)) == PORT_FOR_APPS;
		long number = seed_port(seed, p);

		if (number != 0 && (p->traits & (PORT_TCP | PORT_UDP)) &&
		    is_public == (audience == EVERYBODY))
			write_range(number, number, p->traits & PORT_UDP ? "udp" : "tcp", out);
	}
	if (audience == CLUSTER) {
		write_range(number_or(seed, "marathon.local_port_min", "10000"),
			    number_or(seed, "marathon.local_port_max", "20000"), "tcp", out);
		write_task_ports(seed, write_range, out);
	} else if (https != 0) {
		write_range(https, https, "tcp", out);
	}
}

static void write_firewalld_range(long first, long last, const char *protocol, struct pk_buf *out)
{
	pk_buf_printf(out, "  <port protocol='%s' port='%ld", protocol, first);
	if (last > first)
		pk_buf_printf(out, "-%ld", last);
	pk_buf_add_str(out, "'/>\n");
}

/* A policy holds for every zone, so the administrator's zones need no change. */
void firewall_script_firewalld(const json_t *seed, const struct pk_strs *networks,
			       struct pk_buf *out)
{
	pk_buf_add_str(
		out,
		"mkdir -p /etc/firewalld/zones /etc/firewalld/services /etc/firewalld/policies\n"
		"cat >/etc/firewalld/zones/paddock.xml <<END\n"
		"<zone target='ACCEPT'><interface name='" OUR_LINKS "'/></zone>\n"
		"END\n"
		"cat >/etc/firewalld/services/paddock-cluster.xml <<END\n"
		"<service>\n"
		"  <protocol value='" VRRP "'/>\n");
	write_ports(seed, CLUSTER, write_firewalld_range, out);
	pk_buf_add_str(out, "</service>\nEND\n"
			    "cat >" FIREWALLD_POLICY " <<END\n"
			    "<policy target='CONTINUE'>\n"
			    "  <ingress-zone name='ANY'/><egress-zone name='HOST'/>\n");
	write_ports(seed, EVERYBODY, write_firewalld_range, out);
	for (size_t i = 0; i < networks->count; i++)
		pk_buf_printf(out,
			      "  <rule family='ipv%d'><source address='%s'/><service "
			      "name='paddock-cluster'/><accept/></rule>\n",
			      strchr(networks->items[i], ':') != NULL ? 6 : 4, networks->items[i]);
	pk_buf_add_str(out, "</policy>\nEND\nfirewall-cmd --reload\n");
}

static void write_ufw_range(long first, long last, const char *protocol, struct pk_buf *out)
{
	pk_buf_printf(out, "%s%ld", out->data[out->len - 1] == '=' ? "" : "|", first);
	if (last > first)
		pk_buf_printf(out, ":%ld", last);
	pk_buf_printf(out, "/%s", protocol);
}

/* The agent and paddock-net keep the rules for forwarding themselves, because ufw uses iptables' chains. */
void firewall_script_ufw(const json_t *seed, const struct pk_strs *networks, struct pk_buf *out)
{
	pk_buf_add_str(out,
		       "cat >" UFW_PROFILES " <<END\n"
		       "[paddock-public]\ntitle=Paddock\ndescription=Site and balancer\nports=");
	write_ports(seed, EVERYBODY, write_ufw_range, out);
	pk_buf_add_str(out,
		       "\n[paddock-cluster]\ntitle=Paddock\ndescription=Daemons and tasks\nports=");
	write_ports(seed, CLUSTER, write_ufw_range, out);
	pk_buf_add_str(out, "\nEND\n"
			    "ufw app update paddock-public\n"
			    "ufw app update paddock-cluster\n"
			    "ufw allow paddock-public\n"
			    "ufw allow in on " OUR_LINKS "\n"
			    "ufw allow in on docker0\n");
	for (size_t i = 0; i < networks->count; i++) {
		pk_buf_printf(out, "ufw allow from %s to any app paddock-cluster\n",
			      networks->items[i]);
		if (strchr(networks->items[i], ':') == NULL)
			pk_buf_printf(
				out, "ufw allow from %s to 224.0.0.18 comment 'floating address'\n",
				networks->items[i]);
	}
}

static void add_fixed_port(const json_t *definition, json_t *ports)
{
	static const char *const protocols[] = { "tcp", "udp" };
	const json_t *port = value_at(definition, "fixedPort");
	long number = json_is_string(port) ? strtol(json_string_value(port), NULL, 10)
					   : (long)json_number_value(port);

	for (size_t i = 0; number > 0 && i < PK_COUNT(protocols); i++) {
		json_auto_t *name = json_sprintf("%ld/%s", number, protocols[i]);

		if (strstr(value_text_or(definition, "protocol", "tcp"), protocols[i]) != NULL)
			value_set_add(ports, json_string_value(name));
	}
}

void firewall_add_fixed_ports(const json_t *definition, json_t *ports)
{
	json_auto_t *pending = json_pack("[O*]", definition);

	for (size_t next = 0; next < json_array_size(pending); next++) {
		json_t *each = json_array_get(pending, next);

		json_array_extend(pending, each);
		json_array_extend(pending, value_at(each, "apps"));
		json_array_extend(pending, value_at(each, "groups"));
		DOC_EACH (port, value_at(each, "portDefinitions"))
			add_fixed_port(port.at, ports);
	}
}
