/* A Compose service's resources, instances, placement and health check. */
#include "cli/compose/service.h"

#include <math.h>

#include "mesosproto/resources/well_known.h"

/* A JVM takes a quarter of its limit as heap, and PostgreSQL 128 MiB of buffers. */
#define DEFAULT_MIB   512
#define LEAST_MIB     32
#define RESERVED_CPUS 0.1
/* A job has no limits beside what it reserves. */
#define JOB_CPUS      0.5

/* Docker's defaults */
#define STOP_S        10
#define CHECK_S       30
#define CHECK_RETRIES 3

#define PORT_CHECK_S 10

/* Returns the positive number at one of the two paths, or NULL. */
static json_t *either(const struct compose_service *s, const char *path, const char *older)
{
	return value_real(s->keys, path) > 0    ? value_at(s->keys, path)
	       : value_real(s->keys, older) > 0 ? value_at(s->keys, older)
						: NULL;
}

static json_int_t seconds_at(const json_t *v, const char *path, json_int_t absent)
{
	return value_int(v, path) > 0 ? (value_int(v, path) + 999) / 1000 : absent;
}

/* A limit above the reservation can need a grant, so the two differ only if the file gives both. */
static void add_memory(struct compose_service *s, json_t *limits)
{
	json_int_t limit = service_mebibytes(
		either(s, "deploy.resources.limits.memory", "mem_limit"));
	json_int_t reserved = service_mebibytes(
		either(s, "deploy.resources.reservations.memory", "mem_reservation"));

	if (limit == 0)
		limit = reserved = reserved > DEFAULT_MIB ? reserved : DEFAULT_MIB;
	if (limit < LEAST_MIB) {
		SERVICE_NOTE(s, s->keys, "mem_limit",
			     "the memory limit is raised to %d MiB, which is the least; a number "
			     "without a unit counts bytes",
			     LEAST_MIB);
		limit = LEAST_MIB;
	}
	json_object_set_new(s->app, "mem",
			    json_integer(s->is_job || reserved == 0 ? limit : reserved));
	json_object_set_new(limits, "mem", json_integer(limit));
}

static void add_custom_resource(struct compose_service *s, const char *name)
{
	json_t *amount = json_object_get(value_at(s->keys, "x-paddock"), name);

	if (json_number_value(amount) != 0)
		json_object_set(value_ensure(s->app, "customResources", json_object()), name,
				amount);
}

static void add_resources(struct compose_service *s)
{
	json_t *limit = either(s, "deploy.resources.limits.cpus", "cpus");
	json_t *limits = value_ensure(s->app, "resourceLimits", json_object());
	double cpus = value_real(s->keys, "deploy.resources.reservations.cpus");

	if (cpus <= 0)
		cpus = s->is_job ? JOB_CPUS : RESERVED_CPUS;
	if (limit != NULL && (s->is_job || json_number_value(limit) < cpus))
		cpus = json_number_value(limit);
	json_object_set_new(
		s->app, "cpus",
		json_real(fmax(cpus, value_real(s->keys, "x-paddock." RESOURCE_PINNED_CPUS))));
	add_custom_resource(s, RESOURCE_PINNED_CPUS);
	add_custom_resource(s, RESOURCE_BANDWIDTH);
	json_object_set_new(limits, "cpus",
			    limit != NULL ? json_incref(limit) : json_string("unlimited"));
	add_memory(s, limits);
	json_object_set(s->app, "gpus", value_at(s->keys, "x-paddock.gpus"));
	service_add_parameter(s, "pids-limit",
			      keys_text(value_at(s->keys, "deploy.resources.limits.pids")));
}

/* Takes Swarm's "node.labels.disk == ssd" and "node.hostname != m1". */
static void add_constraint(struct compose_service *s, const char *text)
{
	pk_strs_auto_t words = pk_strs_split(text, " =!");
	const char *name = words.count == 2 ? words.items[0] : "";
	bool is_equal = strstr(text, "==") != NULL, is_host = strcmp(name, "node.hostname") == 0;

	if ((is_equal || strstr(text, "!=") != NULL) &&
	    (is_host || strstr(name, "node.labels.") == name)) {
		json_array_append_new(
			value_at(s->app, "constraints"),
			json_pack("[sso]", is_host ? "hostname" : name + strlen("node.labels."),
				  is_equal ? "IS" : "UNLIKE",
				  is_equal ? json_string(words.items[1])
					   : json_sprintf("\\Q%s\\E", words.items[1])));
		s->is_pinned &= !(is_host && is_equal);
	} else {
		SERVICE_PROBLEM(s, value_at(s->keys, "deploy.placement"), "constraints",
				"compare node.hostname or node.labels.ATTRIBUTE with == or !=, in "
				"place of %s",
				text);
	}
}

