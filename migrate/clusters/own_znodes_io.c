#include "migrate/clusters/own_znodes_io.h"

#include "migrate/copy/subtrees_io.h"
#include "trust/zones.h"

#define FILE_NAME "own-znodes.json" /* {"format": 1, "znodes": as in subtrees_io.h} */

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
					pk_strs_printf(&out->own, "%s%s", text, record_folders[j]);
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

/* The store guards these paths itself, so they return with open ACLs, as the daemons write them. */
int mig_own_znodes_save(struct mig_run *run, struct pk_err *err)
{
	json_auto_t *file = json_pack("{si s[]}", "format", MIG_RECORD_FORMAT, "znodes");
	struct mig_ensemble *target = &run->side[MIG_TARGET];
	json_t *znodes = value_at(file, "znodes");
	struct mig_roots roots = { 0 };

	if (mig_run_has(run, FILE_NAME))
		return 0;
	int rc = mig_roots_read(target, &roots, err) == 0
			 ? mig_subtrees_read(target, &roots.own, znodes, err)
			 : (err->code = PK_EAGAIN);
	mig_roots_release(&roots);
	mig_session_close(target);
	for (size_t i = 0; i < json_array_size(znodes); i++)
		json_object_del(json_array_get(znodes, i), "acl");
	return rc == 0 ? mig_run_write(run, FILE_NAME, file, true, err) : rc;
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
	struct mig_roots roots = { 0 };

	if (file == NULL)
		return err->code;
	int rc = mig_roots_read(target, &roots, err) == 0
			 ? mig_subtrees_replace(target, &roots.own, value_at(file, "znodes"), err)
			 : (err->code = PK_EAGAIN);
	mig_roots_release(&roots);
	mig_session_close(target);
	return rc == 0 ? mig_own_znodes_forget(run, err) : rc;
}
