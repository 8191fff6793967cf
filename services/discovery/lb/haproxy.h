/*
 * discovery/lb/haproxy.h - HAProxy's configuration for a list of services, by marathon-lb's labels. A core.
 *
 * One app must not keep the others from being served. So every line belongs to a part (a service, or
 * one of its listeners); when HAProxy refuses a line, the owner names that part in `refused` and has
 * the configuration written again without it.
 *
 * Source of the labels and of the placeholders in templates: marathon-lb 1.15, config.py.
 */
#ifndef PK_DISCOVERY_HAPROXY_H
#define PK_DISCOVERY_HAPROXY_H

#include "discovery/lb/lb_config.h"
#include "discovery/lb/services.h"

#define HAPROXY_SOCKET       "haproxy.sock" /* in HAProxy's working directory */
#define HAPROXY_STATS_SOCKET "stats.sock"   /* likewise */
/* The name of the HTTPS frontend in `refused`. */
#define HAPROXY_HTTPS_PART   "The HTTPS port"

struct haproxy_input {
	const struct lb_config *cfg;
	const struct services *services;
	const json_t *templates; /* text by name, without "HAPROXY_"; or NULL */
	const json_t *refused;   /* reason by part; or NULL */
	const json_t *held;      /* `held` of the previous configuration; or NULL */
};

struct haproxy_config {
	struct pk_buf text;
	json_t *problems;   /* a set of sentences: what was left out, and why */
	json_t *held;       /* which app holds each port, host and VIP: see claims.h */
	json_t *metered;    /* backend -> app id, for the apps that scale by their requests */
	json_t *served;     /* the set of the ids of the tasks that have a server line */
	json_t *acme_hosts; /* the set of the hosts that want a certificate from the ACME server */
	json_t *entries;    /* the addresses that it serves: see entries.h */
	json_t *files;      /* name -> content, for the files beside the text that it refers to */
	size_t backend_count;
	json_t *parts; /* private: [first byte, part or null], in order */
};

void haproxy_config_init(struct haproxy_config *c, const struct haproxy_input *in);
void haproxy_config_release(struct haproxy_config *c);
/* Returns owned: `held` as a configuration's text records it, for a balancer that starts again. */
json_t *haproxy_config_held(const char *text);
/* Returns the part of a line, counted from 1; NULL if the line is no app's. Borrowed. */
const char *haproxy_config_part(const struct haproxy_config *c, size_t line);
/* Returns the number of an app's line that holds the last 'word' that the alert quotes, or that of the frontend
 * which could not start, or 0. */
size_t haproxy_config_find(const struct haproxy_config *c, const char *alert);

#endif
