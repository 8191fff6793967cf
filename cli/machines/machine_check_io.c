/* Finds what would stop a cluster on this machine, before anything is changed. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <ifaddrs.h>
#include <libgen.h>
#include <limits.h>
#include <linux/genetlink.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/daemons.h"
#include "base/mem.h"
#include "base/system/outside.h"
#include "cli/machines/machine_io.h"
#include "seed/shared.h"
#include "seed/store_tls_io.h"

#define LOCK_FILE "/run/paddock-cluster.lock"

static bool exists(const char *path)
{
	return access(path, F_OK) == 0;
}

bool machine_find_path(const char *pattern, struct pk_buf *out)
{
	glob_t found = { 0 };
	const char *first = NULL;

	if (glob(pattern, GLOB_BRACE, NULL, &found) == 0)
		for (size_t i = 0; first == NULL && i < found.gl_pathc; i++)
			if (fnmatch("*/lost+found", found.gl_pathv[i], 0) != 0)
				first = found.gl_pathv[i];
	if (first != NULL && out != NULL)
		pk_buf_add_str(out, first);
	globfree(&found);
	return first != NULL;
}

char *machine_archive_installer(void)
{
	pk_text_auto_t *self = realpath("/proc/self/exe", NULL);
	const char *top = self != NULL ? dirname(dirname(self)) : "";
	pk_text_auto_t *installer = pk_asprintf("%s/install", top);
	pk_text_auto_t *mark = pk_asprintf("%s/lib/paddock/set-up-system", top);

	if (!exists(installer) || !exists(mark) || exists("/usr/bin/paddock-node"))
		return NULL;
	return pk_strdup(installer);
}

static bool can_have_units(void)
{
	pk_text_auto_t *installer = machine_archive_installer();

	return installer != NULL ||
	       machine_find_path(
		       "{/etc,/usr/local/lib,/usr/lib,/lib}/systemd/system/paddock-node.service",
		       NULL);
}

int machine_claim(struct remote *r)
{
	if (geteuid() != 0)
		return pk_err_set(&r->err, PK_EAUTH, "this needs root: sudo %s", r->cli->command);
	if (exists(PACKAGED_APPLIANCE_MARK))
		return pk_err_set(&r->err, PK_ESTATE,
				  "this is an appliance, which paddock image seed sets up");
	if (!exists("/run/systemd/system"))
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this machine does not run systemd, which supervises the daemons; "
			"paddock up --secure starts a local cluster without it");
	if (!can_have_units())
		return pk_err_set(
			&r->err, PK_ESTATE,
			"Paddock's units are not installed: install the package paddock, "
			"or run make install. With the package paddock-store, set up the "
			"servers by hand, as the manual's page store/servers.md describes");
	int lock = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (lock < 0)
		return pk_err_sys(&r->err, errno, "open " LOCK_FILE);
	if (flock(lock, LOCK_EX | LOCK_NB) != 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "another paddock cluster command is running on this machine");
	return 0;
}

/* ---- name and address ---- */

static bool serves_containers(const char *link)
{
	static const char *const patterns[] = { "docker*", "br-*",    "virbr*", "veth*",    "cni*",
						"lxc*",    "podman*", "mesos*", "paddock-*" };

	for (size_t i = 0; i < PK_COUNT(patterns); i++)
		if (fnmatch(patterns[i], link, 0) == 0)
			return true;
	return false;
}

static void add_address(struct pk_strs *out, const void *address)
{
	char text[INET_ADDRSTRLEN] = "";

	inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, text, sizeof(text));
	pk_strs_add(out, pk_bytes_str(text));
}

/* Returns this machine's IPv4 addresses: all of them, or those that other machines may reach. */
static struct pk_strs own_addresses(bool all)
{
	struct pk_strs out = PK_STRS_INIT;
	struct ifaddrs *links;

