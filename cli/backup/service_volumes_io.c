#include "cli/backup/service_volumes_io.h"

#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/tasks/task_io.h"

#define STOP_MINUTES 15

/* Instances are listed in order, so that a restore gives each one its own data. */
static void insert_by_number(json_t *instances, json_t *numbers, json_t *volumes, int64_t number)
{
	size_t at = json_array_size(numbers);

	while (at > 0 && json_integer_value(json_array_get(numbers, at - 1)) > number)
		at--;
	json_array_insert_new(numbers, at, json_integer(number));
	json_array_insert(instances, at, volumes);
}

static bool is_usable(const json_t *volume)
{
	return !value_is(volume, "state", "lost") && !value_is(volume, "state", "set aside");
}

int service_volumes_owners(struct remote *r, struct pk_strs *ids)
{
	json_auto_t *answer = NULL;
	int rc = backup_send(r, "GET", "/marathon/v2/volumes", NULL, &answer);

	DOC_EACH (each, value_at(answer, "persistent"))
		if (is_usable(each.at))
			pk_strs_add(ids, pk_bytes_str(value_str(each.at, "owner")));
	return rc == PK_ENOENT ? 0 : rc; /* an older scheduler lacks the route */
}

int service_volumes_first_lost(struct remote *r, const char *id, int64_t *slot)
{
	json_auto_t *answer = NULL;
	int rc = backup_send(r, "GET", "/marathon/v2/volumes", NULL, &answer);

	*slot = INT64_MAX;
	DOC_EACH (each, value_at(answer, "persistent"))
		if (value_is(each.at, "owner", id) && value_is(each.at, "state", "lost") &&
		    value_int(each.at, "slot") < *slot)
			*slot = value_int(each.at, "slot");
	return rc;
}

const json_t *service_volume_of(json_t *instance)
{
	return json_object_iter_value(json_object_iter(instance));
}

bool service_volume_exists(struct remote *r, const json_t *volume)
{
	json_auto_t *agent = NULL, *list = NULL;
	struct peer peer;

	return agent_by_id(r, value_str(volume, "agent_id"), &agent) == 0 &&
	       agent_address(r, agent, &peer) == 0 &&
	       remote_ask(r, &peer, &(struct request){ .target = "/paddock/volumes/persistent" },
			  &list) == 0 &&
	       doc_find(value_at(list, "volumes"), "id", value_str(volume, "id")) != NULL;
}

int service_volumes_list(struct remote *r, const char *id, json_t **instances)
{
	json_auto_t *answer = NULL, *by_instance = json_object(), *numbers = json_array();

	if (backup_send(r, "GET", "/marathon/v2/volumes", NULL, &answer) != 0)
		return r->err.code;
	if (value_at(answer, "persistent") == NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "the scheduler does not list its volumes: upgrade it");
	*instances = json_array();
	DOC_EACH (each, value_at(answer, "persistent")) {
		if (!value_is(each.at, "owner", id) || !is_usable(each.at))
			continue;
		json_t *volumes = value_ensure(by_instance, value_str(each.at, "instance"),
					       json_object());

		if (json_object_size(volumes) == 0)
			insert_by_number(*instances, numbers, volumes,
					 value_int(each.at, value_at(each.at, "slot") != NULL
								    ? "slot"
								    : "number"));
		json_object_set_new(
			volumes, value_str(each.at, "path"),
			json_pack("{ss ss ss ss ss sO*}", "id", value_str(each.at, "id"), "name",
				  id, "agent_id", value_str(each.at, "agentId"), "state",
				  value_str(each.at, "state"), "node", value_str(each.at, "host"),
				  "slot", value_at(each.at, "slot")));
	}
	return 0;
}

bool service_volumes_are_used(const json_t *instances)
{
	const char *path;
	json_t *volume;

	DOC_EACH (instance, instances) {
		json_object_foreach (instance.at, path, volume)
			if (value_is(volume, "state", "in use"))
				return true;
	}
	return false;
}

int service_volumes_await_rest(struct remote *r, const char *id, const struct pk_err *stop)
{
	int64_t end_ms = net_now_ms(r->loop) + STOP_MINUTES * 60000LL;

	for (; net_now_ms(r->loop) < end_ms; local_pause(r->loop, SERVICE_POLL_MS)) {
		json_auto_t *instances = NULL;

		if (stop->code != 0)
			return pk_err_set(&r->err, stop->code, "%s", stop->text);
		if (service_volumes_list(r, id, &instances) != 0)
			return r->err.code;
		if (!service_volumes_are_used(instances))
			return 0;
	}
	return pk_err_set(&r->err, PK_ESTATE, "its tasks did not stop within %d minutes",
			  STOP_MINUTES);
}

int service_read(struct remote *r, const char *id, json_t **service)
{
	char *of_app = pk_asprintf("/marathon/v2/apps%s", id),
	     *of_pod = pk_asprintf("/marathon/v2/pods%s", id);
	json_auto_t *answer = NULL;
	int rc = backup_send(r, "GET", of_app, NULL, &answer);

	if (rc == PK_ENOENT)
		rc = backup_send(r, "GET", of_pod, NULL, service);
	else
		*service = json_incref(value_at(answer, "app"));
	free(of_app);
	free(of_pod);
	return rc;
}

/* As a restore, the deployment meets no limit, and no deadline of a rollout takes it back. */
int service_scale(struct remote *r, const json_t *service, int64_t instances, bool force)
{
	bool is_pod = backup_service_is_pod(service);
	json_auto_t *update = is_pod ? json_deep_copy(service) : json_object();
	char *target = pk_asprintf("/marathon/v2/%s%s?restore=true&force=%s&ifVersion=%s",
				   is_pod ? "pods" : "apps", value_str(service, "id"),
				   force ? "true" : "false", value_str(service, "version"));

	backup_service_set_instances(update, instances);
	int rc = backup_send(r, "PUT", target, update, NULL);
	free(target);
	return rc;
}
