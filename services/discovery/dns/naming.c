#include "discovery/dns/naming.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#define RFC1123_BYTES_MAX 63
#define RFC952_BYTES_MAX  24

/* Longer than any valid name, so one that was cut is refused by the zone. */
struct name {
	char text[320];
};

/* One task under one of its names. */
struct subject {
	const struct naming *naming;
	struct zone_set *claims;
	const struct named_task *task;
	struct name name, framework;
	struct name instance; /* the label of this task alone */
	bool hides_bridge;    /* its names lead to its agent in place of its address on a bridge */
};

PK_PRINTF(1, 2) static struct name name_printf(const char *fmt, ...)
{
	struct name name;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(name.text, sizeof(name.text), fmt, ap);
	va_end(ap);
	for (char *at = name.text; *at != '\0'; at++)
		*at = (char)tolower((unsigned char)*at);
	return name;
}

/* Letters and digits stay, "-", "." and "_" become dashes that never stand at an end, the rest goes. */
static struct name label_of(const struct naming *n, const char *text)
{
	size_t most = n->cfg->rfc952 ? RFC952_BYTES_MAX : RFC1123_BYTES_MAX, len = 0, dashes = 0;
	struct name label = { "" };

	for (const char *at = text; at != NULL && *at != '\0' && len < most; at++) {
		int c = tolower((unsigned char)*at);

		if (len > 0 && strchr("-._", c) != NULL)
			dashes++;
		if (!isalnum(c) || (len == 0 && n->cfg->rfc952 && isdigit(c)))
			continue;
		if (len + dashes < most) {
			memset(label.text + len, '-', dashes);
			len += dashes;
		}
		dashes = 0;
		label.text[len++] = (char)c;
	}
	return label;
}

/* A framework's name keeps its dots. */
static struct name labels_of(const struct naming *n, const char *text)
{
	struct pk_strs parts = pk_strs_split(text, ".");
	struct name all = { "" };

	for (size_t i = 0; i < parts.count; i++) {
		struct name label = label_of(n, parts.items[i]);

		if (label.text[0] != '\0')
			all = name_printf("%s%s%s", all.text, all.text[0] != '\0' ? "." : "",
					  label.text);
	}
	pk_strs_release(&parts);
	return all;
}

/* NAME-HASH-AGENT: five characters of z-base-32 of the task's id, and the end of the agent's. */
static struct name instance_label(const struct subject *s)
{
	static const char zbase32[] = "ybndrfg8ejkmcpqxot1uwisza345h769";
	uint32_t bits = s->naming->sha1_head(s->task->info->task_id->value);
	const char *agent = s->task->info->agent_id->value, *dash = strrchr(agent, '-');
	char hash[6] = "";

	for (int i = 0; i < 5; i++)
		hash[i] = zbase32[bits >> (27 - 5 * i) & 31];
	struct name tail = name_printf("-%s-%.20s", hash, dash != NULL ? dash + 1 : agent);
	const char *dot = strrchr(s->name.text, '.');
	size_t last_label = dot != NULL ? (size_t)(dot + 1 - s->name.text) : 0;
	return name_printf("%.*s%s", (int)(last_label + RFC1123_BYTES_MAX - strlen(tail.text)),
			   s->name.text, tail.text);
}

/* `scope` is "" or "slave.". */
static struct name in_framework(const struct subject *s, const char *head, const char *scope)
{
	return name_printf("%s.%s.%s%s", head, s->framework.text, scope, s->naming->cfg->domain);
}

static void add_task_address(const struct subject *s, const char *scope, const char *ip)
{
	if (ip == NULL)
		return;
	zone_add_address(s->naming->zone, s->claims, in_framework(s, s->name.text, scope).text, ip);
	zone_add_address(s->naming->zone, s->claims, in_framework(s, s->instance.text, scope).text,
			 ip);
}

static void add_labelled_addresses(const struct subject *s, const char *key)
{
	const Mesos__Labels *labels = s->task->status != NULL ? s->task->status->labels : NULL;

	for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
		if (strcmp(labels->labels[i]->key, key) == 0)
			add_task_address(s, "", labels->labels[i]->value);
}

