/*
 * consensus/bootstrap.h - a server that holds nothing asks the others: found a cluster, or join one?
 *
 *     one has data                   -> there is a cluster: join it, mute until caught up, and not
 *                                       before enough of the others have told their term
 *     a majority of the list is new  -> found a cluster together
 *
 * Who joins may have been a member before and lost its disk, and with it what it promised: whom it
 * voted for, and that it would take no more entries from an older leader. The first is why it stays
 * mute. The second is why it needs a floor for its term: every quorum that it was part of has
 * another member that was in that term and remembers, and among `n - q + 1` other voters (n voters,
 * quorum q) there is at least one of those. The highest term they tell becomes its own, so a leader
 * that was deposed meanwhile, and may be the only one within reach, is refused. The price: of three
 * servers both others must be there while the third, with a new disk, begins to join.
 *
 * Who founds must not mistake a server that founded long ago and has heard nothing since for a new
 * one: each life of a server that asks has a number, a founder remembers the numbers it founded
 * with, and is new only to these. It stays new to them when it has data, because they could have had
 * that answer earlier in their life. Otherwise a founder that asks late would have no vote.
 *
 * What no server can tell: a majority that lost its disks from a majority that never started. So a
 * server whose disk is lost must be started again while one that has data is running.
 *
 * Who has data, and a list in which new servers alone are a majority (one server becomes three), asks too:
 *
 *     enough of the new ones wait for its data  -> go on with it, and take them in
 *     otherwise                                 -> they may have founded, or may yet found, a cluster
 *
 * A server that joins waits for the data of whoever told it first, and never founds. So among two
 * clusters of one list only one can have those that it takes.
 *
 * A core: node_io.c and the simulator use it.
 */
#ifndef PK_CONSENSUS_BOOTSTRAP_H
#define PK_CONSENSUS_BOOTSTRAP_H

#include "consensus/raft_node.h"

/*
 * The list of servers that one would begin with, as a number that others compare. What has to agree is
 * who is in it and who votes; addresses may be written differently on each server. Older servers know
 * `text` alone, a hash of the whole list as written.
 */
struct bootstrap_list {
	uint64_t numbers; /* bootstrap_numbers; 0: of an older server, or as below */
	uint64_t text;    /* both 0: this server may not found a cluster, only join one */
};

/* The same for the same ids and roles, in any order and wherever they are; never 0. */
uint64_t bootstrap_numbers(const struct raft_member *members, size_t count);

/* What a server says of itself to one that dials it. */
struct bootstrap_answer {
	bool has_data; /* somebody holds what a new server of this list would not */
	bool founded;  /* its Raft is open; otherwise it is asking too */
	bool counted;  /* it founded with us, in our present life */
	struct bootstrap_list list;
	uint64_t life;        /* its number while it asks, otherwise 0 */
	uint64_t waits_for;   /* it joins, and this server told it of data; 0: neither */
	uint64_t term;        /* 0: not founded */
	uint8_t terms_needed; /* by the members that it knows of; 0: not founded */
};

struct bootstrap {
	uint64_t me, life;
	struct bootstrap_list list;
	struct bootstrap_voter {
		uint64_t id, life, term, waits_for;
		bool fresh, heard;
	} voters[RAFT_NODE_MEMBERS_MAX];
	size_t voter_count;
	uint64_t term;       /* the highest told */
	size_t terms_needed; /* told with it */
	bool data;           /* somebody has some */
	uint64_t teller;     /* who said so first */
	bool patient;        /* it founds with everybody, or waits */

	/* It has data itself, of a cluster of `members`; the voters above are the new ones. */
	uint64_t members[RAFT_NODE_MEMBERS_MAX], own_term;
	size_t member_count, waiting_needed;
};

enum bootstrap_verdict {
	BOOTSTRAP_WAIT, /* for more answers */
	BOOTSTRAP_NEW,  /* open with the list as the first membership */
	BOOTSTRAP_JOIN, /* open empty and mute, with bootstrap_term as the least term */
	BOOTSTRAP_KEEP, /* open with the data that is here */
};

/*
 * `life` is a random number, never 0. `joining`: it began to join in an earlier life and has nothing
 * of it yet.
 */
void bootstrap_init(struct bootstrap *f, uint64_t me, uint64_t life,
		    const struct raft_member *members, size_t count,
		    const struct bootstrap_list *list, bool joining);
/*
 * The same for a server that has data: of the voters `members`, in `term`, while its lines name
 * `voters`. false: new servers are no majority there, and it need not ask; *f is all 0 then.
 */
PK_CHECKED bool bootstrap_keep(struct bootstrap *f, uint64_t me, uint64_t life,
			       const struct raft_member *lines, size_t count,
			       const struct raft_member *members, size_t member_count,
			       uint64_t term);
/* While true, BOOTSTRAP_NEW comes only when every voter has answered: one that is late may have data. */
void bootstrap_be_patient(struct bootstrap *f, bool patient);
/* A peer answered, for the first time or anew. Not counted as new: PK_ENOENT, it may not found a
 * cluster; PK_ESTATE, its list has other servers or roles. */
PK_CHECKED int bootstrap_peer(struct bootstrap *f, uint64_t peer_id,
			      const struct bootstrap_answer *a);
enum bootstrap_verdict bootstrap_verdict(const struct bootstrap *f);
size_t bootstrap_fresh(const struct bootstrap *f); /* voters as new as we are, ourselves included */
/* After bootstrap_keep: new servers that wait for our cluster's data. */
size_t bootstrap_waiting(const struct bootstrap *f);
uint64_t bootstrap_stranger(const struct bootstrap *f); /* one that has data of its own; 0: none */
/* Other voters whose term must be known before this server may join, and is. How many is told by
 * whoever is furthest on, for the members may have changed (after `recover` one is enough); never
 * more than the list names, so the list of a server that lost its disk must be whole. */
size_t bootstrap_terms_needed(const struct bootstrap *f);
size_t bootstrap_terms_known(const struct bootstrap *f);
uint64_t bootstrap_term(const struct bootstrap *f);

/* What this server says to the peer `to_id` in its life `to_life`. `raft` is NULL while it asks;
 * `f` all 0 when it never had to. */
struct bootstrap_answer bootstrap_answer(const struct bootstrap *f, const struct raft_node *raft,
					 bool joining, const struct bootstrap_list *list,
					 uint64_t to_id, uint64_t to_life);

#endif
