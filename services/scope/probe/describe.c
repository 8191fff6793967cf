#include "probe/describe.h"

#include <inttypes.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "base/utf8.h"

#define ENV_PREFIX   "docker_env_"
#define LABEL_PREFIX "docker_label_"
#define COMMAND_KEY  "docker_container_command"
#define DIGEST_START "sha256:"

/* ---- for all runtimes ------------------------------------------------------------------------ */

/* Returns the value of "NAME=value", and sets *name. */
static struct pk_bytes split_variable(const char *variable, struct pk_bytes *name)
{
	*name = pk_bytes(variable, strcspn(variable, "="));
	return pk_bytes_str(variable + name->len + (variable[name->len] == '='));
}

void describe_environment(struct map_node *n, const char *const *variables, size_t count,
			  struct mask *m)
{
	struct pk_buf key = PK_BUF_INIT, shown = PK_BUF_INIT;

	for (size_t i = 0; i < count; i++)
		mask_learn_variable(m, variables[i]);
	for (size_t i = 0; i < count; i++) {
		struct pk_bytes name, value = split_variable(variables[i], &name);

		pk_buf_clear(&key);
		pk_buf_clear(&shown);
		pk_buf_add_bytes(&key, name);
		mask_variable(m, name, value, &shown);
		map_node_set_row(n, ENV_PREFIX, pk_buf_str(&key), pk_buf_str(&shown));
	}
	pk_buf_release(&key);
	pk_buf_release(&shown);
}

void describe_command(struct map_node *n, const char *key, struct pk_bytes arguments,
		      const struct mask *m)
{
	struct pk_buf line = PK_BUF_INIT;

	if (arguments.len > ARGUMENTS_BYTES_MAX)
		arguments.len = ARGUMENTS_BYTES_MAX;
	mask_arguments(m, arguments, &line);
	for (size_t i = 0; i < line.len; i++)
		line.data[i] = line.data[i] != '\0' ? line.data[i] : ' ';
	/* Weave Scope keeps the last blank in the command of a process, and drops it in a container's. */
	if (line.len > 0 && n->topology == TOPOLOGY_CONTAINER)
		line.len--;
	line.len = pk_utf8_cut(pk_buf_bytes(&line), COMMAND_BYTES_MAX).len;
	map_node_set(n, key, pk_buf_str(&line));
	pk_buf_release(&line);
}

void describe_image(struct map_node *n, const char *reference)
{
	size_t end = strcspn(reference, "@"), name = end;

	if (strncmp(reference, DIGEST_START, strlen(DIGEST_START)) == 0) {
		map_node_printf(n, "docker_image_name", "%.12s", reference + strlen(DIGEST_START));
		return;
	}
	for (size_t i = end; i-- > 0 && reference[i] != '/';)
		name = reference[i] == ':' ? i : name;
	if (name > 0)
		map_node_printf(n, "docker_image_name", "%.*s", (int)name, reference);
	if (name < end)
		map_node_printf(n, "docker_image_tag", "%.*s", (int)(end - name - 1),
				reference + name + 1);
	else if (name > 0 && reference[end] == '\0')
		map_node_set(n, "docker_image_tag", "latest");
}

static void add_environment(struct map_node *n, const json_t *array, struct mask *m)
{
	const char **variables = pk_alloc((json_array_size(array) + 1) * sizeof(*variables));
	size_t count = 0, i;
	json_t *item;

	json_array_foreach (array, i, item)
		if (json_is_string(item))
			variables[count++] = json_string_value(item);
	describe_environment(n, variables, count, m);
	free(variables);
}

static void add_arguments(struct pk_buf *out, const json_t *array)
{
	json_t *item;
	size_t i;

	json_array_foreach (array, i, item)
		pk_buf_printf(out, "%s%c", json_is_string(item) ? json_string_value(item) : "", 0);
}

static void add_labels(struct map_node *n, json_t *labels, const struct mask *m)
{
	struct pk_buf shown = PK_BUF_INIT;
	const char *name;
	json_t *value;

	json_object_foreach (labels, name, value) {
		if (!json_is_string(value))
			continue;
		pk_buf_clear(&shown);
		mask_value(m, pk_bytes_str(name), pk_bytes_str(json_string_value(value)), &shown);
		map_node_set_row(n, LABEL_PREFIX, name, pk_buf_str(&shown));
	}
	pk_buf_release(&shown);
}

/* Sets a key unless the text is absent or empty. */
static void set_text(struct map_node *n, const char *key, const char *text)
{
	if (text != NULL && text[0] != '\0')
		map_node_set(n, key, text);
}

