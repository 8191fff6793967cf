/* migrate/import_io.c - the newest snapshot and the logs after it, loaded into a store. */
#include "migrate/files_io.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#include "migrate/datafile_io.h"
#include "migrate/inspect_io.h"
#include "migrate/replaced_io.h"
#include "zkproto/snapshot.h"

#define PIECE_BYTES (1u << 20)

struct loader {
	struct mig_ensemble *target; /* NULL: the files are only checked */
	const char *snapshot;        /* may be NULL: a new ZooKeeper 3.4 has no snapshot */
	const struct pk_strs *logs;
	enum zk_move_op op;
	struct pk_buf piece;
	struct mig_file_totals totals;
	int64_t bytes_expected;
	struct mig_progress progress;
};

/* Returns the zxid in a file's name, or -1 if ZooKeeper would not give that name. */
static int64_t zxid_of(const char *path)
{
	const char *digits = strchr(basename(path), '.') + 1;
	char *end;
	int64_t zxid = strtoll(digits, &end, 16);

	return end != digits && (*end == '\0' || strcmp(end, ".gz") == 0 ||
				 strcmp(end, ".snappy") == 0)
		       ? zxid
		       : -1;
}

static int by_zxid(const void *a, const void *b)
{
	int64_t first = zxid_of(*(char *const *)a), second = zxid_of(*(char *const *)b);

	return (first > second) - (first < second);
}

int mig_files_list(const char *folder, const char *prefix, struct pk_strs *paths,
		   struct pk_err *err)
{
	char *inner = pk_asprintf("%s/version-2", folder);
	const char *chosen = access(inner, F_OK) == 0 ? inner : folder;
	DIR *dir = opendir(chosen);
	int rc = dir == NULL ? pk_err_sys(err, errno, "read the directory %s", chosen) : 0;
	size_t len = strlen(prefix);

	for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
		if (strncmp(entry->d_name, prefix, len) != 0 || entry->d_name[len] != '.' ||
		    zxid_of(entry->d_name) < 0)
			continue;
		char *path = pk_asprintf("%s/%s", chosen, entry->d_name);
		pk_strs_add(paths, pk_bytes_str(path));
		free(path);
	}
	if (dir != NULL)
		closedir(dir);
	if (paths->count > 1)
		qsort(paths->items, paths->count, sizeof(*paths->items), by_zxid);
	free(inner);
	return rc;
}

static int flush(struct loader *l, struct pk_err *err)
{
	int rc = 0;

	if (l->target != NULL && l->piece.len > 0)
		rc = mig_control(l->target, l->op, pk_buf_bytes(&l->piece), NULL, err);
	pk_buf_clear(&l->piece);
	mig_progress_show(&l->progress, l->totals.bytes, l->bytes_expected,
			  "%s %" PRId64 " znodes, %" PRId64 " transactions, %" PRId64 " bytes",
			  l->target != NULL ? "loaded" : "checked", l->totals.nodes,
			  l->totals.transactions, l->totals.bytes);
	return rc;
}

static int take(void *owner, struct pk_bytes bytes, struct pk_err *err)
{
	struct loader *l = owner;

	pk_buf_add_bytes(&l->piece, bytes);
	return l->piece.len >= PIECE_BYTES ? flush(l, err) : 0;
}

static void add_new_tree(struct pk_buf *out)
{
	static const char *const paths[] = { "/", "/zookeeper", "/zookeeper/quota" };

	zk_snapshot_encode(out, &(struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_SESSION_COUNT });
	zk_snapshot_encode(out, &(struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_ACL_COUNT });
	for (size_t i = 0; i < PK_COUNT(paths); i++) {
		struct zk_snapshot_node node = { .path = pk_bytes_str(paths[i]),
						 .data = pk_bytes_str(""),
						 .acl_index = ZK_SNAPSHOT_ACL_OPEN };

		zk_snapshot_encode(
			out, &(struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_NODE, .node = node });
	}
	zk_snapshot_encode(out, &(struct zk_snapshot_item){ .kind = ZK_SNAPSHOT_END });
}

static int64_t snapshot_zxid(const struct loader *l)
{
	return l->snapshot != NULL ? zxid_of(l->snapshot) : 0;
}

