/*
 * The frontends: one for each port or VIP that was granted, and those that all services share.
 *
 * While an app is updated, versions with different labels have backends of their own. An entrance
 * that several versions ask for divides its clients by the weights of their tasks.
 */
#include "api/certificate_secrets.h"
#include "api/share.h"
#include "base/mem.h"
#include "discovery/lb/acme.h"
#include "discovery/lb/haproxy_impl.h"

#define SHARERS_MAX 16 /* versions of one app behind one entrance; older ones get no traffic */

/* The claims of one app's versions to one port, host or VIP, the newest version first. */
struct entrance {
	const struct claim *claims[SHARERS_MAX];
	size_t count;
};

struct entrances {
	struct entrance *all;
	size_t count;
};

static char *listener_part(const struct claim *c)
{
	const struct proxy *p = c->owner;

	return pk_asprintf("listener %s:%ld of %s", c->name, c->port, p->part);
}

bool writer_serves(const struct writer *w, const struct claim *c)
{
	if (c->rival != NULL || c->service->instance_count == 0)
		return false;
	if (c->kind != CLAIM_PORT && c->kind != CLAIM_VIP)
		return true;
	char *part = listener_part(c);
	bool reserved = lb_config_reserves(w->in->cfg, c->name, c->port),
	     refused = writer_refuses(w, part);

	if (reserved && !(c->kind == CLAIM_VIP && w->in->cfg->kernel_vips))
		writer_problem(
			w,
			"%s is left out, because the cluster itself uses that port: choose another",
			part);
	free(part);
	return !reserved && !refused;
}

/* If two ports of one version ask for the same entrance, the first port gets it. */
static void entrance_add(struct entrance *e, const struct claim *c)
{
	for (size_t i = 0; i < e->count; i++)
		if (e->claims[i]->service->app == c->service->app)
			return;
	if (e->count < SHARERS_MAX)
		e->claims[e->count++] = c;
}

/* Returns the entrances of these kinds in the order of the services; the caller frees `all`. */
static struct entrances entrances_of(const struct writer *w, const struct claims *claims,
				     unsigned kinds)
{
	struct entrances found = { .all = pk_alloc((claims->count + 1) * sizeof(*found.all)) };
	json_auto_t *places = json_object();

	for (const struct claim *c = claims->all; c != NULL && c < claims->all + claims->count;
	     c++) {
		if ((c->kind & kinds) == 0 || !writer_serves(w, c))
			continue;
		char *key = pk_asprintf("%s %s", c->what, c->scope);
		size_t place = (size_t)json_integer_value(
			value_ensure(places, key, json_integer((json_int_t)found.count)));
		found.count += place == found.count;
		entrance_add(&found.all[place], c);
		free(key);
	}
	return found;
}

/*
 * Returns owned: the condition under which a client goes to that claim's backend. The rules are written
 * from the last claim to the first, which takes all that is left.
 */
static char *share_of(const struct entrance *e, size_t index)
{
	const struct proxy *p = e->claims[index]->owner;
	size_t total = 0;

	for (size_t i = 0; i <= index; i++)
		total += ((const struct proxy *)e->claims[i]->owner)->weight;
	return index == 0 ? pk_strdup("")
			  : pk_asprintf(" { rand(%zu) lt %zu } { nbsrv(%s) gt 0 }", total,
					p->weight, p->name);
}

/* ---- ports that all services share ----------------------------------------------------------- */

static void write_shared_head(const struct writer *w, const char *template, const char *name,
			      int port, bool tls)
{
	struct pk_strs files = pk_strs_split(tls ? w->in->cfg->certs : NULL, ",");
	struct proxy none = { .service = &(struct service){ 0 }, .values = json_object() };

	for (size_t i = 0; i < files.count; i++)
		proxy_set(&none, "sslCerts", "%s crt '%s'", proxy_get(&none, "sslCerts"),
			  files.items[i]);
	if (tls && w->in->cfg->certificate_list != NULL)
		proxy_set(&none, "sslCerts", "%s crt-list %s", proxy_get(&none, "sslCerts"),
			  w->in->cfg->certificate_list);
	writer_begin(w, NULL);
	if (!writer_template(w, &none, template)) {
		writer_section(w, "frontend", name);
		writer_line(w, "mode http");
		writer_line(w, "bind %s:%d%s%s", w->in->cfg->bind, port,
			    tls ? " ssl alpn h2,http/1.1" : "", proxy_get(&none, "sslCerts"));
	}
	proxy_release(&none);
	pk_strs_release(&files);
}

