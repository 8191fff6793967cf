/* One unit of a restore. The scheduler makes new volumes beside those in use, and they take their place only at the end. */
#include "base/mem.h"
#include "cli/apps/filling_io.h"
#include "cli/apps/release_io.h"
#include "cli/backup/repository_io.h"
#include "cli/backup/restore_io.h"
#include "cli/backup/service_volumes_io.h"
#include "cli/volumes/archive_io.h"

#define ROOM_MS_LEAST 30000 /* that a unit waits for its volumes, also when --wait is used up */

struct restored_unit {
	struct restore *job;
	const json_t *unit;
};

static int submit(struct restore *job, const json_t *unit, json_t **release)
{
	struct remote *r = job->r;
	json_auto_t *body = json_copy(value_at(unit, "request"));
	const json_t *secrets = value_at(job->state, "documents.tables.secrets");
	const char *group = value_str(unit, "group");
	int rc;

	DOC_EACH (name, value_at(unit, "secrets"))
		if (release_stage_secret(
			    r, json_string_value(name.at),
			    value_str(json_object_get(secrets, json_string_value(name.at)), "data"),
			    value_ensure(body, "secrets", json_object())) != 0)
			return r->err.code;
	while ((rc = release_submit(r, group, &(struct submission){ body, "restore=true", true },
				    release)) == PK_EAGAIN)
		if (release_await_other(r, group, value_at(*release, "running"), true) != 0)
			return r->err.code;
	return rc;
}

static int read_volume(const struct restic *x, const void *volume, int fd)
{
	return volume_import_until(x->r, volume, fd, true, &x->stop);
}

/* The user has not agreed to the loss of data that did not exist at the preview. */
static int check_still_empty(struct restore *job, const json_t *unit)
{
	pk_strs_auto_t with_data = PK_STRS_INIT;
	int rc = service_volumes_owners(job->r, &with_data);

	DOC_MEMBERS (value_at(unit, "fills"), set, id)
		if (restore_plan_action(&job->plan, json_string_value(id)) == RESTORE_FILL &&
		    pk_strs_has(&with_data, set))
			rc = pk_err_set(&job->r->err, PK_ESTATE,
					"somebody has deployed %s meanwhile",
					json_string_value(id));
	return rc;
}

static int import_all(const struct filling *f, const json_t *disks)
{
	const struct restored_unit *u = f->owner;
	json_auto_t *said = json_object();

	DOC_EACH (disk, disks) {
		const char *id = value_text_or(
			disk.at, "app",
			json_string_value(json_object_get(value_at(u->unit, "fills"),
							  value_str(disk.at, "set"))));
		const json_t *saved = json_array_get(
			json_object_get(value_at(u->job->state, "volumes"), id),
			(size_t)value_int(disk.at, "slot"));
		const char *snapshot = json_string_value(
			json_object_get(saved, value_str(disk.at, "path")));
		json_auto_t *volume = filling_volume(disk.at, id);

		if (saved == NULL)
			return pk_err_set(&f->r->err, PK_ESTATE, "the backup has no data for %s",
					  value_str(disk.at, "set"));
		if (value_set_add(said, id))
			cli_note("restoring the volumes of %s", id);
		if (snapshot != NULL &&
		    repository_read_volume(u->job->repository, snapshot, read_volume, volume) != 0)
			return f->r->err.code;
	}
	return check_still_empty(u->job, u->unit);
}

static int fill(struct restore *job, const json_t *unit, json_t **release)
{
	int64_t left_ms = job->r->cli->set.restore_wait_ms - job->waited_ms,
		wait_ms = left_ms > ROOM_MS_LEAST ? left_ms : ROOM_MS_LEAST;
	struct filling f = { job->r,
			     value_str(unit, "group"),
			     release,
			     job->repository != NULL ? &job->repository->stop : &PK_ERR_INIT,
			     wait_ms,
			     import_all,
			     &(struct restored_unit){ job, unit } };
	int rc = filling_run(&f);

	job->waited_ms += wait_ms - f.wait_ms;
	return rc == PK_ESTATE && f.wait_ms < 0
		       ? pk_err_wrap(&job->r->err, "restore it again with --only")
		       : rc;
}

int restore_release(struct restore *job, const json_t *unit)
{
	json_auto_t *release = NULL;

	if (submit(job, unit, &release) != 0 ||
	    (value_count(unit, "fills") > 0 && fill(job, unit, &release) != 0) ||
	    release_await_end(job->r, value_str(unit, "group"), &release) != 0)
		return job->r->err.code;
	if (value_at(release, "reason") != NULL)
		return pk_err_set(&job->r->err, PK_ESTATE, "%s", value_str(release, "reason"));
	job->filled += value_count(unit, "fills");
	job->refused += value_count(release, "warnings");
	return 0;
}
