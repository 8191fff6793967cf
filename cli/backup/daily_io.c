/* The daily backups of seed/daily_backups.h: making them, and paddock node backup, which fetches one. */
#include <errno.h>
#include <glob.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/encode.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/scheduled_run_io.h"
#include "cli/machines/node_io.h"
#include "cli/security/password_io.h"
#include "seed/daily_backups.h"

#define ATTEMPT_FILE                                                                               \
	DAILY_BACKUPS_DIR "/attempt" /* exists from the start of a backup until one has succeeded */
#define RETRY_S        3600
#define FREE_BYTES_MIN (1ull << 30) /* stay free for the store */
#define SECRET_BYTES   32

/* ---- making one ---- */

static int read_passphrase(struct pk_buf *out, struct pk_err *err)
{
	uint8_t secret[SECRET_BYTES];
	char text[2 * SECRET_BYTES + 1];
	int rc = pk_file_read(DAILY_BACKUPS_PASSPHRASE, PASSWORD_BYTES_MAX, out, err);

	if (rc != PK_ENOENT)
		return rc;
	if (pk_random_secret(secret, sizeof(secret), err) != 0)
		return err->code;
	pk_buf_add_str(out, pk_hex_text(pk_bytes(secret, sizeof(secret)), text));
	return pk_file_replace(DAILY_BACKUPS_PASSPHRASE, pk_buf_bytes(out), 0600, true, err);
}

/* A small disk needs only a tenth of its size to stay free. */
static int check_room(const json_t *state, struct pk_err *err)
{
	struct statvfs disk;

	if (statvfs(DAILY_BACKUPS_DIR, &disk) != 0)
		return pk_err_sys(err, errno, DAILY_BACKUPS_DIR);
	uint64_t spare = MIN(FREE_BYTES_MIN, (uint64_t)disk.f_blocks * disk.f_frsize / 10);
	if ((uint64_t)disk.f_bavail * disk.f_frsize >=
	    spare + json_dumpb(state, NULL, 0, JSON_COMPACT))
		return 0;
	return pk_err_set(err, PK_ELIMIT, "the disk of " DAILY_BACKUPS_DIR " is nearly full");
}

static int take_what_fits(struct remote *r, json_t **state)
{
	if (backup_state_take(r, true, state) != 0)
		return r->err.code;
	if (check_room(*state, &r->err) != 0 && !backup_state_is_of_store(*state) &&
	    json_object_del(*state, "znodes") == 0)
		json_object_set_new(*state, "unsaved_znodes", value_string(r->err.text));
	if (backup_state_is_partial(*state))
		cli_note("The daily backup lacks the clients' znodes: %s",
			 value_str(*state, "unsaved_znodes"));
	return check_room(*state, &r->err);
}

/* Today's file stays, also if a wrong clock has left files with later dates. */
static void remove_oldest(size_t kept, const char *today)
{
	glob_t all;

	if (glob(DAILY_BACKUPS_DIR "/" DAILY_BACKUPS_PATTERN, 0, NULL, &all) != 0)
		return;
	for (size_t i = 0; i + kept < all.gl_pathc; i++)
		if (strcmp(all.gl_pathv[i], today) != 0)
			pk_ignore(unlink(all.gl_pathv[i]), "the next backup tries again");
	globfree(&all);
}

static int save(struct remote *r, const char *path, size_t kept)
{
	pk_buf_auto_t passphrase = PK_BUF_INIT;
	json_auto_t *state = NULL;

	if (pk_dir_make(DAILY_BACKUPS_DIR, 0700, &r->err) != 0 ||
	    pk_file_replace(ATTEMPT_FILE, pk_bytes_str(""), 0600, false, &r->err) != 0 ||
	    read_passphrase(&passphrase, &r->err) != 0 || take_what_fits(r, &state) != 0 ||
	    backup_state_save(state, path, pk_buf_bytes(&passphrase), &r->err) != 0)
		return r->err.code;
	remove_oldest(kept, path);
	cli_say("Saved the cluster's state to %s.", path);
	return 0;
}

