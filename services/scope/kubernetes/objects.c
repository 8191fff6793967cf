#include "kubernetes/objects.h"

#include "base/mem.h"
#include "kubernetes/describe.h"

#define OWNERS_MAX       4 /* in a chain, which may even be a circle */
#define CONTAINER_SOURCE "kubernetes containers"

/* All tables are JSON objects, and a set has `true` as its values. */
struct kube_objects {
	struct graph *graph;
	struct history *history;
	json_t *summaries[KUBE_KINDS]; /* by uid */
	json_t *listed
		[KUBE_KINDS]; /* the set of uids that the running list has had; NULL: none runs */
	json_t *pods_in;      /* by namespace, a set of uids */
	json_t *services_by_label; /* by "NAMESPACE KEY=VALUE", the first pair of the selector: a set of uids */
	json_t *stale;             /* the set of uids whose nodes must be renewed */
	json_t *stale_namespaces; /* the set of namespaces in which this holds for all pods */
};

struct kube_objects *kube_objects_new(struct graph *g, struct history *history)
{
	struct kube_objects *o = pk_alloc(sizeof(*o));

	*o = (struct kube_objects){ .graph = g,
				    .history = history,
				    .pods_in = json_object(),
				    .services_by_label = json_object(),
				    .stale = json_object(),
				    .stale_namespaces = json_object() };
	for (size_t k = 0; k < KUBE_KINDS; k++)
		o->summaries[k] = json_object();
	kube_add_templates(g);
	return o;
}

void kube_objects_free(struct kube_objects *o)
{
	if (o == NULL)
		return;
	for (size_t k = 0; k < KUBE_KINDS; k++) {
		json_decref(o->summaries[k]);
		json_decref(o->listed[k]);
	}
	json_decref(o->pods_in);
	json_decref(o->services_by_label);
	json_decref(o->stale);
	json_decref(o->stale_namespaces);
	free(o);
}

/* ---- finding --------------------------------------------------------------------------------- */

static const json_t *find(const struct kube_objects *o, struct pk_bytes uid)
{
	const json_t *summary = NULL;

	for (size_t k = KUBE_KINDS; summary == NULL && uid.len > 0 && k > 0; k--)
		summary = json_object_getn(o->summaries[k - 1], (const char *)uid.data, uid.len);
	return summary;
}

size_t kube_objects_count(const struct kube_objects *o, enum kube_kind kind)
{
	return json_object_size(o->summaries[kind]);
}

const json_t *kube_objects_of_node(const struct kube_objects *o, const char *node_id)
{
	return node_id != NULL ? find(o, map_id_name(node_id)) : NULL;
}

const json_t *kube_objects_owner(const struct kube_objects *o, const json_t *summary)
{
	return find(o, pk_bytes_str(value_str(summary, "owner")));
}

const json_t *kube_objects_scalable(const struct kube_objects *o, const json_t *summary)
{
	for (int i = 0; summary != NULL && i < OWNERS_MAX;
	     i++, summary = kube_objects_owner(o, summary))
		if (kube_summary_kind(summary) == KUBE_DEPLOYMENT ||
		    kube_summary_kind(summary) == KUBE_STATEFUL_SET)
			return summary;
	return NULL;
}

/* ---- changes --------------------------------------------------------------------------------- */

static char *label_key(const json_t *summary, const char *name, const json_t *value)
{
	return pk_asprintf("%s %s=%s", value_str(summary, "namespace"), name,
			   json_string_value(value));
}

static bool selects(const json_t *service, const json_t *labels)
{
	const char *name;
	json_t *value;

	json_object_foreach (value_at(service, "selector"), name, value)
		if (!json_equal(value, json_object_get(labels, name)))
			return false;
	return true;
}

/* Returns an owned list of the services in the object's namespace that select pods with these labels. */
static json_t *services_of(const struct kube_objects *o, const json_t *summary, json_t *labels)
{
	json_t *services = json_array(), *value, *unused;
	const char *name, *uid;

	json_object_foreach (labels, name, value) {
		char *key = label_key(summary, name, value);

		json_object_foreach (json_object_get(o->services_by_label, key), uid, unused)
			if (selects(json_object_get(o->summaries[KUBE_SERVICE], uid), labels))
				json_array_append(services,
						  json_object_get(o->summaries[KUBE_SERVICE], uid));
		free(key);
	}
	return services;
}

