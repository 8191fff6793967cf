#include "kubernetes/describe.h"

#include <inttypes.h>

#include "report/mask.h"
#include "report/masking.h"

/* It holds the whole object as text, with the values of its environment. */
#define LAST_APPLIED      "kubectl.kubernetes.io/last-applied-configuration"
#define DEFAULT_CONTAINER "kubectl.kubernetes.io/default-container"
#define REVISION          "deployment.kubernetes.io/revision"
#define LABEL_PREFIX      "kubernetes_labels_"
#define ANNOTATION_PREFIX "kubernetes_annotations_"

/* ---- summaries ------------------------------------------------------------------------------- */

static void set_text(json_t *facts, const char *key, const char *text)
{
	if (text != NULL && *text != '\0')
		json_object_set_new(facts, key, json_string(text));
}

static void set_number(json_t *facts, const char *key, int64_t number)
{
	json_object_set_new(facts, key, json_sprintf("%" PRId64, number));
}

static void set_state(json_t *facts, const char *word, const char *mark)
{
	set_text(facts, "state", word);
	set_text(facts, "map_state", mark);
}

/* Returns the members of a map that are text, owned. */
static json_t *texts_of(json_t *map, bool is_masked)
{
	struct pk_buf shown = PK_BUF_INIT;
	json_t *texts = json_object(), *value;
	const char *name;

	json_object_foreach (map, name, value) {
		if (!json_is_string(value) || strcmp(name, LAST_APPLIED) == 0)
			continue;
		shown.len = 0;
		if (is_masked)
			mask_value(NULL, pk_bytes_str(name), pk_bytes_str(json_string_value(value)),
				   &shown);
		json_object_set_new(texts, name,
				    is_masked ? value_string(pk_buf_str(&shown))
					      : json_incref(value));
	}
	pk_buf_release(&shown);
	return texts;
}

static const char *controller_of(const json_t *object)
{
	const json_t *owner;
	size_t i;

	json_array_foreach (value_at(object, "metadata.ownerReferences"), i, owner)
		if (value_flag(owner, "controller"))
			return value_text(owner, "uid");
	return NULL;
}

struct pod_tally {
	json_t *containers;
	const char *first; /* the name of the default container */
	int64_t restarts;
	bool is_unready;
	const char *waits_for; /* the first reason that is no ordinary step of a start */
};

static void tally_containers(struct pod_tally *t, const json_t *statuses, bool are_main)
{
	const json_t *status;
	size_t i;

	json_array_foreach (statuses, i, status) {
		const char *id = strstr(value_str(status, "containerID"), "://"),
			   *reason = value_text(status, "state.waiting.reason");
		int32_t restarts = (int32_t)value_int(status, "restartCount");

		json_array_insert_new(
			t->containers,
			value_is(status, "name", t->first) ? 0 : json_array_size(t->containers),
			json_pack("{ss ss si sb}", "name", value_str(status, "name"), "id",
				  id != NULL ? id + strlen("://") : "", "restarts", restarts,
				  "runs", value_at(status, "state.running") != NULL));
		t->restarts += restarts;
		t->is_unready = t->is_unready || (are_main && !value_flag(status, "ready"));
		if (t->waits_for == NULL && reason != NULL &&
		    strcmp(reason, "ContainerCreating") != 0 &&
		    strcmp(reason, "PodInitializing") != 0)
			t->waits_for = reason;
	}
}

static void summarize_pod(const json_t *pod, json_t *summary, json_t *facts)
{
	const char *phase = value_text_or(pod, "status.phase", "Pending");
	const char *named = json_string_value(
		json_object_get(value_at(pod, "metadata.annotations"), DEFAULT_CONTAINER));
	struct pod_tally t = {
		.containers = json_array(),
		.first = named != NULL
				 ? named
				 : value_str(json_array_get(value_at(pod, "spec.containers"), 0),
					     "name")
	};

	tally_containers(&t, value_at(pod, "status.containerStatuses"), true);
	tally_containers(&t, value_at(pod, "status.initContainerStatuses"), false);
	json_object_set_new(summary, "containers", t.containers);
	set_text(summary, "host", value_text(pod, "spec.nodeName"));
	set_text(facts, "kubernetes_state", phase);
	set_text(facts, "kubernetes_ip", value_text(pod, "status.podIP"));
	set_number(facts, "kubernetes_restart_count", t.restarts);
	if (value_at(pod, "metadata.deletionTimestamp") != NULL)
		set_state(facts, "Terminating", "move");
	else if (t.waits_for != NULL || strcmp(phase, "Failed") == 0)
		set_state(facts, t.waits_for != NULL ? t.waits_for : phase, "bad");
	else if (strcmp(phase, "Running") == 0)
		set_state(facts, t.is_unready ? "Not ready" : phase, t.is_unready ? "warn" : "ok");
	else
		set_state(facts, phase, strcmp(phase, "Pending") == 0 ? "move" : "off");
}

