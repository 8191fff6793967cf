/* links/links_impl.h - the state that the files of this module share. */
#ifndef PK_LINKS_LINKS_IMPL_H
#define PK_LINKS_LINKS_IMPL_H

#include <sys/queue.h>
#include <uthash.h>

#include "base/arena.h"
#include "flowproto/flows.pb-c.h"
#include "links/links.h"

#define LINKS_FLOWS_MAX 1000000 /* of all probes together */

/* A process, a container or a host, as a probe has named it. */
struct party {
	uint32_t pid;
	const char *name, *container;
};

/* ---- what the probes say about their namespaces and listeners (sites.c) ---- */

struct address {
	struct flow_network network;
	struct site *site;
	struct address_group *group;
	LIST_ENTRY(address) same; /* equal addresses in other namespaces */
};

/* One network namespace. */
struct site {
	struct probe *probe;
	uint32_t netns;
	const char *container;
	struct address *addresses;
	size_t address_count;
};

struct listener {
	struct listener_key {
		uint32_t netns;
		uint16_t protocol, port;
		struct flow_ip address;
	} key;
	struct party party;
	bool is_closed;
	UT_hash_handle hh;
};

struct probe {
	char *host;
	uint64_t number; /* never used twice */
	struct flow *flows;
	LIST_HEAD(, flow) proxies; /* the flows from docker-proxy to a container */
	struct pk_arena arena;     /* holds the sites and listeners */
	struct site *sites;        /* the probe's own first */
	size_t site_count;
	struct listener *listeners;
	UT_hash_handle hh;
};

/* ---- flows, and the meetings in which their ends find each other (flows.c) ---- */

struct meeting_key {
	uint64_t probe; /* these two are 0 unless the server's address is loopback */
	uint32_t netns;
	uint32_t protocol;
	struct flow_route route;
	uint32_t unused;
};

struct attendance {
	struct flow *flow;
	struct meeting *meeting; /* NULL if this one is not used */
	LIST_ENTRY(attendance) link;
};

/* All flows that have the same addresses at some point of their way. */
struct meeting {
	struct meeting_key key;
	LIST_HEAD(, attendance) by_role[3];
	UT_hash_handle hh;
};

struct flow {
	uint64_t id;
	struct probe *probe;
	enum flow_protocol protocol;
	enum flow_role role;
	struct party party;
	uint32_t netns;
	struct flow_route socket, wire;
	struct attendance attendances[2]; /* a server attends with both its routes */

	struct flow_counts window, total;
	uint32_t rtt_us;
	enum flow_failure failure;
	uint16_t ports[FLOW_CLIENT_PORTS_MAX];
	size_t port_count;

	LIST_HEAD(, share) shares; /* its parts of links */
	LIST_HEAD(, share) claims; /* of a server: the clients' shares that end here */
	size_t claim_count;
	struct flow_counts shared; /* as much of `total` as links have been given */
	uint64_t
		matched_attempts; /* connections and failures at the time when it last had its other end */
	int64_t waiting_since_ms; /* for its other end; 0 if it does not wait */
	bool is_queued, is_proxy;
	UT_hash_handle hh;
	TAILQ_ENTRY(flow) all, queued;
	LIST_ENTRY(flow) proxies;
	char texts[]; /* of `party` */
};

/* ---- links (shares.c) ---- */

struct share_figures { /* has no padding */
	struct flow_counts window;
	uint64_t server_retransmits, failure;
	uint32_t rtt_us, server_rtt_us;
};

/* The part that one flow has in one link. */
struct share {
	struct flow *flow;
	struct link_entry *link;
	struct flow *server; /* the flow at the other end, or NULL */
	bool is_proven;      /* both ends have named the same client port */
	uint32_t weight;
	struct share_figures figures;
	LIST_ENTRY(share) of_flow, of_link, of_server;
};

struct link_entry {
	struct link link;
	LIST_HEAD(, share) shares;
	struct flow_counts total; /* link.total follows at the end of the step */
	bool is_changed;
	UT_hash_handle hh;
	TAILQ_ENTRY(link_entry) changed;
	char key[]; /* holds the texts of both ends */
};

struct links {
	struct probe *probes;
	struct address_group *addresses;
	struct meeting *meetings;
	struct link_entry *links;
	TAILQ_HEAD(, flow) all;    /* in the order in which the sweep visits them */
	TAILQ_HEAD(, flow) queued; /* to be joined at the next step */
	size_t flow_count, queued_count;
	TAILQ_HEAD(, link_entry) changed;
	uint64_t last_probe, last_link;
	struct pk_buf key; /* scratch */
};

/* One server that a flow goes to. */
struct target {
	struct link_end end;
	uint16_t port;
	struct flow *server; /* or NULL */
	bool is_proven;
	uint32_t weight; /* above 0 */
};

/* update.c. Returns PK_EPROTO or PK_ELIMIT if the message must not be applied. `p` may be NULL. */
PK_CHECKED int update_check(const struct links *l, const struct probe *p,
			    const Flowproto__Update *u, struct pk_err *err);

/* sites.c */
void sites_replace(struct links *l, struct probe *p,
		   const Flowproto__Sockets *sockets); /* or NULL */
bool sites_own(const struct links *l, const struct probe *p, const struct flow_ip *ip);
/* Returns the namespace that has the address, as seen from the namespace `netns` of `p`, or NULL. */
const struct site *sites_locate(const struct links *l, const struct probe *p, uint32_t netns,
				const struct flow_ip *ip);
/* Returns the listener for the route's server, or else the one that was last there, or NULL. */
const struct listener *sites_listener(const struct site *site, enum flow_protocol protocol,
				      const struct flow_route *route);

/* flows.c */
void flow_add(struct links *l, struct probe *p, const Flowproto__Flow *m);
void flow_set_figures(struct links *l, struct flow *f, const Flowproto__Figures *m);
void flow_remove(struct links *l, struct flow *f);
struct flow *flow_find(const struct probe *p, uint64_t id); /* or NULL */
void flow_queue(struct links *l, struct flow *f);
void flow_unqueue(struct links *l, struct flow *f);
/* Returns the meeting for a route as it is in the namespace `netns` of `p`, or NULL. */
struct meeting *meeting_find(const struct links *l, const struct probe *p, uint32_t netns,
			     enum flow_protocol protocol, const struct flow_route *route);
bool party_is_proxy(const struct party *party);

/* join.c. Finds the flow's other ends and renews its shares. Returns false if it has to be tried again. */
bool flow_join(struct links *l, struct flow *f, int64_t now_ms);

/* shares.c */
/* Makes the flow's shares those from `from` to each of the targets. */
void shares_replace(struct links *l, struct flow *f, const struct link_end *from,
		    const struct target *targets, size_t count);
void shares_clear(struct links *l, struct flow *f);
/* Divides the flow's figures among its shares. */
void shares_renew(struct links *l, struct flow *f);
/* Tells the clients' shares that their server's flow is about to be freed. */
void shares_lose_server(struct links *l, struct flow *server);
/* Sums up the links that have changed, and frees those without shares. `changed` may be NULL. */
void shares_publish(struct links *l, link_change_f *changed, void *owner);

static inline struct pk_bytes bytes_of_field(ProtobufCBinaryData field)
{
	return pk_bytes(field.data, field.len);
}

static inline struct link_end end_of_party(const struct probe *p, const struct party *party,
					   const struct flow_ip *address)
{
	return (struct link_end){ p->host, party->container, party->pid, party->name, *address };
}

#endif
