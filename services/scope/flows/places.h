/* flows/places.h - the network namespaces of this host, with their addresses and their bound sockets. */
#ifndef PK_FLOWS_PLACES_H
#define PK_FLOWS_PLACES_H

#include <uthash.h>

#include "flowproto/message.h"
#include "flows/findings.h"

/* A TCP port is remembered for so long after its listener has gone, so that a refused connect has a target. */
#define PLACES_CLOSED_KEPT_MS (10 * 60 * 1000)

struct place {
	uint32_t netns;
	struct flow_owner *owner; /* has no process; it stands for the container or the host */
	/* Until this time, a socket without a known process must not be reported, because processes outside
	 * the probe's PID namespace were seen to use the namespace too. */
	int64_t shared_until_ms;
	size_t network_count;
	struct flow_network networks[FLOW_NETWORKS_MAX];
	uint64_t seen_in, dumped_in; /* numbers of surveys; the second one for its connections */
	UT_hash_handle hh;
};

/* A TCP listener, or any UDP socket. */
struct binding {
	struct binding_key {
		uint32_t netns;
		uint16_t protocol, port;
		struct flow_ip address;
	} key;
	struct flow_owner *owner; /* NULL if unknown */
	uint64_t cookie;
	uint32_t inode, uid;
	bool is_listener;  /* false for a UDP socket that looks like a client's */
	bool is_wanted;    /* the next survey shall look for its process */
	bool was_searched; /* a survey has looked for its process */
	uint64_t seen_in;  /* the number of a survey */
	int64_t closed_ms; /* 0 while it exists */
	UT_hash_handle hh;
};

struct places {
	struct flow_owners *owners;
	struct place *namespaces;
	struct binding *bindings;
	uint32_t host_netns;
	bool is_changed; /* since places_write */
};

void places_release(struct places *p);

struct place *places_find(const struct places *p, uint32_t netns); /* NULL if unknown */
/* Returns the socket that is bound to the address and port, or to the port on every address. One that
 * exists is preferred to one that was closed. NULL if there is none. */
struct binding *places_binding(const struct places *p, uint32_t netns, enum flow_protocol protocol,
			       const struct flow_ip *address, uint16_t port);

/*
 * Notes a socket that listens, or a UDP socket. `process` may be NULL. `survey` is the number of the
 * latest survey that has begun. Returns false if there are FLOW_LISTENERS_MAX already.
 */
bool places_bind(struct places *p, const struct socket_sample *s,
		 const struct flow_process *process, uint64_t survey);

/* Adds the inodes of the bindings whose process is wanted. */
void places_plan(const struct places *p, struct survey_plan *plan);
/* A survey's findings come in three steps: the namespaces, each socket by places_bind, and the rest. */
void places_take_namespaces(struct places *p, const struct findings *found, uint64_t survey);
void places_take_rest(struct places *p, const struct survey_plan *plan,
		      const struct findings *found, uint64_t survey, int64_t now_ms);

Flowproto__Sockets *places_write(const struct places *p, struct pk_arena *arena);
void places_each_listening(const struct places *p, flow_ports_f *each, void *owner);

#endif
