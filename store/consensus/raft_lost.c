#include "consensus/raft_node_impl.h"

#define NO_LEADER_YET UINT64_MAX

/* Returns our rank among the remaining voters. They ask for votes one after the other, so that the
 * votes are not split. */
static unsigned lost_rank(const struct raft_node *n)
{
	const struct raft_configuration *c = &n->raft.configuration;
	unsigned rank = 0;

	for (unsigned i = 0; i < c->n; i++)
		rank += c->servers[i].role == RAFT_VOTER && c->servers[i].id < n->cfg.id &&
			c->servers[i].id != n->lost.leader;
	return rank;
}

/*
 * A leader whose channel broke, and from which nothing came for longer than a heartbeat takes, is
 * gone: a follower forgets it, which lets it vote for another (libraft's pre-vote refuses every
 * candidate while there is a leader), and asks for votes itself when those before it had their
 * time. A leader that is only cut off from us goes on: the others still hear it and refuse, and its
 * next heartbeat makes us follow again.
 */
void raft_lost_step(struct raft_node *n, int64_t now_ms)
{
	struct lost *l = &n->lost;
	struct raft *r = &n->raft;
	const struct heard *h = raft_node_heard(n, l->leader);
	int64_t beat = n->cfg.heartbeat_ms, heard = h != NULL ? h->at_ms : 0;
	uint64_t leader = r->follower_state.current_leader.id;
	unsigned at;

	PK_ASSERT(l->leader != 0 && l->since_ms <= now_ms);
	if (r->state != RAFT_FOLLOWER || n->cfg.mute ||
	    (l->forgotten ? leader != 0 || r->election_timer_start != l->timer
			  : leader != l->leader || heard > l->since_ms + beat / 2)) {
		*l = (struct lost){ .leader = 0 };
	} else if (!l->forgotten) {
		const struct raft_server *self = raft_node_server(n, n->cfg.id, &at);

		/* After storing entries, libraft sends its answer to the server that it knows as
		 * leader. */
		if (now_ms - heard <= beat + beat / 2 || self == NULL || self->role != RAFT_VOTER ||
		    !TAILQ_EMPTY(&n->rio.writes) || n->rio.installing)
			return;
		r->follower_state.current_leader.id = 0;
		l->forgotten = true;
		l->elect_ms = now_ms + beat / 2 + (int64_t)lost_rank(n) * beat;
		l->timer = r->election_timer_start;
	} else if (now_ms >= l->elect_ms) {
		r->election_timer_start = (raft_time)now_ms - 2ull * r->election_timeout - 1;
		*l = (struct lost){ .leader = 0 };
	}
}

void raft_node_founded(struct raft_node *n)
{
	if (n->raft.state != RAFT_FOLLOWER)
		return;
	n->lost = (struct lost){ .leader = NO_LEADER_YET,
				 .since_ms = n->rio.now_ms,
				 .forgotten = true,
				 .timer = n->raft.election_timer_start };
	n->lost.elect_ms = n->rio.now_ms + (1 + 2 * (int64_t)lost_rank(n)) * n->cfg.heartbeat_ms;
}

void raft_node_peer_down(struct raft_node *n, uint64_t id)
{
	enum { PROBE = 0, SNAPSHOT = 2 }; /* libraft's PROGRESS__PROBE, PROGRESS__SNAPSHOT */
	unsigned at;

	PK_ASSERT(n->magic == RAFT_NODE_MAGIC);
	patience_connection_broke(&n->patience);
	if (n->raft.state == RAFT_FOLLOWER && n->raft.follower_state.current_leader.id == id &&
	    n->lost.leader == 0)
		n->lost = (struct lost){ .leader = id, .since_ms = n->rio.now_ms };
	if (n->rio.failed || n->raft.state != RAFT_LEADER || raft_node_server(n, id, &at) == NULL)
		return;
	struct raft_progress *p = &n->raft.leader_state.progress[at];
	/* A manifest that was lost is not sent again before the install timeout, and nothing else
	 * is either: ask the peer where it is. If it has the manifest, it takes no second one. */
	if (p->state == SNAPSHOT) {
		p->state = PROBE;
		p->snapshot_index = 0;
	}
}
