#include "cli/backup/backup_znodes_io.h"

#include "base/mem.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_state_io.h"
#include "cli/zk/zk_export_io.h"
#include "trust/zones.h"

static int format_export(struct zk_tree_copy *snapshot, json_t *state, struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT, data = PK_BUF_INIT;
	json_t *tops = json_array();
	const char *path, *acl;
	json_int_t count = 0;
	int32_t failure = ZK_OK;

	zk_export_header(snapshot, "/", &text);
	while (failure == ZK_OK && text.len < BACKUP_BYTES_MAX &&
	       zk_tree_copy_next(snapshot, &path, &data, &acl, &failure)) {
		if (zone_of(pk_bytes_str(path)) == NULL) {
			zk_export_node(path, pk_buf_bytes(&data), acl, &text);
			count++;
			if (strrchr(path, '/') == path)
				json_array_append_new(tops, value_string(path));
		}
		pk_buf_clear(&data);
	}
	json_object_set_new(
		state, "znodes",
		json_pack("{sI so ss}", "count", count, "tops", tops, "export", pk_buf_str(&text)));
	if (text.len >= BACKUP_BYTES_MAX)
		return pk_err_set(
			err, PK_ELIMIT,
			"the znodes are larger than 1 GiB: save them with paddock zk export");
	if (failure != ZK_OK || value_at(state, "znodes") == NULL)
		return pk_err_set(err, PK_EIO, "the temporary file of the znodes cannot be read");
	return 0;
}

static int read_as_client(struct zks *session, json_t *state, struct pk_err *err)
{
	struct zk_tree_copy *snapshot = NULL;
	pk_text_auto_t *where = NULL;

	cli_note("Warning: the backup will lack the znodes' " ZNODES_EXPORT_LACKS ", because %s.",
		 err->text);
	cli_progress("reading znodes");
	int32_t failure = zk_tree_copy_take(session, "/", &snapshot, &where);
	int rc = failure == ZK_OK
			 ? format_export(snapshot, state, err)
			 : pk_err_set(err, PK_EIO, "%s: %s%s", where, zk_error_text(failure),
				      failure == ZK_ENOAUTH ? "; give --auth digest:super:PASSWORD"
							    : "");

	cli_progress_end();
	zk_tree_copy_free(snapshot);
	return rc;
}

int backup_znodes_read(struct remote *r, json_t *state)
{
	struct znodes znodes = { 0 };
	struct backup_session s;

	if (backup_session_open(r, &s) != 0)
		return backup_session_close(&s, r->err.code);
	int rc = backup_session_dump(&s, &znodes, &r->err);
	if (rc == 0)
		json_object_set_new(state, "znodes", znodes_save(&znodes));
	else if (rc == PK_EFOREIGN)
		rc = read_as_client(s.control.session, state, &r->err);
	if (rc == 0 && r->cli->set.backup_server != NULL && znodes.left_out.len > 0)
		cli_note("The backup leaves out the daemons' own znodes:%s. paddock zk export "
			 "saves those.",
			 pk_buf_str(&znodes.left_out));
	znodes_release(&znodes);
	net_loop_turn(r->loop, false); /* its clock has stood still */
	return backup_session_close(&s, rc == 0 ? 0 : pk_err_wrap(&r->err, "reading znodes"));
}

bool backup_znodes_exist(struct remote *r)
{
	json_auto_t *root = NULL;

	/* Paddock's own znodes are fewer than the limit. */
	if (backup_send(r, "GET", "/paddock/v1/znode?limit=100&path=/", NULL, &root) != 0)
		return true;
	DOC_EACH (name, value_at(root, "children.names")) {
		json_auto_t *path = json_sprintf(
			"/%s", json_is_string(name.at) ? json_string_value(name.at) : "");

		if (zone_of(pk_bytes_str(json_string_value(path))) == NULL)
			return true;
	}
	return false;
}
