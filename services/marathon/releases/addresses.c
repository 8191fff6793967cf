#include "marathon/releases/addresses.h"

#include <strings.h>

#include "marathon/api/access.h"
#include "marathon/feeds/balancers.h"
#include "marathon/releases/projects.h"

#define HOST_BYTES_MAX 253
#define ANSWER_MS      30000  /* for an address to answer, from the start of the check */
#define ACME_MS        180000 /* the same while its certificate is being ordered */
#define BALANCER_MS    10000  /* for a balancer to report to a new leader */
#define RETRY_MS       300
#define HTTP_MS        10000
#define QUIET_MS       3500 /* HAProxy tries a server that refuses for three seconds */
#define HOST_BYTES     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

struct attempt {
	bool is_awaited, is_done;
	int64_t ask_at;
	size_t turn; /* through the balancers */
	char *error;
};

struct address_check {
	struct stamp id;
	int64_t began_at;
	json_t *list;
	struct attempt *attempts; /* one for each address */
};

/* ---- the addresses of a version ---- */

static const char *port_label(const json_t *app, size_t index, const char *name)
{
	char *path = pk_asprintf("labels.HAPROXY_%zu_%s", index, name);
	const char *text = value_text(app, path);

	free(path);
	return text;
}

static bool label_is_true(const json_t *app, size_t index, const char *name)
{
	return port_label(app, index, name) != NULL &&
	       strcasecmp(port_label(app, index, name), "true") == 0;
}

static void add_hosts(json_t *list, const json_t *app, size_t k, bool is_published)
{
	struct pk_strs hosts = pk_strs_split(port_label(app, k, "VHOST"), ", ");
	const char *group = port_label(app, k, "GROUP");

	for (size_t h = 0; h < hosts.count; h++)
		json_array_append_new(
			list, json_pack("{sO so sb sb ss* ss* sb sb}", "app", value_at(app, "id"),
					"host", value_string(hosts.items[h]), "https",
					label_is_true(app, k, "REDIRECT_TO_HTTPS"), "acme",
					label_is_true(app, k, "ACME"), "path",
					port_label(app, k, "PATH"), "group",
					group != NULL ? group
						      : value_text_or(app, "labels.HAPROXY_GROUP",
								      "external"),
					"published", is_published, "weighted",
					port_label(app, k, "BACKEND_WEIGHT") != NULL));
	pk_strs_release(&hosts);
}

static void add_addresses(json_t *list, const struct spec *spec)
{
	if (spec == NULL || spec->pod)
		return;
	json_auto_t *app = spec_definition(spec);
	const char *member;
	json_t *port;
	size_t k;

	json_array_foreach (app_service_ports(app, &member), k, port) {
		if (port_label(app, k, "VHOST") != NULL)
			add_hosts(list, app, k, value_flag(port, "publish"));
		else if (value_flag(port, "publish"))
			json_array_append_new(
				list, json_pack("{ss si sO* ss ss*}", "app", spec->id, "port",
						spec->service_ports[k], "containerPort",
						value_at(port, "containerPort"), "protocol",
						value_text_or(port, "protocol", "tcp"), "bind",
						port_label(app, k, "BIND_ADDR")));
	}
}

/* ---- balancers ---- */

static bool serves(const struct balancer *b, const json_t *address)
{
	const json_t *groups = value_at(b->listening, "groups");

	return b->streams > 0 && b->listening != NULL &&
	       (value_at(address, "host") == NULL || value_flag(address, "published") ||
		value_lists(groups, "*") || value_lists(groups, value_str(address, "group")));
}

static bool has_certificate_source(const struct balancer *b, const json_t *address)
{
	return value_int(b->listening, "httpsPort") != 0 &&
	       (value_flag(b->listening, "hasCertificates") ||
		(value_flag(address, "acme") && value_flag(b->listening, "ordersCertificates")));
}

