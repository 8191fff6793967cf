/* paddock backups save, which is also spelt paddock backup. */
#include "api/stamp.h"
#include "base/mem.h"
#include "cli/backup/backup_znodes_io.h"
#include "cli/backup/restore_io.h"
#include "cli/cmd_line.h"

/* *state is owned, also after a failure. */
static int take_whole(struct remote *r, json_t **state)
{
	if (r->cli->set.backup_server != NULL) {
		*state = json_pack("{s:s}", "time", stamp_time(net_wall_ms()).text);
		return backup_znodes_read(r, *state);
	}
	int rc = backup_state_take(r, r->cli->set.backup_znodes, state);

	if (rc == 0 && backup_state_is_partial(*state))
		return pk_err_set(&r->err, PK_ESTATE,
				  "nothing was saved: %s. --no-znodes saves all but the znodes",
				  value_str(*state, "unsaved_znodes"));
	return rc;
}

int restore_verify_file(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	json_auto_t *state = backup_state_load(r, path);

	return state != NULL ? restore_verify(r, state, path) : r->err.code;
}

int cmd_backup(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	bool has_gateway = r->cli->set.backup_server == NULL;
	pk_buf_auto_t passphrase = PK_BUF_INIT;
	json_auto_t *state = NULL;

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
	if (backup_check_target(path, &r->err) != 0 ||
	    (has_gateway && backup_gateway_find(r) != 0) ||
	    backup_passphrase_read(r, true, &passphrase) != 0 || take_whole(r, &state) != 0 ||
	    backup_state_save(state, path, pk_buf_bytes(&passphrase), &r->err) != 0)
		return r->err.code;
	pk_text_auto_t *summary = backup_state_describe(state, 0);

	cli_say("Saved %s%s to %s. Without the passphrase, nobody can restore it.", summary,
		has_gateway ? "," : "", path);
	return 0;
}
