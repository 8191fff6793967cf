#include "container/network/network.h"

#include <errno.h>
#include <inttypes.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/crc.h"
#include "container/network/bridge.h"
#include "container/network/overlay.h"
#include "container/pids.h"
#include "container/plan/plan.h"
#include "container/sys.h"

#define BURST_BYTES_MIN (32 << 10)

static int loopback_up(struct pk_err *err)
{
	struct ifreq request = { .ifr_name = "lo", .ifr_flags = IFF_UP };
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), rc = 0;

	if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &request) != 0)
		rc = pk_err_sys(err, errno, "Bring up the loopback interface");
	sys_close(fd);
	return rc;
}

/* `setting` is NAME=VALUE, as sysctl(8) takes it. */
static int set_sysctl(struct pk_arena *a, const char *setting, struct pk_err *err)
{
	int len = (int)strcspn(setting, "=");
	char *path = arena_printf(a, "/proc/sys/%.*s", len, setting);

	for (char *c = path; (c = strchr(c, '.')) != NULL;)
		*c = '/';
	return sys_write(path, pk_bytes_str(setting + len + 1), 0, err);
}

int network_prepare_namespace(const struct record *r, struct pk_err *err)
{
	/* Images expect that any user may listen on low ports and may ping. */
	static const char *const usual[] = { "net.ipv4.ip_unprivileged_port_start=0",
					     "net.ipv4.ping_group_range=0 2147483647" };

	for (size_t i = 0; i < PK_COUNT(usual); i++)
		pk_ignore(set_sysctl(r->a, usual[i], NULL),
			  "an agent in a container may not set it");
	return loopback_up(err);
}

int network_set_sysctls(const struct record *r, struct pk_err *err)
{
	struct words asked = plan_parameter_values(r->a, r->plan, "sysctl");
	int rc = 0;

	if (asked.n_all == 0)
		return 0;
	PK_ASSERT(r->plan->own_namespaces & CLONE_NEWNET);
	int saved = pid_net_enter(r->state->place->init, err);

	if (saved < 0)
		return saved;
	for (size_t i = 0; i < asked.n_all && rc == 0; i++) {
		if (set_sysctl(r->a, asked.all[i], err) != 0)
			rc = pk_err_wrap(err, "Docker parameter sysctl=%s", asked.all[i]);
	}
	pid_net_leave(saved);
	return rc;
}

Mesos__NetworkInfo *network_status(struct pk_arena *a, const Mesos__NetworkInfo *asked)
{
	Mesos__NetworkInfo *status = message_copy(asked, a);

	status->n_ip_addresses = 0;
	return status;
}

static const char *without_prefix(struct pk_arena *a, const char *address)
{
	return pk_arena_text(a, pk_bytes(address, strcspn(address, "/")));
}

void network_add_address(struct pk_arena *a, Mesos__NetworkInfo *status, const char *address)
{
	if (!text_set(address))
		return;
	Mesos__NetworkInfo__IPAddress *ip = ARENA_NEW(a, mesos__network_info__ipaddress);

	ip->has_protocol = true;
	ip->protocol = strchr(address, ':') != NULL ? MESOS__NETWORK_INFO__PROTOCOL__IPv6
						    : MESOS__NETWORK_INFO__PROTOCOL__IPv4;
	ip->ip_address = without_prefix(a, address);
	ARENA_ADD(a, status, ip_addresses, ip);
}

/* ---- NAT ---- */

static int restore_rules(struct pk_arena *a, const char *rules, struct pk_err *err)
{
	return sys_run(
		a,
		&(struct sys_call){ .argv = SYS_ARGV("iptables-restore", "--wait", "--noflush"),
				    .input = rules },
		err);
}

/* `verb` is -C, -D or -I. */
static int iptables(struct pk_arena *a, const char *table, const char *verb, const char *rule,
		    struct pk_err *err)
{
	const char *line = arena_printf(a, "iptables --wait -t %s %s %s", table, verb, rule);

	return sys_run(a, &(struct sys_call){ .argv = arena_split(a, line, " ").all }, err);
}

#define FROM_BRIDGE "FORWARD -i " BRIDGE_DEVICE
#define TO_BRIDGE   "FORWARD -o " BRIDGE_DEVICE " -m conntrack --ctstate RELATED,ESTABLISHED,DNAT"
#define INSERTED    " -m comment --comment paddock"