/* ---- Docker ---------------------------------------------------------------------------------- */

static void add_ports(struct map_node *n, json_t *ports)
{
	const char *inside;
	json_t *bindings, *binding;
	size_t i;

	json_object_foreach (ports, inside, bindings) {
		if (json_array_size(bindings) == 0)
			map_node_add(n, "docker_container_ports", inside);
		json_array_foreach (bindings, i, binding) {
			const char *ip = value_str(binding, "HostIp");
			char *text = pk_asprintf(strchr(ip, ':') ? "[%s]:%s->%s" : "%s:%s->%s", ip,
						 value_str(binding, "HostPort"), inside);

			map_node_add(n, "docker_container_ports", text);
			free(text);
		}
	}
}

static void add_networks(struct map_node *n, json_t *networks)
{
	static const char *const members[] = { "IPAddress", "GlobalIPv6Address" };
	const char *name;
	json_t *network;

	json_object_foreach (networks, name, network) {
		map_node_add(n, "docker_container_networks", name);
		for (size_t i = 0; i < PK_COUNT(members); i++)
			if (value_str(network, members[i])[0] != '\0')
				map_node_add(n, "docker_container_ips",
					     value_str(network, members[i]));
	}
}

static void add_docker_state(struct map_node *n, const json_t *state)
{
	const char *status = value_text_or(state, "Status", "created");
	int64_t exit_code = value_int(state, "ExitCode");
	const char *human = "docker_container_state_human";

	if (strcmp(status, "running") == 0 || strcmp(status, "paused") == 0) {
		map_node_set(n, "docker_container_state", status);
		set_text(n, "docker_container_health", value_text(state, "Health.Status"));
		map_node_set_started(n, stamp_parse(value_str(state, "StartedAt")));
		if (status[0] == 'p')
			map_node_set(n, human, "Up (Paused)");
	} else if (strcmp(status, "created") == 0) {
		map_node_set(n, "docker_container_state", status);
		map_node_set(n, human, "Created");
	} else {
		bool restarts = strcmp(status, "restarting") == 0;

		map_node_set(n, "docker_container_state", restarts ? status : "exited");
		map_node_printf(n, "docker_container_exit_code", "%" PRId64, exit_code);
		set_text(n, "docker_container_finished", value_text(state, "FinishedAt"));
		map_node_printf(n, human, "%s (%" PRId64 ")%s", restarts ? "Restarting" : "Exited",
				exit_code, value_flag(state, "OOMKilled") ? ", out of memory" : "");
	}
}

void describe_pod(struct map_node *n, const char *uid)
{
	if (uid == NULL || *uid == '\0')
		return;
	char *id = map_id(TOPOLOGY_POD, uid);

	map_node_set(n, "kubernetes_pod_uid", uid);
	map_node_add_parent(n, TOPOLOGY_POD, id);
	free(id);
}

void describe_docker_container(struct map_node *n, const json_t *inspected, struct mask *m)
{
	const char *name = value_str(inspected, "Name"), *image = value_str(inspected, "Image");
	json_t *labels = value_at(inspected, "Config.Labels");
	struct pk_buf command = PK_BUF_INIT;

	add_environment(n, value_at(inspected, "Config.Env"), m);
	add_labels(n, labels, m);
	pk_buf_printf(&command, "%s%c", value_str(inspected, "Path"), 0);
	add_arguments(&command, value_at(inspected, "Args"));
	describe_command(n, COMMAND_KEY, pk_buf_bytes(&command), m);
	pk_buf_release(&command);
	describe_image(n, value_str(inspected, "Config.Image"));
	set_text(n, "docker_image_id", strchr(image, ':') != NULL ? strchr(image, ':') + 1 : image);
	set_text(n, "docker_container_name", name + (name[0] == '/'));
	set_text(n, "docker_container_hostname", value_text(inspected, "Config.Hostname"));
	set_text(n, "docker_container_created", value_text(inspected, "Created"));
	set_text(n, "docker_container_network_mode",
		 value_text(inspected, "HostConfig.NetworkMode"));
	describe_pod(n, json_string_value(json_object_get(labels, "io.kubernetes.pod.uid")));
	map_node_printf(n, "docker_container_restart_count", "%" PRId64,
			value_int(inspected, "RestartCount"));
	add_docker_state(n, value_at(inspected, "State"));
	add_networks(n, value_at(inspected, "NetworkSettings.Networks"));
	add_ports(n, value_at(inspected, "NetworkSettings.Ports"));
}

/* ---- containerd ------------------------------------------------------------------------------ */

