#include "cli/backup/repository_io.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "cli/backup/backup_conversion.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_state.h"
#include "cli/volumes/archive_io.h"

#define STATE_FILE    "/cluster.backup"
#define VOLUME_FILE   "/volume.tar"
#define RUN_TAG       "run="
#define SAVED_TAG     "saved="
#define LACKS_TAG     "lacks="
#define RESERVE_BYTES (8 << 20)
#define FORGET_MAX    1000 /* snapshots in one call; the next backup goes on */

static struct pk_bytes passphrase_of(const struct restic *x)
{
	return pk_bytes_str(value_str(x->settings, "passphrase"));
}

/* Returns an owned array that borrows the texts of `words`, and ends with NULL. */
static const char **args_of(const json_t *words)
{
	const char **args = pk_alloc((json_array_size(words) + 1) * sizeof(*args));

	DOC_EACH (word, words)
		args[word.index] = json_string_value(word.at);
	return args;
}

/* ---- opening ---- */

#define FOR_A_NEW_ONE                                                                              \
	"To use a new repository there, run paddock backups unschedule, and schedule again"

#define NO_CONFIG "unable to open config file"

/* Before version 0.17, restic says NO_CONFIG for every error of the storage, so only the storage's words tell. */
static bool says_missing(const char *text)
{
	static const char *const words[] = {
		"repository does not exist",    /* restic 0.17 and later */
		"no such file or directory",    /* a directory */
		"file does not exist",          /* SFTP */
		"<config/> does not exist",     /* REST and rclone */
		"specified key does not exist", /* S3 */
		"specified bucket does not exist",
	};

	for (size_t i = 0; i < PK_COUNT(words); i++)
		if (strstr(text, words[i]) != NULL)
			return true;
	return false;
}

/* PK_ENOENT: restic cannot read a repository there. */
static int read_id(const struct restic *x, json_t **id)
{
	pk_buf_auto_t output = PK_BUF_INIT;
	int rc = restic_run(x, RESTIC_ARGS("cat", "--no-lock", "config"), &output);
	json_auto_t *config = value_parse(pk_buf_bytes(&output), NULL);

	if (rc == 0 && (*id = value_string(value_text(config, "id"))) == NULL)
		return pk_err_set(&x->r->err, PK_EPROTO, "restic did not name the repository's id");
	if (rc != 0)
		return strstr(x->r->err.text, NO_CONFIG) != NULL ? PK_ENOENT : PK_EIO;
	return 0;
}

int repository_open(const struct restic *x, bool is_new, json_t **id)
{
	const char *name = value_str(x->settings, "repository"),
		   *known = value_text(x->settings, "repositoryId");
	struct pk_err *err = &x->r->err;

	if (*name == '/' && access(name, F_OK) != 0)
		return pk_err_set(err, PK_ENOENT,
				  "this machine has no directory %s: make or mount it", name);
	int rc = read_id(x, id);

	if (rc == PK_ENOENT && !is_new && !says_missing(err->text))
		return pk_err_wrap(
			err, "%s cannot be reached; check the storage and its credentials", name);
	if (rc == PK_ENOENT && !is_new)
		return pk_err_wrap(
			err, "%s does not have the earlier backups; is it mounted? " FOR_A_NEW_ONE,
			name);
	if (rc == PK_ENOENT && (rc = restic_run(x, RESTIC_ARGS("init"), NULL)) == 0)
		rc = read_id(x, id);
	if (rc == 0 && known != NULL && strcmp(known, json_string_value(*id)) != 0)
		return pk_err_set(err, PK_ESTATE,
				  "%s is not the repository of the earlier backups; is it "
				  "mounted? " FOR_A_NEW_ONE,
				  name);
	return rc == 0 ? restic_run(x, RESTIC_ARGS("unlock"), NULL) : err->code;
}

/* restic takes a lock of another machine for stale only after half an hour, and cannot remove a single one. */
int repository_free_from(const struct restic *x, const json_t *machines)
{
	pk_buf_auto_t output = PK_BUF_INIT;
	int rc = json_array_size(machines) > 0
			 ? restic_run(x, RESTIC_ARGS("list", "--no-lock", "locks"), &output)
			 : 0;
	pk_strs_auto_t ids = pk_strs_split(pk_buf_str(&output), "\n");
	bool are_all_theirs = ids.count > 0;

	for (size_t k = 0; rc == 0 && are_all_theirs && k < ids.count; k++) {
		pk_buf_clear(&output);
		rc = restic_run(x, RESTIC_ARGS("cat", "--no-lock", "lock", ids.items[k]), &output);
		json_auto_t *lock = value_parse(pk_buf_bytes(&output), NULL);

		are_all_theirs = value_lists(machines, value_str(lock, "hostname"));
	}
	return rc == 0 && are_all_theirs
		       ? restic_run(x, RESTIC_ARGS("unlock", "--remove-all"), NULL)
		       : rc;
}

