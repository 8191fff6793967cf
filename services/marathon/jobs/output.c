/* The output of finished runs, copied from their sandboxes so that it outlives them. */
#include "jobs/engine.h"

static const char *const streams[] = { "stdout", "stderr" };

static char *key_of(const struct run *r, size_t stream)
{
	return pk_asprintf("o:%d:%s:%s:%s", r->job->dialect, r->job->id, r->id, streams[stream]);
}

void output_fetch(struct jobs *all, const struct run *r)
{
	for (size_t k = 0; r->agent != NULL && all->framework_id != NULL && k < PK_COUNT(streams);
	     k++) {
		char *key = key_of(r, k);
		char *path = pk_asprintf("/frameworks/%s/executors/%s/runs/latest/%s",
					 all->framework_id, r->task_id, streams[k]);

		if (json_object_get(all->outputs, key) == NULL) {
			json_object_set_new(all->outputs, key, json_null());
			all->o.fetch(all->o.owner, r->agent, path, key);
		}
		free(path);
		free(key);
	}
}

void jobs_output(struct jobs *all, const char *key, const char *text)
{
	if (json_object_get(all->outputs, key) == NULL) /* the run has left the history */
		return;
	json_t *value = value_string(text);
	json_object_set(all->outputs, key, value);
	jobs_store(all, key, json_pack("{so}", "text", value));
}

void output_remove(struct jobs *all, const struct run *r)
{
	for (size_t k = 0; k < PK_COUNT(streams); k++) {
		char *key = key_of(r, k);

		if (json_object_del(all->outputs, key) == 0)
			all->o.remove(all->o.owner, key);
		free(key);
	}
}

json_t *output_view(const struct jobs *all, const struct run *r)
{
	json_t *view = json_object();

	for (size_t k = 0; k < PK_COUNT(streams); k++) {
		char *key = key_of(r, k);

		json_object_set(view, streams[k], json_object_get(all->outputs, key));
		free(key);
	}
	return view;
}