static void summarize_service(const json_t *service, json_t *summary, json_t *facts)
{
	const json_t *port,
		*ingress = json_array_get(value_at(service, "status.loadBalancer.ingress"), 0);
	struct pk_buf ports = PK_BUF_INIT;
	size_t i;

	json_array_foreach (value_at(service, "spec.ports"), i, port)
		pk_buf_printf(&ports, "%s%" PRId64 "/%s", i > 0 ? ", " : "",
			      value_int(port, "port"), value_text_or(port, "protocol", "TCP"));
	json_object_set_new(summary, "selector",
			    texts_of(value_at(service, "spec.selector"), false));
	set_text(facts, "kubernetes_type", value_text(service, "spec.type"));
	set_text(facts, "kubernetes_ip", value_text(service, "spec.clusterIP"));
	set_text(facts, "kubernetes_public_ip",
		 value_text_or(ingress, "ip", value_text(ingress, "hostname")));
	set_text(facts, "kubernetes_ports", pk_buf_str(&ports));
	pk_buf_release(&ports);
}

static void summarize_replicas(int64_t wanted, int64_t ready, json_t *summary, json_t *facts)
{
	json_auto_t *word = json_sprintf("%" PRId64 " of %" PRId64 " ready", ready, wanted);

	json_object_set_new(summary, "replicas", json_integer(wanted));
	set_number(facts, "kubernetes_desired_replicas", wanted);
	set_state(facts, json_string_value(word),
		  wanted == 0       ? "off"
		  : ready >= wanted ? "ok"
				    : "warn");
}

static void summarize_job(const json_t *job, json_t *facts)
{
	const json_t *condition;
	size_t i;

	set_state(facts, "Running", "move");
	json_array_foreach (value_at(job, "status.conditions"), i, condition)
		if (value_is(condition, "status", "True") &&
		    (value_is(condition, "type", "Complete") ||
		     value_is(condition, "type", "Failed")))
			set_state(facts, value_str(condition, "type"),
				  value_is(condition, "type", "Failed") ? "bad" : "off");
}

static void summarize_kind(enum kube_kind kind, const json_t *object, json_t *summary,
			   json_t *facts)
{
	if (kind == KUBE_POD) {
		summarize_pod(object, summary, facts);
	} else if (kind == KUBE_SERVICE) {
		summarize_service(object, summary, facts);
	} else if (kind == KUBE_DEPLOYMENT || kind == KUBE_STATEFUL_SET) {
		summarize_replicas(value_int(object, "spec.replicas"),
				   value_int(object, "status.readyReplicas"), summary, facts);
	} else if (kind == KUBE_DAEMON_SET) {
		summarize_replicas(value_int(object, "status.desiredNumberScheduled"),
				   value_int(object, "status.numberReady"), summary, facts);
	} else if (kind == KUBE_JOB) {
		summarize_job(object, facts);
	} else if (kind == KUBE_CRON_JOB) {
		set_text(facts, "kubernetes_schedule", value_text(object, "spec.schedule"));
		set_text(facts, "kubernetes_last_scheduled",
			 value_text(object, "status.lastScheduleTime"));
		if (value_flag(object, "spec.suspend"))
			set_state(facts, "Suspended", "off");
	}
}

json_t *kube_summary(enum kube_kind kind, const json_t *object)
{
	const json_t *about = value_at(object, "metadata");
	json_t *summary = json_pack("{si ss ss ss ss*}", "kind", (int)kind, "uid",
				    value_str(about, "uid"), "name", value_str(about, "name"),
				    "namespace", value_str(about, "namespace"), "owner",
				    controller_of(object));

	if (kube_kinds[kind].topology == TOPOLOGY_NONE)
		return summary;
	json_t *facts = json_object();
	json_object_set_new(summary, "labels", texts_of(value_at(about, "labels"), false));
	json_object_set_new(summary, "annotations", texts_of(value_at(about, "annotations"), true));
	json_object_set_new(summary, "facts", facts);
	set_text(facts, "kubernetes_created", value_text(about, "creationTimestamp"));
	summarize_kind(kind, object, summary, facts);
	if (kind == KUBE_DEPLOYMENT) {
		set_text(summary, "revision",
			 json_string_value(
				 json_object_get(value_at(about, "annotations"), REVISION)));
		json_object_set_new(
			summary, "pod_labels",
			texts_of(value_at(object, "spec.template.metadata.labels"), false));
	}
	return summary;
}

