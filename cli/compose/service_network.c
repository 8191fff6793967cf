/* A Compose service's names, networks and ports. */
#include "base/daemons.h"
#include "base/mem.h"
#include "cli/compose/service.h"
#include "mesosproto/extensions/container_labels.h"

#define OVERLAY "dcos"

/* ---- names ---- */

/* `owners` maps each host name to its service. */
static void claim_alias(struct translation *t, json_t *owners, const char *service,
			const char *alias, const char *place)
{
	if (alias == NULL || *alias == '\0' || json_object_get(t->jobs, service) != NULL)
		return;
	const char *owner = json_string_value(json_object_get(owners, alias));
	if (owner == NULL) {
		json_object_set_new(owners, alias, json_string(service));
		json_array_append_new(json_object_get(t->aliases, service), json_string(alias));
	} else if (strcmp(owner, service) != 0) {
		project_note(t->project, place,
			     "the host name %s leads to the service %s, which had it first", alias,
			     owner);
	}
}

void service_assign_aliases(struct translation *t)
{
	json_auto_t *owners = json_object();
	json_t *services = value_at(t->model, "services");

	DOC_MEMBERS (services, name, service) {
		json_object_set_new(t->aliases, name, json_array());
		json_object_set_new(
			owners,
			strrchr(json_string_value(json_object_get(t->paths, name)), '/') + 1,
			json_string(name));
		claim_alias(t, owners, name, name, keys_place(service, KEYS_PLACES));
	}
	DOC_MEMBERS (services, name, service) {
		claim_alias(t, owners, name, value_text(service, "container_name"),
			    keys_place(service, "container_name"));
		claim_alias(t, owners, name, value_text(service, "hostname"),
			    keys_place(service, "hostname"));
		DOC_MEMBERS (value_at(service, "networks"), ignored, network)
			DOC_EACH (alias, value_at(network, "aliases"))
				claim_alias(t, owners, name, json_string_value(alias.at),
					    keys_place(network, "aliases"));
		DOC_EACH (link, value_at(service, "links")) {
			char *alias = pk_strdup(json_string_value(link.at)),
			     *target = strsep(&alias, ":");

			claim_alias(t, owners, target, alias, keys_place(service, "links"));
			free(target);
		}
	}
}

/* ---- networks ---- */

bool service_shares_network(const json_t *a, const json_t *b)
{
	DOC_KEYS (value_at(a, "networks"), name)
		if (json_object_get(value_at(b, "networks"), name) != NULL)
			return true;
	return false;
}

bool service_network_is_external(const json_t *network)
{
	return value_at(network, "external") != NULL &&
	       !json_is_false(value_at(network, "external"));
}

static void check_networks(struct compose_service *s)
{
	const json_t *network = NULL;
	bool is_confined = true;

	DOC_KEYS (value_at(s->keys, "networks"), name) {
		network = json_object_get(value_at(s->all->model, "networks"), name);
		const char *driver = value_text_or(network, "driver", "bridge");

		if (strcmp(driver, "bridge") != 0 && strcmp(driver, "overlay") != 0)
			SERVICE_PROBLEM(s, network, "driver",
					"the cluster has only its overlay network: remove the "
					"driver, and publish ports");
		is_confined &= value_flag(network, "internal");
	}
	if (is_confined && network != NULL)
		SERVICE_PROBLEM(
			s, network, "internal",
			"the cluster cannot keep %s from connecting to the outside: if it may, "
			"set this to false, here or in an override file",
			s->name);
}

/* ---- ports ---- */

int service_named_port(const json_t *keys)
{
	if (value_at(keys, "x-paddock.port") != NULL)
		return (int)value_int(keys, "x-paddock.port");
	DOC_EACH (port, value_at(keys, "ports"))
		if (value_is(port.at, "protocol", "tcp"))
			return (int)value_int(port.at, "target");
	DOC_EACH (port, value_at(keys, "expose"))
		if (strcasestr(json_string_value(port.at), "/udp") == NULL)
			return (int)strtol(json_string_value(port.at), NULL, 10);
	return 0;
}

