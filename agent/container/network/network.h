/*
 * container/network/network.h - a container's own network: CNI, published ports, names, bandwidth.
 *
 * A published port has two halves. Other machines reach the container by a NAT rule, and keep
 * their addresses. This machine, its containers and IPv6 reach it through a proxy, whose sockets
 * also keep others from taking the port.
 */
#ifndef PK_CONTAINER_NETWORK_H
#define PK_CONTAINER_NETWORK_H

#include "container/record.h"

#define INTERFACE_PREFIX "eth"
#define BRIDGE_DEVICE    "paddock0"
#define NETWORK_RUN_DIR  "/run/paddock-networks" /* shared by the agents of a machine */

/* Joins the plan's networks, and records addresses and all that network_detach must undo. */
PK_CHECKED int network_attach(struct record *r, struct pk_err *err);
void network_detach(struct record *r);
/* Returns whether network_attach may add rules of iptables for this plan. */
bool network_needs_rules(const Ct__Plan *plan);
/* Adds the rules again that a reload of the firewall has taken from the running containers in `dir`, and
 * repairs their links. */
PK_CHECKED int network_repair_rules(struct pk_arena *a, const char *dir, struct pk_err *err);
/* Deletes the built-in bridge and its rules. Fails with PK_ESTATE while a container of any agent is attached. */
PK_CHECKED int network_remove_bridge(struct pk_arena *a, struct pk_err *err);

/* Prepares the caller's new network namespace: loopback, and the settings that the Engine makes. */
PK_CHECKED int network_prepare_namespace(const struct record *r, struct pk_err *err);
/* Applies the parameter sysctl. It may name an interface, so call this after network_attach. */
PK_CHECKED int network_set_sysctls(const struct record *r, struct pk_err *err);
/* Applies the plan's bandwidth limits in the network namespace of `inside`. The limits end with
 * that namespace. */
PK_CHECKED int network_shape(const struct record *r, const Ct__Process *inside, struct pk_err *err);
/* network_status returns a copy of `asked` for a task's status, without addresses.
 * network_add_address adds an address, given as ADDRESS[/BITS], to that copy. */
Mesos__NetworkInfo *network_status(struct pk_arena *a, const Mesos__NetworkInfo *asked);
void network_add_address(struct pk_arena *a, Mesos__NetworkInfo *status, const char *address);

/* Returns the name servers of the resolv.conf at `path`, with the host's search list and options unless the file
 * has its own. Returns NULL if `path` is NULL, or the file is missing or names no server. */
Ct__Dns *network_cluster_dns(struct pk_arena *a, const char *path);
/* Returns whether the container gets only a resolv.conf of its own, and sees the host's other files. */
bool network_has_only_resolver(const struct record *r);
/* Returns the directory with the container's hosts, hostname and resolv.conf, or NULL if the
 * container sees the host's files. */
const char *network_names_dir(const struct record *r);
/* Writes hosts, hostname and resolv.conf in place, if the container has its own. `offered` is the
 * DNS configuration from CNI, and may be NULL. */
PK_CHECKED int network_write_names(const struct record *r, const Ct__Dns *offered,
				   struct pk_err *err);

/* The work that a network's plugins do not do, and that is left to the supervisor. */
struct cni_duties {
	bool bridge; /* it is the built-in bridge, whose NAT rules we make */
	bool ports;  /* no plugin publishes the ports */
};
/* Fills at->plugins with the input of each plugin of the network. */
PK_CHECKED int cni_configure(const struct record *r, const Mesos__NetworkInfo *network,
			     Ct__Attachment *at, struct cni_duties *duties, struct pk_err *err);
const Ct__CniResult *cni_add(const struct record *r, Ct__Attachment *at, struct pk_err *err);
void cni_delete(const struct record *r, const Ct__Attachment *at);

/*
 * Makes the kernel forget its tracked UDP flows to the published ports of these networks. A NAT rule
 * applies only to a flow's first packet, and a steady sender keeps its flow alive for ever.
 */
PK_CHECKED int conntrack_forget_udp(const Ct__Networking *net, struct pk_err *err);

/* Starts the proxy for the published ports, if there are any. It is a child process that ends with
 * the caller. */
PK_CHECKED int proxy_start(Ct__Place *place, struct pk_err *err);

#endif
