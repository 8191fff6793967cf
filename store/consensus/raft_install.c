/* The library gets a leader's manifest when the state it speaks of is here. */
#include "base/mem.h"
#include "consensus/raft_node_impl.h"

bool raft_install_is_needed(const struct raft_node *n, const struct raft_install_snapshot *s)
{
	const struct raft *r = &n->raft;
	uint64_t term = raft_guard_term_of(r, s->last_index);

	return s->term >= r->current_term && s->last_index > r->log.snapshot.last_index &&
	       (term == 0 || term < s->last_term);
}

static void install_drop(struct raft_node *n)
{
	raft_msg_release(&n->install.m);
	n->install.held = false;
	n->install.ready = false;
}

void raft_install_hold(struct raft_node *n, struct raft_message *m)
{
	struct install *i = &n->install;
	const struct raft_install_snapshot *s = &m->install_snapshot;

	/* A leader that hears no answer for a while sends the newest that it has. What is on its
	 * way is enough: it keeps the entries behind that. Else a fetch that takes longer than the
	 * while would be in vain each time, amid writes. */
	if (i->held) {
		const struct raft_install_snapshot *old = &i->m.install_snapshot;
		if (s->term <= old->term) {
			if (s->term == old->term && s->last_index > i->newest)
				i->newest = s->last_index;
			raft_msg_release(m);
			return;
		}
		install_drop(n);
	}
	i->newest = s->last_index;
	i->m = *m;
	memcpy(i->address, m->server_address, strlen(m->server_address) + 1);
	i->m.server_address = i->address;
	i->held = true;
	i->ready = false;
	n->owner.install(n->owner.owner, m->server_id, s->last_index, s->last_term,
			 pk_bytes(s->data.base, s->data.len));
}

static void install_check(const struct install *i)
{
	PK_ASSERT(i->held || !i->ready);
	PK_ASSERT(!i->held || i->m.server_address == i->address);
	PK_ASSERT(!i->held || i->newest >= i->m.install_snapshot.last_index);
}

bool raft_install_deliver(struct raft_node *n)
{
	struct install *i = &n->install;
	struct raft *r = &n->raft;

	install_check(i);
	/* libraft forgets a manifest that comes while one is being stored, and the leader would
	 * wait for its timeout. Nor may it replace entries that are being written (G14). */
	if (!i->held || !i->ready || r->snapshot.pending.term != 0 ||
	    r->snapshot.put.data != NULL || !TAILQ_EMPTY(&n->rio.writes) ||
	    rio_vote_is_pending(&n->rio))
		return false;
	struct raft_message m = i->m;
	i->held = false;
	i->ready = false;
	m.server_address = i->address;
	rio_recv(&n->rio, &m);
	return true;
}

void raft_node_install_done(struct raft_node *n, int rc)
{
	struct install *i = &n->install;

	PK_ASSERT(n->magic == RAFT_NODE_MAGIC);
	if (!i->held || n->rio.failed)
		return;
	rio_enter(&n->rio);
	if (rc == 0) {
		i->ready = true;
	} else {
		/* The leader gives up this one, and sends a newer one at once. */
		struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT,
					  .server_id = i->m.server_id,
					  .server_address = i->address };
		m.append_entries_result.term = n->raft.current_term;
		m.append_entries_result.rejected = i->newest;
		m.append_entries_result.last_log_index = raft_guard_last_index(&n->raft);
		raft_node_send(n, &m);
		install_drop(n);
	}
	rio_leave(&n->rio);
}
