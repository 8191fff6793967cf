#include "cli/backup/repository_io.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/backup/backup_file_io.h"
#include "cli/volumes/archive_io.h"

#define STATE_FILE  "/cluster.backup"
#define VOLUME_FILE "/volume.tar"
#define RUN_TAG     "run="
#define FORGET_MAX  1000 /* snapshots in one call; the next backup goes on */

static struct pk_bytes passphrase_of(const struct restic *x)
{
	return pk_bytes_str(doc_text(x->settings, "passphrase"));
}

/* ---- saving ---- */

/* restic has no exit status for a missing repository, but its init refuses one that exists. */
int repository_prepare(const struct restic *x)
{
	const char *name = doc_text(x->settings, "repository");

	if (*name == '/' && access(name, F_OK) != 0)
		return pk_err_set(&x->r->err, PK_ENOENT,
				  "this machine has no directory %s: make or mount it", name);
	int rc = restic_run(x, RESTIC_ARGS("unlock"), NULL);
	if (rc == PK_EIO && strstr(x->r->err.text, "unable to open config file") != NULL)
		return restic_run(x, RESTIC_ARGS("init"), NULL);
	return rc;
}

/* Returns owned: the id in the summary, which is one of the lines of JSON; or NULL. */
static json_t *snapshot_id_in(const char *output)
{
	struct pk_strs lines = pk_strs_split(output, "\n");
	json_t *id = NULL;

	for (size_t i = lines.count; id == NULL && i-- > 0;) {
		json_auto_t *line = value_parse(pk_bytes_str(lines.items[i]), NULL);

		id = value_string(value_text(line, "snapshot_id"));
	}
	pk_strs_release(&lines);
	return id;
}

static int save(const struct restic *x, const json_t *state, const char *tag,
		restic_stream_f *stream, const void *arg, json_t **snapshot)
{
	char *tags = pk_asprintf("%s," RUN_TAG "%s", tag, doc_text(state, "time"));
	const char *file = strcmp(tag, "volume") == 0 ? VOLUME_FILE : STATE_FILE;
	struct pk_buf output = PK_BUF_INIT;
	int rc = restic_feed(x,
			     RESTIC_ARGS("backup", "--json", "--force", "--stdin",
					 "--stdin-filename", file, "--host",
					 doc_text(state, "cluster"), "--tag", tags),
			     stream, arg, &output);

	if (rc == 0 && (*snapshot = snapshot_id_in(pk_buf_str(&output))) == NULL)
		rc = pk_err_set(&x->r->err, PK_EPROTO,
				"restic did not name the snapshot that it has made");
	pk_buf_release(&output);
	free(tags);
	return rc;
}

static int write_volume(struct remote *r, const void *volume, int fd)
{
	return volume_export(r, volume, fd);
}

int repository_save_volume(const struct restic *x, const json_t *state, const json_t *volume,
			   json_t **snapshot)
{
	return save(x, state, "volume", write_volume, volume, snapshot);
}

static int write_buffer(struct remote *r, const void *buffer, int fd)
{
	const struct pk_buf *b = buffer;

	for (size_t done = 0; done < b->len;) {
		ssize_t written = write(fd, b->data + done, b->len - done);

		if (written < 0)
			return pk_err_sys(&r->err, errno, "write to restic");
		done += (size_t)written;
	}
	return 0;
}

int repository_save_state(const struct restic *x, const json_t *state, bool complete)
{
	struct pk_buf file = PK_BUF_INIT;
	json_auto_t *snapshot = NULL;
	int rc = backup_seal(state, passphrase_of(x), BACKUP_COST, &file, &x->r->err);

	if (rc == 0)
		rc = save(x, state, complete ? "complete" : "partial", write_buffer, &file,
			  &snapshot);
	pk_buf_release(&file);
	return rc;
}

/* ---- reading: without locks, so that keys which may only read are enough ---- */

static int list_snapshots(const struct restic *x, json_t **snapshots)
{
	struct pk_buf output = PK_BUF_INIT;
	int rc = restic_run(x, RESTIC_ARGS("snapshots", "--no-lock", "--json"), &output);

	if (rc == 0 && (*snapshots = value_parse(pk_buf_bytes(&output), &x->r->err)) == NULL)
		rc = pk_err_wrap(&x->r->err, "restic's list of snapshots");
	pk_buf_release(&output);
	return rc;
}

