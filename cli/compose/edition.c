#include "cli/compose/edition.h"

#include <sys/param.h>

#include "cli/compose/capabilities.h"
#include "cli/compose/service.h"
#include "cli/compose/standard_devices.h"
#include "mesosproto/container_labels.h"
#include "mesosproto/overlay_labels.h"

#define HOSTNAME_BYTES_MAX 63
/* The scheduler goes back later than the command would, because the command also restores secrets and jobs. */
#define RETURN_MARGIN_S    60
#define RETURN_LEAST_S     660
#define RETURN_NEVER_S     (INT64_C(365) * 86400)

static enum edition newest_edition(const json_t *definitions, const char *group, enum edition found)
{
	DOC_EACH (each, definitions)
		if (value_is(each.at, "labels." RELEASE_LABEL, group) && found != EDITION_2)
			found = value_at(each.at, "labels." EDITION_LABEL) != NULL ? EDITION_2
										   : EDITION_1;
	return found;
}

enum edition edition_of(const json_t *before)
{
	const char *group = value_str(before, "id");

	return newest_edition(value_at(before, "release.jobs"), group,
			      newest_edition(value_at(before, "members"), group, EDITION_NONE));
}

/* ---- the container ---- */

/* Takes the value. */
static void add_parameter(const struct edition_service *s, const char *key, json_t *value)
{
	json_array_append_new(value_at(s->docker, "parameters"),
			      json_pack("{ss so}", "key", key, "value", value));
}

void edition_add_label(const struct edition_service *s, json_t *label)
{
	add_parameter(s, "label", label);
}

static void add_default(const struct edition_service *s, const char *key, const char *value)
{
	if (doc_find(value_at(s->docker, "parameters"), "key", key) == NULL)
		add_parameter(s, key, json_string(value));
}

static bool needs_engine(const json_t *keys)
{
	const char *name;
	json_t *ignored;

	json_object_foreach (value_at(keys, "sysctls"), name, ignored)
		if (strstr(name, "net.") != name)
			return true;
	return value_count(keys, "group_add") > 0 || value_flag(keys, "x-paddock.engine");
}

static bool is_writable_copy(const struct edition_service *s, const char *path)
{
	const json_t *nearest = NULL;

	DOC_EACH (mount, value_at(s->keys, "volumes")) {
		const char *target = value_str(mount.at, "target");
		size_t len = strlen(target);

		if (strncmp(path, target, len) == 0 && strcspn(path + len, "/") == 0 &&
		    len > strlen(value_str(nearest, "target")))
			nearest = mount.at;
	}
	return value_flag(s->keys, "x-paddock.writable_copies") &&
	       !value_flag(nearest, "read_only");
}

static void protect_copies(const struct edition_service *s)
{
	DOC_EACH (file, value_at(s->definition, s->is_job ? "run.files" : "files")) {
		const char *path = value_str(file.at, "path");

		if (value_flag(file.at, "directory") && !is_writable_copy(s, path))
			edition_add_label(s, json_sprintf(CONTAINER_LABEL_READ_ONLY "%s", path));
		else if (!value_flag(file.at, "directory") && is_writable_copy(s, path))
			edition_add_label(s, json_sprintf(CONTAINER_LABEL_WRITABLE "%s", path));
	}
}

static void complete_container(const struct edition_service *s)
{
	bool is_pinned = json_object_set(s->docker, "image", value_at(s->image, "pinned")) == 0;

	if (is_pinned)
		json_object_del(s->docker, "forcePullImage");
	else if (value_flag(s->docker, "forcePullImage"))
		project_note(s->project, keys_place(s->keys, "pull_policy"),
			     "the image cannot be named by its digest, so a new one under this tag "
			     "runs only after paddock app restart");
	/* With cap-add a container has no user namespace, so its data has other owners. */
	if (doc_find(value_at(s->earlier, "container.docker.parameters"), "key", "cap-add") == NULL)
		capabilities_only_drop(s->docker);
	add_default(s, "init", "false");
	if (value_is(s->image, "workingDir", ""))
		add_default(s, "workdir", "/");
	edition_add_label(s, json_string(needs_engine(s->keys) ? CONTAINER_LABEL_ENGINE
							       : CONTAINER_LABEL_NATIVE));
	edition_add_label(s, json_string(CONTAINER_LABEL_COMPOSE));
	protect_copies(s);
}

