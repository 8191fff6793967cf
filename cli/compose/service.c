/* Translates the services of a Compose file: what each runs, and whether it is an app or a job. */
#include "cli/compose/service.h"

#include "base/mem.h"

#define COMPLETED "service_completed_successfully"

void service_add_parameter(struct compose_service *s, const char *key, json_t *text)
{
	if (text != NULL)
		json_array_append_new(value_at(s->app, "container.docker.parameters"),
				      json_pack("{ss so}", "key", key, "value", text));
}

json_int_t service_mebibytes(const json_t *bytes)
{
	return (json_integer_value(bytes) + (1 << 20) - 1) / (1 << 20);
}

static void add_image(struct compose_service *s)
{
	const char *image = value_str(s->keys, "image"),
		   *policy = value_text_or(s->keys, "pull_policy", "missing");
	json_t *docker = value_at(s->app, "container.docker");
	bool is_built = value_at(s->keys, "build") != NULL;

	if (*image == '\0' && is_built)
		SERVICE_PROBLEM(s, s->keys, "build",
				"Paddock builds no images: add \"image: REGISTRY/%s:1\", and run "
				"docker compose build --push. paddock package install registry "
				"gives the cluster a registry",
				s->name);
	else if (*image == '\0')
		SERVICE_PROBLEM(s, s->keys, "image", "the service has no image: name one");
	else if (is_built)
		SERVICE_NOTE(s, s->keys, "build",
			     "Paddock builds no images, and pulls %s; docker compose build --push "
			     "puts it there",
			     image);
	json_object_set_new(docker, "image", json_string(image));
	json_object_set(docker, "privileged", value_at(s->keys, "privileged"));
	if (strcmp(policy, "always") == 0)
		json_object_set_new(docker, "forcePullImage", json_true());
	else if (strcmp(policy, "never") == 0)
		SERVICE_NOTE(s, s->keys, "pull_policy",
			     "a machine that lacks the image still pulls it, and an image in a "
			     "Docker Engine needs x-paddock: {engine: true}");
	else if (strcmp(policy, "missing") != 0 && strcmp(policy, "if_not_present") != 0)
		SERVICE_NOTE(s, s->keys, "pull_policy",
			     "this policy has no effect: a machine pulls the image if it does not "
			     "have it");
}

static void add_command(struct compose_service *s)
{
	const json_t *entrypoint = value_at(s->keys, "entrypoint");
	json_auto_t *args = json_array();

	json_array_extend(args, (json_t *)entrypoint);
	json_array_extend(args, value_at(s->keys, "command"));
	if (entrypoint != NULL && json_string_length(json_array_get(args, 0)) == 0)
		json_array_remove(args, 0);
	if (entrypoint != NULL && json_array_size(args) == 0)
		SERVICE_PROBLEM(s, s->keys, "entrypoint",
				"an empty entry point leaves nothing to run: add a command");
	if (entrypoint != NULL) {
		service_add_parameter(s, "entrypoint", json_incref(json_array_get(args, 0)));
		json_array_remove(args, 0);
	}
	if (json_array_size(args) > 0)
		json_object_set(s->app, "args", args);
}

/* A name without a value is left out, or gets `unset`, which is borrowed. */
static void add_pairs(json_t *into, json_t *pairs, json_t *unset)
{
	DOC_MEMBERS (pairs, name, value)
		json_object_set(into, name, json_is_null(value) ? unset : value);
}

static void add_options(struct compose_service *s)
{
	for (const struct compose_key *key = compose_service_keys; key->name != NULL; key++) {
		json_t *value = key->parameter != NULL ? value_at(s->keys, key->name) : NULL;

		if (json_is_true(value) || json_integer_value(value) > 0 ||
		    json_string_length(value) > 0)
			service_add_parameter(s, key->parameter, keys_text(value));
		DOC_EACH (item, value)
			service_add_parameter(s, key->parameter, json_incref(item.at));
		DOC_MEMBERS (value, name, member)
			service_add_parameter(s, key->parameter,
					      json_sprintf("%s=%s", name,
							   json_is_string(member)
								   ? json_string_value(member)
								   : ""));
	}
	if (json_is_false(value_at(s->keys, "init")))
		service_add_parameter(s, "init", json_string("false"));
	DOC_MEMBERS (value_at(s->keys, "ulimits"), name, member)
		service_add_parameter(s, "ulimit",
				      json_sprintf("%s=%lld:%lld", name,
						   (long long)value_int(member, "soft"),
						   (long long)value_int(member, "hard")));
	DOC_EACH (option, value_at(s->keys, "security_opt")) {
		const char *text = json_string_value(option.at);
		bool is_long = strcmp(text, "no-new-privileges:true") == 0 ||
			       strcmp(text, "no-new-privileges=true") == 0;

		service_add_parameter(s, "security-opt",
				      json_string(is_long ? "no-new-privileges" : text));
	}
}