enum kube_kind kube_summary_kind(const json_t *summary)
{
	return (enum kube_kind)value_int(summary, "kind");
}

void kube_redact(json_t *object)
{
	json_t *about = value_at(object, "metadata");

	json_object_del(about, "managedFields");
	if (value_at(about, "annotations") != NULL)
		json_object_set_new(about, "annotations",
				    texts_of(value_at(about, "annotations"), true));
	mask_definition(object);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void add_rows(struct map_node *n, const char *prefix, json_t *texts)
{
	const char *name;
	json_t *value;

	json_object_foreach (texts, name, value)
		map_node_set_row(n, prefix, name, json_string_value(value));
}

void kube_describe(const json_t *summary, struct map_node *n)
{
	map_node_set(n, "kubernetes_name", value_str(summary, "name"));
	map_node_set(n, "kubernetes_node_type", kube_kinds[kube_summary_kind(summary)].name);
	if (*value_str(summary, "namespace") != '\0')
		map_node_set(n, "kubernetes_namespace", value_str(summary, "namespace"));
	add_rows(n, "", value_at(summary, "facts"));
	add_rows(n, LABEL_PREFIX, value_at(summary, "labels"));
	add_rows(n, ANNOTATION_PREFIX, value_at(summary, "annotations"));
}

void kube_describe_container(const json_t *pod, const json_t *container, struct map_node *n)
{
	map_node_set(n, "kubernetes_namespace", value_str(pod, "namespace"));
	map_node_set(n, KUBE_CONTAINER_KEY, value_str(container, "name"));
	map_node_printf(n, "kubernetes_restart_count", "%" PRId64,
			value_int(container, "restarts"));
}

static void add_template(struct graph *g, enum topology topology, const char *key,
			 const char *label, const char *format, size_t rank)
{
	bool is_table = key[strlen(key) - 1] == '_';
	Wire__Template t = WIRE__TEMPLATE__INIT;

	t.kind = is_table ? WIRE__TEMPLATE__KIND__TABLE : WIRE__TEMPLATE__KIND__METADATA;
	t.topology = topology;
	t.id = key;
	t.label = label;
	t.priority = (double)rank;
	t.prefix = is_table ? key : "";
	t.format = format;
	graph_put_template(g, &t);
}

/* A key that a node lacks is not shown, so all kinds can share one list. */
void kube_add_templates(struct graph *g)
{
	static const char *const shown[][3] = {
		{ "kubernetes_node_type", "Type", "" },
		{ "kubernetes_state", "State", "" },
		{ "kubernetes_namespace", "Namespace", "" },
		{ "kubernetes_ip", "IP", "ip" },
		{ "kubernetes_public_ip", "Public IP", "" },
		{ "kubernetes_type", "Service type", "" },
		{ "kubernetes_ports", "Ports", "" },
		{ "kubernetes_desired_replicas", "Desired replicas", "number" },
		{ "kubernetes_restart_count", "Restarts", "number" },
		{ "kubernetes_schedule", "Schedule", "" },
		{ "kubernetes_last_scheduled", "Last scheduled", "datetime" },
		{ "kubernetes_created", "Created", "datetime" },
		{ LABEL_PREFIX, "Kubernetes labels", "property-list" },
		{ ANNOTATION_PREFIX, "Kubernetes annotations", "property-list" },
	};

	for (size_t k = 0; k < KUBE_KINDS; k++)
		for (size_t i = 0; kube_kinds[k].topology != TOPOLOGY_NONE && i < PK_COUNT(shown);
		     i++)
			add_template(g, kube_kinds[k].topology, shown[i][0], shown[i][1],
				     shown[i][2], i + 1);
	add_template(g, TOPOLOGY_CONTAINER, "kubernetes_namespace", "Namespace", "",
		     PK_COUNT(shown));
	add_template(g, TOPOLOGY_CONTAINER, "kubernetes_restart_count", "Restarts in its pod",
		     "number", PK_COUNT(shown) + 1);
}