static int read_files(struct loader *l, struct pk_err *err)
{
	struct mig_sink sink = { take, l };
	int rc = 0;

	l->totals = (struct mig_file_totals){ .zxid = snapshot_zxid(l) };
	l->op = ZK_MOVE_LOAD_SNAPSHOT;
	if (l->snapshot != NULL)
		rc = mig_snapshot_read(l->snapshot, sink, &l->totals, err);
	else
		add_new_tree(&l->piece);
	if (rc == 0)
		rc = flush(l, err);
	l->op = ZK_MOVE_LOAD_TXNS;
	for (size_t i = 0; i < l->logs->count && rc == 0; i++) {
		bool superseded = i + 1 < l->logs->count &&
				  zxid_of(l->logs->items[i + 1]) - 1 <= snapshot_zxid(l);

		if (!superseded)
			rc = mig_log_read(l->logs->items[i], sink, &l->totals, err);
	}
	if (rc == 0)
		rc = flush(l, err);
	mig_progress_end(&l->progress);
	pk_buf_release(&l->piece);
	return rc;
}

/* A server that has just received its leader's snapshot has such logs too, so --log-dir settles the doubt. */
static int check_logs_reach_snapshot(const struct loader *l, const struct mig_import *how,
				     struct pk_err *err)
{
	if (how->log_folder != NULL || l->totals.logged_zxid == 0 ||
	    l->totals.logged_zxid >= snapshot_zxid(l))
		return 0;
	return mig_fail(err, PK_ESTATE,
			"Name ZooKeeper's dataLogDir with --log-dir. If it has none, give the "
			"dataDir to --log-dir too.",
			"the logs in %s end at zxid 0x%" PRIx64
			", before the newest snapshot at 0x%" PRIx64
			", so later writes may be missing",
			how->folder, (uint64_t)l->totals.logged_zxid, (uint64_t)snapshot_zxid(l));
}

static int check_target(struct mig_ensemble *target, bool replace, struct pk_err *err)
{
	struct mig_health health;
	struct mig_store store;

	mig_ensemble_probe(target, &health, &store);
	if (mig_ensemble_require_quorum(target, &health, err) != 0)
		return err->code;
	if (!health.paddock)
		return mig_fail(err, PK_ESTATE, "Stop it, and copy the files into its dataDir.",
				"the target is a ZooKeeper, which loads no files while it runs");
	if (mig_control_status(target, &store, err) != 0)
		return err->code;
	if (!store.status.empty && !replace)
		return mig_fail(
			err, PK_ESTATE,
			MIG_REPLACE_CURE
			" A secure cluster keeps its users if you name it with --target-context.",
			"the target is not empty: it holds %" PRId64 " znodes", store.status.nodes);
	return 0;
}

/* The folder is named at once, because the import may fail after it has erased the target. */
static int save_target(struct mig_ensemble *target, const char *parent, struct pk_err *err)
{
	json_auto_t *result = NULL;
	struct mig_store store;
	int rc = mig_control_status(target, &store, err);

	if (rc != 0 || !mig_store_has_data(&store))
		return rc;
	char *folder = pk_asprintf("%s/replaced-%" PRId64, parent, net_wall_ms());

	rc = mig_export(target, folder, false, &result, err);
	if (rc == 0)
		fprintf(stderr,
			"The target's own data are saved in %s. An import of that directory brings "
			"them back.\n",
			folder);
	free(folder);
	return rc == 0 ? 0 : pk_err_wrap(err, "cannot save the target's own data");
}

/* ZooKeeper's files name no version. Those of 3.9 can be recognized, but those of 3.8.4 are like those of 3.6. */
static bool source_checks_exists(const struct loader *l)
{
	if (l->snapshot == NULL)
		return false;
	char *mark = pk_asprintf("%.*s" MIG_EXISTS_MARK, (int)(basename(l->snapshot) - l->snapshot),
				 l->snapshot);
	bool checks = l->totals.is_of_3_9 || access(mark, F_OK) == 0;

	free(mark);
	return checks;
}

static int load(struct loader *l, const struct mig_import *how, struct mig_store *store,
		struct pk_err *err)
{
	uint8_t arguments[12];

	pk_put_be32(arguments, (how->replace ? ZK_MOVE_REPLACE : 0) |
				       (source_checks_exists(l) ? ZK_MOVE_EXISTS_NEEDS_READ : 0));
	pk_put_be64(arguments + 4, (uint64_t)snapshot_zxid(l));
	int rc = mig_control(l->target, ZK_MOVE_LOAD, pk_bytes(arguments, sizeof(arguments)), NULL,
			     err);
	if (rc == 0)
		rc = read_files(l, err);
	if (rc == 0)
		rc = mig_control_flags(l->target, ZK_MOVE_LOAD_END, how->seed ? ZK_MOVE_SEED : 0,
				       err);
	if (rc == 0)
		rc = mig_control_status(l->target, store, err);
	if (rc == 0 && mig_store_is(store, ZK_MOVE_FAILED))
		rc = pk_err_set(err, PK_ECORRUPT, "the files contradict each other: %s",
				store->problem);
	return rc;
}