/* Every machine gives out the same addresses on the agent's bridge and on Docker's. Apache's agent does not name
 * the latter in a status. */
static bool is_bridge(const struct named_task *task, const Mesos__NetworkInfo *network)
{
	const Mesos__ContainerInfo *asked = task->info->container;

	if (network->name != NULL)
		return strcmp(network->name, "mesos-bridge") == 0 ||
		       strcmp(network->name, "bridge") == 0;
	return asked != NULL && asked->docker != NULL &&
	       asked->docker->network == MESOS__CONTAINER_INFO__DOCKER_INFO__NETWORK__BRIDGE;
}

static void add_network_addresses(struct subject *s, bool with_bridges)
{
	const Mesos__ContainerStatus *c = s->task->status != NULL
						  ? s->task->status->container_status
						  : NULL;
	size_t hidden = 0;

	for (size_t i = 0; c != NULL && i < c->n_network_infos; i++) {
		const Mesos__NetworkInfo *network = c->network_infos[i];

		if (!with_bridges && is_bridge(s->task, network))
			s->hides_bridge = ++hidden == c->n_network_infos;
		else
			for (size_t k = 0; k < network->n_ip_addresses; k++)
				add_task_address(s, "", network->ip_addresses[k]->ip_address);
	}
}

const char *naming_dcos_domain(const char *name)
{
	static const char *const domains[] = { NAMING_AGENT_IP, NAMING_CONTAINER_IP,
					       NAMING_AUTO_IP };

	for (size_t i = 0; i < PK_COUNT(domains); i++)
		if (zone_name_within(name, domains[i]))
			return domains[i];
	return NULL;
}

static bool maps_ports(Mesos__NetworkInfo *const *networks, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (networks[i]->n_port_mappings > 0)
			return true;
	return false;
}

/* A pod's networks belong to its executor, so only the status of its tasks shows them. */
static bool is_reached_by_agent(const struct named_task *task)
{
	const Mesos__ContainerInfo *asked = task->info->container;
	const Mesos__ContainerStatus *got = task->status != NULL ? task->status->container_status
								 : NULL;

	return (asked != NULL && (maps_ports(asked->network_infos, asked->n_network_infos) ||
				  (asked->docker != NULL && asked->docker->n_port_mappings > 0))) ||
	       (got != NULL && maps_ports(got->network_infos, got->n_network_infos));
}

static void add_dcos_address(const struct subject *s, const char *domain, const char *ip)
{
	if (ip != NULL)
		zone_add_address(
			s->naming->zone, s->claims,
			name_printf("%s.%s.%s", s->name.text, s->framework.text, domain).text, ip);
}

/* A task without addresses of its own has its agent's under all three names. */
static void add_dcos_addresses(const struct subject *s)
{
	const Mesos__ContainerStatus *c = s->task->status != NULL
						  ? s->task->status->container_status
						  : NULL;
	bool by_agent = s->hides_bridge || is_reached_by_agent(s->task), has_own = false;

	for (size_t i = 0; c != NULL && i < c->n_network_infos; i++) {
		for (size_t k = 0; k < c->network_infos[i]->n_ip_addresses; k++) {
			const char *ip = c->network_infos[i]->ip_addresses[k]->ip_address;

			has_own |= ip != NULL;
			add_dcos_address(s, NAMING_CONTAINER_IP, ip);
			add_dcos_address(s, NAMING_AUTO_IP, by_agent ? NULL : ip);
		}
	}
	add_dcos_address(s, NAMING_AGENT_IP, s->task->agent_ip);
	if (!has_own)
		add_dcos_address(s, NAMING_CONTAINER_IP, s->task->agent_ip);
	if (by_agent || !has_own)
		add_dcos_address(s, NAMING_AUTO_IP, s->task->agent_ip);
}

