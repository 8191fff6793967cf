#include "mesos/apps.h"

#include <inttypes.h>
#include <stdio.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "mesos/keys.h"

/* The scheduler's time of a change is used only if it is this near to ours, since its clock may be wrong. */
#define CLOCK_TRUSTED_MS 30000

void apps_init(struct apps *a)
{
	*a = (struct apps){ .nodes = report_new(), .entrances = json_object() };
}

void apps_release(struct apps *a)
{
	report_free(a->nodes);
	free(a->framework_id);
	json_decref(a->entrances);
	*a = (struct apps){ 0 };
}

/* ---- entrances ------------------------------------------------------------------------------- */

/* Takes key and via. */
static void add_entrance(struct apps *a, struct map_node *n, char *key, char *via)
{
	value_ensure(a->entrances, key,
		     json_pack("{so so}", "app", value_string(n->id), "via", value_string(via)));
	free(key);
	free(via);
}

static void add_port(struct apps *a, struct map_node *n, const json_t *port, int64_t service_port,
		     const struct app_list *list)
{
	const char *label;
	struct vip vip;
	json_t *value;

	if (service_port > 0)
		add_entrance(a, n, pk_asprintf(":%" PRId64, service_port),
			     pk_strdup("the balancer"));
	json_object_foreach (value_at(port, "labels"), label, value) {
		if (!vip_is_label(label) || !json_is_string(value) ||
		    !vip_parse(&vip, json_string_value(value), list->framework_name, list->vips))
			continue;
		if (vip.name[0] != '\0')
			vip.name[strlen(vip.name) - 1] = '\0'; /* its last dot */
		const char *host = vip.name[0] != '\0' ? vip.name : vip.ip;
		char *shown = pk_asprintf("%s:%u", host, vip.port);

		map_node_add(n, "marathon_entrances", shown);
		add_entrance(a, n, pk_asprintf("%s:%u", vip.ip, vip.port),
			     pk_asprintf("the VIP %s", host));
		free(shown);
	}
}

static void add_ports(struct apps *a, struct map_node *n, const json_t *app,
		      const struct app_list *list)
{
	const json_t *mappings = value_at(app, "container.portMappings");
	json_t *port;
	size_t i;

	if (mappings == NULL)
		mappings = value_at(app, "container.docker.portMappings");
	json_array_foreach (mappings, i, port)
		add_port(a, n, port, value_int(port, "servicePort"), list);
	json_array_foreach (value_at(app, "portDefinitions"), i, port)
		add_port(a, n, port, value_int(port, "port"), list);
}

struct entrance apps_find_entrance(const struct apps *a, const char *address, uint16_t port,
				   bool is_balancer)
{
	char key[64];

	snprintf(key, sizeof(key), "%.48s:%u", address != NULL ? address : "?", port);
	const json_t *found = json_object_get(a->entrances, key);

	if (found == NULL && is_balancer)
		found = json_object_get(a->entrances, strrchr(key, ':'));
	return (struct entrance){ value_text(found, "app"), value_text(found, "via") };
}

/* ---- changes --------------------------------------------------------------------------------- */

static const char *fact(const struct map_node *n, const char *key)
{
	const char *value = map_node_get(n, key);

	return value != NULL ? value : "";
}

/* Returns the owned tag of an image, which is "" if it has none. A digest may follow the tag. */
static char *tag_of(const char *image)
{
	const char *colon = memrchr(image, ':', strcspn(image, "@"));
	const char *tag = colon != NULL && strchr(colon, '/') == NULL ? colon + 1 : "";

	return pk_strndup(tag, strcspn(tag, "@"));
}

static int64_t time_of(const char *version, int64_t now_ms)
{
	int64_t time_ms = stamp_parse(version);

	return time_ms <= now_ms && now_ms - time_ms <= CLOCK_TRUSTED_MS ? time_ms : now_ms;
}

static struct change change_of(const struct map_node *n, const char *kind, int64_t time_ms)
{
	return (struct change){ .time_ms = time_ms,
				.kind = kind,
				.party = { n->id, fact(n, KEY_NAME), "services" },
				.deployment = map_node_get(n, KEY_DEPLOYMENT) };
}

/* People know a release by its image's tag. Without a new tag, the version is Marathon's own, which is a time. */
static void tell_version(const struct map_node *before, const struct map_node *n, int64_t now_ms,
			 struct history *h)
{
	struct change c = change_of(n, "version", time_of(fact(n, KEY_VERSION), now_ms));
	char *old_tag = tag_of(fact(before, KEY_IMAGE)), *new_tag = tag_of(fact(n, KEY_IMAGE));

