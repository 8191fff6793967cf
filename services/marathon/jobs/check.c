/* The invariants of README.md, as far as the core's state shows them. */
#include "jobs/engine.h"

struct totals {
	size_t tasks, queued;
};

static void check_cursors(const struct jobs *all, const struct job *j, size_t active)
{
	json_t *triggers = value_at(j->plan, "triggers"), *trigger;
	int64_t starts = 0, left;
	const char *id;

	PK_ASSERT(json_object_size(j->cursors) == json_object_size(triggers));
	json_object_foreach (triggers, id, trigger) {
		const json_t *cursor = json_object_get(j->cursors, id);
		int64_t next = trigger_next(all, j, id, &left);

		PK_ASSERT(value_is(cursor, "when", value_text(trigger, "when")));
		PK_ASSERT(left >= -1);
		if (value_flag(trigger, "enabled") && left != 0 && next != SCHEDULE_NEVER)
			PK_ASSERT(j->alarm.order != 0 && j->alarm.due_ms <= next);
		starts += value_int(cursor, "starts");
	}
	/* Runs started by a request or by parents add only to the right-hand side. */
	PK_ASSERT(starts <= (int64_t)active + j->counts[RUN_SUCCEEDED] + j->counts[RUN_FAILED] +
				    j->counts[RUN_MISSED]);
}

static void check_active_run(const struct jobs *all, const struct run *r, struct totals *totals)
{
	const struct run *by_task = NULL;

	PK_ASSERT(r->state < RUN_SUCCEEDED);
	PK_ASSERT(r->attempts == r->failures + r->drops + (r->state != RUN_WAITING)); /* J2 */
	if (r->state == RUN_WAITING) {
		PK_ASSERT(!r->stopping && (r->queued || r->alarm.order != 0));
	} else {
		HASH_FIND_STR(all->by_task, r->task_id, by_task);
		PK_ASSERT(by_task == r && !r->queued && (!r->stopping || r->alarm.order != 0));
	}
	totals->tasks += r->state != RUN_WAITING;
	totals->queued += r->queued;
}

static void check_history(const struct jobs *all, const struct job *j)
{
	size_t kept[RUN_STATES] = { 0 };
	const struct run *r;

	TAILQ_FOREACH (r, &j->history, next) {
		PK_ASSERT(r->job == j && r->state >= RUN_SUCCEEDED);
		PK_ASSERT(!r->queued && r->alarm.order == 0);
		kept[r->state]++;
		PK_ASSERT(kept[r->state] <= all->cfg.history_max);
		PK_ASSERT((int64_t)kept[r->state] <= j->counts[r->state]);
	}
}

static void check_parents(const struct jobs *all, const struct job *j, size_t active)
{
	bool ready = json_object_size(j->seen) > 0;
	json_t *parents = value_at(j->plan, "parents"), *value;
	const char *id;
	size_t k;

	json_array_foreach (parents, k, value)
		PK_ASSERT(job_has_parent(j, json_string_value(value)));
	json_object_foreach (j->seen, id, value) {
		const struct job *parent = job_find(all, j->dialect, id);

		PK_ASSERT(parent != NULL && value_lists(parents, id));
		PK_ASSERT(json_integer_value(value) <= parent->completions);
		ready &= json_integer_value(value) < parent->completions;
	}
	PK_ASSERT(!ready || active >= (value_flag(j->plan, "concurrent") ? JOB_RUNS_MAX : 1));
}

static void check_job(const struct jobs *all, const struct job *j, struct totals *totals)
{
	const struct run *r;
	size_t active = 0;

	TAILQ_FOREACH (r, &j->active, next) {
		PK_ASSERT(r->job == j);
		check_active_run(all, r, totals); /* J2, J4 */
		active++;
	}
	PK_ASSERT(!j->dirty);              /* J1 */
	check_cursors(all, j, active);     /* J1 */
	check_parents(all, j, active);     /* J3 */
	PK_ASSERT(active <= JOB_RUNS_MAX); /* J5 */
	check_history(all, j);             /* J5 */
}

void jobs_check(const struct jobs *all)
{
	struct totals totals = { 0 };
	const struct run *r;
	size_t queued = 0;

	for (size_t dialect = 0; dialect < DIALECTS; dialect++)
		for (const struct job *j = all->by_id[dialect]; j != NULL; j = j->hh.next)
			check_job(all, j, &totals);
	TAILQ_FOREACH (r, &all->queue, next_queued)
		queued++;
	PK_ASSERT(totals.tasks == HASH_COUNT(all->by_task) && totals.queued == queued); /* J4 */
	PK_ASSERT(all->suppressed == (queued == 0));                                    /* J4 */
}