/* The version of a deployment is the revision that kubectl rollout history shows. */
static void tell_version(struct kube_objects *o, const json_t *before, const json_t *after)
{
	json_auto_t *services = services_of(o, after, value_at(after, "pod_labels"));
	const json_t *service;
	size_t i;

	if (value_text(before, "revision") == NULL ||
	    value_is(before, "revision", value_str(after, "revision")))
		return;
	json_array_foreach (services, i, service) {
		char *id = map_id(TOPOLOGY_SERVICE, value_str(service, "uid"));

		history_add_change(
			o->history,
			&(struct change){ .time_ms = graph_now_ms(o->graph),
					  .kind = "version",
					  .party = { id, value_str(service, "name"), "services" },
					  .from = value_str(before, "revision"),
					  .to = value_str(after, "revision") });
		free(id);
	}
}

static void index_under(json_t *index, const char *key, const char *uid, bool is_there)
{
	json_t *set = value_ensure(index, key, json_object());

	if (is_there)
		value_set_add(set, uid);
	else
		json_object_del(set, uid);
	if (json_object_size(set) == 0)
		json_object_del(index, key);
}

static void index_summary(struct kube_objects *o, const json_t *summary, bool is_there)
{
	void *pair = json_object_iter(value_at(summary, "selector"));

	if (kube_summary_kind(summary) == KUBE_POD)
		index_under(o->pods_in, value_str(summary, "namespace"), value_str(summary, "uid"),
			    is_there);
	if (pair == NULL)
		return;
	char *key = label_key(summary, json_object_iter_key(pair), json_object_iter_value(pair));
	index_under(o->services_by_label, key, value_str(summary, "uid"), is_there);
	free(key);
}

static bool differ_in(const json_t *a, const json_t *b, const char *member)
{
	return value_at(a, member) != value_at(b, member) &&
	       !json_equal(value_at(a, member), value_at(b, member));
}

static bool has_container(const json_t *pod, const char *id)
{
	const json_t *container;
	size_t i;

	json_array_foreach (value_at(pod, "containers"), i, container)
		if (value_is(container, "id", id))
			return true;
	return false;
}

static void remove_nodes(struct kube_objects *o, const json_t *before, const json_t *after)
{
	const struct kube_kind_info *kind = &kube_kinds[kube_summary_kind(before)];
	const json_t *container;
	size_t i;

	json_array_foreach (value_at(before, "containers"), i, container) {
		char *id = map_id(TOPOLOGY_CONTAINER, value_str(container, "id"));

		if (!has_container(after, value_str(container, "id")))
			graph_remove(o->graph, CONTAINER_SOURCE, id);
		free(id);
	}
	if (after != NULL || kind->topology == TOPOLOGY_NONE)
		return;
	char *id = map_id(kind->topology, value_str(before, "uid"));
	graph_remove(o->graph, kind->source, id);
	free(id);
}

/* Takes `after`, which is NULL for a removal. */
static void replace(struct kube_objects *o, enum kube_kind kind, const char *uid, json_t *after)
{
	json_auto_t *before = json_incref(json_object_get(o->summaries[kind], uid));
	const json_t *either = after != NULL ? after : before;

	if (either == NULL || json_equal(before, after)) {
		json_decref(after);
		return;
	}
	if (kind != KUBE_POD &&
	    (before == NULL || after == NULL || differ_in(before, after, "selector") ||
	     differ_in(before, after, "owner")))
		value_set_add(o->stale_namespaces, value_str(either, "namespace"));
	if (before != NULL) {
		index_summary(o, before, false);
		remove_nodes(o, before, after);
	}
	if (after == NULL) {
		json_object_del(o->summaries[kind], value_str(before, "uid"));
		return;
	}
	index_summary(o, after, true);
	tell_version(o, before, after);
	value_set_add(o->stale, uid);
	json_object_set_new(o->summaries[kind], uid, after);
}