static void add_addresses(struct subject *s)
{
	const struct dns_config *cfg = s->naming->cfg;
	size_t before = s->claims->count;

	for (size_t i = 0; i < cfg->source_count && s->claims->count == before; i++) {
		switch (cfg->sources[i]) {
		case IP_NETINFO:
		case IP_ROUTABLE:
			add_network_addresses(s, cfg->sources[i] == IP_NETINFO);
			break;
		case IP_DOCKER:
			add_labelled_addresses(s, "Docker.NetworkSettings.IPAddress");
			break;
		case IP_MESOS:
			add_labelled_addresses(s, "MesosContainerizer.NetworkSettings.IPAddress");
			break;
		case IP_HOST:
			add_task_address(s, "", s->task->agent_ip);
			break;
		}
	}
	add_task_address(s, "slave.", s->task->agent_ip);
}

/* _SERVICE._PROTOCOL in `scope`; a port without a protocol is offered for TCP and UDP. */
static void add_service(const struct subject *s, const char *service, const char *protocol,
			const char *scope, const char *host, uint16_t port)
{
	const char *protocols[] = { protocol[0] != '\0' ? protocol : "tcp", "udp" };

	for (size_t i = 0; i < (protocol[0] != '\0' ? 1u : 2u); i++) {
		struct name head = name_printf("_%s._%s", service, protocols[i]);

		zone_add_service(s->naming->zone, s->claims, in_framework(s, head.text, scope).text,
				 host, port);
	}
}

static void add_host_ports(const struct subject *s, const char *scope)
{
	const Mesos__Task *info = s->task->info;
	struct name host = in_framework(s, s->instance.text, "slave.");
	size_t count = 0;

	for (size_t i = 0; i < info->n_resources; i++) {
		const Mesos__Value__Ranges *ranges = info->resources[i]->ranges;

		if (ranges == NULL || strcmp(info->resources[i]->name, "ports") != 0)
			continue;
		for (size_t k = 0; k < ranges->n_range; k++)
			for (uint64_t port = ranges->range[k]->begin;
			     port <= ranges->range[k]->end && count < NAMING_PORTS_MAX;
			     port++, count++)
				add_service(s, s->name.text, "", scope, host.text, (uint16_t)port);
	}
}

/* Marathon marks a port mapping whose number is the host's, which a container's own address does not serve. */
static bool needs_agent_address(const struct subject *s, const Mesos__Port *port)
{
	for (size_t i = 0; port->labels != NULL && i < port->labels->n_labels; i++) {
		const Mesos__Label *label = port->labels->labels[i];

		if (strcmp(label->key, "network-scope") == 0 && label->value != NULL &&
		    strcmp(label->value, "host") == 0)
			return s->naming->cfg->sources[0] != IP_HOST;
	}
	return false;
}

/* Returns the agent's port of the mapping that has `number` on either side, or 0. The task has a container status. */
static uint32_t mapped_port(const struct named_task *task, uint32_t number)
{
	const Mesos__ContainerStatus *got = task->status->container_status;
	const Mesos__ContainerInfo__DockerInfo *docker = task->info->container != NULL
								 ? task->info->container->docker
								 : NULL;

	for (size_t i = 0; i < got->n_network_infos; i++) {
		for (size_t k = 0; k < got->network_infos[i]->n_port_mappings; k++) {
			const Mesos__NetworkInfo__PortMapping *m =
				got->network_infos[i]->port_mappings[k];

			if (m->container_port == number || m->host_port == number)
				return m->host_port;
		}
	}
	for (size_t k = 0; docker != NULL && k < docker->n_port_mappings; k++)
		if (docker->port_mappings[k]->container_port == number ||
		    docker->port_mappings[k]->host_port == number)
			return docker->port_mappings[k]->host_port;
	return 0;
}

