/* Restores znodes. A plan is made from the tree as it is now, so a repeated restore sends only what is still missing. */
#include "api/stamp.h"
#include "base/mem.h"
#include "cli/backup/backup_state.h"
#include "cli/backup/backup_znodes_io.h"
#include "cli/backup/znode_plan.h"
#include "cli/volumes/loss_io.h"
#include "cli/zk/zk_export_io.h"
#include "zkproto/path.h"

#define SHOWN_MAX 20 /* paths of each change, without --verbose */

struct restoration {
	struct remote *r;
	const json_t *state;
	struct backup_session store;
	struct znodes saved, present;
	struct znode_plan plan;
	bool as_client; /* the store takes only ordinary requests, and there is no plan */
};

/* ---- planning ---- */

/* Sends the items of one request, from step *next on. The store first raises its epoch above that of `zxid`. */
static int send_steps(struct restoration *job, int64_t zxid, size_t *next)
{
	pk_buf_auto_t request = PK_BUF_INIT;
	struct pk_bytes status;

	zk_wr_long(&request, zxid);
	*next = znode_plan_encode(&job->plan, *next, &request);

	return zk_control_ask(&job->store.control, ZK_MOVE_RESTORE, pk_buf_bytes(&request), &status,
			      &job->r->err);
}

/* Ordinary requests can restore all that an export has, but cannot set a counter. */
static bool suits_client(const struct restoration *job)
{
	const struct cli_settings *set = &job->r->cli->set;

	for (size_t i = 0; i < job->saved.count; i++)
		if (zk_path_sequence_number(job->saved.all[i].node.path) >= 0)
			return false;
	return !job->saved.is_exact && set->restore_path == NULL && !set->restore_prune &&
	       set->restore_advance == 0;
}

static int make_plan(struct restoration *job)
{
	const struct cli_settings *set = &job->r->cli->set;
	pk_text_auto_t *path = zks_path(job->r->cli,
					set->restore_path != NULL ? set->restore_path : "/");
	const struct znode_wish wish = { path, set->restore_prune, (int32_t)set->restore_advance };

	return path != NULL
		       ? znode_plan_make(&job->plan, &job->saved, &job->present, &wish,
					 &job->r->err)
		       : pk_err_set(&job->r->err, PK_EINVAL, "--path: want a znode such as /kafka");
}

static int refuse_without_znodes(struct remote *r, const json_t *state)
{
	return pk_err_set(
		&r->err, PK_ENOENT, "this backup has none of the clients' znodes: %s",
		value_flag(state, "has_no_znodes")
			? "there were none"
			: value_text_or(state, "unsaved_znodes", "it was made without them"));
}

static int begin(struct restoration *job)
{
	struct remote *r = job->r;

	if (value_at(job->state, "znodes") == NULL)
		return refuse_without_znodes(r, job->state);
	if (znodes_load(&job->saved, value_at(job->state, "znodes"), &r->err) != 0 ||
	    backup_session_open(r, &job->store) != 0)
		return r->err.code;
	int rc = backup_session_dump(&job->store, &job->present, &r->err);
	/* The plan is still empty, so this only asks whether the store would take one. */
	if (rc == 0)
		rc = send_steps(job, 0, &(size_t){ 0 });
	if (rc != PK_EFOREIGN)
		return rc == 0 ? make_plan(job) : rc;
	job->as_client = suits_client(job);
	const struct pk_err why = r->err;
	return job->as_client
		       ? 0
		       : pk_err_set(&r->err, PK_ESTATE,
				    "the znodes would lose their counters, because %s", why.text);
}

/* Connects to the store, makes the plan, and calls `use` if that has succeeded. */
static int with_plan(struct remote *r, const json_t *state, int (*use)(struct restoration *job))
{
	struct restoration job = { .r = r, .state = state };
	int rc = begin(&job);

	if (rc == 0)
		rc = use(&job);
	znode_plan_release(&job.plan);
	znodes_release(&job.saved);
	znodes_release(&job.present);
	backup_session_close(&job.store, rc);
	net_loop_turn(r->loop, false); /* its clock has stood still */
	return rc;
}

/* ---- telling ---- */

static void preview(const struct restoration *job)
{
	static const char *const verbs[ZNODE_CHANGES] = { "create", "overwrite", "raise", "delete",
							  "keep" };
	size_t most = job->r->cli->set.verbose ? SIZE_MAX : SHOWN_MAX, seen[ZNODE_CHANGES] = { 0 };
	const size_t *totals = job->plan.totals;

	if (job->as_client) {
		cli_say("All znodes of the backup would be created or overwritten.");
		return;
	}
	for (size_t i = 0; i < job->plan.count; i++) {
		const struct znode_step *step = &job->plan.steps[i];

		if (seen[step->change] < most)
			cli_say("  %-9s %.*s", verbs[step->change], (int)step->item.node.path.len,
				step->item.node.path.data);
		else if (seen[step->change] == most)
			cli_say("  %-9s %zu more, which --verbose lists", verbs[step->change],
				totals[step->change] - most);
		seen[step->change]++;
	}
	cli_say("Znodes: %zu to create, %zu to overwrite, %zu to delete, %zu with counters to "
		"raise, %zu later ones to keep.",
		totals[ZNODE_CREATE], totals[ZNODE_OVERWRITE], totals[ZNODE_DELETE],
		totals[ZNODE_RAISE], totals[ZNODE_KEEP]);
}

