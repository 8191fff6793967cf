/* paddock backup, and its --verify. */
#include <string.h>
#include <sys/stat.h>

#include "cli/backup/restore_io.h"

/* An earlier backup may be replaced, but a slip of the hand must not destroy another file. */
static int check_target(const char *path, struct pk_err *err)
{
	char start[64] = "";
	struct stat s;

	if (stat(path, &s) != 0 || (S_ISREG(s.st_mode) && s.st_size == 0))
		return 0;
	FILE *in = S_ISREG(s.st_mode) ? fopen(path, "re") : NULL;
	size_t len = in != NULL ? fread(start, 1, sizeof(start), in) : 0;

	if (in != NULL)
		pk_ignore(fclose(in), "it was only read");
	if (len > 0 && memcmp(start, "paddock backup ", strlen("paddock backup ")) == 0)
		return 0;
	return pk_err_set(err, PK_EINVAL, "%s exists and is not a backup: name another file", path);
}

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

/* The encryption proves that no byte has changed. Only a scheduler knows whether today's rules take the services. */
static int verify(struct remote *r, const char *path)
{
	json_auto_t *state = backup_state_load(r, path), *services = backup_state_services(state);
	struct restore job = { .r = r, .state = state };
	struct pk_buf summary = PK_BUF_INIT;

	if (state == NULL)
		return r->err.code;
	backup_state_describe(state, &summary);
	cli_say("%s is whole. It has %s, and the users, as of %s.", path, pk_buf_str(&summary),
		doc_text(state, "time"));
	pk_buf_release(&summary);
	if (restore_try_services(&job) != 0)
		return pk_err_wrap(&r->err, "its apps and pods were not checked");
	if (job.refused > 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "a restore would leave out %zu of its %zu apps and pods",
				  job.refused, json_object_size(services));
	if (json_object_size(services) > 0)
		cli_say("This cluster's scheduler accepts each of its apps and pods.");
	return 0;
}

int cmd_backup(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	struct pk_buf passphrase = PK_BUF_INIT;

	if (r->cli->set.backup_verify)
		return verify(r, path);
	int rc = check_target(path, &r->err);
	if (rc == 0)
		rc = gateway_find(r);
	if (rc == 0)
		rc = backup_passphrase_read(r, true, &passphrase);
	if (rc == 0)
		rc = save(r, path, pk_buf_bytes(&passphrase));
	pk_buf_release(&passphrase);
	return rc;
}
