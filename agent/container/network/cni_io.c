/*
 * Network configurations and their plugins.
 * Source: Container Network Interface Specification 1.0, and its CONVENTIONS.md.
 */
#include "container/network/network.h"

#include <jansson.h>

#include "container/network/overlay.h"
#include "container/pids.h"
#include "container/plan/plan.h"
#include "container/sys.h"
#include "mesosproto/json.h"

static const char *text_at(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL ? text : "";
}

static const char *dump(struct pk_arena *a, const json_t *value)
{
	size_t len = json_dumpb(value, NULL, 0, JSON_COMPACT);
	char *text = pk_arena_alloc(a, len + 1);

	json_dumpb(value, text, len, JSON_COMPACT);
	return text;
}

/* The hairpin mode lets a task reach itself through its VIP. */
static json_t *builtin_bridge(const Ct__Networking *net)
{
	return json_pack("{ss ss ss ss sb sb s{ss ss ss}}", "cniVersion", "0.4.0", "name",
			 BRIDGE_NETWORK, "type", "bridge", "bridge", BRIDGE_DEVICE,
			 "isDefaultGateway", true, "hairpinMode", true, "ipam", "type",
			 "host-local", "subnet", net->bridge_subnet, "dataDir", NETWORK_RUN_DIR);
}

/* Returns the first configuration for the network `name`. The error mentions a broken file, since
 * that may be the file that was meant. */
static json_t *find_config(struct pk_arena *a, const char *dir, const char *name,
			   struct pk_err *err)
{
	struct words files = sys_list(a, dir);
	const char *doubt = "";

	for (size_t i = 0; i < files.n_all; i++) {
		if (files.all[i][0] == '.')
			continue;
		const char *text = sys_read_typed(a, arena_printf(a, "%s/%s", dir, files.all[i]),
						  err);
		json_error_t error;
		json_t *config = text != NULL ? json_loads(text, 0, &error) : NULL;

		if (strcmp(text_at(config, "name"), name) == 0)
			return config;
		if (text == NULL)
			doubt = arena_printf(a, " (%s)", err->text);
		else if (config == NULL)
			doubt = arena_printf(a, " (%s, line %d: %s)", files.all[i], error.line,
					     error.text);
		json_decref(config);
	}
	pk_err_set(err, PK_ENOENT, "no file in the agent's --network_cni_config_dir defines it%s",
		   doubt);
	return NULL;
}

/* Returns the member `key`, which is created as an empty object if it is missing. */
static json_t *object_at(json_t *object, const char *key)
{
	if (json_object_get(object, key) == NULL)
		json_object_set_new(object, key, json_object());
	return json_object_get(object, key);
}

static void add_arguments(json_t *plugin, const Mesos__NetworkInfo *network)
{
	json_t *args = object_at(plugin, "args"), *wanted = json_array();
	struct pk_buf info = PK_BUF_INIT;

	message_to_json(network, &(struct pk_json){ .out = &info }, NULL);
	json_object_set_new(object_at(args, "org.apache.mesos"), "network_info",
			    json_loads(pk_buf_str(&info), 0, NULL));
	pk_buf_release(&info);
	for (size_t i = 0; i < network->n_ip_addresses; i++) {
		if (text_set(network->ip_addresses[i]->ip_address))
			json_array_append_new(wanted,
					      json_string(network->ip_addresses[i]->ip_address));
	}
	if (json_array_size(wanted) > 0)
		json_object_set(object_at(args, "cni"), "ips", wanted);
	json_decref(wanted);
}

/*
 * Adds the port mappings to a plugin's input. Returns false if the plugin does not publish ports.
 */
static bool add_ports(json_t *plugin, const Mesos__NetworkInfo *network)
{
	if (!json_is_true(json_object_get(json_object_get(plugin, "capabilities"), "portMappings")))
		return false;
	json_t *ports = json_array();

	for (size_t i = 0; i < network->n_port_mappings; i++) {
		const Mesos__NetworkInfo__PortMapping *m = network->port_mappings[i];

		json_array_append_new(ports, json_pack("{si si ss}", "hostPort", (int)m->host_port,
						       "containerPort", (int)m->container_port,
						       "protocol", m->protocol));
	}
	json_object_set_new(object_at(plugin, "runtimeConfig"), "portMappings", ports);
	return true;
}