static int report(struct remote *r, const char *machine, const char *error)
{
	json_auto_t *body = json_pack("{so so*}", "machine", value_string(machine), "error",
				      value_string(error));

	return backup_send(r, "POST", BACKUPS_ROUTE "/daily", body, NULL);
}

/* A failure is reported only when it repeats: a machine that has just booted may not have a leading master yet. */
int daily_backup_make(struct remote *r, const char *machine, size_t kept)
{
	char path[sizeof(DAILY_BACKUPS_DIR "/2026-01-31.backup")];
	struct stat attempt;
	bool has_failed = stat(ATTEMPT_FILE, &attempt) == 0;

	/* A user's cron may run the schedule of a cluster that has no control machines. */
	if (geteuid() != 0 && access(DAILY_BACKUPS_DIR, W_OK) != 0)
		return 0;
	snprintf(path, sizeof(path), DAILY_BACKUPS_DIR "/%.10s.backup",
		 stamp_time(net_wall_ms()).text);
	if (has_failed ? llabs(net_wall_ms() / 1000 - attempt.st_mtime) < RETRY_S
		       : access(path, F_OK) == 0)
		return 0;
	if (has_failed && report(r, machine, "the last attempt did not finish") != 0)
		return r->err.code;
	if (save(r, path, kept) == 0 && report(r, machine, NULL) == 0) {
		pk_ignore(unlink(ATTEMPT_FILE), "the backup is then made again");
		return 0;
	}
	const struct pk_err failure = r->err;
	if (has_failed || failure.code != PK_ETIMEDOUT)
		pk_ignore(report(r, machine, failure.text), "the journal has the failure too");
	return pk_err_set(&r->err, failure.code, "the daily backup: %s", failure.text);
}

/* ---- fetching one ---- */

static int fetch_file(struct remote *r, const char *node, const char *day, struct pk_buf *file)
{
	int rc = 0;

	for (size_t had = SIZE_MAX; rc == 0 && had != file->len && file->len < BACKUP_BYTES_MAX;) {
		pk_text_auto_t *target = pk_asprintf("/v1/backups/file?day=%s&offset=%zu", day,
						     file->len);

		had = file->len;
		cli_progress("%zu MiB", had >> 20);
		rc = node_ask(r, node, (struct node_request){ .target = target }, file);
	}
	cli_progress_end();
	return rc;
}

/* Returns the owned state of the day that is asked for, or NULL with r->err. */
static json_t *fetch_state(struct remote *r, const char *node)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	int rc = node_ask(r, node, (struct node_request){ .target = "/v1/backups" }, &text);
	json_auto_t *list = value_parse(pk_buf_bytes(&text), NULL);
	const json_t *days = value_at(list, "days");
	const char *day = r->cli->args.count > 2 ? r->cli->args.items[2]
						 : json_string_value(doc_last(days));
	json_t *state = NULL;

	pk_buf_clear(&text);
	if (rc == 0 && (day == NULL || !value_lists(days, day))) {
		doc_join(days, &text);
		pk_err_set(&r->err, PK_ENOENT, "%s has no such daily backup; it has %s", node,
			   text.len > 0 ? pk_buf_str(&text) : "none");
	} else if (rc == 0 && fetch_file(r, node, day, &text) == 0) {
		state = backup_open(pk_buf_bytes(&text),
				    pk_bytes_str(value_str(list, "passphrase")), &r->err);
	}
	return state;
}

int cmd_node_backup(struct remote *r)
{
	const char *path = r->cli->args.items[1];
	pk_buf_auto_t passphrase = PK_BUF_INIT;
	json_auto_t *state = backup_check_target(path, &r->err) == 0
				     ? fetch_state(r, r->cli->args.items[0])
				     : NULL;
	int rc = state != NULL ? backup_passphrase_read(r, true, &passphrase) : r->err.code;

	if (rc == 0)
		rc = backup_state_save(state, path, pk_buf_bytes(&passphrase), &r->err);
	if (rc == 0)
		cli_say("Saved the state as of %s to %s.", value_str(state, "time"), path);
	return rc;
}
