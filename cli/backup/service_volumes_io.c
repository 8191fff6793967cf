#include "cli/backup/service_volumes_io.h"

#include "base/mem.h"
#include "cli/backup/restic_io.h"
#include "cli/local/local_io.h"

#define STOP_MINUTES 15

/* Numbered instances are listed in order, so that a restore gives each number its own data. */
static void insert_by_number(json_t *instances, json_t *numbers, json_t *volumes, int64_t number)
{
	size_t at = json_array_size(numbers);

	while (at > 0 && json_integer_value(json_array_get(numbers, at - 1)) > number)
		at--;
	json_array_insert_new(numbers, at, json_integer(number));
	json_array_insert(instances, at, volumes);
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
		if (!value_is(each.at, "owner", id))
			continue;
		json_t *volumes = value_ensure(by_instance, doc_text(each.at, "instance"),
					       json_object());

		if (json_object_size(volumes) == 0)
			insert_by_number(*instances, numbers, volumes,
					 value_int(each.at, "number"));
		json_object_set_new(volumes, doc_text(each.at, "path"),
				    json_pack("{ss ss ss ss}", "id", doc_text(each.at, "id"),
					      "name", id, "agent_id", doc_text(each.at, "agentId"),
					      "state", doc_text(each.at, "state")));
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

int service_volumes_await_rest(struct remote *r, const char *id)
{
	int64_t end_ms = net_now_ms(r->loop) + STOP_MINUTES * 60000LL;

	for (; net_now_ms(r->loop) < end_ms; local_pause(r->loop, SERVICE_POLL_MS)) {
		json_auto_t *instances = NULL;

		if (restic_check_signals(r) != 0 || service_volumes_list(r, id, &instances) != 0)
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
				   is_pod ? "pods" : "apps", doc_text(service, "id"),
				   force ? "true" : "false", doc_text(service, "version"));

	backup_service_set_instances(update, instances);
	int rc = backup_send(r, "PUT", target, update, NULL);
	free(target);
	return rc;
}
