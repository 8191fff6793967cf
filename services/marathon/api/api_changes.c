/* Lets a client see what a deployment changes, and make a change only if nobody else has made one since. */
#include "marathon/api/api.h"

static void write_definition(struct pk_json *j, const char *name, const struct spec *s)
{
	if (s != NULL)
		view_spec(j, name, s);
}

/* Returns the version that was last deployed in full, while the change has yet to replace it; else NULL. */
static const struct spec *serving_version(const struct change *c)
{
	bool replaces = c->to != NULL && c->fallback != NULL &&
			c->fallback->configured_at != c->to->configured_at;

	return replaces && !c->done ? c->fallback : NULL;
}

void api_deployment_changes(struct api_call *c)
{
	const struct deployment *d = deploy_find(&c->m->running, c->part);

	if (d == NULL || !access_sees_deployment(c->caller, d)) {
		rest_error(c->reply, 404, "DeploymentPlan %s does not exist", c->part);
		return;
	}
	pk_json_object(c->j, NULL);
	pk_json_array(c->j, "changes");
	for (size_t k = 0; k < d->change_count; k++) {
		if (!access_sees(c->caller, d->changes[k].id))
			continue;
		pk_json_object(c->j, NULL);
		pk_json_str(c->j, "id", d->changes[k].id);
		write_definition(c->j, "from", d->changes[k].from);
		write_definition(c->j, "to", d->changes[k].to);
		if (api_flag(c, "serving", false))
			write_definition(c->j, "serving", serving_version(&d->changes[k]));
		pk_json_end(c->j);
	}
	pk_json_end(c->j);
	pk_json_end(c->j);
}

/* Returns the version of the app, pod or group that the path names, or 0 if there is none. */
static int64_t present_version(const struct api_call *c, const struct api_route *route)
{
	if (strncmp(route->path, "/v2/groups", strlen("/v2/groups")) == 0) {
		const struct group *g = group_find(c->m, c->id);

		return g != NULL ? g->version : 0;
	}
	const struct spec *s = service_wanted(c->m, c->id);

	return s != NULL ? s->version : 0;
}

bool api_is_current(struct api_call *c, const struct api_route *route)
{
	const char *text = rest_param(c->request, "ifVersion");

	if (text == NULL)
		return true;
	int64_t expected = stamp_parse(text);
	if (strstr(route->query, "ifVersion") == NULL || expected == 0) {
		rest_error(c->reply, 400,
			   "The parameter ifVersion belongs to a change of one app, pod or group, "
			   "and must be its version, such as 2026-01-31T08:00:00.250Z.");
		return false;
	}
	/* The answer tells whether the id exists, so the rights come first. */
	if (route->rights == 0 && !api_may(c, RIGHT_SERVICE_UPDATE, c->id))
		return false;
	int64_t present = present_version(c, route);
	if (present == 0)
		rest_error(c->reply, 412, "'%s' does not exist any more, so nothing was changed.",
			   c->id);
	else if (present != expected)
		rest_error(c->reply, 412,
			   "'%s' has the version %s, not %s, so nothing was changed. Read it "
			   "again, and repeat your change.",
			   c->id, stamp_time(present).text, stamp_time(expected).text);
	return present == expected;
}