/* Returns the time of the snapshot's backup, or NULL if another program has made the snapshot. */
static const char *run_of(const json_t *snapshot)
{
	DOC_EACH (tag, value_at(snapshot, "tags"))
		if (json_is_string(tag.at) &&
		    strncmp(json_string_value(tag.at), RUN_TAG, strlen(RUN_TAG)) == 0)
			return json_string_value(tag.at) + strlen(RUN_TAG);
	return NULL;
}

static bool has_tag(const json_t *snapshot, const char *tag)
{
	return run_of(snapshot) != NULL && value_lists(value_at(snapshot, "tags"), tag);
}

int repository_list(const struct restic *x, json_t **backups)
{
	json_auto_t *snapshots = NULL;
	int rc = list_snapshots(x, &snapshots);

	*backups = json_array();
	DOC_EACH (each, snapshots)
		if (has_tag(each.at, "complete") || has_tag(each.at, "partial"))
			json_array_append_new(*backups,
					      json_pack("{ss ss ss sb}", "id",
							doc_text(each.at, "short_id"), "time",
							run_of(each.at), "cluster",
							doc_text(each.at, "hostname"), "complete",
							has_tag(each.at, "complete")));
	return rc;
}

json_t *repository_load_state(const struct restic *x, const char *id)
{
	struct pk_buf file = PK_BUF_INIT;
	json_t *state = NULL;

	if (restic_run(x, RESTIC_ARGS("dump", "--no-lock", "--", id, STATE_FILE), &file) == 0)
		state = backup_open(pk_buf_bytes(&file), passphrase_of(x), &x->r->err);
	pk_buf_release(&file);
	return state;
}

int repository_read_volume(const struct restic *x, const char *snapshot, restic_stream_f *stream,
			   const void *arg)
{
	return restic_drain(x, RESTIC_ARGS("dump", "--no-lock", "--", snapshot, VOLUME_FILE),
			    stream, arg);
}

static bool are_listed(const json_t *snapshots, json_t *by_path)
{
	const char *path;
	json_t *id;

	/* Versions of restic differ in which form of the id a backup's summary has. */
	json_object_foreach (by_path, path, id)
		if (!json_is_string(id) ||
		    (doc_find(snapshots, "short_id", json_string_value(id)) == NULL &&
		     doc_find(snapshots, "id", json_string_value(id)) == NULL))
			return false;
	return true;
}

int repository_check(const struct restic *x, const json_t *state)
{
	json_auto_t *snapshots = NULL;
	json_t *instances;
	const char *id;

	if (list_snapshots(x, &snapshots) != 0)
		return x->r->err.code;
	json_object_foreach (value_at(state, "volumes"), id, instances) {
		DOC_EACH (instance, instances)
			if (!are_listed(snapshots, instance.at))
				return pk_err_set(&x->r->err, PK_ECORRUPT,
						  "a volume of %s was deleted from the repository",
						  id);
	}
	return restic_run(x, RESTIC_ARGS("check", "--no-lock", "--read-data"), NULL);
}

/* ---- retention ---- */

/* Runs restic with the texts of an array. */
static int run_words(const struct restic *x, const json_t *words)
{
	const char **args = pk_alloc((json_array_size(words) + 1) * sizeof(*args));

	DOC_EACH (word, words)
		args[word.index] = json_string_value(word.at);
	int rc = restic_run(x, args, NULL);
	free(args);
	return rc;
}

static int forget_unused(const struct restic *x, const char *cluster)
{
	json_auto_t *snapshots = NULL, *kept = json_object(), *words = json_pack("[s]", "forget");

	if (list_snapshots(x, &snapshots) != 0)
		return x->r->err.code;
	DOC_EACH (each, snapshots)
		if (has_tag(each.at, "complete"))
			value_set_add(kept, run_of(each.at));
	DOC_EACH (each, snapshots)
		if (value_is(each.at, "hostname", cluster) && run_of(each.at) != NULL &&
		    json_object_get(kept, run_of(each.at)) == NULL &&
		    json_array_size(words) <= FORGET_MAX)
			json_array_append(words, value_at(each.at, "id"));
	return json_array_size(words) > 1 ? run_words(x, words) : 0;
}

int repository_apply_retention(const struct restic *x, const char *cluster, json_t *keep)
{
	json_auto_t *words = json_pack("[s s s s s]", "forget", "--host", cluster, "--tag",
				       "complete");
	const char *period;
	json_t *count;

	json_object_foreach (keep, period, count)
		json_array_append_new(words, json_sprintf("--keep-%s=%d", period,
							  (int)json_integer_value(count)));
	int rc = run_words(x, words);
	if (rc == 0)
		rc = forget_unused(x, cluster);
	return rc == 0 ? restic_run(x, RESTIC_ARGS("prune"), NULL) : rc;
}
