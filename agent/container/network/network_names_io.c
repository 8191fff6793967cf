/*
 * A container's /etc/hosts, /etc/hostname and /etc/resolv.conf.
 */
#include "container/network/network.h"

#include <sched.h>
#include <unistd.h>

#include "container/labels.h"
#include "container/network/host_names.h"
#include "container/network/overlay.h"
#include "container/plan/plan.h"
#include "container/sys.h"

bool network_has_only_resolver(const struct record *r)
{
	return !text_set(r->plan->net->etc_dir) && r->plan->pull == NULL &&
	       r->plan->net->dns != NULL;
}

const char *network_names_dir(const struct record *r)
{
	if (text_set(r->plan->net->etc_dir))
		return r->plan->net->etc_dir;
	return r->plan->pull != NULL || network_has_only_resolver(r) ? r->dir : NULL;
}

static bool on_host_network(const struct record *r)
{
	return !((r->plan->own_namespaces | r->plan->parent_namespaces) & CLONE_NEWNET);
}

/* A member of a numbered app gets a new address at each start, and must not wait until DNS knows it. */
static const char *member_name(const struct record *r, const Mesos__NetworkInfo *network)
{
	const Ct__Command *command = r->plan->command;
	const char *name = NULL;

	if (command == NULL || network->name == NULL || strcmp(network->name, OVERLAY_NETWORK) != 0)
		return NULL;
	for (size_t i = command->n_env; name == NULL && i-- > 0;)
		name = text_after(command->env[i], "PADDOCK_INSTANCE_NAME=");
	return text_set(name) && strpbrk(name, " \t\r\n#") == NULL ? name : NULL;
}

static void format_own_names(const struct record *r, const Mesos__NetworkInfo *network,
			     const char *address, struct pk_buf *out)
{
	struct words names = labels_after(r->a, r->plan, CONTAINER_LABEL_OWN_NAME);

	/* The first line gives the canonical name, which programs such as Hadoop tell their peers. */
	if (member_name(r, network) != NULL)
		pk_buf_printf(out, "%s\t%s\n", address, member_name(r, network));
	pk_buf_printf(out, "%s\t%s\n", address, r->plan->net->hostname);
	for (size_t i = 0; i < names.n_all; i++)
		if (strcmp(names.all[i], r->plan->net->hostname) != 0)
			pk_buf_printf(out, "%s\t%s\n", address, names.all[i]);
}

static void format_hosts(const struct record *r, struct pk_buf *out)
{
	const Ct__Networking *net = r->plan->net;
	const Ct__Place *place = r->state->place;
	const char *hosts = on_host_network(r) ? sys_read(r->a, "/etc/hosts", NULL) : NULL;

	pk_buf_printf(out, "%s\n", hosts != NULL ? hosts : "127.0.0.1\tlocalhost\n::1\tlocalhost");
	for (size_t i = 0; i < net->n_hosts; i++) {
		int len = (int)strcspn(net->hosts[i], ":");
		const char *address = net->hosts[i] + len + 1;

		if (strcmp(address, "host-gateway") == 0)
			address = on_host_network(r) ? "127.0.0.1" : place->gateway;
		if (text_set(address)) /* the gateway is known once the network is joined */
			pk_buf_printf(out, "%s\t%.*s\n", address, len, net->hosts[i]);
	}
	for (size_t i = 0; i < place->n_networks; i++) {
		for (size_t k = 0; k < place->networks[i]->n_ip_addresses; k++)
			format_own_names(r, place->networks[i],
					 place->networks[i]->ip_addresses[k]->ip_address, out);
	}
	if (place->n_networks == 0 && text_set(net->hostname))
		pk_buf_printf(out, "127.0.1.1\t%s\n", net->hostname);
}

/*
 * Reads a resolv.conf. A name server on the host's loopback cannot be reached from another network.
 */
