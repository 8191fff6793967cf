#include "cli/apps/folder_io.h"

#include <glob.h>

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/apps/apply_io.h"
#include "cli/compose/compose.h"

static bool has_compose_file(void)
{
	glob_t found;
	int rc = glob("{,docker-}compose.{yaml,yml}", GLOB_BRACE, NULL, &found);

	globfree(&found);
	return rc == 0;
}

/* Returns 2 if the project was applied from the release's directory, 1 if it only has the release's name, or 0. */
static int rank_project(struct remote *r, const struct release *here, const char *group)
{
	json_auto_t *answer = app_peek(r, "/v2/releases/%s",
				       remote_encode(r, group + strspn(group, "/")));
	const json_t *directory = value_at(answer, "release.directory");

	if (json_equal(directory, here->directory))
		return 2;
	return strcmp(group, here->group) == 0 &&
	       (directory == NULL || !value_flag(here->model, COMPOSE_UNNAMED));
}

static char *choose_app(struct remote *r, const struct release *here, const char *name)
{
	json_auto_t *answer = app_peek(r, "/v2/apps?id=/%s", name);
	const char *best = NULL, *rival = NULL;
	int best_rank = 0;

	DOC_EACH (app, value_at(answer, "apps")) {
		const char *group = value_str(app.at, "labels." RELEASE_LABEL);
		pk_text_auto_t *id = pk_asprintf("%s/%s", group, name);
		int rank = *group != '\0' && value_is(app.at, "id", id)
				   ? rank_project(r, here, group)
				   : 0;

		if (rank == 0 || rank < best_rank)
			continue;
		rival = rank == best_rank ? best : NULL;
		best = value_str(app.at, "id");
		best_rank = rank;
	}
	if (rival != NULL)
		pk_err_set(&r->err, PK_ENOENT, "this directory has made both %s and %s: name one",
			   rival, best);
	return best != NULL && rival == NULL ? pk_strdup(best) : NULL;
}

char *folder_find_app(struct remote *r, const char *service)
{
	struct release here = { 0 };

	if (strchr(service, '/') != NULL || !has_compose_file())
		return NULL;
	apply_read_folder(&here);
	pk_text_auto_t *name = release_id_of(service);
	char *id = here.model != NULL ? choose_app(r, &here, name) : NULL;

	release_release(&here);
	return id;
}