bool edition_is_replicated(const json_t *app)
{
	return value_int(app, "instances") > 1 || value_at(app, "autoscale") != NULL ||
	       value_flag(app, "everyMachine");
}

/* Programs name their data after the host. Replicas without data tell each other apart by it. */
static void name_host(const struct edition_service *s)
{
	const char *name = strrchr(value_str(s->definition, "id"), '/') + 1;
	bool is_replicated = edition_is_replicated(s->definition);
	const json_t *network = json_array_get(value_at(s->definition, "networks"), 0);

	if (!value_is(s->keys, "network_mode", "host") && strlen(name) <= HOSTNAME_BYTES_MAX &&
	    (!edition_is_replicated(s->definition) || edition_has_volumes(s->definition)))
		add_default(s, "hostname", name);
	if ((is_replicated && !edition_has_volumes(s->definition)) || network == NULL)
		return;
	/* A program can listen at these names, which it could not at the service's virtual address. */
	edition_add_label(s, json_sprintf(CONTAINER_LABEL_OWN_NAME "%s", name));
	DOC_EACH (alias, value_at(network, "aliases"))
		edition_add_label(s, json_sprintf(CONTAINER_LABEL_OWN_NAME "%s",
						  json_string_value(alias.at)));
}

/* A port that Docker publishes waits for an answer as long as the client does. The host names have the last mapping. */
static void allow_slow_answers(const struct edition_service *s)
{
	if (value_count(s->keys, "x-paddock.host") == 0)
		return;
	char *key = pk_asprintf("HAPROXY_%zu_TIMEOUT",
				value_count(s->definition, "container.portMappings") - 1);

	value_ensure(value_at(s->definition, "labels"), key, json_string("1h"));
	free(key);
}

/* ---- checks and updates ---- */

/* The time never shrinks, so that a shorter --wait changes no definition. */
static void add_rollout(const struct edition_service *s)
{
	json_int_t seconds = s->in->wait_ms > 0 ? s->in->wait_ms / 1000 + RETURN_MARGIN_S
						: RETURN_NEVER_S;
	json_int_t least = MAX(RETURN_LEAST_S, value_int(s->earlier, "rollout.returnAfterSeconds"));

	json_object_set_new(s->definition, "rollout",
			    json_pack("{sI}", "returnAfterSeconds", MAX(seconds, least)));
}

/* ---- the network ---- */

static bool has_external_network(const struct edition_service *s)
{
	const char *name;
	json_t *ignored;

	json_object_foreach (value_at(s->keys, "networks"), name, ignored)
		if (service_network_is_external(
			    json_object_get(value_at(s->release->model, "networks"), name)))
			return true;
	return false;
}

/* Returns the owned paths of the members that share a network with the service, or NULL if that excludes none. */
static json_t *neighbours_of(const struct edition_service *s)
{
	json_auto_t *paths = json_array();
	bool excludes = false;
	const char *path;
	json_t *member;

	json_object_foreach (s->release->members, path, member) {
		const json_t *keys = json_object_get(value_at(s->release->model, "services"),
						     value_str(member, "service"));

		if (service_shares_network(s->keys, keys))
			json_array_append_new(paths, json_string(path));
		else
			excludes |= value_count(keys, "networks") > 0;
	}
	return excludes && json_array_size(paths) > 0 ? json_incref(paths) : NULL;
}

/* A job has its policy in a label of its network. */
static void move_policy_to_label(const struct edition_service *s)
{
	struct pk_buf list = PK_BUF_INIT;

	DOC_EACH (source, value_at(s->definition, "networkPolicy.from")) {
		char *path = project_path(s->release->group, json_string_value(source.at));

		pk_buf_printf(&list, "%s%s", source.index > 0 ? "," : "", path);
		free(path);
	}
	if (json_object_del(s->definition, "networkPolicy") == 0)
		json_object_set_new(json_array_get(value_at(s->definition, "run.networks"), 0),
				    "labels",
				    json_pack("{ss}", OVERLAY_LABEL_ALLOW_FROM, pk_buf_str(&list)));
	pk_buf_release(&list);
}

