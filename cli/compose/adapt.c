#include "cli/compose/adapt.h"

#include "base/mem.h"
#include "cli/compose/service.h"
#include "mesosproto/extensions/container_labels.h"
#include "mesosproto/extensions/overlay_labels.h"

#define HOSTNAME_BYTES_MAX 63

/* ---- the container ---- */

/* Takes the value. */
static void add_parameter(const struct adapted_service *s, const char *key, json_t *value)
{
	json_array_append_new(value_at(s->docker, "parameters"),
			      json_pack("{ss so}", "key", key, "value", value));
}

void adapt_add_label(const struct adapted_service *s, json_t *label)
{
	add_parameter(s, "label", label);
}

void adapt_append_once(json_t *list, json_t *item)
{
	json_auto_t *taken = item;

	DOC_EACH (each, list)
		if (json_equal(each.at, taken))
			return;
	json_array_append(list, taken);
}

static void add_default(const struct adapted_service *s, const char *key, const char *value)
{
	if (doc_find(value_at(s->docker, "parameters"), "key", key) == NULL)
		add_parameter(s, key, json_string(value));
}

bool adapt_needs_engine(const json_t *keys)
{
	DOC_KEYS (value_at(keys, "sysctls"), name)
		if (strstr(name, "net.") != name)
			return true;
	return value_count(keys, "group_add") > 0 || value_flag(keys, "x-paddock.engine");
}

static bool is_writable_copy(const struct adapted_service *s, const char *path)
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

static void protect_copies(const struct adapted_service *s)
{
	DOC_EACH (file, value_at(s->definition, s->is_job ? "run.files" : "files")) {
		const char *path = value_str(file.at, "path");

		if (value_flag(file.at, "directory") && !is_writable_copy(s, path))
			adapt_add_label(s, json_sprintf(CONTAINER_LABEL_READ_ONLY "%s", path));
		else if (!value_flag(file.at, "directory") && is_writable_copy(s, path))
			adapt_add_label(s, json_sprintf(CONTAINER_LABEL_WRITABLE "%s", path));
	}
}

static void complete_container(const struct adapted_service *s)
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
	adapt_add_label(s, json_string(adapt_needs_engine(s->keys) ? CONTAINER_LABEL_ENGINE
								   : CONTAINER_LABEL_NATIVE));
	adapt_add_label(s, json_string(CONTAINER_LABEL_COMPOSE));
	protect_copies(s);
}

bool adapt_is_replicated(const json_t *app)
{
	return value_int(app, "instances") > 1 || value_at(app, "autoscale") != NULL ||
	       value_flag(app, "everyMachine");
}

/* Programs name their data after the host. Replicas without data tell each other apart by it. */
static void name_host(const struct adapted_service *s)
{
	const char *name = strrchr(value_str(s->definition, "id"), '/') + 1;
	const json_t *network = json_array_get(value_at(s->definition, "networks"), 0);

	if (adapt_is_replicated(s->definition) && !adapt_has_volumes(s->definition))
		return;
	if (!value_is(s->keys, "network_mode", "host") && strlen(name) <= HOSTNAME_BYTES_MAX)
		add_default(s, "hostname", name);
	if (network == NULL)
		return;
	/* A program can listen at these names, which it could not at the service's virtual address. */
	adapt_add_label(s, json_sprintf(CONTAINER_LABEL_OWN_NAME "%s", name));
	DOC_EACH (alias, value_at(network, "aliases"))
		adapt_add_label(s, json_sprintf(CONTAINER_LABEL_OWN_NAME "%s",
						json_string_value(alias.at)));
}

/* A port that Docker publishes waits for an answer as long as the client does. The host names have the last mapping. */
static void allow_slow_answers(const struct adapted_service *s)
{
	if (value_count(s->keys, "x-paddock.host") == 0)
		return;
	pk_text_auto_t *key = pk_asprintf("HAPROXY_%zu_TIMEOUT",
					  value_count(s->definition, "container.portMappings") - 1);

	value_ensure(value_at(s->definition, "labels"), key, json_string("1h"));
}

/* ---- the network ---- */

static bool has_external_network(const struct adapted_service *s)
{
	DOC_KEYS (value_at(s->keys, "networks"), name)
		if (service_network_is_external(
			    json_object_get(value_at(s->release->model, "networks"), name)))
			return true;
	return false;
}

/* Returns the owned paths of the members that share a network with the service, or NULL if that excludes none. */
static json_t *find_neighbours(const struct adapted_service *s)
{
	json_auto_t *paths = json_array();
	bool excludes = false;

	DOC_MEMBERS (s->release->members, path, member) {
		const json_t *keys = release_keys_of(s->release, member);

		if (service_shares_network(s->keys, keys))
			json_array_append_new(paths, json_string(path));
		else
			excludes |= value_count(keys, "networks") > 0;
	}
	return excludes && json_array_size(paths) > 0 ? json_incref(paths) : NULL;
}