/* Earlier releases appended these rules without the comment, where a final REJECT hides them. */
static int insert_bridge_rules(struct pk_arena *a, struct pk_err *err)
{
	int rc = restore_rules(a,
			       "*filter\n"
			       "-I " TO_BRIDGE INSERTED " -j ACCEPT\n"
			       "-I " FROM_BRIDGE INSERTED " -j ACCEPT\n"
			       "COMMIT\n",
			       err);

	if (rc == 0)
		pk_ignore(restore_rules(a,
					"*filter\n"
					"-D " TO_BRIDGE " -j ACCEPT\n"
					"-D " FROM_BRIDGE " -j ACCEPT\n"
					"COMMIT\n",
					&PK_ERR_INIT),
			  "they are there only after an upgrade");
	return rc;
}

/* Lets the built-in bridge reach other machines. Its rules stay, as the bridge does. The two tables
 * are checked apart, since a reload of the machine's firewall may have emptied only one. */
static int nat_prepare_bridge(struct pk_arena *a, const char *subnet, struct pk_err *err)
{
	const char *masquerade = arena_printf(
		a, "POSTROUTING -s %s ! -o " BRIDGE_DEVICE " -j MASQUERADE", subnet);
	const char *forward = FROM_BRIDGE INSERTED " -j ACCEPT";

	if (sys_program(a, "iptables", NULL) == NULL)
		return pk_err_set(
			err, PK_ENOENT,
			"the program iptables is not installed: bridge networks need Debian's "
			"packages iptables and containernetworking-plugins");
	if (iptables(a, "filter", "-C", forward, err) == 0 &&
	    iptables(a, "nat", "-C", masquerade, err) == 0)
		return 0;
	int rc = sys_mkdirs(NETWORK_RUN_DIR, 0700, err);
	int lock = rc == 0 ? sys_lock(NETWORK_RUN_DIR "/lock", LOCK_EX, err) : rc;

	if (lock < 0)
		return lock;
	if (iptables(a, "filter", "-C", forward, err) != 0)
		rc = insert_bridge_rules(a, err);
	if (rc == 0 && iptables(a, "nat", "-C", masquerade, err) != 0)
		rc = iptables(a, "nat", "-I", masquerade, err);
	close(lock);
	return rc;
}

/* Returns whether the line of `iptables -S` is a rule that nat_prepare_bridge of any release has added. */
static bool is_bridge_rule(const char *line)
{
	static const char *const forward[] = { "-A " FROM_BRIDGE INSERTED " -j ACCEPT",
					       "-A " TO_BRIDGE INSERTED " -j ACCEPT",
					       "-A " FROM_BRIDGE " -j ACCEPT",
					       "-A " TO_BRIDGE " -j ACCEPT" };
	const char *subnet = text_after(line, "-A POSTROUTING -s ");

	for (size_t i = 0; i < PK_COUNT(forward); i++)
		if (strcmp(line, forward[i]) == 0)
			return true;
	return subnet != NULL &&
	       strcmp(subnet + strcspn(subnet, " "), " ! -o " BRIDGE_DEVICE " -j MASQUERADE") == 0;
}

static int remove_bridge_rules(struct pk_arena *a, const char *table, struct pk_err *err)
{
	struct sys_call list = { .argv = SYS_ARGV("iptables", "--wait", "-t", table, "-S") };
	int rc = sys_run(a, &list, err);
	struct words lines = arena_split(a, list.output, "\n");

	for (size_t i = 0; i < lines.n_all && rc == 0; i++)
		if (is_bridge_rule(lines.all[i]))
			rc = iptables(a, table, "-D", lines.all[i] + strlen("-A "), err);
	return rc;
}

int network_remove_bridge(struct pk_arena *a, struct pk_err *err)
{
	if (bridge_delete(a, err) != 0 || remove_bridge_rules(a, "filter", err) != 0)
		return err->code;
	return remove_bridge_rules(a, "nat", err);
}

/* Plans the NAT rules of the published ports. `address` includes its subnet's prefix length.
 * Senders in that subnet go through the proxy, since the answers to them would not pass the NAT. */
static void nat_plan(struct pk_arena *a, Ct__Attachment *at, const Mesos__NetworkInfo *network,
		     const char *address)
{
	for (size_t i = 0; i < network->n_port_mappings; i++) {
		const Mesos__NetworkInfo__PortMapping *m = network->port_mappings[i];

		ARENA_ADD(
			a, at, nat_rules,
			arena_printf(
				a,
				"PREROUTING ! -s %s -p %s --dport %u -m addrtype --dst-type LOCAL "
				"-j DNAT --to-destination %s:%u",
				address, m->protocol, m->host_port, without_prefix(a, address),
				m->container_port));
	}
}

