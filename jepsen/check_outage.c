/*
 * Finds the times in which no session could expire, although the history names no fault: the owner
 * of a cluster may cut its power during a test. A new leader gives each session its whole timeout
 * again, and a store that takes no writes cannot end a session either.
 */
#include "jepsen/check_impl.h"

#define STALL_NS INT64_C(2000000000) /* a write has waited so long, and nobody's was answered */

/* Returns owned: the writes by the time at which they were sent, or at which they were answered. */
static struct sort_item *writes_by_time(const struct check *c, bool answers, uint32_t *count)
{
	struct sort_item *all = pk_alloc((c->h->ops.count + 1) * sizeof(*all));

	*count = 0;
	for (uint32_t i = 0; i < c->h->ops.count; i++) {
		const struct hop *op = &c->h->ops.at[i];
		bool is_lost = op->status == HOP_OPEN || op->status == HOP_INFO;

		if (check_is_write(op->op) && (c->zxids[i] > 0 || (is_lost && !answers)))
			all[(*count)++] = (struct sort_item){
				(uint64_t)(answers ? op->done_ns : op->invoke_ns), i
			};
	}
	check_sort(all, *count);
	return all;
}

void check_find_outages(struct check *c)
{
	uint32_t sent_count, done_count, next = 0;
	struct sort_item *sent = writes_by_time(c, false, &sent_count);
	struct sort_item *done = writes_by_time(c, true, &done_count);
	int64_t epoch = done_count > 0 ? c->zxids[done[0].val] >> 32 : 0;

	for (uint32_t i = 1; i < done_count; i++) {
		const struct hop *op = &c->h->ops.at[done[i].val];
		int64_t before_ns = (int64_t)done[i - 1].key,
			its_epoch = c->zxids[done[i].val] >> 32;

		while (next + 1 < sent_count && sent[next].key < done[i - 1].key)
			next++;
		int64_t waiting_ns = op->invoke_ns < before_ns ? before_ns
							       : (int64_t)sent[next].key;

		if (its_epoch > epoch || op->done_ns - waiting_ns >= STALL_NS)
			*HIST_PUSH(&c->outages) = (struct hfault){ .begin_ns = before_ns,
								   .end_ns = op->done_ns };
		if (its_epoch > epoch)
			epoch = its_epoch;
	}
	c->report->outages = c->outages.count;
	free(sent);
	free(done);
}
