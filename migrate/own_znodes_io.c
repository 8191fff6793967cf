#include "migrate/own_znodes_io.h"

#include "base/base64.h"
#include "recipes/acl.h"
#include "trust/zones.h"

#define FILE_NAME "own-znodes.json" /* {"format": 1, "znodes": [{"path", "data"}]}, parents first */

/* Master and scheduler keep their records in these, beside what Mesos and Marathon have left. */
static const char *const record_folders[] = { "/paddock", "/services", "/jobs" };

int mig_roots_read(struct mig_ensemble *e, struct mig_roots *out, struct pk_err *err)
{
	struct zkc *client = mig_session(e, err);
	struct mig_reply reply = { 0 };

	if (client == NULL)
		return err->code;
	zkc_children(client, pk_bytes_str("/"), ZKC_NO_WATCH, mig_on_reply, &reply);
	int32_t error = mig_reply_wait(e, &reply);
	for (size_t i = 0; i < reply.names.count; i++) {
		char *text = pk_asprintf("/%s", reply.names.items[i]);
		struct pk_bytes path = pk_bytes_str(text);

		if (zone_of(path) == NULL) {
			pk_strs_add(&out->clients, path);
		} else if (pk_bytes_starts(path, pk_bytes_str("/paddock"))) {
			pk_strs_add(&out->own, path);
		} else if (!mig_path_is_reserved(path)) {
			pk_strs_add(&out->closed, path);
			for (size_t j = 0; j < PK_COUNT(record_folders); j++)
				if (!mig_session_lacks(e, text, record_folders[j]))
					mig_list_addf(&out->own, "%s%s", text, record_folders[j]);
		}
		free(text);
	}
	mig_reply_release(&reply);
	if (error == ZK_OK)
		return 0;
	return mig_fail(err, PK_EAGAIN,
			"Give a login that may read it, as `auth` in migration.yaml.",
			"/ on the %s: %s", e->name, zk_error_text(error));
}

void mig_roots_release(struct mig_roots *roots)
{
	pk_strs_release(&roots->own);
	pk_strs_release(&roots->closed);
	pk_strs_release(&roots->clients);
}

static int walk_own(struct mig_ensemble *e, mig_visit_f *visit, void *owner, struct pk_err *err)
{
	struct mig_trees trees = { .prefix = "" };
	struct mig_walk walk = { .trees = &trees, .visit = visit, .owner = owner };
	struct mig_roots roots = { 0 };

	int rc = mig_roots_read(e, &roots, err);
	if (rc == 0) {
		trees.client[MIG_SOURCE] = zkc_io_client(e->session);
		for (size_t i = 0; i < roots.own.count; i++)
			mig_walk_add(&walk, roots.own.items[i]);
		rc = mig_walk_run(e->loop, &walk, 0, err);
	}
	mig_roots_release(&roots);
	return rc == 0 ? 0 : (err->code = PK_EAGAIN);
}

static bool keep_node(void *znodes, const char *path, const struct mig_pair *pair)
{
	const struct mig_node *node = &pair->node[MIG_SOURCE];
	struct pk_buf data = PK_BUF_INIT;

	if (!node->exists || mig_node_is_ephemeral(node))
		return false;
	pk_base64_encode(pk_buf_bytes(&node->data), &data);
	json_array_append_new(znodes, json_pack("{so ss}", "path", value_string(path), "data",
						pk_buf_str(&data)));
	pk_buf_release(&data);
	return true;
}

int mig_own_znodes_save(struct mig_run *run, struct pk_err *err)
{
	json_auto_t *file = json_pack("{si s[]}", "format", MIG_RECORD_FORMAT, "znodes");

	if (mig_run_has(run, FILE_NAME))
		return 0;
	int rc = walk_own(&run->side[MIG_TARGET], keep_node, value_at(file, "znodes"), err);
	mig_session_close(&run->side[MIG_TARGET]);
	return rc == 0 ? mig_run_write(run, FILE_NAME, file, true, err) : rc;
}

static bool keep_path(void *paths, const char *path, const struct mig_pair *pair)
{
	pk_strs_add(paths, pk_bytes_str(path));
	return pair->node[MIG_SOURCE].exists;
}

static int await_write(struct mig_ensemble *e, struct mig_reply *reply, const char *path,
		       struct pk_err *err)
{
	int32_t error = mig_reply_wait(e, reply);

	mig_reply_release(reply);
	return error == ZK_OK ? 0
			      : pk_err_set(err, PK_EAGAIN, "restore %s on the target: %s", path,
					   zk_error_text(error));
}

static int delete_own(struct mig_ensemble *e, struct pk_err *err)
{
	struct pk_strs paths = PK_STRS_INIT;
	struct mig_reply reply = { 0 };
	int rc = walk_own(e, keep_path, &paths, err);

	for (size_t i = paths.count; rc == 0 && i-- > 0;) {
		zkc_delete(zkc_io_client(e->session), pk_bytes_str(paths.items[i]), ZK_VERSION_ANY,
			   mig_on_reply, &reply);
		rc = await_write(e, &reply, paths.items[i], err);
	}
	pk_strs_release(&paths);
	return rc;
}

/* The store guards these paths itself, so their stored ACL is open, as the daemons write it. */
static int create(struct mig_ensemble *e, const json_t *znode, struct pk_err *err)
{
	const char *path = value_str(znode, "path");
	struct pk_buf data = PK_BUF_INIT;
	struct mig_reply reply = { 0 };

	if (pk_base64_decode(pk_bytes_str(value_str(znode, "data")), &data, err) != 0)
		return pk_err_wrap(err, FILE_NAME);
	acl_make_parents(zkc_io_client(e->session), path, zk_acls_open());
	zkc_create(zkc_io_client(e->session), pk_bytes_str(path), pk_buf_bytes(&data),
		   zk_acls_open(), ZK_CREATE_PERSISTENT, 0, mig_on_reply, &reply);
	pk_buf_release(&data);
	return await_write(e, &reply, path, err);
}

/* The daemons may write once the file is gone, and the old znodes must never come back after that. */
int mig_own_znodes_forget(const struct mig_run *run, struct pk_err *err)
{
	return mig_run_remove(run, FILE_NAME, err);
}

int mig_own_znodes_restore(struct mig_run *run, struct pk_err *err)
{
	struct mig_ensemble *target = &run->side[MIG_TARGET];

	if (!mig_run_has(run, FILE_NAME))
		return 0;
	json_auto_t *file = mig_run_read(run, FILE_NAME, err);
	int rc = file != NULL ? delete_own(target, err) : err->code;
	for (size_t i = 0; rc == 0 && i < value_count(file, "znodes"); i++)
		rc = create(target, json_array_get(value_at(file, "znodes"), i), err);
	mig_session_close(target);
	return rc == 0 ? mig_own_znodes_forget(run, err) : rc;
}