static void add_instances(struct compose_service *s)
{
	const char *order = value_text(s->keys, "deploy.update_config.order");
	json_t *autoscale = json_copy(value_at(s->keys, "x-paddock.autoscale"));
	json_t *most = keys_text(value_at(s->keys, "deploy.placement.max_replicas_per_node"));

	json_object_set(s->app, "instances", value_at(s->keys, "scale"));
	json_object_set(s->app, "instances", value_at(s->keys, "deploy.replicas"));
	json_object_del(autoscale, KEYS_PLACES);
	json_object_set_new(s->app, "autoscale", autoscale);
	if (most != NULL)
		json_array_append_new(value_at(s->app, "constraints"),
				      json_pack("[sso]", "hostname", "MAX_PER", most));
	if (value_is(s->keys, "deploy.mode", "global")) {
		json_object_set_new(s->app, "everyMachine", json_true());
		s->is_pinned = false;
	}
	if (order != NULL ? strcmp(order, "stop-first") == 0 : s->stops_first)
		json_object_set_new(
			s->app, "upgradeStrategy",
			json_pack("{si si}", "minimumHealthCapacity", 0, "maximumOverCapacity", 0));
}

/* Docker counts failures only after the start period, and makes its first check after one interval. */
void service_set_command_check(json_t *app, const json_t *check)
{
	json_auto_t *words = json_copy(value_at(check, "test"));
	bool is_shell = strcmp(json_string_value(json_array_get(words, 0)), "CMD-SHELL") == 0;
	json_int_t interval = seconds_at(check, "interval", CHECK_S);
	json_int_t retries = value_int(check, "retries") > 0 ? value_int(check, "retries")
							     : CHECK_RETRIES;

	json_array_remove(words, 0);
	json_t *checks = json_pack("[{ss s{sO*} sI sI sI sI si}]", "protocol", "COMMAND", "command",
				   is_shell ? "value" : "argv",
				   is_shell ? json_array_get(words, 0) : words, "intervalSeconds",
				   interval, "timeoutSeconds",
				   seconds_at(check, "timeout", CHECK_S), "gracePeriodSeconds",
				   seconds_at(check, "start_period", 0) + interval,
				   "maxConsecutiveFailures", retries, "delaySeconds", 0);
	json_object_set_new(app, "healthChecks", checks);
}

void service_set_port_check(json_t *app, int port)
{
	json_object_set_new(app, "healthChecks",
			    json_pack("[{ss si si si si}]", "protocol", "MESOS_TCP", "port", port,
				      "intervalSeconds", PORT_CHECK_S, "maxConsecutiveFailures", 0,
				      "delaySeconds", 0));
}

/* Without any check, a new instance would get requests before it listens. The check of a port kills nothing. */
static void add_check(struct compose_service *s)
{
	const json_t *check = value_at(s->keys, "healthcheck");
	const char *kind = json_string_value(json_array_get(value_at(check, "test"), 0));
	int port = value_at(s->app, "networks") != NULL ? service_main_port(s) : 0;

	if (value_flag(check, "disable") || (kind != NULL && strcmp(kind, "NONE") == 0))
		return;
	if (kind != NULL)
		service_set_command_check(s->app, check);
	else if (port != 0)
		service_set_port_check(s->app, port);
}

void service_add_scheduling(struct compose_service *s)
{
	add_resources(s);
	json_object_set_new(s->app, "taskKillGracePeriodSeconds",
			    json_integer(seconds_at(
				    s->keys, "stop_grace_period",
				    value_at(s->keys, "stop_grace_period") != NULL ? 0 : STOP_S)));
	DOC_EACH (each, value_at(s->keys, "deploy.placement.constraints"))
		add_constraint(s, json_string_value(each.at));
	if (s->is_job)
		return;
	add_instances(s);
	add_check(s);
}