int service_main_port(const struct compose_service *s)
{
	int port = service_named_port(s->keys);

	return port == 0 && value_at(s->keys, "x-paddock.host") != NULL ? HTTP_PORT : port;
}

static void set_label(struct compose_service *s, size_t index, const char *name, const char *value)
{
	pk_text_auto_t *key = pk_asprintf("HAPROXY_%zu_%s", index, name);

	json_object_set_new(value_at(s->app, "labels"), key, json_string(value));
}

/* Returns the number at which the cluster publishes the port, or 0 for a free one. */
static int published_number(struct compose_service *s, const json_t *port)
{
	int number = (int)strtol(value_str(port, "published"), NULL, 10);
	bool is_web = number == HTTP_PORT || number == HTTPS_PORT;

	if (number == 0 || (!is_web && !pk_port_is_usual(number)))
		return number;
	if (s->all->project->options->free_ports)
		SERVICE_NOTE(
			s, port, "published",
			"the port %d belongs to the cluster, so %s gets a free port and keeps it%s",
			number, s->name,
			is_web ? "; x-paddock: {host: NAME} serves a host name on this port" : "");
	else
		SERVICE_PROBLEM(
			s, port, "published",
			"the port %d belongs to the cluster: %schoose another port, or leave out "
			"--no-free-ports",
			number, is_web ? "replace it by x-paddock: {host: NAME}, " : "");
	return 0;
}

/* The kernel serves UDP. It translates only IPv4 here, and no packet from loopback. */
static bool can_bind_udp(struct compose_service *s, const json_t *port)
{
	const char *address = value_str(port, "host_ip");
	bool is_loopback = strstr(address, "127.") == address || strcmp(address, "::1") == 0;

	if (is_loopback)
		SERVICE_NOTE(s, port, "host_ip",
			     "UDP is not published on loopback, so only services reach this port; "
			     "without the address, everybody does");
	else if (strchr(address, ':') != NULL)
		SERVICE_PROBLEM(s, port, "host_ip",
				"UDP is published only for IPv4: remove the address");
	return !is_loopback && strchr(address, ':') == NULL;
}

/* `seen` maps "PUBLISHED:TARGET" to its mapping, because one mapping serves both protocols. */
static void publish(struct compose_service *s, const json_t *port, json_t *mappings, json_t *seen)
{
	const char *address = value_str(port, "host_ip"), *protocol = value_str(port, "protocol");
	bool is_bound = *address != '\0' && strcmp(address, "0.0.0.0") != 0 &&
			strcmp(address, "::") != 0;
	bool is_bound_udp = is_bound && strcmp(protocol, "udp") == 0;

	if (is_bound_udp && !can_bind_udp(s, port))
		return;
	pk_text_auto_t *key = pk_asprintf("%s:%s:%d", is_bound ? address : "",
					  value_str(port, "published"),
					  (int)value_int(port, "target"));
	json_t *mapping = json_object_get(seen, key);

	if (value_is(port, "mode", "host"))
		SERVICE_NOTE(s, port, "mode",
			     "this key has no effect: a port is published on all machines");
	if (mapping == NULL) {
		if (is_bound)
			set_label(s, json_array_size(mappings), "BIND_ADDR", address);
		mapping = json_pack("{sO* si ss sb}", "containerPort", value_at(port, "target"),
				    "servicePort", published_number(s, port), "protocol", protocol,
				    "publish", true);
		json_object_set(seen, key, mapping);
		json_array_append_new(mappings, mapping);
	} else if (!value_is(mapping, "protocol", protocol)) {
		json_object_set_new(mapping, "protocol", json_string("udp,tcp"));
	}
	if (is_bound_udp)
		json_object_set_new(mapping, "labels",
				    json_pack("{ss}", RELEASE_BOUND_UDP_LABEL, "true"));
}