/* Returns how many balancers serve the address, and sets *chosen to the one whose turn it is. */
static size_t find_balancers(const struct marathon *m, const json_t *address, size_t turn,
			     const struct balancer **chosen)
{
	size_t count = 0;

	for (const struct balancer *b = balancers_first(m); b != NULL; b = b->hh.next)
		count += serves(b, address);
	turn = count > 0 ? turn % count : 0;
	for (const struct balancer *b = balancers_first(m); b != NULL; b = b->hh.next)
		if (serves(b, address) && turn-- == 0)
			*chosen = b;
	return count;
}

/* ---- before the release ---- */

static bool is_host_name(const char *text)
{
	const char *name = text + (strncmp(text, "*.", 2) == 0 ? 2 : 0),
		   *rest = name + strspn(name, HOST_BYTES);

	return rest > name && rest - name <= HOST_BYTES_MAX && *name != '.' && *name != '-' &&
	       strstr(name, "..") == NULL &&
	       (*rest == '\0' || (*rest == ':' && rest[1] != '\0' &&
				  rest[1 + strspn(rest + 1, "0123456789")] == '\0'));
}

static size_t name_len(const char *host)
{
	size_t len = strcspn(host, ":");

	return len - (len > 0 && host[len - 1] == '.');
}

/* Weights share a host on purpose, and so do paths. */
static bool lists_rival(const json_t *list, const json_t *address)
{
	const char *host = value_str(address, "host");
	json_t *other;
	size_t k;

	json_array_foreach (list, k, other) {
		const char *its = value_text(other, "host");

		if (its != NULL && other != address && name_len(its) == name_len(host) &&
		    strncasecmp(its, host, name_len(host)) == 0 &&
		    strcmp(value_str(other, "path"), value_str(address, "path")) == 0 &&
		    strcmp(value_str(other, "group"), value_str(address, "group")) == 0 &&
		    !value_flag(other, "weighted") && !value_flag(address, "weighted"))
			return true;
	}
	return false;
}

static bool has_host(const struct spec *spec, const json_t *address)
{
	json_auto_t *list = json_array();

	if (spec != NULL && strstr(spec->text, "_VHOST") != NULL)
		add_addresses(list, spec);
	return lists_rival(list, address);
}

/* Returns the id of a service outside the plan that has the host, or is about to get it; or NULL. */
static const char *holder_of(struct marathon *m, const struct release_plan *p,
			     const json_t *address)
{
	for (struct service *s = NULL; (s = service_below(m, "/", s)) != NULL;)
		if (release_plan_service(p, s->id) == NULL &&
		    (has_host(s->wanted, address) ||
		     (s->active != s->wanted && has_host(s->active, address))))
			return s->id;
	for (const struct release *r = NULL; (r = projects_next_running(m, r)) != NULL;) {
		const struct release_plan *other = release_plan_of(r);

		for (size_t k = 0; strcmp(other->group, p->group) != 0 && k < other->service_count;
		     k++)
			if (has_host(other->services[k].target, address) ||
			    has_host(other->services[k].before, address))
				return other->services[k].id;
	}
	return NULL;
}

static bool lacks_certificate(const struct marathon *m, const json_t *address)
{
	bool is_served = false;

	for (const struct balancer *b = balancers_first(m); b != NULL; b = b->hh.next) {
		if (serves(b, address) && has_certificate_source(b, address))
			return false;
		is_served |= serves(b, address);
	}
	return is_served && value_flag(address, "https");
}

static bool had_host(const struct release_plan *p, const json_t *address)
{
	for (size_t k = 0; k < p->service_count; k++)
		if (has_host(p->services[k].before, address))
			return true;
	return false;
}

