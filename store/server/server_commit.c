#include "store/server/server_commit.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"

#define QUIET_MS           100
#define QUIET_LOG_BYTES    262144 /* replayed in a few milliseconds */
#define QUIET_LONG_MS      3000   /* after which even a commit that writes much is made */
#define EARLY_WRITES       4      /* bytes that an early commit may write for each byte of log */
#define EARLY_FRACTION     8      /* of commit_log_bytes: worth a commit, if commits are cheap */
#define EARLY_PAUSE        9      /* between early commits, so many times what the last one took */
#define NO_ROOM_PAUSE_MS   500
#define WAITING_COMMITS    3 /* so many times the pages of a due commit may gather behind one */
#define LARGE_VALUE_BYTES  4096
#define LARGE_VALUE_FACTOR 3 /* so much more log may gather if it consists of large values */
#define WAIT_LONG_MS       1000

struct commits {
	const struct server_config *cfg;
	struct tree_meta durable;

	struct kv_job *job;        /* under way; NULL: none */
	struct tree_meta job_meta; /* durable once it has ended */
	uint64_t job_bytes;        /* of pages that it changes, at most */
	uint64_t job_memory_bytes; /* of those that it has in memory at once */
	int64_t begun_ms;

	uint64_t log_bytes;       /* applied since the last one began */
	uint64_t large_bytes;     /* of those, in large values */
	int64_t applied_ms;       /* when an entry was last applied */
	int64_t early_ms;         /* when one need not be due yet */
	uint64_t early_log_bytes; /* and the log that makes such a commit worth its writes */
	int64_t again_ms;         /* none before that */
	uint64_t sparing_bytes;
	bool confined;
	bool wanted;
	bool no_room; /* the last one found none: it is tried again */

	bool waits, told;
	int64_t waits_since_ms;
	int64_t forgiven_ms; /* of waits that ended */
};

struct commits *commits_new(const struct server_config *cfg, const struct tree_meta *durable)
{
	struct commits *c = pk_alloc(sizeof(*c));

	c->cfg = cfg;
	c->durable = *durable;
	return c;
}

void commits_free(struct commits *c)
{
	free(c);
}

void commits_state_is(struct commits *c, const struct tree_meta *durable)
{
	c->durable = *durable;
	c->log_bytes = c->large_bytes = 0;
}

/* ---- when ---- */

void commits_applied(struct commits *c, size_t log_bytes, int64_t now_ms)
{
	c->log_bytes += log_bytes;
	c->applied_ms = now_ms;
}

void commits_value_applied(struct commits *c, size_t value_bytes)
{
	if (value_bytes >= LARGE_VALUE_BYTES)
		c->large_bytes += value_bytes;
}

void commits_want(struct commits *c)
{
	c->wanted = true;
}

void commits_tick(struct commits *c, int64_t now_ms)
{
	int64_t quiet_ms = c->log_bytes >= c->early_log_bytes ? QUIET_MS : QUIET_LONG_MS;

	/* Then a restart has next to nothing to replay. */
	if (c->job == NULL && c->log_bytes >= QUIET_LOG_BYTES &&
	    now_ms - c->applied_ms >= quiet_ms && now_ms >= c->early_ms)
		c->wanted = true;
}

void commits_spare(struct commits *c, uint64_t pages_bytes)
{
	c->sparing_bytes = pages_bytes;
}

void commits_confine(struct commits *c, bool confined)
{
	c->confined = confined;
}

/* Half of a commit's memory is for the pages that it copies, and half for what it adds. */
static uint64_t step_bytes(const struct commits *c)
{
	return c->cfg->commit_pages_bytes / 2;
}

/* Returns the new log, weighted by the time that a restart needs for it. Large values are replayed quickly. So they
 * wait longer, and more of them are replaced before they are written to LMDB. */
static uint64_t replay_bytes(const struct commits *c)
{
	return c->confined ? c->log_bytes
			   : c->log_bytes - c->large_bytes + c->large_bytes / LARGE_VALUE_FACTOR;
}

/* Returns the bytes of changed pages at which a commit is due. The disk must have room for them. */
static uint64_t due_bytes(const struct commits *c)
{
	return c->confined || c->cfg->commit_disk_bytes < c->cfg->commit_pages_bytes
		       ? c->cfg->commit_pages_bytes
		       : c->cfg->commit_disk_bytes;
}

/*
 * What a restart replays is what came since the last commit. So there is one well before it is due,
 * as long as commits take no more than a tenth of the time and write little: those of a small tree,
 * or to a few places of a large one. Changes that are spread over a large tree wait instead, until
 * several of them share each page.
 */
bool commits_are_due(const struct commits *c, const struct kv *kv, int64_t now_ms)
{
	if (c->job != NULL || now_ms < c->again_ms)
		return false;
	if (c->wanted || kv_commit_unfinished(kv) || (c->sparing_bytes > 0 && c->log_bytes > 0) ||
	    kv_overlay_bytes(kv) >= c->cfg->commit_overlay_bytes ||
	    replay_bytes(c) >= c->cfg->commit_log_bytes || kv_commit_bytes(kv) >= due_bytes(c) ||
	    kv_commit_memory_bytes(kv, step_bytes(c)) >= c->cfg->commit_pages_bytes)
		return true;
	return c->log_bytes >= c->cfg->commit_log_bytes / EARLY_FRACTION &&
	       c->log_bytes >= c->early_log_bytes && now_ms >= c->early_ms;
}