static void complete_policy(const struct edition_service *s)
{
	json_t *allowed = value_at(s->keys, "x-paddock.allow");
	json_auto_t *neighbours = neighbours_of(s), *all = json_pack("[s]", s->release->group);
	bool is_private = value_at(s->definition, s->is_job ? "run.networks" : "networks") !=
				  NULL &&
			  !has_external_network(s);

	if (value_lists(allowed, "/")) {
		json_object_del(s->definition, "networkPolicy");
		return;
	}
	if (is_private && s->in->edition >= EDITION_2)
		json_object_set_new(
			s->definition, "networkPolicy",
			json_pack("{sO}", "from", neighbours != NULL ? neighbours : all));
	else if (is_private && neighbours != NULL &&
		 value_at(s->definition, "networkPolicy") == NULL)
		project_note(
			s->project, keys_place(s->keys, "networks"),
			"services of other networks can reach this one too, because only a project "
			"with Docker's defaults admits jobs by a network policy");
	if (allowed != NULL &&
	    json_array_extend(value_at(s->definition, "networkPolicy.from"), allowed) != 0)
		project_note(s->project, keys_place(s->keys, "x-paddock"),
			     "allow has no effect, because no network policy guards this service");
	if (s->is_job)
		move_policy_to_label(s);
}

/* ---- the release ---- */

static void complete(const struct edition_service *s, const char *name)
{
	complete_policy(s);
	if (!s->is_job)
		edition_complete_start(s, name);
	if (s->in->edition < EDITION_2 && s->in->before != NULL &&
	    (value_flag(s->keys, "x-paddock.engine") ||
	     value_flag(s->keys, "x-paddock.writable_copies")))
		project_problem(s->project, keys_place(s->keys, "x-paddock"),
				"engine and writable_copies need paddock apply --upgrade");
	if (s->in->edition < EDITION_2)
		return;
	json_object_set_new(value_at(s->definition, "labels"), EDITION_LABEL, json_string("2"));
	complete_container(s);
	edition_loosen_dependencies(s);
	if (s->is_job)
		return;
	name_host(s);
	add_rollout(s);
	allow_slow_answers(s);
}

/* `apps` has the cluster's apps of the group by their ids. */
static const json_t *earlier_app(const json_t *apps, const char *group, const json_t *definition)
{
	const json_t *own = json_object_get(apps, value_str(definition, "id"));
	const char *source = value_text(definition, "labels.PADDOCK_VOLUMES_FROM");

	if (source == NULL || edition_has_volumes(own))
		return own;
	char *id = project_path(group, source);
	const json_t *other = json_object_get(apps, id);

	free(id);
	return other != NULL ? other : own;
}

void edition_complete(struct release *r, struct project *p, const struct edition_input *in)
{
	json_auto_t *earlier = doc_index(value_at(in->before, "members"), "id");
	struct edition_service *all = pk_alloc((json_object_size(r->members) + 1) * sizeof(*all)),
			       *s = all;
	const char *path;
	json_t *member;

	json_object_foreach (r->members, path, member) {
		*s = (struct edition_service){
			.project = p,
			.release = r,
			.in = in,
			.member = member,
			.keys = json_object_get(value_at(r->model, "services"),
						value_str(member, "service")),
			.earlier = earlier_app(earlier, r->group, value_at(member, "definition")),
			.definition = value_at(member, "definition"),
			.is_job = value_is(member, "kind", "jobs")
		};
		s->image = json_object_get(in->images, value_str(s->keys, "image"));
		s->docker = value_at(s->definition, s->is_job ? "run.docker" : "container.docker");
		if (in->edition >= EDITION_2)
			standard_devices_remove(s);
		s++;
	}
	json_t *members = edition_add_volumes(all, (size_t)(s - all));

	s = all;
	json_object_foreach (r->members, path, member)
		complete(s++, value_str(member, "service"));
	json_object_update_new(members, r->members);
	r->members = members;
	free(all);
}