/* The host names get a mapping of their own. The balancer opens no port for it, which would be a way around HTTPS. */
static void add_hosts(struct compose_service *s, json_t *mappings)
{
	const json_t *extension = value_at(s->keys, "x-paddock");
	bool is_secure = value_flag(extension, "https") || value_flag(extension, "acme");
	size_t index = json_array_size(mappings);
	pk_buf_auto_t hosts = PK_BUF_INIT;

	if (value_count(extension, "host") == 0) {
		if (is_secure)
			SERVICE_PROBLEM(s, extension, "https", "HTTPS needs a host name: add host");
		return;
	}
	json_array_append_new(mappings, json_pack("{si sb}", "containerPort", service_main_port(s),
						  "publish", true));
	DOC_EACH (host, value_at(extension, "host"))
		pk_buf_printf(&hosts, "%s%s", host.index > 0 ? "," : "",
			      json_string_value(host.at));
	set_label(s, index, "VHOST", pk_buf_str(&hosts));
	set_label(s, index, "PORT", "0");
	if (is_secure)
		set_label(s, index, "REDIRECT_TO_HTTPS", "true");
	if (value_flag(extension, "acme"))
		set_label(s, index, "ACME", "true");
}

/* A libc tries a name with a dot as it stands, before the project's search domain or in place of it. */
static bool has_dotted_alias(const struct translation *t)
{
	DOC_MEMBERS (t->aliases, service, aliases)
		DOC_EACH (alias, aliases)
			if (strchr(json_string_value(alias.at), '.') != NULL)
				return true;
	return false;
}

static void join_overlay(struct compose_service *s)
{
	json_t *mappings = value_ensure(value_at(s->app, "container"), "portMappings",
					json_array());
	json_auto_t *seen = json_object();

	json_object_set_new(s->app, "networks",
			    json_pack("[{ss ss sO}]", "mode", "container", "name", OVERLAY,
				      "aliases", json_object_get(s->all->aliases, s->name)));
	if (has_dotted_alias(s->all))
		service_add_parameter(s, "label", json_string(CONTAINER_LABEL_RESOLVER));
	check_networks(s);
	DOC_EACH (port, value_at(s->keys, "ports"))
		publish(s, port.at, mappings, seen);
	add_hosts(s, mappings);
}

void service_add_network(struct compose_service *s)
{
	const char *mode = value_text_or(s->keys, "network_mode", "default");

	DOC_EACH (host, value_at(s->keys, "extra_hosts")) {
		const char *pair = json_string_value(host.at), *sign = strchr(pair, '=');

		service_add_parameter(s, "add-host",
				      json_sprintf("%.*s:%s", (int)(sign - pair), pair, sign + 1));
	}
	if (strcmp(mode, "default") == 0 || strcmp(mode, "bridge") == 0) {
		join_overlay(s);
		return;
	}
	json_object_set_new(s->app, "portDefinitions", json_array());
	if (strcmp(mode, "none") == 0)
		service_add_parameter(s, "network", json_string(mode));
	else if (strcmp(mode, "host") == 0)
		s->stops_first = s->is_pinned = true;
	else
		SERVICE_PROBLEM(s, s->keys, "network_mode",
				"a service cannot join another's network: call that service by its "
				"name, or define both as one pod");
	s->host_uses += strcmp(mode, "host") == 0;
	if (value_count(s->keys, "ports") > 0)
		SERVICE_NOTE(s, s->keys, "ports",
			     "this key has no effect with network_mode, as in Compose");
	if (value_at(s->keys, "x-paddock.host") != NULL || value_count(s->keys, "networks") > 0)
		SERVICE_PROBLEM(
			s, s->keys, "network_mode",
			"networks and host names need the overlay network: remove network_mode");
}
