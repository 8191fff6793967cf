#include "node/ports.h"

#include "api/prefix.h"
#include "seed/form.h"

#define SSH_PORT 22

enum protocol { TCP = 1, UDP = 2 };

/* The load balancer's ports for apps, and the ports of tasks, are left open. */
static const struct port {
	enum daemon_id daemon;
	const char *key;
	const char *usual; /* for a key that has no default in the seed's table */
	unsigned protocols;
} ports[] = {
	{ DAEMON_STORE, "store.clientPort", NULL, TCP },
	{ DAEMON_STORE, "store.secureClientPort", NULL, TCP },
	{ DAEMON_STORE, "peer.port", NULL, TCP },
	{ DAEMON_STORE, "store.metricsProvider.httpPort", "7000", TCP },
	{ DAEMON_MASTER, "master.port", NULL, TCP },
	{ DAEMON_MARATHON, "marathon.http_port", NULL, TCP },
	{ DAEMON_MARATHON, "marathon.https_port", "8443", TCP },
	{ DAEMON_MARATHON, "marathon.jobs_port", "4400", TCP },
	{ DAEMON_AGENT, "agent.port", NULL, TCP },
	{ DAEMON_GATEWAY, "gateway.port", NULL, TCP },
	{ DAEMON_GATEWAY, "gateway.pages_port", "9444", TCP },
	{ DAEMON_DNS, "dns.port", "53", TCP | UDP },
	{ DAEMON_DNS, "dns.httpport", "8123", TCP },
	{ DAEMON_LB, "lb.port", "9090", TCP },
	{ DAEMON_LB, "lb.stats_port", NULL, TCP },
	{ DAEMON_NETWORK, "network.port", "5054", TCP },
	{ DAEMON_NETWORK, "network.overlay_port", "4789", UDP },
	{ DAEMON_LOGS, "logs.port", "5053", TCP },
	{ DAEMON_SCOPE, "scope.http_port", "4040", TCP },
};

static void add_port(struct pk_buf *list, const json_t *seed, const char *key, const char *usual)
{
	const char *text = seed_text(seed, key) != NULL ? seed_text(seed, key) : usual;

	/* A flag is free text, and 0 turns some ports off. */
	if (text != NULL && form_number(FORM_PORT, text) > 0)
		pk_buf_printf(list, "%s%s", list->len > 0 ? ", " : "", text);
}

static void add_ports(struct pk_buf *list, const json_t *seed, unsigned running,
		      enum protocol protocol)
{
	const char *admin = seed_text(seed, "store.admin.enableServer");

	for (const struct port *p = ports; p < ports + PK_COUNT(ports); p++)
		if ((running & 1u << p->daemon) != 0 && (p->protocols & protocol) != 0)
			add_port(list, seed, p->key, p->usual);
	if (protocol == TCP && admin != NULL && form_number(FORM_FLAG, admin) == 1)
		add_port(list, seed, "store.admin.serverPort", "8080");
}

static void add_chain(struct pk_buf *out, const json_t *seed)
{
	struct pk_strs networks = seed_list(seed, "ports.allow");
	struct prefix network;

	/* An appliance has bridges and VXLAN devices only for containers, which must reach the
	 * agent and the name server. */
	pk_buf_add_str(out, "\tchain sources {\n"
			    "\t\tiifname \"lo\" accept\n"
			    "\t\tmeta iifkind { \"bridge\", \"vxlan\" } accept\n");
	for (size_t i = 0; i < networks.count; i++) {
		bool checked = prefix_parse(&network, networks.items[i]);

		PK_ASSERT(checked);
		network = prefix_network(&network);
		pk_buf_printf(out, "\t\t%s saddr %s accept\n", network.is_v6 ? "ip6" : "ip",
			      prefix_format(&network, true).text);
	}
	pk_buf_add_str(out, "\t\tdrop\n\t}\n");
	pk_strs_release(&networks);
}

void ports_script(const json_t *seed, unsigned running, uint16_t node_port, struct pk_buf *out)
{
	struct pk_buf tcp = PK_BUF_INIT, udp = PK_BUF_INIT;

	/* The first line lets the second succeed when there is no table. */
	pk_buf_add_str(out, "add table " PORTS_TABLE "\ndelete table " PORTS_TABLE "\n");
	if (seed_text(seed, "ports.allow") == NULL)
		return;
	pk_buf_printf(&tcp, "%d, %u", SSH_PORT, node_port);
	add_ports(&tcp, seed, running, TCP);
	add_ports(&udp, seed, running, UDP);
	pk_buf_add_str(out, "table " PORTS_TABLE " {\n");
	add_chain(out, seed);
	pk_buf_printf(
		out,
		"\tchain input {\n\t\ttype filter hook input priority filter; policy accept;\n"
		"\t\ttcp dport { %s } jump sources\n",
		pk_buf_str(&tcp));
	if (udp.len > 0)
		pk_buf_printf(out, "\t\tudp dport { %s } jump sources\n", pk_buf_str(&udp));
	pk_buf_add_str(out, "\t}\n}\n");
	pk_buf_release(&tcp);
	pk_buf_release(&udp);
}
