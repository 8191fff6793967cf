#include "cli/local/daemon_kinds_io.h"
#include "cli/local/cluster_secure_io.h"

#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cmd.h"
#include "cli/local/up_network_io.h"
#include "framework/vip.h"

#define LOOPBACK           "127.0.0.1"
#define MEM_KEPT_MIB       1024 /* left to the machine, as a Mesos agent does */
#define DISK_KEPT_MIB      5120
#define FEATURES_BYTES_MAX 4096

struct port_range {
	int first, count;
};

static struct port_range task_ports(const struct cluster *c)
{
	return c->block == DAEMON_USUAL_BLOCK ? (struct port_range){ 31000, 1001 }
					      : (struct port_range){ c->block + 700, 300 };
}

static struct port_range service_ports(const struct cluster *c)
{
	return c->block == DAEMON_USUAL_BLOCK ? (struct port_range){ 10000, 2000 }
					      : (struct port_range){ c->block + 600, 100 };
}

char *daemon_generation_name(const char *name, int generation)
{
	return generation == 0 ? pk_strdup(name) : pk_asprintf("%s-%d", name, generation);
}

char *daemon_zk_url(const struct cluster *c, const char *root)
{
	pk_buf_auto_t servers = PK_BUF_INIT;
	pk_text_auto_t *path = daemon_generation_name(root, c->generation);

	cluster_connect_string(c, &servers);

	return pk_asprintf("zk://%s/%s", pk_buf_str(&servers), path);
}

char *daemon_work_dir(const struct cluster *c, size_t i)
{
	pk_text_auto_t *name = daemon_generation_name("work", c->generation);

	return cluster_server_path(c, i, name);
}

/* ---- an agent's share ---- */

static int64_t usable_mib(int64_t bytes, int64_t kept_mib)
{
	int64_t mib = bytes >> 20;

	return mib >= 2 * kept_mib ? mib - kept_mib : mib / 2;
}

void daemons_share_machine(struct cluster *c)
{
	int agents = (int)daemons_count(c, DAEMON_AGENT);
	struct port_range ports = task_ports(c);
	struct statvfs disk = { 0 };
	cpu_set_t cpus;

	if (agents == 0)
		return;
	pk_ignore(statvfs(c->dir, &disk), "then no disk is offered");
	int milli = 1000 * (sched_getaffinity(0, sizeof(cpus), &cpus) == 0 ? CPU_COUNT(&cpus) : 1);
	int64_t mem_mib = usable_mib(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE), MEM_KEPT_MIB);
	int64_t disk_mib = usable_mib((int64_t)(disk.f_blocks * disk.f_frsize), DISK_KEPT_MIB);

	for (size_t i = c->count; i < cluster_total(c); i++) {
		struct cluster_server *s = &c->servers[i];
		int first = ports.first + (s->id - 1) * (ports.count / agents);

		if (s->kind == &daemon_kinds[DAEMON_AGENT])
			snprintf(s->resources, sizeof(s->resources),
				 "cpus:%d.%03d;mem:%" PRId64 ";disk:%" PRId64 ";ports:[%d-%d]",
				 milli / agents / 1000, milli / agents % 1000, mem_mib / agents,
				 disk_mib / agents, first, first + ports.count / agents - 1);
	}
}

/* ---- command lines ---- */

static void flag(struct pk_strs *out, const char *name, const char *value)
{
	pk_strs_printf(out, "--%s=%s", name, value);
}

static void flag_take(struct pk_strs *out, const char *name, char *value)
{
	flag(out, name, value);
	free(value);
}

static const char *scheme(const struct cluster *c)
{
	return cluster_is_secure(c) ? "https" : "http";
}

static void local_flags(struct pk_strs *out)
{
	flag(out, "hostname", LOOPBACK);
	flag(out, "allowed_hosts", "localhost");
	flag(out, "flags_dir", ""); /* /etc belongs to the machine's own daemons */
}

static void mesos_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	flag_take(out, "work_dir", daemon_work_dir(c, i));
	flag_take(out, "external_log_file", cluster_server_path(c, i, "log"));
	flag(out, "ip", LOOPBACK);
	local_flags(out);
}