static void check_host(struct marathon *m, const struct release_plan *p, const json_t *list,
		       const json_t *address, const struct caller *caller, struct faults *f)
{
	const char *host = value_str(address, "host"), *app = value_str(address, "app");
	const char *holder = is_host_name(host) && !had_host(p, address) ? holder_of(m, p, address)
									 : NULL;

	if (!is_host_name(host))
		faults_add(f, "",
			   "%s cannot have the host '%.200s': give only a name such as "
			   "shop.example.com, "
			   "without a scheme or a path",
			   app, host);
	else if (holder != NULL)
		faults_add(f, "", "%s cannot have the host %s, which belongs to %s: choose another",
			   app, host, access_sees(caller, holder) ? holder : "another group");
	else if (lists_rival(list, address))
		faults_add(f, "", "%s has the host %s, which this release gives out twice", app,
			   host);
	else if (p->checks_addresses && lacks_certificate(m, address))
		faults_add(f, "",
			   "%s needs a certificate for https://%s, and the balancer has none: an "
			   "admin "
			   "stores one with paddock secret set certificates/NAME%s",
			   app, host,
			   value_flag(address, "acme") ? ", or gives the balancer --acme_directory"
						       : "");
}

void addresses_check_plan(struct marathon *m, const struct release_plan *p,
			  const struct caller *caller, struct faults *f)
{
	json_auto_t *list = json_array();
	json_t *address;
	size_t k;

	for (k = 0; k < p->service_count; k++)
		add_addresses(list, p->services[k].target);
	json_array_foreach (list, k, address)
		if (value_at(address, "host") != NULL && !faults_are_full(f))
			check_host(m, p, list, address, caller, f);
}

/* ---- after it ---- */

struct address_check *address_check_new(struct marathon *m, const struct release_plan *p)
{
	struct address_check *c = pk_alloc(sizeof(*c));

	*c = (struct address_check){ stamp_uuid(&m->rng), m->now_ms, .list = json_array() };
	for (size_t k = 0; k < p->service_count; k++) {
		const struct spec *now = service_wanted(m, p->services[k].id);

		if (p->services[k].target != NULL && now != NULL && now->instances > 0)
			add_addresses(c->list, now);
	}
	c->attempts = pk_alloc((json_array_size(c->list) + 1) * sizeof(*c->attempts));
	for (size_t k = 0; !p->checks_addresses && k < json_array_size(c->list); k++)
		json_object_set_new(json_array_get(c->list, k), "unchecked",
				    json_string("the release has turned the check off"));
	return c;
}

void address_check_free(struct address_check *c)
{
	if (c == NULL)
		return;
	for (size_t k = 0; k < json_array_size(c->list); k++)
		free(c->attempts[k].error);
	json_decref(c->list);
	free(c->attempts);
	free(c);
}

json_t *address_check_list(const struct address_check *c)
{
	return c->list;
}

/* Returns why the scheduler cannot ask the address at that balancer, or NULL. */
static const char *obstacle(const json_t *address, const struct balancer *b)
{
	const char *bind = value_text(address, "bind");

	if (b == NULL)
		return "no balancer has reported that it serves the address";
	if (value_is(address, "protocol", "udp"))
		return "UDP cannot be asked";
	if (*value_str(address, "host") == '*')
		return "a wildcard cannot be asked";
	return !value_flag(b->listening, "isLocal") &&
			       balancer_address_is_loopback(
				       bind != NULL ? bind : value_str(b->listening, "address"))
		       ? "it is open only on the balancer's own machine"
		       : NULL;
}

static void ask(struct marathon *m, struct address_check *c, size_t k, const struct balancer *b)
{
	json_t *address = json_array_get(c->list, k);
	const char *host = value_text(address, "host"), *bind = value_text(address, "bind");
	bool is_secure = value_flag(address, "https");
	char *path = pk_asprintf("/%s",
				 value_str(address, "path") + (*value_str(address, "path") == '/'));

	path[strcspn(path, " ,")] = '\0';
	c->attempts[k].is_awaited = true;
	m->o.probe(m->o.owner,
		   &(struct marathon_probe){ .task_id = c->id.text,
					     .index = k,
					     .host = bind != NULL && !balancer_address_is_any(bind)
							     ? bind
							     : value_str(b->listening, "address"),
					     .port = (uint16_t)value_int(address, "port"),
					     .path = host != NULL ? path : NULL,
					     .tls = is_secure,
					     .timeout_ms = HTTP_MS,
					     .server_name = host,
					     .quiet_ms = host == NULL ? QUIET_MS : 0 });
	free(path);
}