	if (getifaddrs(&links) != 0)
		return out;
	for (const struct ifaddrs *l = links; l != NULL; l = l->ifa_next) {
		bool is_outer = (l->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP &&
				!serves_containers(l->ifa_name);

		if (l->ifa_addr != NULL && l->ifa_addr->sa_family == AF_INET && (all || is_outer))
			add_address(&out, l->ifa_addr);
	}
	freeifaddrs(links);
	return out;
}

bool machine_has_ip(const char *address)
{
	pk_strs_auto_t all = own_addresses(true);

	return pk_strs_has(&all, address);
}

/* Returns the address from which this machine reaches `peer`, or none. It sends nothing. */
static struct pk_strs address_towards(const char *peer)
{
	const struct addrinfo wanted = { .ai_family = AF_INET, .ai_socktype = SOCK_DGRAM };
	struct pk_strs out = PK_STRS_INIT;
	struct sockaddr_in own = { 0 };
	socklen_t len = sizeof(own);
	struct addrinfo *found;

	if (getaddrinfo(peer, "9", &wanted, &found) != 0)
		return out;
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
	    getsockname(fd, (struct sockaddr *)&own, &len) == 0)
		add_address(&out, &own);
	if (fd >= 0)
		close(fd);
	freeaddrinfo(found);
	return out;
}

static int refuse_addresses(struct remote *r, const char *cause, const struct pk_strs *choices)
{
	pk_buf_auto_t list = PK_BUF_INIT;

	for (size_t i = 0; i < choices->count; i++)
		pk_buf_printf(&list, "%s%s", i > 0 ? ", " : "", choices->items[i]);
	return pk_err_set(
		&r->err, PK_EINVAL,
		"%s; give --address with the one by which the other machines reach it: %s", cause,
		pk_buf_str(&list));
}

static int choose_address(struct remote *r, json_t *seed, const char *peer)
{
	const char *given = seed_text(seed, "address");
	pk_strs_auto_t found = given != NULL  ? own_addresses(true)
			       : peer != NULL ? address_towards(peer)
					      : own_addresses(false);

	if (given != NULL && !pk_strs_has(&found, given))
		return refuse_addresses(r, "the address is not an IPv4 address of this machine",
					&found);
	if (given != NULL)
		return 0;
	if (found.count > 1)
		return refuse_addresses(r, "this machine has several addresses", &found);
	if (found.count == 1)
		return seed_set(seed, "address", found.items[0], SEED_NEW, &r->err);
	if (peer != NULL)
		return pk_err_set(&r->err, PK_ETIMEDOUT,
				  "%s is an unknown name, or this machine has no IPv4 route to it",
				  peer);
	return pk_err_set(&r->err, PK_ESTATE,
			  "this machine has no IPv4 address but loopback; with --address "
			  "127.0.0.1 you get a cluster that no other machine can join");
}

/* People type the name that `hostname -f` prints, so the gateway's certificate needs it. */
static void add_full_name(json_t *seed)
{
	char name[HOST_NAME_MAX + 1] = "";
	struct addrinfo *found = NULL;

	if (seed_text(seed, "tls.names") != NULL || value_is(seed, "role", "worker") ||
	    gethostname(name, sizeof(name) - 1) != 0)
		return;
	bool is_known = getaddrinfo(name, NULL, &(struct addrinfo){ .ai_flags = AI_CANONNAME },
				    &found) == 0;
	const char *full = is_known && found->ai_canonname != NULL ? found->ai_canonname : name;

	if (strchr(full, '.') != NULL && seed_name_is_certifiable(full))
		pk_ignore(seed_set(seed, "tls.names", full, SEED_NEW, &PK_ERR_INIT),
			  "the short name and the address remain");
	if (is_known)
		freeaddrinfo(found);
}

int machine_identify(struct remote *r, json_t *seed, const char *peer)
{
	char name[HOST_NAME_MAX + 1] = "";

	if (seed_text(seed, "name") == NULL) {
		pk_ignore(gethostname(name, sizeof(name) - 1), "an empty name is refused below");
		name[strcspn(name, ".")] = '\0';
		if (*name == '\0' || seed_set(seed, "name", name, SEED_NEW, &r->err) != 0)
			return pk_err_set(&r->err, PK_EINVAL,
					  "the host name \"%s\" cannot name a machine; give --name "
					  "with up to 63 letters, digits and dashes",
					  name);
	}
	add_full_name(seed);
	return choose_address(r, seed, peer);
}

