/* Routing, and what all handlers share. */
#include "marathon/api/api.h"

#include "marathon/deployments/restore.h"
#include "marathon/import/import.h"
#include "marathon/volumes/claims.h"
#include "marathon/volumes/describe.h"

const struct api_route api_routes[] = {
#define ROUTE(method, path, handler, access, subject, ...)                                         \
	{ #method,          path, handler, SUBJECT_##subject, __VA_ARGS__, API_RIGHTS_##access,    \
	  API_NEED_##access },
#define SHELL(method, path, handler, access, realm, flags, ...)                                    \
	{ #method, path, NULL, SUBJECT_NONE, NULL, 200, __VA_ARGS__, API_NEED_##access },
#include "marathon/api/routes.tbl"
	{ 0 },
};

/* ---- the query ---- */

bool api_flag(const struct api_call *c, const char *name, bool absent)
{
	const char *value = rest_param(c->request, name);

	return value != NULL ? strcasecmp(value, "false") != 0 : absent;
}

bool api_is_flag(const char *name)
{
	static const char *const flags[] = { "force",   "dryRun",      "partialUpdate", "scale",
					     "wipe",    "definitions", "keepVolumes",   "inPlace",
					     "restore", "serving" };

	for (size_t k = 0; k < PK_COUNT(flags); k++)
		if (strcmp(flags[k], name) == 0)
			return true;
	return false;
}

/* dryRun=yes must not deploy, and wipe=no must not wipe. */
static bool check_flags(struct api_call *c)
{
	const char *name;
	json_t *values;

	json_object_foreach ((json_t *)c->request->query, name, values) {
		const char *value = rest_param(c->request, name);

		if (api_is_flag(name) && strcasecmp(value, "true") != 0 &&
		    strcasecmp(value, "false") != 0) {
			rest_error(c->reply, 400, "The parameter %s must be true or false.", name);
			return false;
		}
	}
	return true;
}

/* Only a deployment or an import can be tried. */
static bool check_dry_run(struct api_call *c, const struct api_route *route)
{
	bool scales = strstr(route->query, "scale") != NULL && api_flag(c, "scale", false);

	if (!api_flag(c, "dryRun", false) || strcmp(route->method, "GET") == 0 ||
	    strstr(route->query, "dryRun") != NULL || scales)
		return true;
	rest_error(c->reply, 400, REST_NO_DRY_RUN);
	return false;
}

static unsigned embed_of(const char *text)
{
	static const struct {
		const char *word;
		unsigned embed;
	} words[] = {
		{ "counts", EMBED_COUNTS },
		{ "deployments", EMBED_DEPLOYMENTS },
		{ "tasks", EMBED_TASKS | EMBED_DEPLOYMENTS },
		{ "readiness", EMBED_READINESS },
		{ "failures", EMBED_TASKS | EMBED_DEPLOYMENTS | EMBED_FAILURE },
		{ "lastTaskFailure", EMBED_FAILURE },
		{ "taskStats", EMBED_STATS },
		{ "apps", EMBED_APPS },
		{ "pods", EMBED_PODS },
		{ "groups", EMBED_GROUPS },
		{ "lastUnusedOffers", EMBED_OFFERS },
		{ "status", EMBED_STATUS },
	};
	struct pk_strs parts = pk_strs_split(text, ".,");
	unsigned embed = 0;

	for (size_t k = 0; k < PK_COUNT(words); k++)
		if (pk_strs_has(&parts, words[k].word))
			embed |= words[k].embed;
	pk_strs_release(&parts);
	return embed;
}

unsigned api_embeds(const struct api_call *c)
{
	const json_t *values = value_at(c->request->query, "embed");
	unsigned embed = 0;

	for (size_t k = 0; k < json_array_size(values); k++)
		embed |= embed_of(json_string_value(json_array_get(values, k)));
	return embed;
}

/* ---- the caller ---- */

struct service *api_next(const struct api_call *c, const char *group, struct service *after)
{
	do
		after = service_below(c->m, group, after);
	while (after != NULL && !access_sees(c->caller, after->id));
	return after;
}

const struct group *api_group(const struct api_call *c, const char *id)
{
	return access_sees_group(c->caller, id) ? group_find(c->m, id) : NULL;
}

bool api_may(struct api_call *c, unsigned rights, const char *id)
{
	return gate_may(c->caller, rights, id, c->reply);
}

/* ---- answers ---- */

void api_faults(struct api_call *c)
{
	rest_faults(c->reply, 422, &c->edit.faults);
}

static bool is_taken_over(const struct deployment *d, const struct volume_set *set)
{
	for (const struct change *x = d->changes; x < d->changes + d->change_count; x++)
		if (x->to != NULL && x->to->claims.set == set)
			return true;
	return false;
}

json_t *api_kept_volumes(const struct api_call *c, const struct deployment *d)
{
	json_auto_t *volumes = json_array();

	for (const struct change *x = d->changes; x < d->changes + d->change_count; x++)
		if (x->to == NULL && x->keeps_volumes && x->from->claims.set != NULL &&
		    access_sees(c->caller, x->id) && !is_taken_over(d, x->from->claims.set))
			volume_set_describe(c->m, x->from->claims.set, volumes);
	return json_array_size(volumes) > 0 ? json_incref(volumes) : NULL;
}

void api_deployed(struct api_call *c)
{
	rest_answer(c->reply,
		    json_pack("{so ss so*}", "version", stamp_value(c->deployment->version),
			      "deploymentId", c->deployment->id.text, "keptVolumes",
			      api_kept_volumes(c, c->deployment)));
}

void api_created(struct api_call *c, const char *collection, const char *id)
{
	c->reply->status = 201;
	pk_buf_printf(&c->reply->fields, "Location: /v2/%s%s\n", collection, id);
}

json_t *api_origin(const struct api_call *c)
{
	bool names_pod = c->caller != NULL && strstr(c->request->path, "/v2/pods") != NULL;

	return json_pack("{ss so so*}", "clientIp", c->request->client_ip, "uri",
			 value_string(c->request->path), "podId",
			 names_pod ? value_string(c->id) : NULL);
}

bool api_new_id(struct api_call *c)
{
	free(c->id);
	c->id = id_resolve("/", value_text_or(c->body, "id", ""));
	if (!api_may(c, RIGHT_SERVICE_CREATE, c->id))
		return false;
	const struct spec *twin = service_wanted(c->m, c->id);
	if (twin != NULL)
		rest_error(c->reply, 409, "%s with id [%s] already exists.",
			   twin->pod ? "A pod" : "An app", c->id);
	return twin == NULL;
}

const json_t *api_ids(struct api_call *c, const char *member)
{
	const json_t *ids = member != NULL ? value_at(c->body, member) : c->body;
	bool valid = json_is_array(ids);

	for (size_t k = 0; valid && k < json_array_size(ids); k++)
		valid = json_string_value(json_array_get(ids, k)) != NULL;
	if (valid)
		return ids;
	faults_enter(&c->edit.faults, "/%s", member != NULL ? member : "");
	faults_add(&c->edit.faults, "", "must be an array of ids");
	api_faults(c);
	return NULL;
}

static void answer_locked(struct api_call *c, json_t *conflicts)
{
	json_t *list = json_array(), *member;
	const char *id;

	json_object_foreach (conflicts, id, member)
		json_array_append_new(list, json_pack("{ss}", "id", id));
	c->reply->status = 409;
	rest_answer(c->reply,
		    json_pack("{ss so}", "message",
			      "App is locked by one or more deployments. Wait for them (see "
			      "/v2/deployments), or add '?force=true'.",
			      "deployments", list));
}

/* Returns owned: the definitions that the edit would change, before and after, as the scheduler stores them. */
static json_t *drafted_changes(const struct api_call *c)
{
	const struct deployment *d = c->edit.draft;
	json_t *changes = json_array();

	for (size_t k = 0; k < d->change_count; k++) {
		const struct spec *from = d->changes[k].from, *to = d->changes[k].to;

		if (access_sees(c->caller, d->changes[k].id))
			json_array_append_new(
				changes, json_pack("{ss so* so*}", "id", d->changes[k].id, "from",
						   from != NULL ? view_spec_value(from) : NULL,
						   "to", to != NULL ? view_spec_value(to) : NULL));
	}
	return changes;
}

bool api_may_begin(struct api_call *c, bool force)
{
	json_auto_t *conflicts = plan_conflicts(c->m, c->edit.draft);
	int limit = c->m->options->deployments_max;

	if (api_flag(c, "dryRun", false)) {
		c->reply->status = 200;
		rest_answer(
			c->reply,
			json_pack("{so so* so*}", "steps", view_steps(c->edit.draft), "keptVolumes",
				  api_kept_volumes(c, c->edit.draft), "changes",
				  api_flag(c, "definitions", false) ? drafted_changes(c) : NULL));
	} else if (json_object_size(conflicts) > 0 && !force) {
		answer_locked(c, conflicts);
	} else if (!c->edit.draft->restore &&
		   deploy_count(&c->m->running) >=
			   (size_t)limit + json_object_size(conflicts) + restore_count(c->m)) {
		rest_error(c->reply, 403,
			   "%d deployments are running already: wait for one, cancel one, or raise "
			   "--max_running_deployments.",
			   limit);
	} else {
		return true;
	}
	return false;
}

/* A dry run and an invalid request change no group; a lock or the limit makes the change fail. */
static void announce_group_change(struct api_call *c, bool begins)
{
	if (!begins && c->reply->status != 409 && c->reply->status != 403)
		return;
	char *group = strstr(c->request->path, "/v2/groups") != NULL ? pk_strdup(c->id)
								     : id_parent(c->id);
	event_send(c->m, begins ? "group_change_success" : "group_change_failed",
		   json_pack("{so so ss*}", "groupId", value_string(group), "version",
			     stamp_value(c->edit.draft->version), "reason",
			     begins ? NULL : "other deployments block it"));
	free(group);
}

/* Force cancels the deployments that are in the way, with all that they change. */
static bool may_override(struct api_call *c)
{
	json_auto_t *conflicts = plan_conflicts(c->m, c->edit.draft);
	const struct deployment *d;

	TAILQ_FOREACH (d, &c->m->running, next)
		if (json_object_get(conflicts, d->id.text) != NULL &&
		    !access_may_steer(c->caller, d, c->reply))
			return false;
	return true;
}

/* Faults and warnings about the source of volumes tell what that source has, so the right to it comes first. */
static void check_volume_sources(struct edit *e)
{
	for (size_t k = 0; k < e->draft->change_count; k++) {
		const struct spec *from = e->draft->changes[k].from, *to = e->draft->changes[k].to;
		char *name = to != NULL ? claims_reach(from, to) : NULL;
		bool may = name == NULL || edit_may(e, RIGHT_SERVICE_DELETE, name);

		free(name);
		if (!may)
			return;
	}
}

bool api_is_acceptable(struct api_call *c, bool force)
{
	struct gate *gate = c->request->gate;

	if (c->edit.forbidden_id == NULL)
		edit_plan(&c->edit);
	check_volume_sources(&c->edit);
	if (c->edit.forbidden_id != NULL)
		return api_may(c, c->edit.forbidden_rights, c->edit.forbidden_id);
	if (c->edit.faults.count > 0) {
		api_faults(c);
		return false;
	}
	return (!force || c->caller == NULL || may_override(c)) &&
	       access_admit(c->m, gate, c->edit.draft, false, c->reply) &&
	       gate_pass(gate, c->reply);
}

static void note_changes(const struct api_call *c, const struct deployment *d)
{
	const char *id;
	json_t *change;

	for (size_t k = 0; k < d->change_count; k++)
		gate_note_change(c->request->gate, d->changes[k].id);
	json_object_foreach (d->groups, id, change)
		gate_note_change(c->request->gate, id);
}

bool api_commit(struct api_call *c, bool force_by_default)
{
	bool force = api_flag(c, "force", force_by_default);

	if (!api_is_acceptable(c, force))
		return false;
	bool begins = api_may_begin(c, force);
	announce_group_change(c, begins);
	if (!begins)
		return false;
	c->deployment = c->edit.draft;
	c->edit.draft = NULL;
	note_changes(c, c->deployment);
	deploy_begin(c->m, c->deployment);
	return true;
}

/* ---- routing ---- */

struct variables {
	struct pk_bytes id, part;
};

static bool matches(const char *pattern, const char *path, struct variables *v)
{
	struct pk_bytes none = pk_bytes_str(""), values[REST_VARIABLES_MAX] = { none, none };

	if (!rest_match(pattern, path, values))
		return false;
	bool has_id = strstr(pattern, "{id}") != NULL;
	*v = (struct variables){ has_id ? values[0] : none, values[has_id] };
	return true;
}

static bool read_body(struct api_call *c)
{
	c->body = rest_body(c->request, c->reply);
	return c->body != NULL;
}

static bool find_subject(struct api_call *c, const struct api_route *route)
{
	enum api_subject subject = route->subject;
	bool hidden = route->rights == 0 && !access_sees(c->caller, c->id);
	const struct spec *spec = hidden ? NULL : service_wanted(c->m, c->id);
	struct deployment *d = subject == SUBJECT_DEPLOYMENT ? deploy_find(&c->m->running, c->part)
							     : NULL;

	if (route->rights != 0 && !api_may(c, route->rights, c->id))
		return false;
	c->service = service_find(c->m, c->id);
	if (subject == SUBJECT_APP && (spec == NULL || spec->pod))
		rest_error(c->reply, 404, "App '%s' does not exist", c->id);
	else if (subject == SUBJECT_POD && (spec == NULL || !spec->pod))
		rest_error(c->reply, 404, "Pod '%s' does not exist", c->id);
	else if (subject == SUBJECT_GROUP &&
		 (hidden ? api_group(c, c->id) : group_find(c->m, c->id)) == NULL)
		rest_error(c->reply, 404, "Group '%s' does not exist", c->id);
	else if (subject == SUBJECT_DEPLOYMENT &&
		 (d == NULL || !access_sees_deployment(c->caller, d)))
		rest_error(c->reply, 404, "DeploymentPlan %s does not exist", c->part);
	else if (d == NULL || access_may_steer(c->caller, d, c->reply)) {
		if (d != NULL)
			note_changes(c, d);
		c->deployment = d;
		return true;
	}
	return false;
}

static bool check_restore(struct api_call *c)
{
	if (!api_flag(c, "restore", false))
		return true;
	restore_mark(c->edit.draft);
	c->edit.strict = api_flag(c, "dryRun", false); /* a new cluster has no stored versions */
	return api_may(c, RIGHT_ADMINISTER, "/");
}

static void run(struct api_call *c, const struct api_route *route, const struct variables *v)
{
	char *id = pk_strndup((const char *)v->id.data, v->id.len);

	c->id = id_resolve("/", id);
	c->part = pk_strndup((const char *)v->part.data, v->part.len);
	c->reply->status = route->status;
	if (route->need == NEED_PATH_OPERATOR) /* the route may change apps */
		import_plan_drop(c->m);
	edit_init(&c->edit, c->m);
	c->edit.caller = c->caller;
	c->edit.in_place = api_flag(c, "inPlace", false);
	c->edit.keep_volumes = api_flag(c, "keepVolumes", false);
	if (check_flags(c) && check_restore(c) && check_dry_run(c, route) &&
	    find_subject(c, route) && api_is_current(c, route) &&
	    (route->body == NULL || read_body(c)))
		route->handler(c);
	if (c->deployment != NULL)
		pk_buf_printf(&c->reply->fields, "Marathon-Deployment-Id: %s\n",
			      c->deployment->id.text);
	if (c->edit.forbidden_id == NULL)
		rest_warnings(c->reply, &c->edit.faults);
	edit_release(&c->edit);
	json_decref(c->body);
	free(c->part);
	free(c->id);
	free(id);
}

/* `first` is the first route with the request's path; the others follow it. */
static void dispatch(struct api_call *c, const struct api_route *first, const struct variables *v)
{
	const char *method = c->request->method;
	const struct api_route *route = first;

	for (; strcmp(route->path, first->path) == 0; route++) {
		if (strcmp(route->method, method) == 0) {
			run(c, route, v);
			return;
		}
	}
	for (const struct api_route *other = first; other < route; other++)
		pk_buf_printf(&c->reply->fields, "%s%s%s", other == first ? "Allow: " : "",
			      other->method, other + 1 < route ? ", " : "\n");
	rest_error(c->reply, 405, "%s is not allowed on %s: see /help.", method, first->path);
}

/* /v2/apps/batch/tasks/a is a task of the app /batch if there is one, else an app's own id. */
static bool is_meant(const struct api_call *c, const struct api_route *route,
		     const struct variables *v)
{
	if (route->subject != SUBJECT_APP || v->part.len == 0)
		return true;
	char *id = pk_asprintf("/%.*s", (int)v->id.len, (const char *)v->id.data);
	bool exists = service_wanted(c->m, id) != NULL &&
		      (access_sees(c->caller, id) ||
		       caller_may(c->caller, RIGHT_SERVICE_UPDATE, id));
	free(id);
	return exists;
}

static const struct api_route *find_route(const struct api_call *c, const char *path,
					  struct variables *v)
{
	for (const struct api_route *route = api_routes; route->handler != NULL; route++) {
		if (matches(route->path, path, v) && is_meant(c, route, v))
			return route;
	}
	return NULL;
}

void marathon_request(struct marathon *m, const struct rest_request *request,
		      struct rest_reply *reply)
{
	struct pk_json j = { .out = &reply->body };
	struct api_call c = {
		.m = m, .request = request, .caller = request->caller, .reply = reply, .j = &j
	};
	char *path = rest_tidy_path(request->path);
	struct variables v;

	marathon_settle(m);
	m->request = request;
	const struct api_route *route = find_route(&c, path, &v);
	if (route == NULL)
		rest_error(reply, 404, "There is no route %.200s: see /help.", path);
	else if (!import_holds_back(m, path, reply))
		dispatch(&c, route, &v);
	m->request = NULL;
	free(path);
}