static void note_settings(struct mig_ensemble *target, json_t *notes)
{
	struct mig_mismatches found = { 0 };
	const struct pk_strs *lists[] = { &found.failures, &found.notes };

	mig_check_own_settings(target, &found);
	for (size_t i = 0; i < PK_COUNT(lists); i++)
		for (size_t j = 0; j < lists[i]->count; j++) {
			char *note = pk_asprintf("Check the target's settings: %s.",
						 lists[i]->items[j]);

			json_array_append_new(notes, mig_json_text(note));
			free(note);
		}
	mig_mismatches_release(&found);
}

static const char *describe_exists_rule(const struct loader *l)
{
	if (mig_checks_exists(l->target, &(struct mig_health){ .paddock = true }))
		return "On the target, exists needs the right to read, as since ZooKeeper 3.8.4 "
		       "and "
		       "3.9.2. " MIG_EXISTS_KEY "=false gives the older answer.";
	return "On the target, exists needs no right. If the source checked it, as ZooKeeper does "
	       "since 3.8.4 and 3.9.2, set " MIG_EXISTS_KEY "=true.";
}

static json_t *describe(const struct loader *l, const struct mig_store *store)
{
	json_t *notes = json_array();

	note_settings(l->target, notes);
	json_array_append_new(notes, json_string(describe_exists_rule(l)));
	if (l->totals.torn_at != 0)
		json_array_append_new(
			notes, json_sprintf("The last log has a torn tail at byte offset %" PRId64
					    "; that incomplete record was left out.",
					    l->totals.torn_at));
	if (l->logs->count == 0)
		json_array_append_new(notes,
				      json_string("There are no transaction logs. If ZooKeeper has "
						  "a dataLogDir, import again with --log-dir."));
	return json_pack("{so so sI sI sI so so}", "message",
			 json_sprintf("Imported %" PRId64 " znodes, up to zxid 0x%" PRIx64 ".",
				      store->status.nodes, (uint64_t)l->totals.zxid),
			 "snapshot", mig_json_text(l->snapshot), "znodes",
			 (json_int_t)store->status.nodes, "sessions",
			 (json_int_t)store->status.sessions, "transactions",
			 (json_int_t)l->totals.transactions, "zxid", mig_json_hex(l->totals.zxid),
			 "notes", notes);
}

int mig_import(struct mig_ensemble *target, const struct mig_import *how, json_t **result,
	       struct pk_err *err)
{
	struct pk_strs snapshots = PK_STRS_INIT, logs = PK_STRS_INIT;
	struct loader l = { .logs = &logs };
	struct mig_store store = { 0 };

	int rc = mig_files_list(how->folder, "snapshot", &snapshots, err);
	if (rc == 0)
		rc = mig_files_list(how->log_folder != NULL ? how->log_folder : how->folder, "log",
				    &logs, err);
	l.snapshot = snapshots.count > 0 ? snapshots.items[snapshots.count - 1] : NULL;
	/* Without a snapshot, only logs that begin with the very first transaction are the whole tree. */
	if (rc == 0 && l.snapshot == NULL && (logs.count == 0 || zxid_of(logs.items[0]) >> 32 > 1))
		rc = mig_fail(err, PK_ENOENT,
			      "Name ZooKeeper's dataDir, or the version-2 directory in it.",
			      "%s holds no snapshot", how->folder);
	if (rc == 0)
		rc = read_files(&l, err);
	if (rc == 0)
		rc = check_logs_reach_snapshot(&l, how, err);
	if (rc == 0)
		rc = check_target(target, how->replace, err);
	if (rc == 0 && how->prepare != NULL)
		rc = how->prepare(how->owner, err);
	if (rc == 0 && how->save_in != NULL)
		rc = save_target(target, how->save_in, err);
	l.target = target;
	l.bytes_expected = l.totals.bytes;
	if (rc == 0)
		rc = load(&l, how, &store, err);
	if (rc == 0)
		*result = describe(&l, &store);
	pk_strs_release(&snapshots);
	pk_strs_release(&logs);
	return rc;
}