static void master_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	mesos_flags(c, i, out);
	flag_take(out, "zk", daemon_zk_url(c, "mesos"));
	flag(out, "cluster", "local");
}

static void agent_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	mesos_flags(c, i, out);
	flag_take(out, "master", daemon_zk_url(c, "mesos"));
	flag(out, "containerizers", "auto");
	pk_strs_printf(out, "--paddock.resolvConf=%s/" UP_NETWORK_RESOLVER, c->dir);
	flag(out, "resources", c->servers[i].resources);
	pk_strs_printf(out, "--attributes=name:agent.%d", c->servers[i].id);
}

/* In a secure cluster, the security directory names the gateways. */
static void gateway_flag(const struct cluster *c, struct pk_strs *out)
{
	for (size_t g = c->count; g < cluster_total(c) && !cluster_is_secure(c); g++) {
		if (c->servers[g].kind == &daemon_kinds[DAEMON_GATEWAY])
			pk_strs_printf(out, "--gateway=" LOOPBACK ":%u",
				       c->servers[g].ports[DAEMON_HTTP_PORT]);
	}
}

static void marathon_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	struct port_range ports = service_ports(c);

	pk_ignore(i, "all are alike");
	flag_take(out, "master", daemon_zk_url(c, "mesos"));
	flag_take(out, "zk", daemon_zk_url(c, "marathon"));
	flag(out, "http_address", LOOPBACK);
	local_flags(out);
	pk_strs_printf(out, "--local_port_min=%d", ports.first);
	pk_strs_printf(out, "--local_port_max=%d", ports.first + ports.count - 1);
	gateway_flag(c, out);
}

static void dns_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	flag_take(out, "zk", daemon_zk_url(c, "mesos"));
	if (up_network_is_dns(&c->servers[i])) {
		flag_take(out, "listener", up_network_address());
		flag(out, "vipnetwork", VIP_NETWORK_KERNEL);
	} else {
		flag(out, "listener", LOOPBACK);
		flag(out, "externalon", "false");
	}
	flag(out, "httplistener", LOOPBACK);
	flag(out, "ttl", "1");
}

static void lb_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	for (size_t m = c->count; m < cluster_total(c); m++) {
		if (c->servers[m].kind == &daemon_kinds[DAEMON_MARATHON])
			pk_strs_printf(out, "--marathon=http://" LOOPBACK ":%u",
				       c->servers[m].ports[DAEMON_HTTP_PORT]);
	}
	flag_take(out, "work-dir", daemon_work_dir(c, i));
	flag(out, "group", "*");
	flag(out, "bind", LOOPBACK);
	gateway_flag(c, out);
}

static void scope_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	flag_take(out, "work_dir", daemon_work_dir(c, i));
	flag_take(out, "master", daemon_zk_url(c, "mesos"));
	flag(out, "http_address", LOOPBACK);
	flag(out, "allowed_hosts", "localhost");
	flag(out, "flags_dir", "");
}

static void probe_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	pk_strs_printf(out, "--app=%s://" LOOPBACK ":%u", scheme(c), daemons_port(c, DAEMON_SCOPE));
	flag_take(out, "plugins_dir", cluster_server_path(c, i, "plugins"));
	if (cli_variable("MESOS_DOCKER_SOCKET") != NULL) /* the Engine that the agent uses */
		flag(out, "docker_socket", cli_variable("MESOS_DOCKER_SOCKET"));
	flag(out, "flags_dir", "");
}

/* Names the HTTP ports of a kind that no election lists. */
static void addresses_flag(const struct cluster *c, enum daemon_id kind, struct pk_strs *out)
{
	pk_buf_auto_t list = PK_BUF_INIT;

	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (c->servers[i].kind == &daemon_kinds[kind])
			pk_buf_printf(&list, "%s" LOOPBACK ":%u", list.len > 0 ? "," : "",
				      c->servers[i].ports[DAEMON_HTTP_PORT]);
	}
	if (list.len > 0)
		flag(out, pk_daemons[kind].service, pk_buf_str(&list));
}

