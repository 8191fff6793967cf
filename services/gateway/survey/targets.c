#include "survey/targets.h"

#include <strings.h>

#include "api/share.h"
#include "api/value.h"
#include "base/crc.h"
#include "base/mem.h"
#include "survey/daemon_list.h"
#include "zkproto/server_spec.h"

#define LETTERS        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS         "0123456789"
#define WORD_BYTES_MAX 1024

static json_t *address_of(const char *host, int64_t port) /* returns owned */
{
	return json_sprintf(strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host, (int)port);
}

static void set_problem(json_t *target, const char *text)
{
	json_object_set_new(target, "problem", json_string(text));
}

/* ---- daemons --------------------------------------------------------------------------------- */

static const json_t *port_named(const json_t *daemon, const char *name)
{
	const json_t *port;
	size_t i;

	json_array_foreach (value_at(daemon, "ports"), i, port)
		if (value_is(port, "name", name))
			return port;
	return NULL;
}

/* Returns the daemon's entry, borrowed. A silent daemon keeps what was known of it. */
static json_t *note_daemon(json_t *table, const json_t *daemon, const char *kind, int64_t port,
			   int64_t now_ms)
{
	json_auto_t *instance = address_of(value_str(daemon, "host"), port);
	char *key = pk_asprintf("%s/%s", kind, json_string_value(instance));
	bool is_silent = value_is(daemon, "state", "silent");
	json_t *target = json_object_get(table, key);

	if (target == NULL || !is_silent) {
		target = json_pack("{s{ss sO ss} ss sI ss}", "labels", "daemon", kind, "instance",
				   instance, "node", value_str(daemon, "node"), "host",
				   value_str(daemon, "host"), "port", (json_int_t)port, "path",
				   "/metrics");
		json_object_set_new(table, key, target);
	}
	json_object_set_new(target, "seen_ms", json_integer(now_ms));
	json_object_set_new(target, "silent", json_boolean(is_silent));
	free(key);
	return target;
}

static void note_store(json_t *target, const json_t *daemon)
{
	const json_t *port = port_named(daemon, "metrics");

	if (port == NULL && value_flag(target, "relayed")) /* it is silent, and was known before */
		return;
	json_object_set_new(target, "relayed", json_true());
	json_object_set_new(target, "port", json_integer(value_int(port, "port")));
	if (port == NULL)
		set_problem(target,
			    "This server has not named a port for metrics. It may be down; or set "
			    "metricsProvider.className, and list envi in 4lw.commands.whitelist.");
	else if (value_text(port, "host") != NULL &&
		 !server_host_is_loopback(value_str(daemon, "host")))
		set_problem(target, "This server has its metrics only on a loopback address. Set "
				    "metricsProvider.httpHost.");
	else
		json_object_del(target, "problem");
}

static void set_leader(json_t *target, bool leads)
{
	json_object_set_new(value_at(target, "labels"), "leader",
			    json_string(leads ? "true" : "false"));
}

/* Every scheduler answers /metrics/prometheus with the leader's figures, which would count twice. */
static void use_local_path(json_t *target)
{
	json_object_set_new(target, "path", json_string("/metrics/local"));
}

static void note(json_t *table, const json_t *daemon, int64_t now_ms)
{
	const char *kind = value_str(daemon, "kind");
	const json_t *jobs = port_named(daemon, "jobs");
	json_t *target = note_daemon(table, daemon, kind, daemon_list_main_port(daemon), now_ms);

	json_object_set_new(target, "place",
			    json_sprintf("%s %s %u", kind, value_str(target, "labels.node"),
					 daemon_list_main_port(daemon)));
	if (strcmp(kind, "store") == 0)
		note_store(target, daemon);
	else if (strcmp(kind, "node") == 0)
		json_object_set_new(target, "relayed", json_true());
	else if (strcmp(kind, "master") == 0)
		set_leader(target, value_is(daemon, "role", "leader"));
	else if (strcmp(kind, "scheduler") == 0)
		use_local_path(target);
	if (jobs != NULL)
		use_local_path(note_daemon(table, daemon, "jobs", value_int(jobs, "port"), now_ms));
}