/* restic uploads nothing that its index lists, also if the file with it is gone. */
int repository_repair(const struct restic *x, bool *was_damaged)
{
	int rc = restic_run(x, RESTIC_ARGS("check", "--no-lock"), NULL);

	*was_damaged = rc == PK_ECORRUPT;
	return *was_damaged ? restic_run(x, RESTIC_ARGS("rebuild-index"), NULL) : rc;
}

/* ---- saving ---- */

/* Returns the owned arguments that save standard input as `file`. */
static json_t *saving_words(const json_t *state, const char *file, const char *tags)
{
	return json_pack("[s s s s s s s s s s++]", "backup", "--json", "--force", "--stdin",
			 "--stdin-filename", file, "--host", value_str(state, "cluster"), "--tag",
			 tags, "," RUN_TAG, value_str(state, "time"));
}

static int save(const struct restic *x, const json_t *words, restic_stream_f *stream,
		const void *arg, json_t **snapshot)
{
	const char **args = args_of(words);
	pk_buf_auto_t output = PK_BUF_INIT;
	int rc = restic_run_piped(x, args, RESTIC_INPUT, stream, arg, &output);

	if (rc == 0 && (*snapshot = restic_last_member(pk_buf_str(&output), "snapshot_id")) == NULL)
		rc = pk_err_set(&x->r->err, PK_EPROTO,
				"restic did not name the snapshot that it has made");
	free(args);
	return rc;
}

static int write_volume(const struct restic *x, const void *volume, int fd)
{
	return volume_export_until(x->r, volume, fd, &x->stop);
}

int repository_save_volume(const struct restic *x, const json_t *state, const json_t *volume,
			   json_t **snapshot)
{
	json_auto_t *words = saving_words(state, VOLUME_FILE, "volume");

	return save(x, words, write_volume, volume, snapshot);
}

static int write_buffer(const struct restic *x, const void *buffer, int fd)
{
	const struct pk_buf *b = buffer;

	for (size_t done = 0; done < b->len;) {
		ssize_t written = write(fd, b->data + done, b->len - done);

		if (written >= 0)
			done += (size_t)written;
		else if (errno != EAGAIN)
			return pk_err_sys(&x->r->err, errno, "write to restic");
		else if (restic_await_pipe(x, fd, POLLOUT) != 0)
			return x->r->err.code;
	}
	return 0;
}

int repository_save_state(const struct restic *x, const json_t *state, const json_t *chosen)
{
	json_auto_t *words = saving_words(state, STATE_FILE,
					  backup_state_is_partial(state) ? "partial,listed"
									 : "complete,listed");
	pk_buf_auto_t file = PK_BUF_INIT;
	json_auto_t *snapshot = NULL;

	if (value_at(state, "znodes") != NULL || value_flag(state, "has_no_znodes"))
		json_array_append_new(words, json_string("--tag=znodes"));
	DOC_EACH (each, chosen) {
		const char *id = json_string_value(each.at);
		bool is_saved = json_object_get(value_at(state, "volumes"), id) != NULL;

		json_array_append_new(
			words, json_sprintf("--tag=%s%s", is_saved ? SAVED_TAG : LACKS_TAG, id));
	}
	int rc = backup_seal(state, passphrase_of(x), BACKUP_COST, &file, &x->r->err);
	if (rc == 0)
		rc = save(x, words, write_buffer, &file, &snapshot);
	return rc;
}

/* ---- reading: without locks, so that keys which may only read are enough ---- */

static int list_snapshots(const struct restic *x, json_t **snapshots)
{
	pk_buf_auto_t output = PK_BUF_INIT;
	int rc = restic_run(x, RESTIC_ARGS("snapshots", "--no-lock", "--json"), &output);

	if (rc == 0 && (*snapshots = value_parse(pk_buf_bytes(&output), &x->r->err)) == NULL)
		rc = pk_err_wrap(&x->r->err, "restic's list of snapshots");
	return rc;
}