int cni_configure(const struct record *r, const Mesos__NetworkInfo *network, Ct__Attachment *at,
		  struct cni_duties *duties, struct pk_err *err)
{
	json_t *config = find_config(r->a, r->plan->net->cni_config_dir, network->name, err);

	duties->ports = true;
	duties->bridge = config == NULL && strcmp(network->name, BRIDGE_NETWORK) == 0;
	if (duties->bridge)
		config = builtin_bridge(r->plan->net);
	if (config == NULL && strcmp(network->name, OVERLAY_NETWORK) == 0)
		config = overlay_cni_config(r->a, err);
	if (config == NULL)
		return err->code;
	json_t *list = json_object_get(config, "plugins");

	for (size_t i = 0; i < (list != NULL ? json_array_size(list) : 1); i++) {
		json_t *plugin = list != NULL ? json_array_get(list, i) : config;

		if (strcmp(text_at(plugin, "type"), "mesos-cni-port-mapper") ==
		    0) /* we do its job */
			plugin = json_object_get(plugin, "delegate");
		json_object_set(plugin, "name", json_object_get(config, "name"));
		json_object_set(plugin, "cniVersion", json_object_get(config, "cniVersion"));
		add_arguments(plugin, network);
		duties->ports &= !add_ports(plugin, network);
		ARENA_ADD(r->a, at, plugins, dump(r->a, plugin));
	}
	json_decref(config);
	return at->n_plugins > 0 ? 0
				 : pk_err_set(err, PK_EINVAL, "its configuration has no plugins");
}

static const Ct__CniResult *parse_result(struct pk_arena *a, const char *text, struct pk_err *err)
{
	return message_from_json(&ct__cni_result__descriptor, pk_bytes_str(text), a, err);
}

/* Returns the plugin's output. */
static const char *call_plugin(const struct record *r, const Ct__Attachment *at, size_t index,
			       const char *verb, struct pk_err *err)
{
	struct pk_arena *a = r->a;
	const Ct__Process *init = r->state->place->init;
	const char *folders = r->plan->net->cni_plugins_dir;
	json_t *input = json_loads(at->plugins[index], 0, NULL);
	const char *type = arena_printf(a, "%s", text_at(input, "type"));

	json_object_set_new(input, "prevResult", json_loads(at->result, 0, NULL));
	struct sys_call call = {
		.argv = SYS_ARGV(text_set(type) ? sys_program(a, type, folders) : NULL),
		.env = SYS_ARGV(arena_printf(a, "CNI_COMMAND=%s", verb),
				arena_printf(a, "CNI_CONTAINERID=%s", r->name),
				arena_printf(a, "CNI_IFNAME=%s", at->interface),
				arena_printf(a, "CNI_PATH=%s", folders),
				pid_alive(init)
					? arena_printf(a, "CNI_NETNS=/proc/%d/ns/net", init->pid)
					: "CNI_NETNS="),
		.input = dump(a, input),
		.pass_stderr = true,
	};

	json_decref(input);
	if (call.argv[0] == NULL) {
		pk_err_set(err, PK_ENOENT,
			   "the CNI plugin '%s' is not in %s: install containernetworking-plugins, "
			   "or set --network_cni_plugins_dir",
			   type, folders);
		return NULL;
	}
	if (sys_run(a, &call, err) == 0)
		return call.output;
	const Ct__CniResult *failure = parse_result(a, call.output, &PK_ERR_INIT);

	if (failure != NULL && failure->msg != NULL)
		pk_err_set(err, PK_EIO, "CNI plugin %s: %s", type, failure->msg);
	return NULL;
}

const Ct__CniResult *cni_add(const struct record *r, Ct__Attachment *at, struct pk_err *err)
{
	for (size_t i = 0; i < at->n_plugins; i++) {
		const char *result = call_plugin(r, at, i, "ADD", err);

		if (result == NULL)
			return NULL;
		at->result = result;
	}
	return parse_result(r->a, at->result, err);
}

void cni_delete(const struct record *r, const Ct__Attachment *at)
{
	for (size_t i = at->n_plugins; i-- > 0;)
		pk_ignore(call_plugin(r, at, i, "DEL", &PK_ERR_INIT),
			  "the others still release theirs");
}