/* ---- ports ---- */

/* Returns 0 for a port that this machine does not need. */
static int port_number(const struct pk_port *p, const json_t *seed)
{
	return !(p->traits & PORT_OPTIONAL) && seed_runs(seed, pk_daemons[p->daemon].service)
		       ? seed_port(seed, p)
		       : 0;
}

static int socket_type(const struct pk_port *p)
{
	return p->traits & PORT_UDP ? SOCK_DGRAM : SOCK_STREAM;
}

/* Binds the port as its daemon will: DNS on the machine's address, and the others on all addresses. */
static bool is_taken(const struct pk_port *p, const json_t *seed)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_port = htons((uint16_t)port_number(p, seed)) };
	int fd = socket(AF_INET, socket_type(p) | SOCK_CLOEXEC, 0),
	    reuse = socket_type(p) == SOCK_STREAM;

	if (fd < 0)
		return false;
	if (p->key != NULL && strcmp(p->key, "dns.port") == 0)
		inet_pton(AF_INET, value_text_or(seed, "address", ""), &at.sin_addr);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse));
	bool taken = bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 && errno == EADDRINUSE;
	close(fd);
	return taken;
}

static size_t check_port(const struct pk_port *p, const json_t *seed)
{
	int number = port_number(p, seed);

	if (number == 0)
		return 0;
	for (const struct pk_port *other = pk_ports; other < p; other++) {
		if (socket_type(other) == socket_type(p) && port_number(other, seed) == number) {
			cli_note("- %s and %s are both %d. Choose another port for one of them.",
				 other->key, p->key != NULL ? p->key : "the port of paddock-node",
				 number);
			return 1;
		}
	}
	if (!is_taken(p, seed))
		return 0;
	if (p->key != NULL && strcmp(p->key, "network.overlay_port") == 0 &&
	    if_nametoindex("paddock-vx") != 0) {
		cli_note("- Port %d/udp is taken by the overlay of an earlier cluster. Stop that "
			 "cluster, as with paddock down, and run paddock-net --remove.",
			 number);
		return 1;
	}
	cli_note("- Port %d/%s is taken, and %s needs it. ss -lntup 'sport = %d' shows by "
		 "what.",
		 number, socket_type(p) == SOCK_STREAM ? "tcp" : "udp",
		 pk_daemons[p->daemon].program, number);
	if (p->key != NULL)
		cli_note("  Stop that program, or add %s=PORT to this command.", p->key);
	if (p->hint != NULL)
		cli_note("  %s", p->hint);
	return 1;
}

/* ---- files ---- */

static size_t check_hand_written(void)
{
	static const char *const patterns[] = {
		"/etc/systemd/system/*.wants/"
		"paddock-{store@store,master,agent,marathon,gateway,dns,lb}.service",
		"/etc/{mesos,mesos-master,mesos-agent,mesos-slave,marathon/conf}/*",
		"/etc/default/{paddock-master,paddock-agent,paddock-marathon}",
		"/etc/paddock/{dns.json,lb.env,cluster.key,gateway/*,files/*}",
		PACKAGED_HOME "/{master,security}/*",
	};
	size_t found = 0;

	for (size_t i = 0; i < PK_COUNT(patterns); i++) {
		pk_buf_auto_t path = PK_BUF_INIT;

		if (machine_find_path(patterns[i], &path)) {
			cli_note("- %s belongs to daemons that were set up by hand.",
				 pk_buf_str(&path));
			found++;
		}
	}
	if (found > 0)
		cli_note("  Paddock does not overwrite them. To begin anew, disable those daemons, "
			 "and move their files and data away.");
	return found;
}

/* ---- the overlay's encryption ---- */