/* Does the same as find_neighbours, but searches only once for all services that have the same networks. */
static json_t *neighbours_of(const struct adapted_service *s)
{
	pk_buf_auto_t networks = PK_BUF_INIT;

	DOC_KEYS (value_at(s->keys, "networks"), name)
		pk_buf_printf(&networks, "%zu:%s", strlen(name), name);
	json_t *paths = json_object_get(s->neighbours, pk_buf_str(&networks));

	if (paths == NULL) {
		paths = find_neighbours(s);
		json_object_set_new(s->neighbours, pk_buf_str(&networks),
				    paths != NULL ? paths : json_null());
	}
	return json_is_array(paths) ? json_copy(paths) : NULL;
}

/* A job has its policy in a label of its network. */
static void move_policy_to_label(const struct adapted_service *s)
{
	pk_buf_auto_t list = PK_BUF_INIT;

	DOC_EACH (source, value_at(s->definition, "networkPolicy.from")) {
		pk_text_auto_t *path = project_path(s->release->group,
						    json_string_value(source.at));

		pk_buf_printf(&list, "%s%s", source.index > 0 ? "," : "", path);
	}
	if (json_object_del(s->definition, "networkPolicy") == 0)
		json_object_set_new(json_array_get(value_at(s->definition, "run.networks"), 0),
				    "labels",
				    json_pack("{ss}", OVERLAY_LABEL_ALLOW_FROM, pk_buf_str(&list)));
}

/* Only x-paddock.allow can say who else is on an external network. */
static void explain_external_network(const struct adapted_service *s)
{
	bool was_open = s->earlier != NULL && value_at(s->earlier, "networkPolicy") == NULL;

	(was_open ? project_problem : project_note)(
		s->project, keys_place(s->keys, "networks"),
		"an external network lets no other project reach %s%s: name those that may, as in "
		"x-paddock: {allow: [/blog]}; [] admits none, and [/] all",
		value_str(s->member, "service"), was_open ? " any more" : "");
}

static void complete_policy(const struct adapted_service *s)
{
	json_t *allowed = value_at(s->keys, "x-paddock.allow");
	json_auto_t *neighbours = neighbours_of(s), *all = json_pack("[s]", s->release->group);
	bool is_private = value_at(s->definition, s->is_job ? "run.networks" : "networks") != NULL;

	if (value_lists(allowed, "/")) {
		json_object_del(s->definition, "networkPolicy");
		return;
	}
	if (is_private)
		json_object_set_new(
			s->definition, "networkPolicy",
			json_pack("{sO}", "from", neighbours != NULL ? neighbours : all));
	if (allowed == NULL && has_external_network(s))
		explain_external_network(s);
	if (allowed != NULL &&
	    json_array_extend(value_at(s->definition, "networkPolicy.from"), allowed) != 0)
		project_note(s->project, keys_place(s->keys, "x-paddock"),
			     "allow has no effect, because no network policy guards this service");
	if (s->is_job)
		move_policy_to_label(s);
}

/* ---- the release ---- */

static void complete(const struct adapted_service *s)
{
	complete_policy(s);
	if (!s->is_job)
		adapt_start(s);
	json_object_set_new(value_at(s->definition, "labels"), COMPOSE_LABEL,
			    json_string(COMPOSE_LABEL_VALUE));
	/* The scheduler would restart a service whose empty list of files has become none. */
	if (value_at(s->earlier, "files") != NULL && value_count(s->earlier, "files") == 0 &&
	    !s->is_job)
		value_ensure(s->definition, "files", json_array());
	complete_container(s);
	adapt_loosen_dependencies(s);
	if (s->is_job)
		return;
	name_host(s);
	allow_slow_answers(s);
}

/* Returns the owned set of the services whose health another one waits for. */
static json_t *awaited_healthy(const json_t *model)
{
	json_t *names = json_object();

	DOC_MEMBERS (value_at(model, "services"), ignored, service)
		DOC_MEMBERS (value_at(service, "depends_on"), name, dependency)
			if (value_is(dependency, "condition", "service_healthy"))
				value_set_add(names, name);
	return names;
}

void adapt_release(struct release *r, struct project *p, const struct adapt_input *in)
{
	json_auto_t *earlier = doc_index(value_at(in->before, "members"), "id");
	json_auto_t *awaited = awaited_healthy(r->model), *neighbours = json_object();
	struct adapted_service *all = pk_alloc((json_object_size(r->members) + 1) * sizeof(*all)),
			       *s = all;

	DOC_MEMBERS (r->members, path, member) {
		*s = (struct adapted_service){ .project = p,
					       .release = r,
					       .in = in,
					       .member = member,
					       .keys = release_keys_of(r, member),
					       .earlier = json_object_get(earlier, path),
					       .definition = value_at(member, "definition"),
					       .neighbours = neighbours,
					       .is_job = value_is(member, "kind", "jobs") };
		s->is_awaited_healthy = json_object_get(awaited, value_str(member, "service")) !=
					NULL;
		s->image = json_object_get(in->images, value_str(s->keys, "image"));
		s->docker = value_at(s->definition, s->is_job ? "run.docker" : "container.docker");
		s->volumes = value_at(s->definition,
				      s->is_job ? "run.volumes" : "container.volumes");
		standard_devices_remove(s++);
	}
	adapt_add_volumes(all, (size_t)(s - all));
	for (size_t i = 0; i < json_object_size(r->members); i++)
		complete(&all[i]);
	free(all);
}