/* ---- jobs ---- */

static void find_jobs(struct translation *t)
{
	json_t *services = value_at(t->model, "services");

	DOC_MEMBERS (services, name, service) {
		if (value_at(service, "x-paddock.schedule") != NULL)
			value_ensure(t->jobs, name, json_false());
		if (value_is(service, "deploy.mode", "replicated-job"))
			json_object_set_new(t->jobs, name, json_true());
		DOC_MEMBERS (value_at(service, "depends_on"), other, dependency)
			if (value_is(dependency, "condition", COMPLETED))
				json_object_set_new(t->jobs, other, json_true());
	}
}

static void judge_job(struct compose_service *s)
{
	static const char *const refused[] = { "ports", "x-paddock.host", "x-paddock.autoscale" };
	static const char *const unused[] = { "healthcheck",
					      "tty",
					      "scale",
					      "deploy.replicas",
					      "deploy.restart_policy",
					      "deploy.update_config",
					      "deploy.placement.max_replicas_per_node" };

	for (size_t i = 0; i < PK_COUNT(refused); i++)
		if (value_at(s->keys, refused[i]) != NULL)
			SERVICE_PROBLEM(s, s->keys, refused[i],
					"%s runs as a job, which cannot have %s: remove that key",
					s->name, refused[i]);
	for (size_t i = 0; i < PK_COUNT(unused); i++)
		if (value_at(s->keys, unused[i]) != NULL)
			SERVICE_NOTE(s, s->keys, unused[i], "%s runs as a job, so %s has no effect",
				     s->name, unused[i]);
}

static json_t *job_of_app(struct compose_service *s)
{
	static const char *const same[] = { "args",
					    "env",
					    "cpus",
					    "mem",
					    "gpus",
					    "networks",
					    "files",
					    "secrets",
					    "customResources",
					    "taskKillGracePeriodSeconds" };
	const json_t *extension = value_at(s->keys, "x-paddock");
	json_t *constraints = json_array(), *schedules = json_array();
	json_t *run = json_pack("{sO sO si s{so}}", "docker", value_at(s->app, "container.docker"),
				"volumes", value_at(s->app, "container.volumes"), "disk", 0,
				"placement", "constraints", constraints);

	for (size_t i = 0; i < PK_COUNT(same); i++)
		json_object_set(run, same[i], value_at(s->app, same[i]));
	DOC_EACH (each, value_at(s->app, "constraints"))
		json_array_append_new(constraints, json_pack("{sO sO sO}", "attribute",
							     json_array_get(each.at, 0), "operator",
							     json_array_get(each.at, 1), "value",
							     json_array_get(each.at, 2)));
	if (strncmp(value_str(s->keys, "restart"), "on-failure", strlen("on-failure")) == 0)
		json_object_set_new(run, "restart", json_pack("{ss}", "policy", "ON_FAILURE"));
	if (value_int(extension, "timeout") > 0)
		json_object_set_new(run, "timeLimitSeconds",
				    json_integer((value_int(extension, "timeout") + 999) / 1000));
	if (value_at(extension, "schedule") != NULL)
		json_array_append_new(schedules,
				      json_pack("{ss sO sO* ss}", "id", "schedule", "cron",
						value_at(extension, "schedule"), "timezone",
						value_at(extension, "timezone"),
						"concurrencyPolicy", "FORBID"));
	return json_pack("{ss so so sO}", "id", "", "run", run, "schedules", schedules, "labels",
			 value_at(s->app, "labels"));
}

static void judge_restart(struct compose_service *s)
{
	const char *policy = value_text(s->keys, "restart");
	bool is_always = value_is(s->keys, "restart", "always") ||
			 value_is(s->keys, "restart", "unless-stopped");

	if (is_always && s->is_job)
		SERVICE_NOTE(s, s->keys, "restart", "%s runs as a job, so it is not started again",
			     s->name);
	else if (s->is_job && policy != NULL && strchr(policy, ':') != NULL)
		SERVICE_NOTE(s, s->keys, "restart",
			     "a job's attempts are not counted: it is repeated until it succeeds "
			     "or is stopped");
	if (value_at(s->keys, "x-paddock.timezone") != NULL &&
	    value_at(s->keys, "x-paddock.schedule") == NULL)
		SERVICE_PROBLEM(s, s->keys, "x-paddock",
				"timezone belongs to a schedule: add one, or remove it");
	if (value_at(s->keys, "x-paddock.timeout") != NULL && !s->is_job)
		SERVICE_PROBLEM(s, s->keys, "x-paddock",
				"timeout belongs to a job: add a schedule, or remove it");
}