/* Defines path_BACKEND for templates. A word such as -f would make HAProxy read a file, so each gets a slash. */
static void write_paths(const struct writer *w, const struct proxy *p)
{
	struct pk_strs words = pk_strs_split(proxy_label(p, "PATH"), " ");
	const char *flags = pk_strs_has(&words, "-i") ? "-i " : "";

	for (size_t i = 0; i < words.count; i++)
		if (strcmp(words.items[i], "-i") != 0)
			writer_line(w, "acl path_%s path_beg %s/%s", p->name, flags,
				    words.items[i] + (words.items[i][0] == '/'));
	pk_strs_release(&words);
}

static bool is_wildcard(const struct claim *c)
{
	return c->name[0] == '*';
}

static void write_route(const struct writer *w, const struct claim *c, const char *share)
{
	const struct proxy *p = c->owner;
	char *path = c->path[0] != '\0'
			     ? pk_asprintf(" { path_beg %s%s }", c->any_case ? "-i " : "", c->path)
			     : pk_strdup("");

	writer_line(w,
		    "http-request set-var(txn.app) str(%s) if !{ var(txn.app) -m found } "
		    "{ hdr(host)%s -i%s -- %s }%s%s",
		    p->name, strchr(c->name, ':') != NULL ? "" : ",field(1,:)",
		    is_wildcard(c) ? " -m end" : "", c->name + is_wildcard(c), path, share);
	free(path);
}

/* A request gets the login and the redirect of the service that took it, and no other's. */
static void write_guard(const struct writer *w, const struct proxy *p, bool tls)
{
	bool redirects = !tls && proxy_flag(p, "REDIRECT_TO_HTTPS"),
	     has_proxies = w->in->cfg->trusted_proxies != NULL;

	if (redirects)
		writer_line(w,
			    "http-request redirect scheme https code 301 if { var(txn.app) -m str "
			    "%s }%s",
			    p->name, has_proxies ? " !{ var(txn.was_https) -m found }" : "");
	if (proxy_label(p, "AUTH") != NULL && (!redirects || has_proxies))
		writer_line(w,
			    "http-request auth realm '%s' if { var(txn.app) -m str %s } !{ "
			    "http_auth(user_%s) }",
			    proxy_get(p, "realm"), p->name, p->name);
}

static char *host_template(const struct proxy *p, bool tls)
{
	static const char *const variants[2][2] = { { "", "_WITH_PATH" },
						    { "_WITH_AUTH", "_WITH_AUTH_AND_PATH" } };

	return pk_asprintf(
		"HTTP%s_FRONTEND_ACL%s", tls ? "S" : "",
		variants[proxy_label(p, "AUTH") != NULL][proxy_label(p, "PATH") != NULL]);
}

/* A template is written once for each host, whatever the number of paths. `written` remembers that. */
static void write_host_template(const struct writer *w, const struct claim *c, const char *template,
				json_t *written)
{
	const struct proxy *p = c->owner;
	json_t *hosts = value_ensure(written, p->name, json_object());

	if (json_object_size(hosts) == 0)
		write_paths(w, p);
	if (!value_set_add(hosts, c->name))
		return;
	proxy_set(p, "hostname", "%s", c->name);
	proxy_set_name(p, "cleanedUpHostname", c->name);
	proxy_set(p, "cleanedUpHostname", "%s_%s", proxy_get(p, "cleanedUpHostname"), p->name);
	writer_template(w, p, template);
}

static void write_host(const struct writer *w, const struct entrance *e, bool tls, json_t *written)
{
	for (size_t i = e->count; i-- > 0;) {
		const struct proxy *p = e->claims[i]->owner;
		char *template = host_template(p, tls), *share = share_of(e, i);
		bool own_lines = template_find(w, p, template) != NULL;

		writer_begin(w, p->part);
		if (!own_lines || (!tls && proxy_flag(p, "REDIRECT_TO_HTTPS"))) {
			write_route(w, e->claims[i], share);
			write_guard(w, p, tls);
		}
		if (own_lines)
			write_host_template(w, e->claims[i], template, written);
		free(share);
		free(template);
	}
}

/* The first rule that matches takes the request: a whole name before a wildcard, a longer wildcard before a shorter,
 * then the rule with the higher weight, then the rule with the longer path. */
