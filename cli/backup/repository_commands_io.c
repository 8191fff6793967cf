/* paddock backups list, verify, restore and export. They need no schedule, only the repository and its passphrase. */
#include <errno.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "cli/backup/repository_io.h"
#include "cli/backup/restore_io.h"
#include "cli/moment_io.h"
#include "cli/table.h"

struct reading {
	struct remote *r;
	struct restic repository;
	struct backup_catalog catalog;
	struct backup_entry *chosen;
	json_t *state; /* owned: of the chosen backup */
};

static int with_catalog(struct remote *r, int (*use)(struct reading *x))
{
	json_auto_t *settings = restic_settings_read(r, false);
	struct reading x = { .r = r, .repository = { .r = r, .settings = settings } };
	int rc = settings != NULL ? repository_list(&x.repository, &x.catalog) : r->err.code;

	if (rc == 0)
		rc = use(&x);
	backup_catalog_release(&x.catalog);
	json_decref(x.state);
	return rc;
}

/* ---- list ---- */

/* Returns an owned array, or NULL if the backup does not tell. */
static json_t *ids_of(const struct backup_entry *b, const struct pk_strs *ids)
{
	json_t *array = b->is_listed ? json_array() : NULL;

	for (size_t i = 0; i < ids->count; i++)
		json_array_append_new(array, value_string(ids->items[i]));
	return array;
}

static void print_table(const json_t *backups)
{
	struct table t = table_new("id time state cluster znodes lacks");

	DOC_EACH (each, backups) {
		struct pk_buf lacking = PK_BUF_INIT;

		table_members(&t, each.at, "id time");
		table_text(&t, value_flag(each.at, "complete") ? "complete" : "partial");
		table_text(&t, value_str(each.at, "cluster"));
		table_text(&t, value_at(each.at, "znodes") == NULL ? ""
			       : value_flag(each.at, "znodes")     ? "yes"
								   : "no");
		doc_join(value_at(each.at, "lacks"), &lacking);
		table_take(&t, &lacking);
	}
	table_print(&t, "there is no backup");
}

static int list(struct reading *x)
{
	json_auto_t *backups = json_array();

	for (size_t i = 0; i < x->catalog.count; i++) {
		const struct backup_entry *b = &x->catalog.all[i];

		json_array_append_new(backups,
				      json_pack("{ss ss ss sb so* so* so*}", "id", b->id, "time",
						stamp_time(b->time_ms).text, "cluster", b->cluster,
						"complete", b->is_complete, "znodes",
						b->is_listed ? json_boolean(b->has_znodes) : NULL,
						"volumes", ids_of(b, &b->saved), "lacks",
						ids_of(b, &b->lacking)));
	}
	(x->r->cli->set.json ? doc_print : print_table)(backups);
	return 0;
}

int cmd_backups_list(struct remote *r)
{
	return with_catalog(r, list);
}

/* ---- choosing ---- */

static int load(struct reading *x, struct backup_entry *backup)
{
	json_decref(x->state);
	x->chosen = backup;
	x->state = repository_load_state(&x->repository, backup);
	return x->state != NULL ? 0 : x->r->err.code;
}

/* Loads the backup of --id or --time, or else the newest. `cluster` may be NULL. */
static int load_wished(struct reading *x, const char *cluster)
{
	const struct cli_settings *set = &x->r->cli->set;
	struct backup_wish wish = { set->backup_id, cluster, INT64_MAX };
	struct pk_err *err = &x->r->err;

	if (set->backup_id != NULL && set->backup_time != NULL)
		return pk_err_set(err, PK_EINVAL, "give either --id or --time");
	if (set->backup_time != NULL &&
	    moment_parse("time", set->backup_time, &wish.until_ms, err) != 0)
		return err->code;
	struct backup_entry *backup = backup_catalog_choose(&x->catalog, wish, err);

	return backup != NULL ? load(x, backup) : err->code;
}

/* Gives the state the service's volumes from the last backup that has them, if there is one. */
static int borrow(struct reading *x, const char *id)
{
	for (struct backup_entry *b = x->chosen;
	     (b = backup_catalog_before(&x->catalog, b, id)) != NULL;) {
		json_auto_t *earlier = repository_load_state(&x->repository, b);

		if (earlier == NULL)
			return x->r->err.code;
		if (!pk_strs_has(&b->saved, id))
			continue;
		cli_note("The backup of %s lacks the volumes of %s, so those of %s are taken.",
			 value_str(x->state, "time"), id, value_str(earlier, "time"));
		restore_state_borrow(x->state, earlier, id);
		break;
	}
	return 0;
}

/* The data of a service may lie in volumes that it shares. */
static void add_shared(const json_t *state, struct pk_strs *only)
{
	for (size_t i = 0, named = only->count; i < named; i++) {
		json_auto_t *holders = backup_state_choose_volumes(state, only->items[i], NULL);

		DOC_EACH (each, holders) {
			const char *id = json_string_value(each.at);

			if (restore_covers(only, id))
				continue;
			cli_note(
				"%s is shared, so the restore concerns all services that mount it.",
				id);
			pk_strs_add(only, pk_bytes_str(id));
		}
	}
}

static int borrow_all(struct reading *x, const struct pk_strs *only)
{
	json_auto_t *services = backup_state_members(x->state);

	PK_ASSERT(x->chosen != NULL);
	for (size_t i = 0; i < x->chosen->lacking.count; i++) {
		const char *id = x->chosen->lacking.items[i];

		if (json_object_get(services, id) != NULL && restore_covers(only, id) &&
		    borrow(x, id) != 0)
			return x->r->err.code;
	}
	return 0;
}

