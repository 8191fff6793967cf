/* paddock backups save, which is also spelt paddock backup. */
#include "cli/backup/restore_io.h"
#include "cli/cmd_line.h"

static int save(struct remote *r, const char *path, struct pk_bytes passphrase)
{
	struct pk_buf summary = PK_BUF_INIT;
	json_auto_t *state = NULL;

	if (backup_state_take(r, r->cli->set.backup_znodes, &state) != 0 ||
	    backup_state_save(state, path, passphrase, &r->err) != 0)
		return r->err.code;
	backup_state_describe(state, &summary);
	cli_say("Saved %s, and the users, to %s. Without the passphrase, nobody can restore it.",
		pk_buf_str(&summary), path);
	pk_buf_release(&summary);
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
	struct pk_buf passphrase = PK_BUF_INIT;

	if (cli_command_named("backups", path) != NULL)
		cli_note("Warning: this takes \"%s\" as the name of a file, which holds no "
			 "volumes. Did you mean paddock backups %s?",
			 path, path);
	if (r->cli->set.backup_verify)
		return restore_verify_file(r);
	int rc = backup_check_target(path, &r->err);
	if (rc == 0)
		rc = gateway_find(r);
	if (rc == 0)
		rc = backup_passphrase_read(r, true, &passphrase);
	if (rc == 0)
		rc = save(r, path, pk_buf_bytes(&passphrase));
	pk_buf_release(&passphrase);
	return rc;
}