static int compare_routes(const struct claim *x, const struct claim *y)
{
	if (is_wildcard(x) != is_wildcard(y))
		return is_wildcard(x) ? 1 : -1;
	if (is_wildcard(x) && strlen(x->name) != strlen(y->name))
		return strlen(x->name) > strlen(y->name) ? -1 : 1;
	if (x->weight != y->weight)
		return x->weight > y->weight ? -1 : 1;
	return (strlen(x->path) < strlen(y->path)) - (strlen(x->path) > strlen(y->path));
}

static int by_precedence(const void *a, const void *b)
{
	const struct claim *x = ((const struct entrance *)a)->claims[0],
			   *y = ((const struct entrance *)b)->claims[0];
	int order = compare_routes(x, y);

	return order != 0 ? order : (x > y) - (x < y);
}

/* Ordinary routes only set txn.app, which counts after all templates. This lets the routes so far go before the
 * templates that follow. */
static void write_rank_end(const struct writer *w, size_t number)
{
	writer_begin(w, NULL);
	writer_line(w, "http-request set-var(txn.rank%zu) var(txn.app)", number);
	writer_line(w, "use_backend %%[var(txn.app)] if { var(txn.rank%zu) -m found }", number);
}

/* Returns whether a route of the same precedence as the `first` has a template. */
static bool rank_has_template(const struct writer *w, const struct entrances *hosts, size_t first,
			      bool tls)
{
	bool found = false;

	for (size_t i = first; i < hosts->count && compare_routes(hosts->all[first].claims[0],
								  hosts->all[i].claims[0]) == 0;
	     i++) {
		const struct proxy *p = hosts->all[i].claims[0]->owner;
		char *template = host_template(p, tls);

		found |= template_find(w, p, template) != NULL;
		free(template);
	}
	return found;
}

static void write_hosts(const struct writer *w, const struct claims *claims, bool tls)
{
	struct entrances hosts = entrances_of(w, claims, CLAIM_HOST);
	json_auto_t *written = json_object();

	qsort(hosts.all, hosts.count, sizeof(*hosts.all), by_precedence);
	if (!tls && writer_trusted_proxies(w))
		writer_line(w, "http-request set-var(txn.was_https) bool(true) if trusted_proxy { "
			       "req.hdr(x-forwarded-proto,-1) -i https }");
	for (size_t i = 0; i < hosts.count; i++) {
		if (i > 0 &&
		    compare_routes(hosts.all[i - 1].claims[0], hosts.all[i].claims[0]) != 0 &&
		    rank_has_template(w, &hosts, i, tls))
			write_rank_end(w, i);
		write_host(w, &hosts.all[i], tls, written);
	}
	writer_begin(w, NULL);
	writer_line(w, "use_backend %%[var(txn.app)]");
	free(hosts.all);
}

/* A host needs no task for its certificate, so that the certificate is there when the app is. */
static bool wants_acme(const struct claim *c)
{
	return c->kind == CLAIM_HOST && c->rival == NULL && proxy_flag(c->owner, "ACME");
}

/* Returns how many names of one team get certificates. Each name takes two secrets. */
static size_t acme_share(const struct claims *claims)
{
	json_auto_t *tally = json_object(), *names = json_object();

	for (const struct claim *c = claims->all; c != NULL && c < claims->all + claims->count; c++)
		if (wants_acme(c) && value_set_add(names, c->name))
			share_count(tally, value_str(c->service->listed, "id"), 1);
	return share_level(tally, CERTIFICATES_MAX / 2);
}

static void collect_acme_hosts(const struct writer *w, const struct claims *claims)
{
	json_auto_t *tally = json_object();
	size_t share = acme_share(claims);

	for (size_t i = 0; i < claims->count; i++) {
		const struct claim *c = &claims->all[i];
		const struct proxy *p = c->owner;

		if (!wants_acme(c) || json_object_get(w->out->acme_hosts, c->name) != NULL)
			continue;
		if (w->in->cfg->acme_directory == NULL)
			writer_problem(w, "%s: label ACME is ignored: set --acme_directory",
				       p->part);
		else if (!acme_host_is_valid(c->name))
			writer_problem(w,
				       "%s gets no certificate for %s: want a DNS name with a dot, "
				       "and without a port",
				       p->part, c->name);
		else if (share_count(tally, value_str(c->service->listed, "id"), 1) > share)
			writer_problem(
				w, "%s gets no further certificates: its group has a share of %zu",
				p->part, share);
		else
			value_set_add(w->out->acme_hosts, c->name);
	}
}

/* The answer to a challenge is its token and the account's thumbprint (RFC 8555, 8.3), so a balancer can give it
 * without knowing of the order. The rule comes before every redirect and password. */
