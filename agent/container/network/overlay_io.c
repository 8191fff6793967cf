#include "container/network/overlay.h"

#include <stdio.h>
#include <sys/file.h>

#include "api/value.h"
#include "container/network/source_filter.h"
#include "container/plan/plan.h"
#include "container/sys.h"

#define DEFINITION_DIR   "/run/paddock-net/networks"
#define DEFINITION_FILE  DEFINITION_DIR "/" OVERLAY_NETWORK ".conf"
#define ENGINE_LOCK_FILE "/run/paddock-net/engine.lock"
#define DEFINITION_LABEL "paddock-overlay" /* holds the request that created the Engine's network */
#define ENGINE_28_API    "1.48"
#define START_WAIT_MS    60000
#define START_POLL_MS    200

static json_t *parse_definition(struct pk_arena *a, struct pk_err *err)
{
	const char *text = sys_read(a, DEFINITION_FILE, err);
	json_t *definition = text != NULL ? value_parse(pk_bytes_str(text), err) : NULL;

	if (definition == NULL)
		pk_err_wrap(err, DEFINITION_FILE);
	if (value_text(definition, "unavailable") == NULL)
		return definition;
	pk_err_set(err, PK_ESTATE, "paddock-net reports: %s",
		   value_text(definition, "unavailable"));
	json_decref(definition);
	return NULL;
}

/* The daemon makes the directory when it starts, and the file when it has a subnet. */
static json_t *read_definition(struct pk_arena *a, struct pk_err *err)
{
	int64_t deadline_ms = sys_now_ms() + START_WAIT_MS;

	if (!sys_exists(DEFINITION_DIR)) {
		pk_err_set(err, PK_ESTATE,
			   "this machine is not in the overlay network: start paddock-net on it");
		return NULL;
	}
	while (!sys_exists(DEFINITION_FILE)) {
		if (sys_wait(-1, START_POLL_MS, true, err) == PK_ECLOSED)
			return NULL;
		if (sys_now_ms() > deadline_ms) {
			pk_err_set(
				err, PK_ESTATE,
				"this machine has no subnet of the overlay: the log and /health of "
				"paddock-net say why");
			return NULL;
		}
	}
	return parse_definition(a, err);
}

json_t *overlay_cni_config(struct pk_arena *a, struct pk_err *err)
{
	json_t *definition = read_definition(a, err);

	json_object_del(definition, "dockerNetwork");
	return definition;
}

int overlay_check_sources(const Ct__Attachment *at, struct pk_err *err)
{
	json_auto_t *config = json_loads(at->plugins[0], 0, NULL),
		    *result = json_loads(at->result, 0, NULL);
	json_t *links = value_at(result, "interfaces"), *link;
	const char *outer = "", *mac = "";
	size_t i;

	if (!value_flag(config, "checkSources"))
		return 0;
	json_array_foreach (links, i, link) {
		if (value_at(link, "sandbox") != NULL)
			mac = value_str(link, "mac");
		else if (!value_is(link, "name", value_str(config, "bridge")))
			outer = value_str(link, "name");
	}
	return source_filter_attach(
		outer, mac, value_str(json_array_get(value_at(result, "ips"), 0), "address"), err);
}

/* ---- the docker containerizer ---- */

static bool joins(const struct record *r, const char *network)
{
	for (size_t i = 0; i < r->plan->net->n_networks; i++) {
		if (strcmp(r->plan->net->networks[i]->name, network) == 0)
			return true;
	}
	return false;
}

static const char *text_of(struct pk_arena *a, const json_t *value)
{
	struct pk_buf out = PK_BUF_INIT;

	value_format(value, &out);
	const char *text = pk_arena_text(a, pk_buf_bytes(&out));

	pk_buf_release(&out);
	return text;
}

static const char *subnet_of(const json_t *network)
{
	return value_str(json_array_get(value_at(network, "IPAM.Config"), 0), "Subnet");
}

/* Sets *network to the Engine's owned description, or to NULL if it has no such network. */
static int inspect_network(const struct engine *e, json_t **network, struct pk_err *err)
{
	const char *reply = engine_call(e, "GET /networks/" OVERLAY_NETWORK, NULL, err);

	if (reply == NULL)
		return err->code == PK_ENOENT ? 0 : err->code;
	*network = value_parse(pk_bytes_str(reply), err);
	return *network != NULL ? 0 : err->code;
}

