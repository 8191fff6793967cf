#include "cli/apps/app_group_io.h"

#include "cli/apps/app_io.h"

json_t *app_group_members(struct remote *r, const char *id)
{
	/* An empty variable in a script must not mean every app, and neither must a path that leads up. */
	if (id[strspn(id, "/.")] == '\0' || strstr(id, "..") != NULL)
		return NULL;
	json_auto_t *answer = app_peek(r,
				       "/v2/apps/%s/*?embed=apps.tasks&embed=apps.counts&"
				       "embed=apps.deployments&embed=apps.lastTaskFailure",
				       remote_encode(r, id + strspn(id, "/")));

	return value_count(answer, "*") > 0 ? json_incref(value_at(answer, "*")) : NULL;
}

int app_check_exists(struct remote *r, const char *id)
{
	if (app_read(r, "groups", id, "?embed=group.groups", NULL) == 0 ||
	    app_read(r, "pods", id, "", NULL) == 0)
		return 0;
	return app_get(r, id, "", NULL);
}

int app_for_each(struct remote *r, cli_remote_f *command)
{
	char **first = &r->cli->args.items[0], *given = *first;
	json_auto_t *apps = app_group_members(r, given);
	int rc = apps == NULL ? command(r) : 0;

	DOC_EACH (app, apps) {
		*first = (char *)value_str(app.at, "id");
		if (rc == 0)
			rc = command(r);
		else
			cli_note("%s is left out", *first);
	}
	*first = given;
	return rc;
}