static void add_discovery_port(const struct subject *s, const Mesos__Port *port)
{
	struct name host = in_framework(s, s->instance.text,
					needs_agent_address(s, port) ? "slave." : "");
	struct name protocol = label_of(s->naming, port->protocol),
		    name = label_of(s->naming, port->name);
	bool is_inner = s->hides_bridge && !needs_agent_address(s, port);
	uint16_t number = (uint16_t)(is_inner ? mapped_port(s->task, port->number) : port->number);
	bool is_reached = !is_inner || number != 0;

	if (is_reached)
		add_service(s, s->name.text, protocol.text, "", host.text, number);
	if (is_reached && name.text[0] != '\0')
		add_service(s, name_printf("%s._%s", name.text, s->name.text).text, protocol.text,
			    "", host.text, number);
	for (size_t i = 0; port->labels != NULL && i < port->labels->n_labels; i++) {
		const Mesos__Label *label = port->labels->labels[i];
		struct vip vip;

		if (vip_is_label(label->key) && label->value != NULL &&
		    vip_parse(&vip, label->value, s->framework.text, s->naming->cfg->vips))
			zone_add_address(s->naming->zone, s->claims, vip.name, vip.ip);
	}
}

static void add_under_name(struct subject *s, struct name name,
			   const Mesos__DiscoveryInfo *discovery)
{
	s->name = name;
	s->instance = instance_label(s);
	add_addresses(s);
	add_dcos_addresses(s);
	add_host_ports(s, "slave.");
	if (discovery == NULL)
		add_host_ports(s, "");
	else if (discovery->ports != NULL)
		for (size_t i = 0; i < discovery->ports->n_ports; i++)
			add_discovery_port(s, discovery->ports->ports[i]);
}

void naming_task(const struct naming *n, struct zone_set *claims, const struct named_task *task)
{
	struct subject s = { .naming = n,
			     .claims = claims,
			     .task = task,
			     .framework = labels_of(n, task->framework) };
	const Mesos__DiscoveryInfo *discovery = task->info->discovery;

	if (discovery == NULL || discovery->name == NULL || discovery->name[0] == '\0') {
		add_under_name(&s, label_of(n, task->info->name), NULL);
		return;
	}
	add_under_name(&s, label_of(n, discovery->name), discovery);
	struct name as_written = name_printf("%s",
					     discovery->name); /* web.group beside web-group */
	if (strcmp(as_written.text, s.name.text) != 0)
		add_under_name(&s, as_written, discovery);
}

/* LABEL.DOMAIN for each address of the host; returns that name. */
static struct name add_host(const struct naming *n, struct zone_set *claims, const char *label,
			    const char *host)
{
	const struct pk_strs *ips = n->resolve(n->owner, host);
	struct name name = name_printf("%s.%s", label, n->cfg->domain);

	for (size_t i = 0; i < ips->count; i++)
		zone_add_address(n->zone, claims, name.text, ips->items[i]);
	return name;
}

void naming_framework(const struct naming *n, struct zone_set *claims, const char *name,
		      const char *host, uint16_t port)
{
	struct name target = add_host(n, claims, labels_of(n, name).text, host);

	if (port != 0)
		zone_add_service(n->zone, claims,
				 name_printf("_framework._tcp.%s", target.text).text, target.text,
				 port);
}

void naming_agent(const struct naming *n, struct zone_set *claims, const struct pid *agent)
{
	struct name target = add_host(n, claims, "slave", agent->host);

	zone_add_service(n->zone, claims, name_printf("_slave._tcp.%s", n->cfg->domain).text,
			 target.text, agent->port);
}

static void add_master(const struct naming *n, struct zone_set *claims, const char *role,
		       const struct master_address *m)
{
	struct name target = add_host(n, claims, role, m->host);

	zone_add_service(n->zone, claims, name_printf("_%s._tcp.%s", role, n->cfg->domain).text,
			 target.text, m->port);
	zone_add_service(n->zone, claims, name_printf("_%s._udp.%s", role, n->cfg->domain).text,
			 target.text, m->port);
}

void naming_masters(const struct naming *n, struct zone_set *claims,
		    const struct master_address *leader, const struct master_address *all,
		    size_t count)
{
	add_master(n, claims, "leader", leader);
	add_master(n, claims, "master", leader);
	for (size_t i = 0; i < count; i++) {
		add_master(n, claims, "master", &all[i]);
		add_host(n, claims, name_printf("master%zu", i).text, all[i].host);
	}
}