static void write_challenges(const struct writer *w, const struct claims *claims)
{
	const char *host;
	json_t *unused;

	collect_acme_hosts(w, claims);
	if (w->in->cfg->acme_thumbprint == NULL || json_object_size(w->out->acme_hosts) == 0)
		return;
	json_object_foreach (w->out->acme_hosts, host, unused)
		writer_line(w, "acl acme_host hdr(host),field(1,:) -i -- %s", host);
	writer_line(w,
		    "http-request return status 200 content-type text/plain lf-string "
		    "'%%[path,field(4,/)].%s' if acme_host "
		    "{ path_reg '^/[.]well-known/acme-challenge/[A-Za-z0-9_-]+$' }",
		    w->in->cfg->acme_thumbprint);
}

static void write_app_ids(const struct writer *w, const struct claims *claims)
{
	struct entrances ids = entrances_of(w, claims, CLAIM_APP_ID);

	for (const struct entrance *e = ids.all; e < ids.all + ids.count; e++) {
		for (size_t i = e->count; i-- > 0;) {
			const struct proxy *p = e->claims[i]->owner;
			char *share = share_of(e, i);

			writer_begin(w, p->part);
			if (!writer_template(w, p, "HTTP_FRONTEND_APPID_ACL"))
				writer_line(w,
					    "use_backend %s if { hdr(x-marathon-app-id) -i %s }%s",
					    p->name, p->service->id, share);
			free(share);
		}
	}
	free(ids.all);
}

/* ---- ports of one service -------------------------------------------------------------------- */

/* A frontend in mode tcp can feed backends of both modes. */
static const char *mode_of(const struct entrance *e)
{
	for (size_t i = 0; i < e->count; i++)
		if (!((const struct proxy *)e->claims[i]->owner)->http)
			return "tcp";
	return "http";
}

static void write_listener_head(const struct writer *w, const struct claim *c)
{
	const struct proxy *p = c->owner;
	bool vip = c->kind == CLAIM_VIP;

	if (!vip && writer_template(w, p, "FRONTEND_HEAD"))
		return;
	if (vip)
		pk_buf_printf(w->text, "\nfrontend %s_vip_%s_%ld\n", p->name, c->name, c->port);
	else
		writer_section(w, "frontend", p->name);
	writer_line(w, "mode %s", proxy_get(p, "mode"));
	writer_line(w, "bind %s:%ld%s%s", c->name, c->port, vip ? "" : proxy_get(p, "sslCert"),
		    vip ? "" : proxy_get(p, "bindOptions"));
}

static void write_listener(const struct writer *w, const struct entrance *e)
{
	const struct proxy *p = e->claims[0]->owner;
	char *part = listener_part(e->claims[0]);

	writer_begin(w, part);
	proxy_set(p, "mode", "%s", mode_of(e));
	write_listener_head(w, e->claims[0]);
	for (size_t i = e->count; i-- > 1;) {
		char *share = share_of(e, i);

		writer_line(w, "use_backend %s if%s",
			    ((const struct proxy *)e->claims[i]->owner)->name, share);
		free(share);
	}
	if (e->claims[0]->kind == CLAIM_VIP || !writer_template(w, p, "FRONTEND_BACKEND_GLUE"))
		writer_line(w, "use_backend %s", p->name);
	proxy_set(p, "mode", "%s", p->http ? "http" : "tcp");
	free(part);
}

void write_frontends(const struct writer *w, const struct claims *claims)
{
	const struct lb_config *cfg = w->in->cfg;
	struct entrances listeners = entrances_of(w, claims, CLAIM_PORT | CLAIM_VIP);

	if (cfg->appid_port != 0) {
		write_shared_head(w, "HTTP_FRONTEND_APPID_HEAD", "marathon_http_appid_in",
				  cfg->appid_port, false);
		write_app_ids(w, claims);
	}
	if (cfg->http_port != 0) {
		write_shared_head(w, "HTTP_FRONTEND_HEAD", "marathon_http_in", cfg->http_port,
				  false);
		write_challenges(w, claims);
		write_hosts(w, claims, false);
	}
	if (cfg->https_port != 0 && lb_config_has_certificates(cfg) &&
	    !writer_refuses(w, HAPROXY_HTTPS_PART)) {
		write_shared_head(w, "HTTPS_FRONTEND_HEAD", "marathon_https_in", cfg->https_port,
				  true);
		write_hosts(w, claims, true);
	}
	for (size_t i = 0; i < listeners.count; i++)
		write_listener(w, &listeners.all[i]);
	free(listeners.all);
}