/* On any network but the built-in one, no standing rule lets the translated flows pass. */
static void filter_plan(struct pk_arena *a, Ct__Attachment *at, const char *address)
{
	ARENA_ADD(a, at, filter_rules,
		  arena_printf(a, "FORWARD -m conntrack --ctstate DNAT --ctreplsrc %s -j ACCEPT",
			       without_prefix(a, address)));
}

static int apply_rules(struct pk_arena *a, const char *table, const char *verb,
		       const char *const *all, size_t count, struct pk_err *err)
{
	struct pk_buf rules = PK_BUF_INIT;

	if (count == 0)
		return 0;
	for (size_t i = 0; i < count; i++)
		pk_buf_printf(&rules, "%s %s\n", verb, all[i]);
	int rc = restore_rules(a, arena_printf(a, "*%s\n%sCOMMIT\n", table, pk_buf_str(&rules)),
			       err);

	pk_buf_release(&rules);
	return rc;
}

static int nat_apply(struct pk_arena *a, const Ct__Attachment *at, const char *verb,
		     struct pk_err *err)
{
	int filter = apply_rules(a, "filter", verb, at->filter_rules, at->n_filter_rules, err);
	int nat = apply_rules(a, "nat", verb, at->nat_rules, at->n_nat_rules, err);

	return nat != 0 ? nat : filter;
}

/* The port works for new senders all the same, so a failure is only a line in the task's stderr. */
static void forget_flows(const struct record *r)
{
	struct pk_err err = PK_ERR_INIT;

	if (conntrack_forget_udp(r->plan->net, &err) != 0)
		dprintf(STDERR_FILENO,
			"Earlier senders may not reach the published UDP ports: %s; load the "
			"kernel "
			"module nf_conntrack_netlink\n",
			err.text);
}

/* ---- after a reload of the firewall ---- */

bool network_needs_rules(const Ct__Plan *plan)
{
	for (size_t i = 0;
	     !text_set(plan->docker_socket) && plan->net != NULL && i < plan->net->n_networks; i++)
		if (plan->net->networks[i]->n_port_mappings > 0 ||
		    strcmp(plan->net->networks[i]->name, BRIDGE_NETWORK) == 0)
			return true;
	return false;
}

static bool load_running(struct record *r, struct pk_arena *a, const char *dir)
{
	return record_load(r, a, dir, &PK_ERR_INIT) == 0 && r->state->prepared &&
	       r->state->end == NULL && r->state->n_attachments > 0 &&
	       pid_alive(r->state->supervisor);
}

static int repair_table(const struct record *r, const char *table, const char *const *rules,
			size_t count, struct pk_err *err)
{
	struct record now;

	for (size_t i = 0; i < count; i++) {
		if (iptables(r->a, table, "-C", rules[i], err) == 0)
			continue;
		if (iptables(r->a, table, "-I", rules[i], err) != 0)
			return err->code;
		/* A supervisor records the end before it deletes its rules. */
		if (load_running(&now, r->a, r->dir))
			forget_flows(r);
		else
			pk_ignore(iptables(r->a, table, "-D", rules[i], err),
				  "the supervisor has deleted it");
	}
	return 0;
}

static int repair_container(const struct record *r, bool *has_bridge, struct pk_err *err)
{
	for (size_t i = 0; i < r->state->n_attachments; i++) {
		const Ct__Attachment *at = r->state->attachments[i];

		if (!*has_bridge && at->n_plugins > 0 &&
		    strstr(at->plugins[0], "\"" BRIDGE_DEVICE "\"") != NULL) {
			*has_bridge = true;
			if (nat_prepare_bridge(r->a, r->plan->net->bridge_subnet, err) != 0)
				return err->code;
		}
		if (repair_table(r, "filter", at->filter_rules, at->n_filter_rules, err) != 0 ||
		    repair_table(r, "nat", at->nat_rules, at->n_nat_rules, err) != 0)
			return err->code;
	}
	return 0;
}

