/* A server whose disk is stuck stops leading, and takes no more entries. Neither needs the disk. */
#include "base/mutant.h"
#include "consensus/raft_node_impl.h"

/* A leader that cannot compare its disk with the others waits so long, and so many of its writes. */
#define UNCOMPARED_MS     5000
#define UNCOMPARED_WRITES 4

/* Returns whether the other voters are a majority, answer, and have stored the log up to `index`. */
static bool others_have(const struct raft_node *n, uint64_t index)
{
	const struct raft *r = &n->raft;
	unsigned voters = 0, having = 0;

	for (unsigned i = 0; i < r->configuration.n; i++) {
		const struct raft_server *s = &r->configuration.servers[i];
		uint64_t match;
		bool recent;

		if (s->role != RAFT_VOTER)
			continue;
		voters++;
		having += s->id != r->id && raft_node_progress(n, s->id, &match, &recent) &&
			  recent && match >= index;
	}
	return having > voters / 2;
}

/* Returns false while G1 holds the others' results back from a leader, or G12 its next entry. */
static bool can_compare(const struct raft_node *n)
{
	const struct raft_entry *next = raft_guard_entry(&n->raft, n->raft.last_stored + 1);

	return next != NULL && next->type != RAFT_CHANGE &&
	       raft_guard_may_commit(&n->rio.guard, &n->raft);
}

static bool leader_is_overtaken(const struct raft_node *n)
{
	const struct raft *r = &n->raft;

	if (raft_guard_last_index(r) == r->last_stored)
		return false;
	if (can_compare(n))
		return others_have(n, r->last_stored + 1);
	return disk_pace_waited_ms(&n->pace) >=
		       UNCOMPARED_MS + UNCOMPARED_WRITES * n->pace.last_write_ms &&
	       others_have(n, 0);
}

void raft_disk_note(struct raft_node *n)
{
	const struct raft *r = &n->raft;
	bool leads = r->state == RAFT_LEADER;

	disk_pace_note(&n->pace,
		       (struct disk_sample){
			       .now_ms = n->rio.now_ms,
			       .writes_done = rlog_writes_done(n->rio.log),
			       .is_writing = rlog_is_writing(n->rio.log),
			       .lacks_entry = leads ? can_compare(n)
						    : raft_guard_last_index(r) > r->last_stored,
			       .is_overtaken = leads ? leader_is_overtaken(n)
						     : n->leader_commit > r->last_stored,
		       });
}

/* libraft has no call for this, but its next tick steps down if it finds no contact with a majority.
 * G5 then keeps the server from standing for election until its write has ended. */
void raft_disk_give_way(struct raft_node *n, int64_t now_ms)
{
	struct raft *r = &n->raft;

	if (r->state != RAFT_LEADER || !n->pace.is_stuck || !others_have(n, 0) ||
	    MUTANT(stuck_leader_stays))
		return;
	for (unsigned i = 0; i < r->configuration.n; i++)
		r->leader_state.progress[i].recent_recv = false;
	r->election_timer_start = (raft_time)now_ms - r->election_timeout;
}

const struct disk_pace *raft_node_disk(const struct raft_node *n)
{
	return &n->pace;
}
