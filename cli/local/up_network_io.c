#include "cli/local/up_network_io.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/local/local_io.h"
#include "net/sockets/addr.h"
#include "seed/packaged.h"

#define BRIDGE    "paddock-br"
#define LOCK_FILE "/run/paddock-net/lock" /* a running paddock-net holds it */
#define DNS_ID    2
#define START_MS  60000

bool up_network_is_dns(const struct cluster_server *s)
{
	return s->kind == &daemon_kinds[DAEMON_DNS] && s->id == DNS_ID;
}

char *up_network_address(void)
{
	char text[NET_ADDR_TEXT_BYTES] = "";
	struct ifaddrs *all;
	struct net_addr address;

	if (getifaddrs(&all) != 0)
		return pk_strdup(text);
	for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next)
		if (strcmp(i->ifa_name, BRIDGE) == 0 && i->ifa_addr != NULL &&
		    i->ifa_addr->sa_family == AF_INET &&
		    net_addr_from_sockaddr(&address, i->ifa_addr, NULL) == 0)
			net_addr_ip_text(&address, text);
	freeifaddrs(all);
	return pk_strdup(text);
}

static int write_resolver(const struct cluster *c, struct pk_err *err)
{
	pk_text_auto_t *address = up_network_address(),
		       *text = pk_asprintf("nameserver %s\n", address);
	pk_text_auto_t *path = pk_asprintf("%s/" UP_NETWORK_RESOLVER, c->dir);

	return pk_file_replace(path, pk_bytes_str(text), 0644, false, err);
}

static void remove_daemons_from(struct cluster *c, size_t first)
{
	pk_ignore(cluster_stop(c, first, cluster_total(c) - first, LOCAL_KILL_AFTER_MS),
		  "gone either way");
	for (; cluster_total(c) > first; c->daemon_count--) {
		net_proc_free(c->servers[cluster_total(c) - 1].child);
		c->servers[cluster_total(c) - 1].child = NULL;
	}
	pk_ignore(cluster_save(c, &PK_ERR_INIT), "the failure of the start matters more");
}

int up_network_start(struct cluster *c, struct remote *r, bool add, int64_t timeout_ms,
		     size_t *started)
{
	size_t total_before = cluster_total(c);

	if (!add && daemons_count(c, DAEMON_NETWORK) == 0)
		return 0;
	if (geteuid() != 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "the overlay network needs root: start the cluster with sudo "
				  "paddock up --network");
	if (daemons_add(c, DAEMON_NETWORK, 1, &r->err) == 0 &&
	    daemons_up_kind(c, DAEMON_NETWORK, r, timeout_ms, started) == 0 &&
	    daemons_add(c, DAEMON_DNS, DNS_ID, &r->err) == 0 &&
	    daemons_up_kind(c, DAEMON_DNS, r, timeout_ms, started) == 0)
		return write_resolver(c, &r->err);
	if (cluster_total(c) > total_before) {
		local_show_logs(c, true);
		remove_daemons_from(c, total_before);
	}
	return pk_err_wrap(&r->err, "the overlay network does not start");
}

static bool is_scheduler_of(const struct cluster *c, const struct peer *p)
{
	return p->port == daemons_port(c, DAEMON_MARATHON) ||
	       p->port == daemons_port(c, DAEMON_GATEWAY);
}

int up_network_ensure(struct remote *r)
{
	struct cluster c = CLUSTER_INIT;
	struct remote own = remote_on(r->cli, r->loop);
	size_t started = 0;
	bool found = false;
	int rc = 0;

	if (strcmp(r->schedulers.current.host, "127.0.0.1") == 0 &&
	    cluster_dir(r->cli->set.dir, &c.dir, &own.err) == 0 && cluster_exists(&c)) {
		free(c.dir);
		rc = local_open(r->cli, &c, &found, &own.err);
	}
	if (rc == 0 && found && is_scheduler_of(&c, &r->schedulers.current)) {
		remote_use_security(&own, &c);
		rc = up_network_start(&c, &own, true, START_MS, &started);
	}
	if (rc != 0)
		r->err = own.err;
	else if (started > 0)
		cli_note("the local cluster now has the overlay network, on the bridge " BRIDGE);
	remote_release(&own);
	cluster_release(&c);
	return rc;
}

void up_network_remove(const struct cluster *c)
{
	const char *const argv[] = { "paddock-net", "--remove", "--log_level=warn", NULL };

	if (daemons_count(c, DAEMON_NETWORK) == 0 || access(PACKAGED_SEED, F_OK) == 0)
		return;
	int lock = open(LOCK_FILE, O_RDWR | O_CLOEXEC);

	if (lock < 0) /* No overlay has run since the boot. */
		return;
	if (flock(lock, LOCK_EX | LOCK_NB) == 0 && local_run(argv, &PK_ERR_INIT) != 0)
		cli_note("warning: the overlay's links and rules stay until paddock-net --remove "
			 "succeeds");
	close(lock);
}
