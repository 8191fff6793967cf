/* Hands a planned release to the scheduler, which carries it out or goes back, also without this command. */
#include <inttypes.h>

#include "base/mem.h"
#include "cli/apps/apply_io.h"
#include "cli/apps/filling_io.h"
#include "cli/apps/release_io.h"
#include "cli/local/local_io.h"
#include "cli/local/up_network_io.h"
#include "cli/tasks/copy_archive_io.h"
#include "cli/volumes/archive_io.h"

#define LOCK_TRIES    600
#define LOCK_PAUSE_MS 100

static bool needs_overlay(const struct release *release)
{
	DOC_MEMBERS (release->members, path, member)
		if (doc_find(value_at(member, value_is(member, "kind", "jobs")
						      ? "definition.run.networks"
						      : "definition.networks"),
			     "name", "dcos") != NULL)
			return true;
	return false;
}

/* Another paddock apply holds the lock of a local cluster for a moment. */
static int ensure_overlay(struct remote *r)
{
	int rc;

	for (int tries = 1; (rc = up_network_ensure(r)) == PK_EAGAIN && tries < LOCK_TRIES; tries++)
		local_pause(r->loop, LOCK_PAUSE_MS);
	return rc;
}

/* A new secret stays when the release goes back, because a kept volume may be of no use without it. */
static int send_secrets(struct apply *a)
{
	DOC_MEMBERS (a->secrets, name, exists) {
		const char *value = json_string_value(json_object_get(a->release.secrets, name));

		if ((json_is_true(exists) ? release_stage_secret(a->remote, name, value,
								 value_at(a->request, "secrets"))
					  : release_ask_secret(a->remote, "PUT", name, value)) != 0)
			return a->remote->err.code;
	}
	return 0;
}

static int import_directory(const struct filling *f, const json_t *disk, const char *path)
{
	json_auto_t *volume = filling_volume(disk, path);
	struct copy_child child;

	cli_note("copying %s into its volume on %s", path, value_str(disk, "host"));
	if (copy_archive_start(&child, path, ".", true, &f->r->err) != 0)
		return f->r->err.code;
	int rc = volume_import_until(f->r, volume, child.fd, true, f->stop);

	return copy_archive_finish(&child) || rc != 0
		       ? rc
		       : pk_err_set(&f->r->err, PK_ESTATE, "%s cannot be read whole", path);
}

static int import_files(const struct filling *f, const json_t *disks)
{
	DOC_EACH (disk, disks) {
		const json_t *import = json_object_get(
			f->owner, value_text_or(disk.at, "app", value_str(disk.at, "set")));
		const char *path = json_string_value(json_object_get(
			value_at(import, "directories"), value_str(disk.at, "path")));

		if (path != NULL && import_directory(f, disk.at, path) != 0)
			return f->r->err.code;
	}
	return 0;
}

static int fill(struct apply *a, json_t **release)
{
	int64_t wait_ms = a->remote->cli->set.deploy_wait_ms;
	struct filling f = { a->remote,
			     a->release.group,
			     release,
			     &PK_ERR_INIT,
			     wait_ms > 0 ? wait_ms : INT64_MAX,
			     import_files,
			     a->release.imports };

	return filling_run(&f) == 0
		       ? 0
		       : pk_err_wrap(&a->remote->err,
				     "the files were not imported, and no service has changed");
}

int apply_ship(struct apply *a, json_t **result)
{
	struct remote *r = a->remote;

	if ((needs_overlay(&a->release) && ensure_overlay(r) != 0) || send_secrets(a) != 0)
		return r->err.code;
	pk_text_auto_t *query = pk_asprintf("joined=%" PRId64, a->awaited);
	int rc = release_submit(r, a->release.group,
				&(struct submission){ a->request, query, r->cli->set.apply_force },
				result);

	if (rc == 0 && json_object_size(a->release.imports) > 0 &&
	    (value_is(*result, "phase", "checking") || value_is(*result, "phase", "filling")))
		rc = fill(a, result);
	return rc == 0 ? release_watch(r, a->release.group, result) : rc;
}