static void warn_of_export(const struct restoration *job)
{
	if (!job->saved.is_exact)
		cli_note("Warning: this backup lacks the znodes' " ZNODES_EXPORT_LACKS
			 ". Each counter goes on beyond its znode's children, so the numbers of "
			 "deleted children may be given out again. --advance-counters N skips N "
			 "more.");
}

/* ---- writing ---- */

static int write_as_client(struct restoration *job)
{
	zk_control_close(&job->store.control);
	if (zk_import_text(&job->store.control.session,
			   pk_bytes_str(value_str(job->state, "znodes.export"))) != CLI_OK)
		return pk_err_set(&job->r->err, PK_EIO,
				  "the store did not accept all of the znodes");
	cli_note("Warning: the store's epoch could not be raised. Restart the clients of the old "
		 "cluster.");
	return 0;
}

static int write_znodes(struct restoration *job)
{
	if (job->as_client)
		return write_as_client(job);
	int64_t zxid = znode_plan_zxid(&job->saved,
				       net_wall_ms() - stamp_parse(value_str(job->state, "time")));
	size_t next = 0;
	int rc;

	do {
		cli_progress("writing znodes: %zu of %zu", next, job->plan.count);
		rc = send_steps(job, zxid, &next);
	} while (rc == 0 && next < job->plan.count);
	cli_progress_end();
	if (rc == 0 && job->plan.count > job->plan.totals[ZNODE_KEEP])
		cli_note("Restart each application that has changed these znodes since the backup: "
			 "it may remember later versions and sequence numbers.");
	return rc;
}

/* ---- a whole backup ---- */

/* An exact backup without znodes still has an epoch, which clients with only ephemeral znodes remember. */
static bool has_work(const struct remote *r, const json_t *state)
{
	return value_int(state, "znodes.count") > 0 || value_at(state, "znodes.items") != NULL ||
	       r->cli->set.restore_prune || r->cli->set.restore_advance > 0;
}

static int check_absent(struct restoration *job, const char *path)
{
	struct zks *session = job->store.control.session;
	zks_answer_auto_t answer = ZKS_ANSWER_INIT;
	int32_t found = znodes_find(&job->present, pk_bytes_str(path)) != NULL ? ZK_OK : ZK_ENONODE;

	if (job->as_client) {
		zkc_get_acl(zks_client(session), pk_bytes_str(path), zks_answer_take, &answer);
		found = zks_wait(session, &answer);
	}
	if (found == ZK_ENONODE)
		return 0;
	if (found != ZK_OK)
		return pk_err_set(&job->r->err, PK_EIO, "%s: %s", path, zk_error_text(found));
	return pk_err_set(&job->r->err, PK_ESTATE,
			  "the store already has %s. Nothing was changed. To overwrite the znodes "
			  "that the backup has too, add --replace. --path restores one subtree, "
			  "and --dry-run shows what would change",
			  path);
}

static int check(struct restoration *job)
{
	const struct cli_settings *set = &job->r->cli->set;

	warn_of_export(job);
	if (set->restore_dry_run)
		preview(job);
	if (set->restore_dry_run || set->replace_state)
		return 0;
	DOC_EACH (top, value_at(job->state, "znodes.tops"))
		if (json_is_string(top.at) && check_absent(job, json_string_value(top.at)) != 0)
			return job->r->err.code;
	return 0;
}

int backup_znodes_check(struct remote *r, const json_t *state)
{
	return has_work(r, state) ? with_plan(r, state, check) : 0;
}

int backup_znodes_write(struct remote *r, const json_t *state)
{
	return has_work(r, state) ? with_plan(r, state, write_znodes) : 0;
}

int backup_znodes_restore_all(struct remote *r, const json_t *state)
{
	const struct cli_settings *set = &r->cli->set;
	pk_buf_auto_t summary = PK_BUF_INIT;

	if (value_at(state, "znodes") == NULL)
		return refuse_without_znodes(r, state);
	if (backup_znodes_check(r, state) != 0)
		return r->err.code;
	if (set->restore_dry_run)
		return 0;
	if ((set->replace_state &&
	     loss_ask(r, set->restore_yes, "The backup's znodes overwrite today's for good.") !=
		     0) ||
	    backup_znodes_write(r, state) != 0)
		return r->err.code;
	backup_state_describe_znodes(state, &summary);
	cli_say("Restored %s as of %s.%s", pk_buf_str(&summary), value_str(state, "time"),
		value_at(state, "documents") != NULL
			? " The rest of the backup needs a gateway, and no --server."
			: "");
	return 0;
}

/* ---- one path ---- */

static int restore_path(struct restoration *job)
{
	const struct cli_settings *set = &job->r->cli->set;

	warn_of_export(job);
	preview(job);
	if (set->restore_dry_run)
		return 0;
	if (!set->replace_state &&
	    job->plan.totals[ZNODE_OVERWRITE] + job->plan.totals[ZNODE_DELETE] > 0)
		return pk_err_set(&job->r->err, PK_ESTATE,
				  "nothing was changed. To overwrite or delete the znodes above, "
				  "add --replace");
	if (write_znodes(job) != 0)
		return pk_err_wrap(&job->r->err, "%s is not wholly restored; run it again",
				   set->restore_path);
	cli_say("Restored %s as of %s.", set->restore_path, value_str(job->state, "time"));
	return 0;
}

int backup_znodes_restore_path(struct remote *r, const json_t *state)
{
	return with_plan(r, state, restore_path);
}