static void judge_labels(struct compose_service *s)
{
	DOC_KEYS (value_at(s->keys, "x-paddock.host") == NULL ? value_at(s->app, "labels") : NULL,
		  name)
		if (strstr(name, "traefik.") == name && strstr(name, ".rule") != NULL)
			SERVICE_NOTE(s, s->keys, "labels",
				     "Traefik's labels give %s no host name here: write x-paddock: "
				     "{host: NAME}",
				     s->name);
}

/* ---- the services ---- */

static void add_dependencies(struct compose_service *s, json_t *member)
{
	DOC_MEMBERS (value_at(s->keys, "depends_on"), name, dependency) {
		json_t *path = json_object_get(s->all->paths, name);

		if (value_flag(dependency, "restart"))
			SERVICE_NOTE(s, dependency, "restart",
				     "%s is not restarted with %s, which keeps its address",
				     s->name, name);
		json_array_append(value_at(member, "needs"), path);
		if (json_object_get(s->all->jobs, name) == NULL)
			json_array_append(value_ensure(s->app, "dependencies", json_array()), path);
	}
}

static void translate_service(struct translation *t, const char *name, const json_t *keys)
{
	json_auto_t *empty = json_string("");
	json_auto_t *app = json_pack("{ss s{ss s{ss s[]} s[]} s{} s{} s[]}", "id", "", "container",
				     "type", "DOCKER", "docker", "image", "", "parameters",
				     "volumes", "env", "labels", "constraints");
	struct compose_service s = { .all = t,
				     .name = name,
				     .keys = keys,
				     .app = app,
				     .mounts = json_array(),
				     .is_job = json_object_get(t->jobs, name) != NULL };

	add_image(&s);
	add_command(&s);
	add_options(&s);
	add_pairs(value_at(app, "env"), value_at(keys, "environment"), NULL);
	add_pairs(value_at(app, "labels"), value_at(keys, "labels"), empty);
	add_pairs(value_at(app, "labels"), value_at(keys, "deploy.labels"), empty);
	json_object_set(app, "tty", value_at(keys, "tty"));
	service_add_network(&s);
	service_add_mounts(&s);
	service_add_scheduling(&s);
	judge_restart(&s);
	judge_labels(&s);
	if (s.is_job)
		judge_job(&s);
	json_t *member = release_add(t->release, t->project, keys_place(keys, KEYS_PLACES),
				     s.is_job ? "jobs" : "apps",
				     json_string_value(json_object_get(t->paths, name)),
				     s.is_job ? job_of_app(&s) : json_incref(app));
	json_object_set_new(member, "mounts", s.mounts);
	json_object_set_new(member, "service", json_string(name));
	json_object_set(member, "once", json_object_get(t->jobs, name));
	json_object_set_new(member, "pinned", json_boolean(s.is_pinned));
	json_object_set_new(member, "host_uses", json_integer(s.host_uses));
	add_dependencies(&s, member);
}

void release_from_compose(struct release *r, struct project *p, const json_t *model)
{
	json_auto_t *paths = json_object(), *jobs = json_object(), *aliases = json_object();
	json_auto_t *mounts = json_object();
	struct translation t = { p, r, model, paths, jobs, aliases, mounts };
	const char *machine = value_str(model, "x-paddock.machine");

	release_name(r, p, value_str(model, "name"));
	keys_judge(p, compose_file_keys, model);
	DOC_MEMBERS (value_at(model, "services"), name, service) {
		pk_text_auto_t *id = release_id_of(name);

		if (*id == '\0')
			project_problem(p, keys_place(service, KEYS_PLACES),
					"give the service a name with letters or digits");
		json_object_set_new(paths, name, json_sprintf("%s/%s", r->group, id));
	}
	find_jobs(&t);
	service_assign_aliases(&t);
	service_index_mounts(&t);
	DOC_MEMBERS (value_at(model, "services"), name, service)
		translate_service(&t, name, service);
	if (*machine != '\0')
		release_pin(r, machine);
	if (*machine != '\0' && !release_has_pinned(r))
		project_note(
			p, keys_place(model, "x-paddock"),
			"machine has no effect, because no service mounts a path of the machine");
}