/* The Engine cannot change a network, and deletes one only when its last container has gone. */
static int renew_network(const struct engine *e, json_t *wanted, struct pk_err *err)
{
	const char *request = text_of(e->a, wanted);
	json_auto_t *present = NULL;

	if (inspect_network(e, &present, err) != 0)
		return err->code;
	if (value_is(present, "Labels." DEFINITION_LABEL, request))
		return 0;
	if (present != NULL &&
	    engine_call(e, "DELETE /networks/" OVERLAY_NETWORK, NULL, err) == NULL) {
		if (strcmp(subnet_of(present), subnet_of(wanted)) != 0)
			return err->code;
		fprintf(stderr, "The network " OVERLAY_NETWORK
				" keeps its earlier MTU and options until all Docker "
				"containers of this machine have left it\n");
		return 0;
	}
	json_object_set_new(wanted, "Labels", json_pack("{ss}", DEFINITION_LABEL, request));
	return engine_call(e, "POST /networks/create", text_of(e->a, wanted), err) != NULL
		       ? 0
		       : err->code;
}

/* From version 28 on, the Engine drops what other links route to the bridge, unless the network has this mode. Our own
 * tables decide who may pass. Version 27 knows the option, and refuses the mode. */
static int allow_routing(const struct engine *e, json_t *wanted, struct pk_err *err)
{
	const char *reply = engine_call(e, "GET /version", NULL, err);
	json_auto_t *about = reply != NULL ? value_parse(pk_bytes_str(reply), err) : NULL;

	if (about == NULL)
		return err->code;
	if (strverscmp(value_str(about, "ApiVersion"), ENGINE_28_API) >= 0)
		json_object_set_new(value_at(wanted, "Options"),
				    "com.docker.network.bridge.gateway_mode_ipv4",
				    json_string("nat-unprotected"));
	return 0;
}

static int prepare_network(const struct engine *e, struct pk_err *err)
{
	json_auto_t *present = NULL;

	if (inspect_network(e, &present, err) != 0)
		return err->code;
	if (present != NULL && value_text(present, "Labels." DEFINITION_LABEL) == NULL)
		return 0;
	json_auto_t *definition = read_definition(e->a, err);
	json_t *wanted = value_at(definition, "dockerNetwork");

	if (definition == NULL)
		return err->code;
	if (!json_is_object(wanted))
		return pk_err_set(err, PK_EINVAL, DEFINITION_FILE " has no member dockerNetwork");
	if (allow_routing(e, wanted, err) != 0)
		return err->code;
	if (value_is(present, "Labels." DEFINITION_LABEL, text_of(e->a, wanted)))
		return 0;
	/* Two requests at once would make two networks of one name. */
	int lock = sys_lock(ENGINE_LOCK_FILE, LOCK_EX, err);
	int rc = lock < 0 ? lock : renew_network(e, wanted, err);

	sys_close(lock);
	return rc;
}

/* The Engine makes a container's link when it starts the program, which is too late for a filter. Without raw sockets
 * the program cannot choose its source. A container that was granted capabilities keeps them. */
static void forbid_raw_sockets(const struct record *r)
{
	json_auto_t *definition = parse_definition(r->a, &PK_ERR_INIT);
	Ct__Confinement *c = r->plan->confinement;

	if (value_flag(definition, "checkSources") && !c->privileged && !c->ambient_caps &&
	    plan_parameter_values(r->a, r->plan, "cap-add").n_all == 0)
		c->effective_caps &= ~plan_capability("NET_RAW");
}

int overlay_prepare_engine(const struct record *r, const struct engine *e, struct pk_err *err)
{
	if (!joins(r, OVERLAY_NETWORK))
		return 0;
	if (prepare_network(e, err) != 0)
		return pk_err_wrap(err, "Network '" OVERLAY_NETWORK "'");
	forbid_raw_sockets(r);
	return 0;
}

/* The Engine has no option for this, and does not tell the container's port, so all ports are set. */
static void set_hairpin(const struct record *r, const char *bridge)
{
	const char *dir = arena_printf(r->a, "/sys/class/net/%s/brif", bridge);
	struct words ports = sys_list(r->a, dir);

	for (size_t i = 0; i < ports.n_all; i++)
		pk_ignore(sys_write(arena_printf(r->a, "%s/%s/hairpin_mode", dir, ports.all[i]),
				    pk_bytes_str("1"), 0, &PK_ERR_INIT),
			  "the port's container may have ended");
}

void overlay_allow_hairpin(const struct record *r)
{
	json_auto_t *definition = parse_definition(r->a, &PK_ERR_INIT);

	if (!value_flag(definition, "hairpinMode"))
		return;
	if (joins(r, OVERLAY_NETWORK))
		set_hairpin(r, value_str(definition, "bridge"));
	if (joins(r, "bridge"))
		set_hairpin(r, "docker0");
}