static Ct__Dns *read_resolver(struct pk_arena *a, const char *path, bool keeps_loopback)
{
	struct words lines = arena_split(a, sys_read(a, path, NULL), "\n");
	Ct__Dns *dns = ARENA_NEW(a, ct__dns);

	for (size_t i = 0; i < lines.n_all; i++) {
		struct words w = arena_split(a, lines.all[i], " \t");

		for (size_t k = 1; k < w.n_all && w.all[k][0] != '#'; k++) {
			bool loopback = text_after(w.all[k], "127.") != NULL ||
					strcmp(w.all[k], "::1") == 0;

			if (strcmp(w.all[0], "nameserver") == 0 && (!loopback || keeps_loopback))
				ARENA_ADD(a, dns, nameservers, w.all[k]);
			else if (strcmp(w.all[0], "search") == 0 || strcmp(w.all[0], "domain") == 0)
				ARENA_ADD(a, dns, search, w.all[k]);
			else if (strcmp(w.all[0], "options") == 0)
				ARENA_ADD(a, dns, options, w.all[k]);
		}
	}
	return dns;
}

Ct__Dns *network_cluster_dns(struct pk_arena *a, const char *path)
{
	Ct__Dns *dns = path != NULL ? read_resolver(a, path, true) : NULL;

	if (dns == NULL || dns->n_nameservers == 0)
		return NULL;
	Ct__Dns *host = read_resolver(a, "/etc/resolv.conf", true);
	plan_override_dns(host, dns);
	return host;
}

static void format_line(struct pk_buf *out, const char *key, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		pk_buf_printf(out, "%s %s%s", i == 0 ? key : "", words[i],
			      i + 1 == count ? "\n" : "");
}

static void format_resolver(const struct record *r, const Ct__Dns *chosen, struct pk_buf *out)
{
	const Ct__Dns *host = read_resolver(r->a, "/etc/resolv.conf", on_host_network(r));

	if (host->n_nameservers == 0)
		host = read_resolver(r->a, "/run/systemd/resolve/resolv.conf", on_host_network(r));
	Ct__Dns dns = chosen != NULL ? *chosen : *host;

	if (dns.n_nameservers == 0) {
		dns.nameservers = host->nameservers;
		dns.n_nameservers = host->n_nameservers;
	}
	plan_override_dns(&dns, r->plan->net->dns_parameters);
	if (dns.n_search == 1 && strcmp(dns.search[0], ".") == 0) /* Docker's word for none */
		dns.n_search = 0;
	for (size_t i = 0; i < dns.n_nameservers; i++)
		format_line(out, "nameserver", &dns.nameservers[i], 1);
	format_line(out, "domain", &dns.domain, text_set(dns.domain));
	format_line(out, "search", dns.search, dns.n_search);
	format_line(out, "options", dns.options, dns.n_options);
}

int network_write_names(const struct record *r, const Ct__Dns *offered, struct pk_err *err)
{
	static const char *const files[] = { "hosts", "hostname", "resolv.conf" };
	const Ct__Networking *net = r->plan->net;
	const char *dir = network_names_dir(r);
	struct pk_buf texts[PK_COUNT(files)] = { 0 };
	char hostname[256] = "";
	int rc = 0;

	if (dir == NULL || strcmp(dir, r->dir) != 0)
		return 0;
	gethostname(hostname, sizeof(hostname) - 1);
	format_hosts(r, &texts[0]);
	pk_buf_printf(&texts[1], "%s\n", text_set(net->hostname) ? net->hostname : hostname);
	format_resolver(r, offered != NULL ? offered : net->dns, &texts[2]);
	for (size_t i = 0; i < PK_COUNT(files); i++) {
		if (rc == 0)
			rc = sys_write(record_path(r, files[i]), pk_buf_bytes(&texts[i]), 0644,
				       err);
		pk_buf_release(&texts[i]);
	}
	return rc == 0 ? host_names_write_nsswitch(r, err) : rc;
}
