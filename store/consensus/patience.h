/*
 * consensus/patience.h - how long a server waits before it takes silence for a dead leader.
 *
 * These rules keep a slow machine from causing elections, or from failing them:
 *   - Time in which this server did not run is not its peers' silence. The clock of the Raft timers
 *     advances by at most two heartbeats from one input to the next.
 *   - When three leaders in a row come soon after each other, the election timeout doubles, and
 *     once more with the fourth. It shrinks again while one leader stays. A broken connection
 *     explains an election, so it restores the configured timeout at once.
 *   - During an election the timeout is longer by the time that a voter needs to store its vote, and
 *     it doubles with each term that ends without a leader. Both end when a leader is known.
 * Raft is safe whatever its timers do. All times are milliseconds.
 */
#ifndef PK_CONSENSUS_PATIENCE_H
#define PK_CONSENSUS_PATIENCE_H

#include <stdint.h>

struct patience {
	unsigned heartbeat_ms, election_ms; /* as configured */
	int64_t input_ms;                   /* the owner's clock at the last input */
	int64_t stalled_ms;                 /* the sum of all time that was not counted */
	uint64_t term;                      /* of the newest leader; 0: none yet */
	int64_t leader_ms, calm_ms; /* when that leader came, and when `strikes` last changed */
	unsigned strikes;           /* leaders that were replaced soon after their election */
	uint64_t election_term;     /* the newest term that was seen without a leader */
	unsigned failures;          /* elections since the last leader that have failed */
	unsigned vote_ms;           /* allowed for storing a vote; 0 outside of elections */
};

void patience_init(struct patience *p, unsigned heartbeat_ms, unsigned election_ms, int64_t now_ms);
/* Notes an input at the owner's time, and returns the time for the Raft timers. */
int64_t patience_advance(struct patience *p, int64_t now_ms);
/* Notes that a leader of that term is known. Repeating a term changes nothing. */
void patience_leader_known(struct patience *p, uint64_t term);
/* Notes that no leader of that term is known, and how long this server's last write took. */
void patience_leader_unknown(struct patience *p, uint64_t term, int64_t write_ms);
void patience_connection_broke(struct patience *p);
unsigned patience_election_ms(const struct patience *p);

#endif