static void step_address(struct marathon *m, struct address_check *c, size_t k)
{
	json_t *address = json_array_get(c->list, k);
	struct attempt *a = &c->attempts[k];
	const struct balancer *b = NULL;

	if (find_balancers(m, address, a->turn, &b) == 0 &&
	    value_at(address, "unchecked") == NULL &&
	    (a->error != NULL ||
	     (balancers_may_report(m) && m->now_ms < c->began_at + BALANCER_MS)))
		return;
	if (b != NULL && value_at(address, "host") != NULL)
		json_object_set(address, "port",
				value_at(b->listening,
					 value_flag(address, "https") ? "httpsPort" : "httpPort"));
	if (obstacle(address, b) != NULL)
		value_ensure(address, "unchecked", json_string(obstacle(address, b)));
	a->is_done = value_at(address, "unchecked") != NULL;
	if (!a->is_done && b != NULL)
		ask(m, c, k, b);
}

static void describe(const json_t *address, struct pk_buf *out)
{
	if (value_at(address, "host") != NULL)
		pk_buf_printf(out, "http%s://%s", value_flag(address, "https") ? "s" : "",
			      value_str(address, "host"));
	else
		pk_buf_printf(out, "The port %d", (int)value_int(address, "port"));
	pk_buf_printf(out, " of %s", value_str(address, "app"));
}

enum address_verdict address_check_step(struct marathon *m, struct address_check *c,
					struct pk_buf *why)
{
	enum address_verdict verdict = ADDRESSES_ANSWER;
	json_t *address;
	size_t k;

	json_array_foreach (c->list, k, address) {
		struct attempt *a = &c->attempts[k];
		bool is_late = a->error != NULL && !a->is_awaited &&
			       m->now_ms >= c->began_at + (value_flag(address, "acme") ? ACME_MS
										       : ANSWER_MS);

		if (!a->is_done && !a->is_awaited && !is_late && a->ask_at <= m->now_ms)
			step_address(m, c, k);
		if (a->is_done || verdict == ADDRESSES_FAIL ||
		    (verdict == ADDRESSES_PENDING && !is_late))
			continue;
		pk_buf_clear(why);
		describe(address, why);
		if (a->error != NULL)
			pk_buf_printf(why, " does not answer through the balancer: %s.", a->error);
		else
			pk_buf_add_str(why, " has not answered yet.");
		if (is_late)
			pk_buf_add_str(why, " If that is intended, add --no-check-addresses.");
		verdict = is_late ? ADDRESSES_FAIL : ADDRESSES_PENDING;
	}
	return verdict;
}

bool address_check_take_result(const struct marathon *m, struct address_check *c, const char *id,
			       size_t index, const struct marathon_probe_result *result)
{
	if (c == NULL || strcmp(c->id.text, id) != 0 || index >= json_array_size(c->list))
		return false;
	struct attempt *a = &c->attempts[index];

	free(a->error);
	*a = (struct attempt){ .ask_at = m->now_ms + RETRY_MS, .turn = a->turn + 1 };
	if (result->error != NULL)
		a->error = pk_strdup(result->error);
	else if (result->status >= 500 && result->status != 501)
		a->error = pk_asprintf(
			result->status == 503 || result->status == 502
				? "the status is %u, so check the port to which the host leads"
				: "the status is %u",
			result->status);
	a->is_done = a->error == NULL;
	return true;
}
