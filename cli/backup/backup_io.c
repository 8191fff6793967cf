/* paddock backups save, which is also spelt paddock backup. */
#include "api/stamp.h"
#include "cli/backup/backup_session_io.h"
#include "cli/backup/backup_znodes_io.h"
#include "cli/backup/restore_io.h"
#include "cli/cmd_line.h"

static int save_znodes(struct remote *r, const char *path, struct pk_bytes passphrase)
{
	json_auto_t *state = json_pack("{s:s}", "time", stamp_time(net_wall_ms()).text);
	pk_buf_auto_t summary = PK_BUF_INIT;

	if (backup_znodes_read(r, state) != 0 ||
	    backup_state_save(state, path, passphrase, &r->err) != 0)
		return r->err.code;
	backup_state_describe_znodes(state, &summary);
	cli_say("Saved %s to %s. Without the passphrase, nobody can restore it.",
		pk_buf_str(&summary), path);
	return 0;
}

static int save(struct remote *r, const char *path, struct pk_bytes passphrase)
{
	pk_buf_auto_t summary = PK_BUF_INIT;
	json_auto_t *state = NULL;

	if (backup_state_take(r, r->cli->set.backup_znodes, &state) != 0)
		return r->err.code;
	if (backup_state_is_partial(state))
		return pk_err_set(&r->err, PK_ESTATE,
				  "nothing was saved: %s. --no-znodes saves all but the znodes",
				  value_str(state, "unsaved_znodes"));
	if (backup_state_save(state, path, passphrase, &r->err) != 0)
		return r->err.code;
	backup_state_describe(state, &summary);
	cli_say("Saved %s, and the users, to %s. Without the passphrase, nobody can restore it.",
		pk_buf_str(&summary), path);
	return 0;
}

int restore_verify_file(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	json_auto_t *state = backup_state_load(r, path);

	return state != NULL ? restore_verify(&(struct restore){ .r = r, .state = state }, path)
			     : r->err.code;
}

int cmd_backup(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	bool has_gateway = r->cli->set.backup_server == NULL;
	pk_buf_auto_t passphrase = PK_BUF_INIT;

	if (cli_command_named("backups", path) != NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "this would make a file called %s, without any volume. Did you "
				  "mean paddock backups %s? For that file, write ./%s",
				  path, path, path);
	if (r->cli->set.backup_verify)
		return restore_verify_file(r);
	if (!has_gateway && !r->cli->set.backup_znodes)
		return pk_err_set(&r->err, PK_EINVAL,
				  "--server saves only znodes: leave out --no-znodes");
	int rc = backup_check_target(path, &r->err);
	if (rc == 0 && has_gateway)
		rc = backup_gateway_find(r);
	if (rc == 0)
		rc = backup_passphrase_read(r, true, &passphrase);
	if (rc == 0)
		rc = (has_gateway ? save : save_znodes)(r, path, pk_buf_bytes(&passphrase));
	return rc;
}
