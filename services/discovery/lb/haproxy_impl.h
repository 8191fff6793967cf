/*
 * discovery/lb/haproxy_impl.h - what the writers of HAProxy's configuration share.
 */
#ifndef PK_DISCOVERY_HAPROXY_IMPL_H
#define PK_DISCOVERY_HAPROXY_IMPL_H

#include "discovery/lb/claims.h"
#include "discovery/lb/haproxy.h"

struct writer {
	const struct haproxy_input *in;
	struct haproxy_config *out;
	struct pk_buf *text;
};

/* A service as HAProxy gets it. */
struct proxy {
	const struct service *service;
	char *name; /* "shop_web_10000" */
	char *part;
	json_t *values;      /* the values of the placeholders */
	const json_t *check; /* the health check that HAProxy repeats, or NULL */
	struct pk_strs vhosts;
	bool exposed; /* the service is in our group; otherwise only its VIPs are served */
	bool http;
	long port, check_port_index; /* check_port_index is -1 for none */
	/* Other versions of the app with the same settings join the newest one's backend. */
	const struct proxy *next;
	bool joined;
	size_t server_count; /* includes the servers of the versions that have joined */
	size_t weight;       /* the sum of those servers' weights */
	/* One client may send this many requests, or open this many connections, in a period. 0: any number. */
	long rate_limit, rate_period_s;
	int64_t timeout_ms; /* for a silent task; 0: the default */
};

/* haproxy_proxy.c. Returns false if the service is not ours, or has wrong labels, which are then noted. */
bool proxy_init(struct proxy *p, const struct service *s, const struct writer *w);
void proxy_release(struct proxy *p);
const char *proxy_label(const struct proxy *p, const char *name); /* NULL if absent or empty */
bool proxy_flag(const struct proxy *p, const char *name);
void proxy_set(const struct proxy *p, const char *placeholder, const char *fmt, ...)
	PK_PRINTF(3, 4);
/* Sets a placeholder to `text`, written as one word. */
void proxy_set_name(const struct proxy *p, const char *placeholder, const char *text);
/* Returns the health check of that definition which HAProxy repeats for this port, or NULL. */
const json_t *proxy_check(const struct proxy *p, const json_t *definition);
/* Returns the value of a placeholder, borrowed; "" if it is not set. */
const char *proxy_get(const struct proxy *p, const char *placeholder);

/* haproxy_text.c */
/* Begins a part. NULL means that the next lines belong to no app. */
void writer_begin(const struct writer *w, const char *part);
void writer_line(const struct writer *w, const char *fmt, ...) PK_PRINTF(2, 3);
void writer_section(const struct writer *w, const char *kind, const char *name);
void writer_problem(const struct writer *w, const char *fmt, ...) PK_PRINTF(2, 3);
/* Defines the ACL trusted_proxy in this section. Returns false if there are no trusted proxies. */
bool writer_trusted_proxies(const struct writer *w);
/* Returns whether HAProxy has refused the part, and if so notes the reason. */
bool writer_refuses(const struct writer *w, const char *part);
/* Returns the user's template of this name, from p's labels or from the template folder, or NULL.
 * `p` may be NULL. */
const char *template_find(const struct writer *w, const struct proxy *p, const char *name);
void template_expand(const char *template, const json_t *values, struct pk_buf *out);
/* Writes the user's template of this name. Returns false if there is no such template; the caller
 * then writes its own lines. */
bool writer_template(const struct writer *w, const struct proxy *p, const char *name);

/* Renames each frontend that has a backend's name, which HAProxy refuses from version 3.3 on. */
void writer_rename_frontends(const struct writer *w);

/* haproxy_frontend.c. The owner of each claim is its proxy. */
void write_frontends(const struct writer *w, const struct claims *claims);
/* Returns whether the claim has won, has a task behind it, and was not refused by HAProxy. */
bool writer_serves(const struct writer *w, const struct claim *c);

/* haproxy_backend.c */
void write_backend(const struct writer *w, const struct proxy *p);

#endif