/* Returns the memory of the commit under way, of the changes behind it, and of their commit. */
static uint64_t waiting_bytes(const struct commits *c, const struct kv *kv)
{
	return (c->job != NULL ? c->job_memory_bytes : 0) + kv_overlay_bytes(kv) +
	       kv_commit_memory_bytes(kv, step_bytes(c));
}

/* Returns true if the changes that are not durable use all the memory or disk space that they may,
 * or would make a restart replay too much. */
static bool is_full(const struct commits *c, const struct kv *kv)
{
	uint64_t job_bytes = c->job != NULL ? c->job_bytes : 0, next_bytes = kv_commit_bytes(kv);

	if (waiting_bytes(c, kv) >= c->cfg->waiting_bytes_max)
		return true;
	if (c->sparing_bytes > 0 && !c->no_room &&
	    job_bytes + kv_overlay_bytes(kv) + next_bytes >= c->sparing_bytes)
		return true;
	return job_bytes >= c->cfg->commit_pages_bytes &&
	       (replay_bytes(c) >= c->cfg->commit_log_bytes ||
		next_bytes / WAITING_COMMITS >= due_bytes(c));
}

bool commits_are_late(const struct commits *c, const struct kv *kv, int64_t now_ms)
{
	return c->job == NULL && now_ms >= c->again_ms && is_full(c, kv);
}

/* ---- one of them ---- */

struct kv_job *commits_begin(struct commits *c, struct kv *kv, struct tree *tree, int64_t now_ms)
{
	tree_flush(tree);
	c->job_bytes = kv_commit_bytes(kv);
	c->job_memory_bytes = kv_commit_memory_bytes(kv, step_bytes(c));
	c->job = kv_commit_begin(kv);
	c->wanted = false;
	if (c->job == NULL)
		return NULL;
	kv_commit_divide(c->job, step_bytes(c), pk_bytes_str(TREE_META_KEY));
	c->job_meta = *tree_meta(tree);
	c->begun_ms = now_ms;
	c->log_bytes = c->large_bytes = 0;
	return c->job;
}

bool commits_end(struct commits *c, struct kv *kv, struct kv_job *job, int64_t now_ms)
{
	bool had_no_room = c->no_room;

	PK_ASSERT(job == c->job);
	c->early_log_bytes = kv_commit_written_bytes(job) / EARLY_WRITES;
	kv_commit_end(kv, job);
	c->job = NULL;
	c->no_room = false;
	c->durable = c->job_meta;
	c->early_ms = now_ms + EARLY_PAUSE * (now_ms - c->begun_ms);
	return had_no_room;
}

bool commits_undo(struct commits *c, struct kv *kv, struct kv_job *job, int64_t now_ms)
{
	int64_t took_ms = now_ms - c->begun_ms;
	bool had_room = !c->no_room;

	PK_ASSERT(job == c->job);
	kv_commit_undo(kv, job);
	c->job = NULL;
	c->no_room = c->wanted = true;
	c->again_ms = now_ms + NO_ROOM_PAUSE_MS + EARLY_PAUSE * (took_ms > 0 ? took_ms : 0);
	return had_room;
}

bool commits_under_way(const struct commits *c)
{
	return c->job != NULL;
}

int64_t commits_running_ms(const struct commits *c, int64_t now_ms)
{
	return c->job != NULL ? now_ms - c->begun_ms : 0;
}

bool commits_have_room(const struct commits *c)
{
	return !c->no_room;
}

const struct tree_meta *commits_durable(const struct commits *c)
{
	return &c->durable;
}

/* ---- waits ---- */

int64_t commits_waited_ms(const struct commits *c, int64_t now_ms)
{
	return c->waits ? now_ms - c->waits_since_ms : -1;
}

int64_t commits_forgiven_ms(const struct commits *c, int64_t now_ms)
{
	int64_t beyond_ms = commits_waited_ms(c, now_ms) - c->cfg->tick_ms;

	return c->forgiven_ms + (beyond_ms > 0 ? beyond_ms : 0);
}

bool commits_wait(struct commits *c, const struct kv *kv, int64_t now_ms, struct commits_wait *out)
{
	bool late = (c->job != NULL || c->no_room) && is_full(c, kv);

	out->step = COMMITS_WAIT_AS_BEFORE;
	if (late && !c->waits) {
		c->waits = true;
		c->told = false;
		c->waits_since_ms = now_ms;
		out->step = COMMITS_WAIT_BEGINS;
	} else if (!late && c->waits) {
		*out = (struct commits_wait){ .step = COMMITS_WAIT_ENDS,
					      .ms = now_ms - c->waits_since_ms,
					      .was_long = c->told };
		c->forgiven_ms = commits_forgiven_ms(c, now_ms);
		c->waits = false;
	} else if (late && !c->told && now_ms - c->waits_since_ms >= WAIT_LONG_MS) {
		c->told = true;
		*out = (struct commits_wait){ .step = COMMITS_WAIT_IS_LONG,
					      .bytes = waiting_bytes(c, kv),
					      .ms = now_ms - c->begun_ms };
	}
	return late;
}

void commits_check(const struct commits *c)
{
	PK_ASSERT(c->job == NULL || c->job_meta.index >= c->durable.index);
	PK_ASSERT(c->forgiven_ms >= 0 && c->log_bytes <= INT64_MAX);
	PK_ASSERT(c->large_bytes <= c->log_bytes);
	PK_ASSERT(!c->no_room || c->again_ms > 0);
}