static const char *annotation(const json_t *config, const char *name)
{
	return json_string_value(json_object_get(value_at(config, "annotations"), name));
}

void describe_oci_container(struct map_node *n, const json_t *config, const char *name,
			    struct mask *m)
{
	/* The annotations of containerd's CRI become the labels that the kubelet gives to Docker's containers. */
	static const char *const labels[][2] = {
		{ "io.kubernetes.cri.sandbox-name", LABEL_PREFIX "io.kubernetes.pod.name" },
		{ "io.kubernetes.cri.sandbox-namespace",
		  LABEL_PREFIX "io.kubernetes.pod.namespace" },
		{ "io.kubernetes.cri.container-name", LABEL_PREFIX "io.kubernetes.container.name" },
	};
	const char *type = annotation(config, "io.kubernetes.cri.container-type");
	const char *image = annotation(config, "io.kubernetes.cri.image-name");
	struct pk_buf command = PK_BUF_INIT;

	add_environment(n, value_at(config, "process.env"), m);
	add_arguments(&command, value_at(config, "process.args"));
	if (command.len > 0)
		describe_command(n, COMMAND_KEY, pk_buf_bytes(&command), m);
	pk_buf_release(&command);
	for (size_t i = 0; i < PK_COUNT(labels); i++)
		set_text(n, labels[i][1], annotation(config, labels[i][0]));
	set_text(n, "docker_container_name", name);
	set_text(n, "docker_container_name", annotation(config, labels[2][0]));
	set_text(n, "docker_container_hostname", annotation(config, labels[0][0]));
	set_text(n, "docker_container_hostname", value_text(config, "hostname"));
	if (image != NULL)
		describe_image(n, image);
	if (type != NULL && strcmp(type, "sandbox") == 0) {
		map_node_set(n, "docker_container_name", "POD");
		map_node_set(n, LABEL_PREFIX "io.kubernetes.container.name", "POD");
		map_node_set(n, LABEL_PREFIX "io.kubernetes.docker.type", "podsandbox");
	}
}

/* ---- definitions ----------------------------------------------------------------------------- */

static json_t *masked_variables(const json_t *array, const struct mask *m)
{
	struct pk_buf shown = PK_BUF_INIT;
	json_t *copy = json_array(), *item;
	size_t i;

	json_array_foreach (array, i, item) {
		struct pk_bytes name, value = split_variable(json_string_value(item), &name);

		pk_buf_clear(&shown);
		pk_buf_add_bytes(&shown, name);
		pk_buf_add_str(&shown, "=");
		mask_variable(m, name, value, &shown);
		json_array_append_new(copy, value_string(pk_buf_str(&shown)));
	}
	pk_buf_release(&shown);
	return copy;
}

static json_t *masked_arguments(const json_t *array, const struct mask *m)
{
	struct pk_buf plain = PK_BUF_INIT, shown = PK_BUF_INIT;
	json_t *copy = json_array();

	add_arguments(&plain, array);
	mask_arguments(m, pk_buf_bytes(&plain), &shown);
	for (size_t at = 0; at < shown.len; at += strlen((char *)shown.data + at) + 1)
		json_array_append_new(copy, value_string((char *)shown.data + at));
	pk_buf_release(&plain);
	pk_buf_release(&shown);
	return copy;
}

static bool holds_only_texts(const json_t *array)
{
	json_t *item;
	size_t i;

	json_array_foreach (array, i, item)
		if (!json_is_string(item))
			return false;
	return json_is_array(array);
}

static json_t *masked(const char *name, json_t *v, const struct mask *m)
{
	json_t *copy, *item;
	const char *key;
	size_t i;

	if (holds_only_texts(v)) {
		bool is_environment = strcmp(name, "Env") == 0 || strcmp(name, "env") == 0;

		return is_environment ? masked_variables(v, m) : masked_arguments(v, m);
	}
	if (json_is_array(v)) {
		copy = json_array();
		json_array_foreach (v, i, item)
			json_array_append_new(copy, masked(name, item, m));
	} else if (json_is_object(v)) {
		copy = json_object();
		json_object_foreach (v, key, item)
			json_object_set_new(copy, key, masked(key, item, m));
	} else if (json_is_string(v)) {
		struct pk_buf shown = PK_BUF_INIT;

		mask_value(m, pk_bytes_str(name), pk_bytes_str(json_string_value(v)), &shown);
		copy = value_string(pk_buf_str(&shown));
		pk_buf_release(&shown);
	} else {
		copy = json_incref(v);
	}
	return copy;
}

json_t *describe_definition(const json_t *definition, const struct mask *m)
{
	return masked("", (json_t *)definition, m);
}