/* Asks for WireGuard's family of generic netlink, which also loads its module. */
static bool kernel_has_wireguard(void)
{
	static const char family[] = "wireguard";
	struct {
		struct nlmsghdr head;
		struct genlmsghdr command;
		struct nlattr attribute;
		char name[NLA_ALIGN(sizeof(family))];
	} message = { .head = { sizeof(message), GENL_ID_CTRL, NLM_F_REQUEST, 0, 0 },
		      .command = { CTRL_CMD_GETFAMILY, 1, 0 },
		      .attribute = { NLA_HDRLEN + sizeof(family), CTRL_ATTR_FAMILY_NAME } };
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC);

	if (fd < 0)
		return false;
	memcpy(message.name, family, sizeof(family));
	bool has = send(fd, &message, sizeof(message), 0) > 0 &&
		   recv(fd, &message, sizeof(message), 0) >= (ssize_t)sizeof(message.head) &&
		   message.head.nlmsg_type == GENL_ID_CTRL;

	close(fd);
	return has;
}

static size_t check_encryption(const json_t *seed)
{
	const char *wish = seed_text(seed, SHARED_ENCRYPTION_KEY);
	size_t found = 0;

	if (wish == NULL || strcmp(wish, "true") != 0 || !seed_runs(seed, "network"))
		return 0;
	if (if_nametoindex("paddock-wg") == 0 && !kernel_has_wireguard()) {
		cli_note("- The overlay network is encrypted with WireGuard, which this kernel "
			 "lacks. Install its module, or run wireguard-go paddock-wg at each boot.");
		found++;
	}
	if (!machine_find_path("{/usr/local,/usr,}/{sbin,bin}/wg", NULL)) {
		cli_note("- The overlay's encryption needs wg: %s install wireguard-tools.",
			 pk_outside_installer());
		found++;
	}
	if (found > 0)
		cli_note("  For plain traffic between tasks, which whoever is on your network can "
			 "read and forge, %s " SHARED_ENCRYPTION_KEY "=false%s.",
			 seed_text(seed, "members") != NULL ? "add"
							    : "run paddock cluster settings",
			 seed_text(seed, "members") != NULL ? " to this command"
							    : " on a control machine");
	return found;
}

static int refuse_machine(struct remote *r)
{
	return pk_err_set(&r->err, PK_ESTATE, "this machine is not ready, so nothing was changed");
}

int machine_check_encryption(struct remote *r, const json_t *seed)
{
	return check_encryption(seed) > 0 ? refuse_machine(r) : 0;
}

/* ---- other programs ---- */

static void warn_of_versions(const json_t *seed)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	for (enum pk_outside program = 0; program < OUTSIDE_COUNT; program++) {
		const char *path = program == OUTSIDE_HAPROXY ? seed_text(seed, "lb.haproxy")
							      : NULL;

		if (program != OUTSIDE_HAPROXY || seed_runs(seed, "lb"))
			pk_outside_warnings(program, pk_outside_ask(program, path), &text);
	}
	pk_strs_auto_t lines = pk_strs_split(pk_buf_str(&text), "\n");

	for (size_t i = 0; i < lines.count; i++)
		cli_note("warning: %s", lines.items[i]);
}

int machine_check(struct remote *r, const json_t *seed)
{
	size_t found = check_hand_written() + machine_note_old_data(r) + check_encryption(seed);

	for (size_t i = 0; i < pk_port_count; i++)
		found += check_port(&pk_ports[i], seed);
	if (seed_runs(seed, "lb") && seed_text(seed, "lb.haproxy") == NULL &&
	    !machine_find_path("{/usr/local,/usr,}/{sbin,bin}/haproxy", NULL)) {
		cli_note("- The balancer needs HAProxy: %s install haproxy. run.lb=false leaves "
			 "the balancer out.",
			 pk_outside_installer());
		found++;
	}
	if (seed_text(seed, "floating.address") != NULL &&
	    !machine_find_path("/usr/sbin/keepalived", NULL)) {
		cli_note("- The floating address needs keepalived: %s install keepalived.",
			 pk_outside_installer());
		found++;
	}
	if (found > 0)
		return refuse_machine(r);
	warn_of_versions(seed);
	return 0;
}