/* Returns the backup to try if the chosen one lacks what is wanted; or NULL. */
static struct backup_entry *next_to_try(const struct reading *x, const char *service)
{
	return x->r->cli->set.backup_id == NULL
		       ? backup_catalog_before(&x->catalog, x->chosen, service)
		       : NULL;
}

/* ---- restore and verify ---- */

static int restore(struct reading *x)
{
	pk_strs_auto_t only = restore_only_ids(x->r->cli);
	json_auto_t *metadata = NULL;
	int rc = only.count > 0 ? backup_send(x->r, "GET", "/metadata", NULL, &metadata) : 0;

	if (rc == 0)
		rc = load_wished(x, value_text(metadata, "CLUSTER_ID"));
	/* An app that was removed is only in earlier backups. */
	while (rc == 0 && restore_state_lacks(x->state, &only) != NULL &&
	       next_to_try(x, NULL) != NULL)
		rc = load(x, next_to_try(x, NULL));
	if (rc != 0)
		return rc;
	add_shared(x->state, &only);
	if (borrow_all(x, &only) != 0)
		return x->r->err.code;
	return restore_run(&(struct restore){
		.r = x->r, .state = x->state, .repository = &x->repository, .only = only });
}

static int verify(struct reading *x)
{
	struct pk_err *err = &x->r->err;

	if (load_wished(x, NULL) != 0 || borrow_all(x, &PK_STRS_INIT) != 0)
		return err->code;
	cli_note("reading all data of the repository");
	if (repository_check(&x->repository, x->state) != 0 ||
	    restore_verify(x->r, x->state, "The backup") != 0)
		return err->code;
	DOC_KEYS (value_at(x->state, "unsaved"), id)
		if (json_object_get(value_at(x->state, "volumes"), id) == NULL)
			return pk_err_set(err, PK_ESTATE, "a restore would lack the volumes of %s",
					  id);
	if (value_at(x->state, "unsaved_znodes") != NULL)
		return pk_err_set(err, PK_ESTATE, "a restore would lack the clients' znodes");
	return 0;
}

static int with_source(struct remote *r, cli_remote_f *of_file,
		       int (*of_repository)(struct reading *x))
{
	const struct cli_settings *set = &r->cli->set;
	struct stat s;

	if (stat(r->cli->args.items[0], &s) != 0 || S_ISDIR(s.st_mode))
		return with_catalog(r, of_repository);
	if (set->backup_id != NULL || set->backup_time != NULL || set->s3_credentials != NULL)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"--id, --time and --s3-credentials are for a repository, and %s is a file",
			r->cli->args.items[0]);
	return of_file(r);
}

int cmd_backups_restore(struct remote *r)
{
	return with_source(r, cmd_restore, restore);
}

int cmd_backups_verify(struct remote *r)
{
	return with_source(r, restore_verify_file, verify);
}

/* ---- export ---- */

static int copy_to_output(const struct restic *x, const void *unused, int fd)
{
	char piece[65536];

	pk_ignore(unused, "there is only one standard output");
	for (ssize_t got; (got = read(fd, piece, sizeof(piece))) != 0;) {
		if (got < 0 && errno != EAGAIN)
			return pk_err_sys(&x->r->err, errno, "read from restic");
		if (got < 0 && restic_await_pipe(x, fd, POLLIN) != 0)
			return x->r->err.code;
		if (got > 0 && fwrite(piece, 1, (size_t)got, stdout) != (size_t)got)
			return pk_err_sys(&x->r->err, errno, "write the archive");
	}
	return 0;
}

/* Returns owned: the snapshots by the names APP, or APP:PATH:INSTANCE where a service has several volumes. */
static json_t *named_snapshots(const json_t *state)
{
	json_t *all = json_object();

	DOC_MEMBERS (value_at(state, "volumes"), id, instances) {
		DOC_EACH (instance, instances) {
			bool is_single = json_equal(json_array_get(instances, 0),
						    doc_last(instances)) &&
					 json_object_size(instance.at) == 1;

			DOC_MEMBERS (instance.at, path, snapshot) {
				pk_text_auto_t *name = pk_asprintf("%s:%s:%zu", id, path,
								   instance.index + 1);

				json_object_set(all, is_single ? id : name, snapshot);
			}
		}
	}
	return all;
}

static int write_archive(struct reading *x, const char *word)
{
	json_auto_t *snapshots = named_snapshots(x->state);

	DOC_MEMBERS (snapshots, name, snapshot)
		if (*name == '/' && strcmp(name + (*word != '/'), word) == 0 &&
		    json_is_string(snapshot))
			return repository_read_volume(&x->repository, json_string_value(snapshot),
						      copy_to_output, NULL);
	DOC_KEYS (snapshots, name)
		cli_note("the backup has %s", name);
	return pk_err_set(&x->r->err, PK_ENOENT, "the backup has no volume %s", word);
}

static int export_volume(struct reading *x)
{
	const char *word = x->r->cli->args.items[1], *name = word + (*word == '/');
	pk_text_auto_t *id = pk_asprintf("/%.*s", (int)strcspn(name, ":"), name);
	int rc = load_wished(x, NULL);

	while (rc == 0 && !pk_strs_has(&x->chosen->saved, id) && next_to_try(x, id) != NULL)
		rc = load(x, next_to_try(x, id));
	if (rc == 0 && pk_strs_has(&x->chosen->saved, id))
		cli_note("exporting the data that %s had at %s", id, value_str(x->state, "time"));
	return rc == 0 ? write_archive(x, word) : rc;
}

int cmd_backups_export(struct remote *r)
{
	if (isatty(STDOUT_FILENO))
		return pk_err_set(&r->err, PK_EINVAL,
				  "the archive goes to standard output: add > FILE");
	return with_catalog(r, export_volume);
}