bool kube_objects_put(struct kube_objects *o, enum kube_kind kind, const json_t *object)
{
	const char *uid = value_str(object, "metadata.uid");

	if (*uid == '\0' || strlen(uid) > MAP_ID_BYTES_MAX / 2)
		return true;
	if (kube_objects_count(o, kind) >= KUBE_OBJECTS_MAX &&
	    json_object_get(o->summaries[kind], uid) == NULL)
		return false;
	if (o->listed[kind] != NULL)
		value_set_add(o->listed[kind], uid);
	replace(o, kind, uid, kube_summary(kind, object));
	return true;
}

void kube_objects_remove(struct kube_objects *o, enum kube_kind kind, const json_t *object)
{
	replace(o, kind, value_str(object, "metadata.uid"), NULL);
}

void kube_objects_begin_list(struct kube_objects *o, enum kube_kind kind)
{
	json_decref(o->listed[kind]);
	o->listed[kind] = json_object();
}

void kube_objects_end_list(struct kube_objects *o, enum kube_kind kind)
{
	const char *uid;
	json_t *summary;
	void *next;

	json_object_foreach_safe (o->summaries[kind], next, uid, summary)
		if (json_object_get(o->listed[kind], uid) == NULL)
			replace(o, kind, value_str(summary, "uid"), NULL);
	json_decref(o->listed[kind]);
	o->listed[kind] = NULL;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void add_parent(struct map_node *n, enum topology topology, const char *name)
{
	if (topology == TOPOLOGY_NONE || *name == '\0')
		return;
	char *id = map_id(topology, name);
	map_node_add_parent(n, topology, id);
	free(id);
}

static void annotate_containers(struct kube_objects *o, const json_t *pod)
{
	const json_t *container;
	struct map_node n;
	size_t i;

	json_array_foreach (value_at(pod, "containers"), i, container) {
		if (*value_str(container, "id") == '\0')
			continue;
		char *id = map_id(TOPOLOGY_CONTAINER, value_str(container, "id"));
		map_node_init(&n, TOPOLOGY_CONTAINER, id);
		n.annotates = true;
		add_parent(&n, TOPOLOGY_POD, value_str(pod, "uid"));
		kube_describe_container(pod, container, &n);
		graph_put(o->graph, CONTAINER_SOURCE, &n);
		map_node_release(&n);
		free(id);
	}
}

static void renew(struct kube_objects *o, const json_t *summary)
{
	const struct kube_kind_info *kind = &kube_kinds[kube_summary_kind(summary)];
	const json_t *owner = summary;
	struct map_node n;

	if (kind->topology == TOPOLOGY_NONE)
		return;
	char *id = map_id(kind->topology, value_str(summary, "uid"));
	map_node_init(&n, kind->topology, id);
	kube_describe(summary, &n);
	for (int i = 0; i < OWNERS_MAX && (owner = kube_objects_owner(o, owner)) != NULL; i++)
		if (kube_summary_kind(owner) != kube_summary_kind(summary))
			add_parent(&n, kube_kinds[kube_summary_kind(owner)].topology,
				   value_str(owner, "uid"));
	if (kind->topology == TOPOLOGY_POD) {
		add_parent(&n, TOPOLOGY_HOST, value_str(summary, "host"));
		json_auto_t *services = services_of(o, summary, value_at(summary, "labels"));
		for (size_t i = 0; i < json_array_size(services); i++)
			add_parent(&n, TOPOLOGY_SERVICE,
				   value_str(json_array_get(services, i), "uid"));
		annotate_containers(o, summary);
	}
	graph_put(o->graph, kind->source, &n);
	map_node_release(&n);
	free(id);
}

bool kube_objects_flush(struct kube_objects *o, size_t nodes_max)
{
	const char *name;
	json_t *unused;
	void *next;

	/* A namespace waits until the earlier work is done, so that many changes in it cost one pass over its pods. */
	if (json_object_size(o->stale) == 0) {
		json_object_foreach (o->stale_namespaces, name, unused)
			json_object_update(o->stale, json_object_get(o->pods_in, name));
		json_object_clear(o->stale_namespaces);
	}
	json_object_foreach_safe (o->stale, next, name, unused) {
		const json_t *summary = find(o, pk_bytes_str(name));

		if (nodes_max-- == 0)
			break;
		if (summary != NULL)
			renew(o, summary);
		json_object_del(o->stale, name);
	}
	return json_object_size(o->stale) + json_object_size(o->stale_namespaces) > 0;
}