static void gateway_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	if (!cluster_is_secure(c))
		flag_take(out, "key_file", cluster_server_path(c, i, "secrets.key"));
	flag_take(out, "work_dir", cluster_server_path(c, i, "work"));
	flag_take(out, "master", daemon_zk_url(c, "mesos"));
	flag_take(out, "marathon", daemon_zk_url(c, "marathon"));
	addresses_flag(c, DAEMON_DNS, out);
	addresses_flag(c, DAEMON_LB, out);
	addresses_flag(c, DAEMON_LOGS, out);
	addresses_flag(c, DAEMON_SCOPE, out);
	flag(out, "daily_backups", "0"); /* they would lie outside the cluster's directory */
	flag(out, "ip", LOOPBACK);
	local_flags(out);
}

/* The patterns are relative to the cluster's folder, whose own name may hold wildcards and commas. */
static void logs_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	flag_take(out, "work_dir", daemon_work_dir(c, i));
	flag_take(out, "agent_work_dir", daemon_generation_name("agent.*/work", c->generation));
	flag(out, "files", "*.[0-9]*/log");
	flag(out, "flags_dir", "");
}

static void network_flags(const struct cluster *c, size_t i, struct pk_strs *out)
{
	pk_ignore(i, "there is only one");
	flag_take(out, "zk", daemon_zk_url(c, "mesos"));
	pk_strs_printf(out, "--marathon=%s://" LOOPBACK ":%u", scheme(c),
		       daemons_port(c, DAEMON_MARATHON));
	flag(out, "node", "local");
	flag(out, "node_ip", LOOPBACK);
	flag(out, "flags_dir", "");
}

/* ---- what up says ---- */

static void network_announce(const struct cluster *c, size_t i)
{
	pk_text_auto_t *address = up_network_address();

	if (proc_alive(&c->servers[i].proc))
		printf("network     the overlay dcos; its name server and published UDP ports are "
		       "at %s\n",
		       address);
}

static void url_announce(const struct cluster *c, size_t i)
{
	printf("%-12s%s://" LOOPBACK ":%u\n", c->servers[i].kind->label, scheme(c),
	       c->servers[i].ports[DAEMON_HTTP_PORT]);
}

static void agent_announce(const struct cluster *c, size_t i)
{
	pk_text_auto_t *work = daemon_work_dir(c, i);
	pk_text_auto_t *path = pk_asprintf("%s/containerizer/features", work);
	pk_buf_auto_t text = PK_BUF_INIT;

	if (pk_file_read(path, FEATURES_BYTES_MAX, &text, NULL) == 0) {
		text.len = pk_text_line(pk_buf_bytes(&text)).len;
		printf("containers  %s\n", pk_buf_str(&text));
	}
}

static void dns_announce(const struct cluster *c, size_t i)
{
	printf("names       dig @" LOOPBACK " -p %u APP.marathon.mesos\n", c->servers[i].ports[1]);
}

static void lb_announce(const struct cluster *c, size_t i)
{
	printf("balancer    http://" LOOPBACK ":%u by HAPROXY_0_VHOST; service ports from %d\n",
	       c->servers[i].ports[1], service_ports(c).first);
}

/* A browser logs in at the gateway, so a secure cluster's map is reached through it. */
static void scope_announce(const struct cluster *c, size_t i)
{
	bool is_behind = cluster_is_secure(c) && daemons_port(c, DAEMON_GATEWAY) != 0;

	if (proc_alive(&c->servers[i].proc))
		printf("map         %s://" LOOPBACK ":%u%s%s\n", scheme(c),
		       daemons_port(c, is_behind ? DAEMON_GATEWAY : DAEMON_SCOPE),
		       is_behind ? "/scope/" : "",
		       geteuid() != 0 ? " (without root it sees less; the host's panel says what)"
				      : "");
}

static void logs_announce(const struct cluster *c, size_t i)
{
	printf("logs        are forwarded; the counts are at %s://" LOOPBACK ":%u/metrics\n",
	       scheme(c), c->servers[i].ports[DAEMON_HTTP_PORT]);
}

/* ---- the table ---- */