/* Returns a checksum of the containers' names and of the machine's rules. */
static uint32_t rules_checksum(struct pk_arena *a, struct words dirs)
{
	struct sys_call lists[] = { { .argv = SYS_ARGV("iptables", "--wait", "-t", "nat", "-S") },
				    { .argv = SYS_ARGV("iptables", "--wait", "-S", "FORWARD") } };
	uint32_t sum = 0;

	for (size_t i = 0; i < dirs.n_all; i++)
		sum = pk_crc32c(sum, dirs.all[i], strlen(dirs.all[i]));
	for (size_t i = 0; i < PK_COUNT(lists); i++)
		if (sys_run(a, &lists[i], &PK_ERR_INIT) == 0)
			sum = pk_crc32c(sum, lists[i].output, strlen(lists[i].output));
	return sum;
}

/* Each rule takes a process to check. The file `checked` therefore holds the last checksum at which none was missing. */
static int repair_if_changed(struct pk_arena *a, struct words dirs, int checked, struct pk_err *err)
{
	uint32_t sum = rules_checksum(a, dirs), last;
	bool has_bridge = false;
	struct record r;

	if (pread(checked, &last, sizeof(last), 0) == sizeof(last) && last == sum)
		return 0;
	for (size_t i = 0; i < dirs.n_all; i++)
		if (load_running(&r, a, dirs.all[i]) && repair_container(&r, &has_bridge, err) != 0)
			return pk_err_wrap(err, "Restore the firewall rules of %s", r.name);
	if (rules_checksum(a, dirs) == sum)
		pk_ignore(pwrite(checked, &sum, sizeof(sum), 0),
			  "the next call checks each rule again");
	return 0;
}

static void repair_links(const struct record *r)
{
	struct pk_err err = PK_ERR_INIT;

	for (size_t i = 0; i < r->state->n_attachments; i++)
		if (bridge_repair(r->a, r->state->attachments[i], &err) != 0)
			dprintf(STDERR_FILENO, "The network of %s stays broken: %s\n", r->name,
				err.text);
}

int network_repair_rules(struct pk_arena *a, const char *dir, struct pk_err *err)
{
	struct words names = sys_list(a, dir), running = { 0 };
	struct record r;

	for (size_t i = 0; i < names.n_all; i++) {
		if (!load_running(&r, a, arena_printf(a, "%s/%s", dir, names.all[i])))
			continue;
		repair_links(&r);
		ARENA_ADD(a, &running, all, r.dir);
	}
	if (running.n_all == 0)
		return 0;
	if (sys_mkdirs(NETWORK_RUN_DIR, 0700, err) != 0)
		return err->code;
	const char *path = arena_printf(a, NETWORK_RUN_DIR "/checked-%08" PRIx32,
					pk_crc32c(0, dir, strlen(dir)));
	int checked = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (checked < 0)
		return pk_err_sys(err, errno, "open %s", path);
	int rc = flock(checked, LOCK_EX | LOCK_NB) == 0
			 ? repair_if_changed(a, running, checked, err)
			 : 0;

	close(checked);
	return rc;
}

/* ---- bandwidth ---- */

static void add_bucket(struct pk_buf *script, const char *device, int64_t bytes)
{
	pk_buf_printf(script,
		      "qdisc add dev %s root tbf rate %" PRId64 "bps burst %" PRId64
		      " latency 50ms\n",
		      device, bytes, BURST_BYTES_MIN + bytes / 100);
}

/* Only outgoing traffic can be delayed, so incoming traffic is redirected through an ifb device. */
static int shape_here(struct pk_arena *a, const Ct__Networking *net, struct pk_err *err)
{
	struct pk_buf script = PK_BUF_INIT;

	if (net->ingress_bytes > 0) {
		if (sys_run(a,
			    &(struct sys_call){ .argv = SYS_ARGV("ip", "link", "add", "name",
								 "inbound", "up", "type", "ifb") },
			    err) != 0)
			return err->code;
		add_bucket(&script, "inbound", net->ingress_bytes);
	}
	for (size_t i = 0; i < net->n_networks; i++) {
		const char *device = arena_printf(a, INTERFACE_PREFIX "%zu", i);

		if (net->egress_bytes > 0)
			add_bucket(&script, device, net->egress_bytes);
		if (net->ingress_bytes > 0)
			pk_buf_printf(
				&script,
				"qdisc add dev %s ingress\n"
				"filter add dev %s parent ffff: protocol all u32 match u32 0 0 "
				"action mirred egress redirect dev inbound\n",
				device, device);
	}
	int rc = sys_run(a,
			 &(struct sys_call){ .argv = SYS_ARGV("tc", "-batch", "-"),
					     .input = pk_buf_str(&script) },
			 err);

	pk_buf_release(&script);
	return rc;
}