/* A daemon may come back under another name of its machine, and must not be scraped twice. */
static void forget_missing(json_t *table, bool is_complete, int64_t now_ms)
{
	json_auto_t *places = json_object();
	const char *key;
	json_t *target;
	void *next;

	json_object_foreach (table, key, target)
		if (value_int(target, "seen_ms") == now_ms && !value_flag(target, "silent") &&
		    value_text(target, "place") != NULL)
			value_set_add(places, value_text(target, "place"));
	json_object_foreach_safe (table, next, key, target) {
		int64_t absent_ms = now_ms - value_int(target, "seen_ms");

		if (absent_ms == 0)
			continue;
		json_object_set_new(target, "silent", json_true());
		if (is_complete && value_is(target, "labels.daemon", "master"))
			set_leader(target, false);
		if (json_object_get(places, value_str(target, "place")) != NULL ||
		    (is_complete && absent_ms > TARGETS_LINGER_MS) ||
		    json_object_size(table) > DAEMON_LIST_DAEMONS_MAX)
			json_object_del(table, key);
	}
}

void targets_remember(json_t *daemons, const json_t *daemon_list, int64_t now_ms)
{
	bool is_complete = false;
	const json_t *daemon;
	size_t i;

	json_array_foreach (value_at(daemon_list, "daemons"), i, daemon) {
		if (daemon_list_main_port(daemon) != 0)
			note(daemons, daemon, now_ms);
		is_complete |= value_is(daemon, "kind", "master") &&
			       value_is(daemon, "role", "leader") &&
			       value_is(daemon, "state", "ok");
	}
	forget_missing(daemons, is_complete, now_ms);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static bool consists_of(const char *text, const char *characters)
{
	size_t len = strspn(text, characters);

	return len > 0 && len <= WORD_BYTES_MAX && text[len] == '\0';
}

/* Sets the path and scheme that the labels of an app or pod ask for. */
static void apply_labels(json_t *target, const json_t *labels)
{
	const char *path = value_text_or(labels, "PROMETHEUS_PATH", "/metrics");
	const char *scheme = value_text_or(labels, "PROMETHEUS_SCHEME", "http");

	if (consists_of(path, LETTERS DIGITS "-._~/") && strstr(path, "/.") == NULL &&
	    strstr(path, "//") == NULL && path[0] != '.')
		json_object_set_new(target, "path",
				    json_sprintf("%s%s", path[0] == '/' ? "" : "/", path));
	else
		set_problem(target, "The label PROMETHEUS_PATH must be a plain path such as "
				    "/metrics, without a query.");
	if (strcasecmp(scheme, "https") == 0)
		json_object_set_new(target, "https", json_true());
	else if (strcasecmp(scheme, "http") != 0)
		set_problem(target, "The label PROMETHEUS_SCHEME must be http or https.");
}

struct task_target {
	const json_t *definition; /* of the app or pod */
	const char *id, *host;
	int64_t port; /* 0: the label names no host port */
};

struct task_table {
	json_t *targets, *tally;
	size_t share; /* of each team */
};

static void add_task(const struct task_table *table, const struct task_target *t)
{
	bool has_port = t->port > 0 && t->port <= UINT16_MAX;

	bool is_surplus = share_count(table->tally, value_str(t->definition, "id"), 1) >
				  table->share ||
			  (table->share == 1 &&
			   json_object_size(table->targets) >= TARGETS_TASKS_MAX);

	if (!consists_of(t->id, LETTERS DIGITS "-._") ||
	    !consists_of(t->host, LETTERS DIGITS "-._:"))
		return;
	json_t *target = json_pack("{s{ss so ss ss ss} ss sI ss sb}", "labels", "daemon", "task",
				   "instance", address_of(t->host, has_port ? t->port : 0), "node",
				   t->host, "app", value_str(t->definition, "id"), "task", t->id,
				   "host", t->host, "port", (json_int_t)t->port, "path", "/metrics",
				   "relayed", true);
	/* A task's id begins with its app's, so the surplus tasks of one app replace each other. */
	const char *dot = is_surplus ? strstr(t->id, ".instance-") : NULL;
	char *key = dot != NULL ? pk_asprintf("task/%.*s", (int)(dot - t->id), t->id)
				: pk_asprintf("task/%s", is_surplus ? "surplus" : t->id);

	apply_labels(target, value_at(t->definition, "labels"));
	if (!has_port)
		set_problem(target, "The label " TARGETS_LABEL " must name a port that has a host "
				    "port: by its name, or in an app by its index from 0.");
	if (is_surplus)
		set_problem(target, "This task and others of its app are not scraped, because too "
				    "many tasks have the label " TARGETS_LABEL ".");
	json_object_set_new(table->targets, key, target);
	free(key);
}

/* Returns where the labelled port stands in a task's `ports`, which has only host ports; or SIZE_MAX. */
static size_t host_port_index(const json_t *app, const char *label)
{
	const json_t *mappings = value_at(app, "container.portMappings"), *port;
	bool is_mapped = json_array_size(mappings) > 0;
	size_t wanted = consists_of(label, DIGITS) ? strtoul(label, NULL, 10) : SIZE_MAX;
	size_t i, index = 0;

	json_array_foreach (is_mapped ? mappings : value_at(app, "portDefinitions"), i, port) {
		bool has_host_port = !is_mapped || value_at(port, "hostPort") != NULL;

		if (i == wanted || value_is(port, "name", label))
			return has_host_port ? index : SIZE_MAX;
		index += has_host_port;
	}
	return SIZE_MAX;
}

static void add_app(const struct task_table *table, const json_t *app, const char *label)
{
	size_t i, index = host_port_index(app, label);
	const json_t *task;

	json_array_foreach (value_at(app, "tasks"), i, task) {
		const json_t *port = json_array_get(value_at(task, "ports"), index);

		if (value_is(task, "state", "TASK_RUNNING"))
			add_task(table, &(struct task_target){ app, value_str(task, "id"),
							       value_str(task, "host"),
							       json_integer_value(port) });
	}
}

/* `id` and `tasks` are the paths of those members in each of the apps or pods. */
static size_t share_of_teams(const json_t *list, const char *id, const char *tasks)
{
	json_auto_t *tally = json_object();
	const json_t *each;
	size_t i;

	json_array_foreach (list, i, each)
		share_count(tally, value_str(each, id), value_count(each, tasks));
	return share_level(tally, TARGETS_TASKS_MAX);
}

json_t *targets_of_apps(const json_t *answer)
{
	json_auto_t *tally = json_object();
	const struct task_table table = { json_object(), tally,
					  share_of_teams(value_at(answer, "apps"), "id", "tasks") };
	const json_t *app;
	size_t i;

	json_array_foreach (value_at(answer, "apps"), i, app)
		if (value_text(app, "labels." TARGETS_LABEL) != NULL)
			add_app(&table, app, value_text(app, "labels." TARGETS_LABEL));
	return table.targets;
}

static void add_pod_instance(const struct task_table *table, const json_t *pod,
			     const json_t *instance)
{
	const json_t *containers = value_at(instance, "containers"), *container, *endpoint;
	const json_t *chosen = json_array_get(containers, 0);
	int64_t port = 0;
	size_t i, k;

	json_array_foreach (containers, i, container) {
		json_array_foreach (value_at(container, "endpoints"), k, endpoint) {
			if (!value_is(endpoint, "name", value_str(pod, "labels." TARGETS_LABEL)))
				continue;
			chosen = container;
			port = value_int(endpoint, "allocatedHostPort");
		}
	}
	if (value_is(chosen, "status", "TASK_RUNNING"))
		add_task(table,
			 &(struct task_target){ pod, value_str(chosen, "containerId"),
						value_str(instance, "agentHostname"), port });
}

json_t *targets_of_pods(const json_t *answer)
{
	json_auto_t *tally = json_object();
	const struct task_table table = { json_object(), tally,
					  share_of_teams(answer, "spec.id", "instances") };
	const json_t *status, *instance;
	size_t i, k;

	json_array_foreach (answer, i, status) {
		if (value_text(status, "spec.labels." TARGETS_LABEL) == NULL)
			continue;
		json_array_foreach (value_at(status, "instances"), k, instance)
			add_pod_instance(&table, value_at(status, "spec"), instance);
	}
	return table.targets;
}

/* ---- the answer ------------------------------------------------------------------------------ */

static json_t *answering_gateways(json_t *daemons) /* returns owned */
{
	json_t *gateways = json_array(), *target;
	const char *key;

	json_object_foreach (daemons, key, target)
		if (value_is(target, "labels.daemon", "gateway") && !value_flag(target, "silent"))
			json_array_append(gateways, target);
	return gateways;
}

/*
 * Returns the gateway that relays a target, or NULL for the one that was asked. The gateway on the
 * target's own machine comes first: when a control machine fails, no other store server seems down.
 */
static const json_t *relay_of(const json_t *gateways, const char *key, const json_t *target)
{
	const json_t *gateway;
	size_t i;

	if (json_array_size(gateways) < 2)
		return NULL;
	json_array_foreach (gateways, i, gateway)
		if (value_is(gateway, "host", value_str(target, "host")))
			return gateway;
	return json_array_get(gateways, pk_crc32c(0, key, strlen(key)) % json_array_size(gateways));
}

static bool speaks_https(const json_t *target, const struct targets_view *v)
{
	const char *kind = value_str(target, "labels.daemon");

	if (strcmp(kind, "master") == 0 || strcmp(kind, "agent") == 0)
		return v->mesos_https;
	return strcmp(kind, "gateway") == 0 ? v->gateways_https : v->others_https;
}

/* Returns owned: the host of each agent -> the name of its machine. */
static json_t *machine_names(json_t *daemons)
{
	json_t *names = json_object(), *target;
	const char *key;

	json_object_foreach (daemons, key, target)
		if (value_is(target, "labels.daemon", "agent"))
			json_object_set(names, value_str(target, "host"),
					value_at(target, "labels.node"));
	return names;
}

static json_t *group_of(const char *key, const json_t *target, const json_t *gateways,
			const json_t *names, const struct targets_view *v)
{
	bool relayed = value_flag(target, "relayed");
	const json_t *server = relayed ? relay_of(gateways, key, target) : target;
	bool https = server != NULL ? speaks_https(server, v) : v->own_https;
	json_t *labels = json_copy(value_at(target, "labels"));
	json_t *name = json_object_get(names, value_str(target, "host"));

	if (name != NULL && value_is(labels, "daemon", "task"))
		json_object_set(labels, "node", name);
	json_object_set_new(labels, "__scheme__", json_string(https ? "https" : "http"));
	json_object_set_new(labels, "__metrics_path__",
			    json_sprintf("%s%s%s", relayed ? TARGETS_PATH "/" : "",
					 relayed ? key : "", value_str(target, "path")));
	return json_pack("{s[o] so}", "targets",
			 value_string(server != NULL ? value_str(server, "labels.instance")
						     : v->own_address),
			 "labels", labels);
}

json_t *targets_document(json_t *const *tables, size_t count, const struct targets_view *v)
{
	json_auto_t *gateways = answering_gateways(tables[0]), *names = machine_names(tables[0]);
	json_t *groups = json_array(), *target;
	const char *key;

	for (size_t i = 0; i < count; i++)
		json_object_foreach (tables[i], key, target)
			json_array_append_new(groups, group_of(key, target, gateways, names, v));
	return groups;
}