/* Returns what follows `prefix` in the tag, or NULL. */
static const char *value_of(const json_t *tag, const char *prefix)
{
	const char *text = json_string_value(tag);

	return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix)
									  : NULL;
}

/* Returns the time of the snapshot's backup, or NULL if another program has made the snapshot. */
static const char *run_of(const json_t *snapshot)
{
	DOC_EACH (tag, value_at(snapshot, "tags"))
		if (value_of(tag.at, RUN_TAG) != NULL)
			return value_of(tag.at, RUN_TAG);
	return NULL;
}

static bool has_tag(const json_t *snapshot, const char *tag)
{
	return run_of(snapshot) != NULL && value_lists(value_at(snapshot, "tags"), tag);
}

static void add_values(const json_t *snapshot, const char *prefix, struct pk_strs *out)
{
	DOC_EACH (tag, value_at(snapshot, "tags"))
		if (value_of(tag.at, prefix) != NULL)
			pk_strs_add(out, pk_bytes_str(value_of(tag.at, prefix)));
}

static void fill_catalog(const json_t *snapshots, struct backup_catalog *out)
{
	DOC_EACH (each, snapshots) {
		if (!has_tag(each.at, "complete") && !has_tag(each.at, "partial"))
			continue;
		struct backup_entry *b = backup_catalog_add(out, value_str(each.at, "short_id"),
							    value_str(each.at, "hostname"),
							    stamp_parse(run_of(each.at)));

		b->is_complete = has_tag(each.at, "complete");
		b->has_znodes = has_tag(each.at, "znodes");
		b->is_listed = has_tag(each.at, "listed");
		add_values(each.at, SAVED_TAG, &b->saved);
		add_values(each.at, LACKS_TAG, &b->lacking);
	}
}

int repository_list(const struct restic *x, struct backup_catalog *out)
{
	json_auto_t *snapshots = NULL;
	int rc = list_snapshots(x, &snapshots);

	fill_catalog(snapshots, out);
	return rc;
}

/* The state does not say which services were chosen, so a partial backup lacks all that it has not saved. */
static void list_services(const json_t *state, struct backup_entry *b)
{
	json_auto_t *services = backup_state_members(state);

	DOC_MEMBERS (services, id, service) {
		if (json_object_get(value_at(state, "volumes"), id) != NULL)
			pk_strs_add(&b->saved, pk_bytes_str(id));
		else if (!b->is_complete && backup_service_has_data(service))
			pk_strs_add(&b->lacking, pk_bytes_str(id));
	}
	b->has_znodes = value_at(state, "znodes") != NULL;
	b->is_listed = true;
}

json_t *repository_load_state(const struct restic *x, struct backup_entry *backup)
{
	pk_buf_auto_t file = PK_BUF_INIT;
	json_t *state = NULL;

	cli_progress("reading the backup of %s", stamp_time(backup->time_ms).text);
	if (restic_run(x, RESTIC_ARGS("dump", "--no-lock", "--", backup->id, STATE_FILE), &file) ==
	    0)
		state = backup_open(pk_buf_bytes(&file), passphrase_of(x), &x->r->err);
	cli_progress_end();
	backup_convert(state);
	if (state == NULL)
		pk_err_wrap(&x->r->err, "the backup %s", backup->id);
	else if (!backup->is_listed)
		list_services(state, backup);
	return state;
}

int repository_read_volume(const struct restic *x, const char *snapshot, restic_stream_f *stream,
			   const void *arg)
{
	return restic_run_piped(x, RESTIC_ARGS("dump", "--no-lock", "--", snapshot, VOLUME_FILE),
				RESTIC_OUTPUT, stream, arg, NULL);
}

static bool are_listed(const json_t *snapshots, json_t *by_path)
{
	/* Versions of restic differ in which form of the id a backup's summary has. */
	DOC_MEMBERS (by_path, path, id)
		if (!json_is_string(id) ||
		    (doc_find(snapshots, "short_id", json_string_value(id)) == NULL &&
		     doc_find(snapshots, "id", json_string_value(id)) == NULL))
			return false;
	return true;
}

int repository_check(const struct restic *x, const json_t *state)
{
	json_auto_t *snapshots = NULL;

	if (list_snapshots(x, &snapshots) != 0)
		return x->r->err.code;
	DOC_MEMBERS (value_at(state, "volumes"), id, instances) {
		DOC_EACH (instance, instances)
			if (!are_listed(snapshots, instance.at))
				return pk_err_set(&x->r->err, PK_ECORRUPT,
						  "a volume of %s was deleted from the repository",
						  id);
	}
	return restic_run(x, RESTIC_ARGS("check", "--no-lock", "--read-data"), NULL);
}