	c.from = old_tag;
	c.to = new_tag;
	if (*c.from == '\0' || *c.to == '\0' || strcmp(c.from, c.to) == 0) {
		c.from = fact(before, KEY_VERSION);
		c.to = fact(n, KEY_VERSION);
	}
	history_add_change(h, &c);
	free(old_tag);
	free(new_tag);
}

static void tell_difference(const struct map_node *before, const struct map_node *n,
			    const json_t *definition, int64_t now_ms, struct history *h)
{
	struct change c = change_of(n, before == NULL ? "created" : "scale",
				    time_of(value_str(definition, "version"), now_ms));
	bool is_scaled = strcmp(fact(before, KEY_INSTANCES), fact(n, KEY_INSTANCES)) != 0;
	bool is_pod = app_is_pod(n); /* scaling changes a pod's version too */

	if (before != NULL && !(is_pod && is_scaled) &&
	    strcmp(fact(before, KEY_VERSION), fact(n, KEY_VERSION)) != 0)
		tell_version(before, n, now_ms, h);
	if (before != NULL) {
		c.from = fact(before, KEY_INSTANCES);
		c.to = fact(n, KEY_INSTANCES);
	}
	if (is_scaled)
		history_add_change(h, &c);
}

/* ---- the list -------------------------------------------------------------------------------- */

static void describe_app(struct map_node *n, const json_t *app)
{
	map_node_set(n, KEY_APP_KIND, "app");
	map_node_set(
		n, KEY_VERSION,
		value_text_or(app, "versionInfo.lastConfigChangeAt", value_str(app, "version")));
	map_node_set(n, KEY_IMAGE, value_text(app, "container.docker.image"));
	map_node_printf(n, KEY_INSTANCES, "%" PRId64, value_int(app, "instances"));
	map_node_set(n, KEY_DEPLOYMENT,
		     value_text(json_array_get(value_at(app, "deployments"), 0), "id"));
}

static void describe_pod(struct map_node *n, const json_t *pod)
{
	map_node_set(n, KEY_APP_KIND, "pod");
	map_node_set(n, KEY_VERSION, value_str(pod, "version"));
	map_node_printf(n, KEY_INSTANCES, "%" PRId64, value_int(pod, "scaling.instances"));
	map_node_printf(n, KEY_TASKS_EACH, "%zu", value_count(pod, "containers"));
}

static struct map_node *add_node(struct apps *a, const json_t *definition)
{
	const char *app_id = value_text(definition, "id"), *label;
	json_t *value;

	if (app_id == NULL || app_id[0] != '/')
		return NULL;
	char *id = map_id(TOPOLOGY_APP, app_id),
	     *framework = map_id(TOPOLOGY_FRAMEWORK, a->framework_id);
	struct map_node *n = report_node(a->nodes, TOPOLOGY_APP, id);

	map_node_set(n, KEY_NAME, app_id + 1);
	map_node_set(n, KEY_APP_ID, app_id);
	map_node_add_parent(n, TOPOLOGY_FRAMEWORK, framework);
	json_object_foreach (value_at(definition, "labels"), label, value)
		keys_set_label(n, "marathon_label_", label, json_string_value(value));
	free(id);
	free(framework);
	return n;
}

void apps_apply(struct apps *a, const struct app_list *list, struct history *h)
{
	struct apps before = *a;
	size_t app_count = json_array_size(list->apps);

	apps_init(a);
	a->framework_id = pk_strdup(list->framework_id);
	for (size_t i = 0; i < app_count + json_array_size(list->pods); i++) {
		const json_t *definition = i < app_count
						   ? json_array_get(list->apps, i)
						   : json_array_get(list->pods, i - app_count);
		struct map_node *n = add_node(a, definition);

		if (n == NULL)
			continue;
		(i < app_count ? describe_app : describe_pod)(n, definition);
		add_ports(a, n, definition, list);
		if (before.framework_id != NULL)
			tell_difference(report_find(before.nodes, n->id), n, definition,
					list->now_ms, h);
	}
	for (const struct map_node *n = NULL; (n = report_next(before.nodes, n)) != NULL;) {
		struct change removal = change_of(n, "removed", list->now_ms);

		removal.deployment = NULL;
		if (report_find(a->nodes, n->id) == NULL)
			history_add_change(h, &removal);
	}
	apps_release(&before);
}

struct map_node *apps_find_of_task(const struct apps *a, const struct map_node *task)
{
	if (a->framework_id == NULL || strcmp(fact(task, KEY_FRAMEWORK_ID), a->framework_id) != 0)
		return NULL;
	char *app_id = task_app_id(fact(task, KEY_TASK_ID)), *id = map_id(TOPOLOGY_APP, app_id);
	struct map_node *n = report_find(a->nodes, id);

	free(app_id);
	free(id);
	return n;
}
