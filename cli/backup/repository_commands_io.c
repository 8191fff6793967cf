/* paddock backups list, verify, restore and export. They need no schedule, only the repository and its passphrase. */
#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/backup/repository_io.h"
#include "cli/backup/restore_io.h"
#include "cli/table.h"

int cmd_backups_list(struct remote *r)
{
	json_auto_t *settings = restic_settings_read(r, false), *backups = NULL;

	if (settings == NULL || repository_list(&(struct restic){ r, settings }, &backups) != 0)
		return r->err.code;
	if (r->cli->set.json) {
		doc_print(backups);
		return 0;
	}
	struct table t = table_new("id time state cluster");
	DOC_EACH (each, backups) {
		table_text(&t, doc_text(each.at, "id"));
		table_text(&t, doc_text(each.at, "time"));
		table_text(&t, value_flag(each.at, "complete") ? "complete" : "partial");
		table_text(&t, doc_text(each.at, "cluster"));
	}
	table_print(&t, "there is no backup");
	return 0;
}

/* Returns the backup of --id, or else the newest complete one; NULL with err. */
static const json_t *choose(const json_t *backups, const char *id, struct pk_err *err)
{
	const json_t *chosen = NULL;

	DOC_EACH (each, backups) {
		if (id != NULL ? !value_is(each.at, "id", id) : !value_flag(each.at, "complete"))
			continue;
		if (chosen != NULL && !value_is(chosen, "cluster", doc_text(each.at, "cluster"))) {
			pk_err_set(err, PK_EINVAL,
				   "the repository has backups of several clusters: name one of "
				   "paddock backups list by --id");
			return NULL;
		}
		chosen = each.at;
	}
	if (chosen == NULL)
		pk_err_set(err, PK_ENOENT,
			   "the repository has no backup %s: see paddock backups list",
			   id != NULL ? id : "that is complete");
	return chosen;
}

static int with_backup(struct remote *r, int (*use)(struct restore *job))
{
	json_auto_t *settings = restic_settings_read(r, false), *backups = NULL;
	const struct restic repository = { r, settings };

	if (settings == NULL || repository_list(&repository, &backups) != 0)
		return r->err.code;
	const json_t *chosen = choose(backups, r->cli->set.backup_id, &r->err);
	json_auto_t *state = chosen != NULL
				     ? repository_load_state(&repository, doc_text(chosen, "id"))
				     : NULL;

	return state != NULL
		       ? use(&(struct restore){ .r = r, .state = state, .repository = &repository })
		       : r->err.code;
}

int cmd_backups_restore(struct remote *r)
{
	return with_backup(r, restore_run);
}

static int verify(struct restore *job)
{
	cli_note("reading all data of the repository");
	int rc = repository_check(job->repository, job->state);

	return rc == 0 ? restore_verify(job, "The backup") : rc;
}

int cmd_backups_verify(struct remote *r)
{
	return with_backup(r, verify);
}

static int copy_to_output(struct remote *r, const void *unused, int fd)
{
	char piece[65536];
	ssize_t got;

	pk_ignore(unused, "there is only one standard output");
	while ((got = read(fd, piece, sizeof(piece))) > 0)
		if (fwrite(piece, 1, (size_t)got, stdout) != (size_t)got)
			return pk_err_sys(&r->err, errno, "write the archive");
	return got == 0 ? 0 : pk_err_sys(&r->err, errno, "read from restic");
}

/* Returns owned: the snapshots by the names APP, or APP:PATH:INSTANCE where a service has several volumes. */
static json_t *named_snapshots(const json_t *state)
{
	json_t *all = json_object(), *instances, *snapshot;
	const char *id, *path;

	json_object_foreach (value_at(state, "volumes"), id, instances) {
		DOC_EACH (instance, instances) {
			bool is_single = json_array_size(instances) == 1 &&
					 json_object_size(instance.at) == 1;

			json_object_foreach (instance.at, path, snapshot) {
				char *name = pk_asprintf("%s:%s:%zu", id, path, instance.index + 1);

				json_object_set(all, is_single ? id : name, snapshot);
				free(name);
			}
		}
	}
	return all;
}

static int export_volume(struct restore *job)
{
	json_auto_t *snapshots = named_snapshots(job->state);
	const char *word = job->r->cli->args.items[1], *name;
	json_t *snapshot;

	json_object_foreach (snapshots, name, snapshot)
		if (*name == '/' && strcmp(name + (*word != '/'), word) == 0 &&
		    json_is_string(snapshot))
			return repository_read_volume(job->repository, json_string_value(snapshot),
						      copy_to_output, NULL);
	json_object_foreach (snapshots, name, snapshot)
		cli_note("the backup has %s", name);
	return pk_err_set(&job->r->err, PK_ENOENT, "the backup has no volume %s", word);
}

int cmd_backups_export(struct remote *r)
{
	if (isatty(STDOUT_FILENO))
		return pk_err_set(&r->err, PK_EINVAL,
				  "the archive goes to standard output: add > FILE");
	return with_backup(r, export_volume);
}