const struct daemon_kind daemon_kinds[DAEMON_KINDS] = {
	[DAEMON_MASTER] = {
		.daemon = &pk_daemons[DAEMON_MASTER],
		.count = 2,
		.ports = { { "port", "port", 0 } },
		.flags = master_flags,
		.probe = "/metrics/snapshot",
		.proof = "master/elected",
		.active = "leading",
		.inactive = "standby",
		.elected = true,
		.announce = url_announce,
		.label = "master",
	},
	[DAEMON_AGENT] = {
		.daemon = &pk_daemons[DAEMON_AGENT],
		.count = 1,
		.ports = { { "port", "port", 0 } },
		.flags = agent_flags,
		.probe = "/metrics/snapshot",
		.proof = "slave/registered",
		.active = "registered",
		.inactive = "registering",
		.announce = agent_announce,
	},
	[DAEMON_MARATHON] = {
		.daemon = &pk_daemons[DAEMON_MARATHON],
		.count = 1,
		.framework = true,
		.ports = { { "port", "http_port", 0 }, { "jobs_port", "jobs_port", 4400 } },
		.flags = marathon_flags,
		.probe = "/v2/info",
		.proof = "frameworkId",
		.active = "serving",
		.inactive = "starting",
		.announce = url_announce,
		.label = "services",
	},
	[DAEMON_DNS] = {
		.daemon = &pk_daemons[DAEMON_DNS],
		.count = 1,
		.ports = { { "port", "httpport", 0 }, { "dns_port", "port", 8053 } },
		.flags = dns_flags,
		.probe = "/health",
		.active = "serving",
		.inactive = "starting",
		.announce = dns_announce,
	},
	[DAEMON_LB] = {
		.daemon = &pk_daemons[DAEMON_LB],
		.helper = "haproxy",
		.count = 1,
		.ports = { { "port", "port", 0 },
			   { "http_port", "http-port", 8000 },
			   { "appid_port", "appid-port", 9091 } },
		.flags = lb_flags,
		.probe = "/health",
		.active = "serving",
		.inactive = "starting",
		.announce = lb_announce,
	},
	[DAEMON_SCOPE] = {
		.daemon = &pk_daemons[DAEMON_SCOPE],
		.count = 0, /* cli/local/up_map_io.h adds it, and the probe */
		.ports = { { "port", "http_port", 0 } },
		.flags = scope_flags,
		.probe = "/health",
		.active = "serving",
		.inactive = "starting",
		.announce = scope_announce,
	},
	[DAEMON_PROBE] = {
		.daemon = &pk_daemons[DAEMON_PROBE],
		.flags = probe_flags,
		.active = "running",
		.inactive = "starting",
	},
	[DAEMON_GATEWAY] = {
		.daemon = &pk_daemons[DAEMON_GATEWAY],
		.count = 1,
		.ports = { { "port", "port", 0 }, { "pages_port", "pages_port", 9444 } },
		.flags = gateway_flags,
		.probe = "/health",
		.active = "serving",
		.inactive = "starting",
		.announce = url_announce,
		.label = "gateway",
	},
	[DAEMON_LOGS] = {
		.daemon = &pk_daemons[DAEMON_LOGS],
		.count = 0, /* cli/local/up_logs_io.h adds it */
		.ports = { { "port", "port", 0 } },
		.flags = logs_flags,
		.probe = "/health",
		.active = "running",
		.inactive = "starting",
		.announce = logs_announce,
	},
	[DAEMON_NETWORK] = {
		.daemon = &pk_daemons[DAEMON_NETWORK],
		.count = 0, /* cli/local/up_network_io.h adds it */
		.ports = { { "port", "port", 0 } },
		.flags = network_flags,
		.probe = "/health",
		.active = "running",
		.inactive = "starting",
		.announce = network_announce,
	},
};

const struct daemon_kind *daemon_kind_named(const char *name)
{
	for (size_t k = DAEMON_FIRST_KIND; k < DAEMON_KINDS; k++) {
		if (strcmp(pk_daemons[k].service, name) == 0)
			return &daemon_kinds[k];
	}
	return NULL;
}

size_t daemons_count(const struct cluster *c, enum daemon_id kind)
{
	size_t count = 0;

	for (size_t i = c->count; i < cluster_total(c); i++)
		count += c->servers[i].kind == &daemon_kinds[kind];
	return count;
}

uint16_t daemons_port(const struct cluster *c, enum daemon_id kind)
{
	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (c->servers[i].kind == &daemon_kinds[kind])
			return c->servers[i].ports[DAEMON_HTTP_PORT];
	}
	return 0;
}