/* ---- retention ---- */

/* A journaling file system hands out the blocks of deleted files only after its next commit. */
static void commit_deletions(const char *directory)
{
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return;
	pk_ignore(syncfs(fd), "the next write tells whether there is room");
	close(fd);
}

/* restic must write a lock and an index before it deletes anything, so a directory keeps room for those in a file. */
static void set_reserve(const struct restic *x, bool is_held)
{
	if (*value_str(x->settings, "repository") != '/')
		return;
	pk_text_auto_t *path = pk_asprintf("%s/paddock-reserve",
					   value_str(x->settings, "repository"));

	pk_ignore(unlink(path), "it may not exist");
	commit_deletions(value_str(x->settings, "repository"));
	int fd = is_held ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
	if (fd >= 0) {
		pk_ignore(posix_fallocate(fd, 0, RESERVE_BYTES), "a part of it helps too");
		close(fd);
	}
}

/* Returns an owned set: the times of the backups that stay. */
static json_t *runs_to_keep(const struct restic *x, const json_t *snapshots, const char *cluster)
{
	struct backup_catalog catalog = { 0 };
	struct backup_keep keep;
	json_t *runs = json_object();

	for (int period = 0; period < BACKUP_PERIODS; period++)
		keep.counts[period] = value_int(value_at(x->settings, "keep"),
						backup_period_names[period]);
	fill_catalog(snapshots, &catalog);
	for (size_t i = 0; i < catalog.count; i++)
		if (!catalog.all[i].is_listed && strcmp(catalog.all[i].cluster, cluster) == 0)
			json_decref(repository_load_state(x, &catalog.all[i]));
	backup_catalog_mark_kept(&catalog, cluster, &keep, net_wall_ms());
	for (size_t i = 0; i < catalog.count; i++)
		if (catalog.all[i].is_kept)
			value_set_add(runs, stamp_time(catalog.all[i].time_ms).text);
	backup_catalog_release(&catalog);
	return runs;
}

static int forget(const struct restic *x, const json_t *snapshots, const char *cluster,
		  const json_t *kept)
{
	json_auto_t *words = json_pack("[s]", "forget");

	/* States come first, so that no backup stays listed without its volumes. */
	for (int of_volumes = 0; of_volumes <= 1; of_volumes++) {
		DOC_EACH (each, snapshots)
			if (value_is(each.at, "hostname", cluster) && run_of(each.at) != NULL &&
			    has_tag(each.at, "volume") == of_volumes &&
			    json_object_get(kept, run_of(each.at)) == NULL &&
			    json_array_size(words) <= FORGET_MAX)
				json_array_append(words, value_at(each.at, "id"));
	}
	const char **args = args_of(words);
	int rc = json_array_size(words) > 1 ? restic_run(x, args, NULL) : 0;

	free(args);
	return rc;
}

/* One chunk that a later backup shares keeps a whole pack, and rewriting packs needs room. So the unused packs go first,
 * and also those that a failed rewrite has left. */
static int prune_full(const struct restic *x)
{
	const char *const *only_delete = RESTIC_ARGS("prune", "--max-repack-size=0");

	if (restic_run(x, only_delete, NULL) != 0)
		return x->r->err.code;
	if (*value_str(x->settings, "repository") == '/')
		commit_deletions(value_str(x->settings, "repository"));
	return restic_run(x, RESTIC_ARGS("prune"), NULL) == 0 ? 0
							      : restic_run(x, only_delete, NULL);
}

int repository_apply_retention(const struct restic *x, const char *cluster, bool may_be_full)
{
	json_auto_t *snapshots = NULL;

	/* A copy that has met its time limit leaves a lock. */
	if (restic_run(x, RESTIC_ARGS("unlock"), NULL) != 0 || list_snapshots(x, &snapshots) != 0)
		return x->r->err.code;
	json_auto_t *kept = runs_to_keep(x, snapshots, cluster);

	set_reserve(x, false);
	int rc = forget(x, snapshots, cluster, kept);
	if (rc == 0)
		rc = may_be_full ? prune_full(x) : restic_run(x, RESTIC_ARGS("prune"), NULL);
	set_reserve(x, true);
	return rc;
}
