#include "consensus/patience.h"

#include <sys/param.h>

#include "base/mutant.h"

#define STEP_HEARTBEATS 2  /* ticks come twice for each heartbeat, so more is a stall */
#define SOON_TIMEOUTS   10 /* a leader that lasts fewer election timeouts is a strike */
#define CALM_TIMEOUTS   20 /* so many without an election take one strike back */
#define STRIKES_MAX     3
#define FAILURES_MAX    6
#define VOTE_MS_MAX     6000 /* a disk that hung once must not delay an election for long */

static int64_t timers_now(const struct patience *p)
{
	return p->input_ms - p->stalled_ms;
}

void patience_init(struct patience *p, unsigned heartbeat_ms, unsigned election_ms, int64_t now_ms)
{
	*p = (struct patience){ .heartbeat_ms = heartbeat_ms,
				.election_ms = election_ms,
				.input_ms = now_ms };
}

int64_t patience_advance(struct patience *p, int64_t now_ms)
{
	int64_t excess_ms = now_ms - p->input_ms - STEP_HEARTBEATS * (int64_t)p->heartbeat_ms;

	if (excess_ms > 0)
		p->stalled_ms += excess_ms;
	if (now_ms > p->input_ms)
		p->input_ms = now_ms;
	if (p->strikes + p->failures > 0 &&
	    timers_now(p) - p->calm_ms > CALM_TIMEOUTS * (int64_t)patience_election_ms(p)) {
		p->strikes -= p->strikes > 0;
		p->failures -= p->failures > 0;
		p->calm_ms = timers_now(p);
	}
	return timers_now(p);
}

void patience_leader_known(struct patience *p, uint64_t term)
{
	p->failures = p->vote_ms = 0;
	if (term <= p->term)
		return;
	if (p->term != 0 && p->strikes < STRIKES_MAX &&
	    timers_now(p) - p->leader_ms < SOON_TIMEOUTS * (int64_t)patience_election_ms(p))
		p->strikes++;
	p->term = term;
	p->leader_ms = p->calm_ms = timers_now(p);
}

void patience_leader_unknown(struct patience *p, uint64_t term, int64_t write_ms)
{
	if (term <= p->term || MUTANT(election_timeout_fixed))
		return;
	p->vote_ms = (unsigned)MIN(2 * write_ms, VOTE_MS_MAX);
	if (term <= p->election_term)
		return;
	if (p->election_term > p->term && p->failures < FAILURES_MAX)
		p->failures++;
	p->election_term = term;
	p->calm_ms = timers_now(p);
}

void patience_connection_broke(struct patience *p)
{
	p->strikes = 0;
}

unsigned patience_election_ms(const struct patience *p)
{
	unsigned doublings = MAX(p->failures, p->strikes > 0 ? p->strikes - 1 : 0);

	return (p->election_ms << doublings) + p->vote_ms;
}
