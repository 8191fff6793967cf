/*
 * discovery/lb/claims.h - the entry points that services ask for, and which app gets an entry point
 * that two apps want. A core.
 *
 * The app that holds a port, a host with its path, a VIP or a catalogue name keeps it, also while it has
 * no healthy task. If nobody is known to hold it, as in a new balancer, it goes to the app that has asked
 * for it for the longest time, by the stored versions of both. Versions of one app are no rivals.
 */
#ifndef PK_DISCOVERY_CLAIMS_H
#define PK_DISCOVERY_CLAIMS_H

#include "discovery/lb/lb_config.h"
#include "discovery/lb/services.h"

enum claim_kind {
	CLAIM_PORT = 1 << 0,
	CLAIM_VIP = 1 << 1,
	CLAIM_HOST = 1 << 2,
	CLAIM_APP_ID = 1 << 3, /* the header X-Marathon-App-Id, which no other app can ask for */
	CLAIM_NAME = 1 << 4,   /* in Consul and etcd */
};

struct claim { /* its strings live as long as the list */
	const struct service *service;
	const void *owner; /* for the caller's use */
	enum claim_kind kind;
	/* Two claims collide if they have the same `what`, and the same scope or the scope "*". */
	const char *what, *scope;
	const char *name; /* the address to bind, the host as written, or the catalogue name */
	const char *path; /* CLAIM_HOST: "/prefix", or "" */
	bool any_case;    /* the path matches in any case */
	long port, weight;
	const char *rival; /* after claims_settle: the id of the app that won instead, or NULL */
};

struct claims { /* set cfg, and zero the rest */
	const struct lb_config *cfg;
	struct claim *all;
	size_t count, cap;
	struct pk_arena memory;
};

/* Adds the service's claims of these kinds. The service is borrowed for the list's life. */
void claims_add(struct claims *c, const struct service *s, unsigned kinds, const void *owner);
/*
 * Sets every claim's rival. `held` is the result of the last call, or NULL. Returns owned:
 * "WHAT at SCOPE" -> the id of the app that now holds it.
 */
json_t *claims_settle(struct claims *c, const json_t *held);
void claims_release(struct claims *c);

/* Returns owned: the set of the ids of the apps in /v2/apps whose claims may collide. */
json_t *claims_contested(const json_t *apps, const struct lb_config *cfg);

#endif