int network_shape(const struct record *r, const Ct__Process *inside, struct pk_err *err)
{
	if (r->plan->net->egress_bytes == 0 && r->plan->net->ingress_bytes == 0)
		return 0;
	int saved = pid_net_enter(inside, err);
	int rc = saved < 0 ? saved : shape_here(r->a, r->plan->net, err);

	if (saved >= 0)
		pid_net_leave(saved);
	return rc == 0 ? 0 : pk_err_wrap(err, "Limit the bandwidth");
}

/* ---- joining and leaving ---- */

static struct words addresses_of(struct pk_arena *a, const Ct__CniResult *result)
{
	struct words addresses = { 0 };

	for (size_t i = 0; i < result->n_ips; i++)
		ARENA_ADD(a, &addresses, all, result->ips[i]->address);
	if (result->ip4 != NULL)
		ARENA_ADD(a, &addresses, all, result->ip4->ip);
	if (result->ip6 != NULL)
		ARENA_ADD(a, &addresses, all, result->ip6->ip);
	return addresses;
}

static const char *gateway_of(const Ct__CniResult *result)
{
	for (size_t i = 0; i < result->n_ips; i++) {
		if (text_set(result->ips[i]->gateway))
			return result->ips[i]->gateway;
	}
	return result->ip4 != NULL && result->ip4->gateway != NULL ? result->ip4->gateway : "";
}

static int attach_one(struct record *r, size_t index, const Ct__Dns **dns, struct pk_err *err)
{
	const Mesos__NetworkInfo *network = r->plan->net->networks[index];
	Mesos__NetworkInfo *status = network_status(r->a, network);
	Ct__Attachment *at = ARENA_NEW(r->a, ct__attachment);
	struct cni_duties duties = { 0 };
	const Ct__CniResult *result;

	at->interface = arena_printf(r->a, INTERFACE_PREFIX "%zu", index);
	if (cni_configure(r, network, at, &duties, err) != 0 ||
	    (duties.bridge && nat_prepare_bridge(r->a, r->plan->net->bridge_subnet, err) != 0))
		return err->code;
	ARENA_ADD(r->a, r->state, attachments, at);
	if (record_save_state(r, err) != 0 || (result = cni_add(r, at, err)) == NULL ||
	    overlay_check_sources(at, err) != 0)
		return err->code;
	struct words addresses = addresses_of(r->a, result);

	for (size_t i = 0; i < addresses.n_all; i++) {
		network_add_address(r->a, status, addresses.all[i]);
		if (!duties.ports || at->n_nat_rules > 0 || strchr(addresses.all[i], ':') != NULL)
			continue;
		nat_plan(r->a, at, network, addresses.all[i]);
		if (at->n_nat_rules > 0 && !duties.bridge)
			filter_plan(r->a, at, addresses.all[i]);
	}
	if (!text_set(r->state->place->gateway))
		r->state->place->gateway = gateway_of(result);
	ARENA_ADD(r->a, r->state->place, networks, status);
	if (*dns == NULL && result->dns != NULL && result->dns->n_nameservers > 0)
		*dns = result->dns;
	return record_save_state(r, err);
}

int network_attach(struct record *r, struct pk_err *err)
{
	const Ct__Dns *dns = NULL;

	for (size_t i = 0; i < r->plan->net->n_networks; i++) {
		if (attach_one(r, i, &dns, err) != 0)
			return pk_err_wrap(err, "Network '%s'", r->plan->net->networks[i]->name);
	}
	int rc = proxy_start(r->state->place, err); /* first, as the ports may be taken */

	for (size_t i = 0; i < r->state->n_attachments && rc == 0; i++)
		rc = nat_apply(r->a, r->state->attachments[i], "-I", err);
	if (rc != 0)
		return rc;
	forget_flows(r);
	rc = network_shape(r, r->state->place->init, err);
	return rc != 0 ? rc : network_write_names(r, dns, err);
}

void network_detach(struct record *r)
{
	bool attached = r->state->n_attachments > 0;

	while (r->state->n_attachments > 0) {
		const Ct__Attachment *at = r->state->attachments[--r->state->n_attachments];

		pk_ignore(nat_apply(r->a, at, "-D", &PK_ERR_INIT), "the launch ended before them");
		cni_delete(r, at);
	}
	if (attached) /* the next container with this address must not get our datagrams */
		forget_flows(r);
}
