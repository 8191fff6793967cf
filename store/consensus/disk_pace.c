#include "consensus/disk_pace.h"

#include <sys/param.h>

#define STUCK_TIMEOUTS 6
#define STUCK_MS_LEAST 3000  /* a short election timeout says nothing about the disks */
#define SPREAD         3     /* one write of the log may need so many more syncs than another */
#define SPREAD_MS_MAX  30000 /* the majority may itself have hung for a while */
#define HUNG_MS        5000
/* A disk is slow after so many writes in a row, of that duration each and in sum. */
#define SLOW_WRITES    3
#define SLOW_WRITE_MS  200
#define SLOW_SUM_MS    3000
#define SLOW_KEPT_MS   60000 /* an idle disk is not called slow for longer */

static void write_ended(struct disk_pace *p, int64_t now_ms)
{
	p->last_write_ms = p->last.is_writing ? now_ms - p->write_since_ms : 0;
	p->is_behind = p->is_stuck;
	if (p->last_write_ms < SLOW_WRITE_MS) {
		p->slow_writes = 0;
		p->slow_sum_ms = 0;
		return;
	}
	p->slow_writes++;
	p->slow_sum_ms += p->last_write_ms;
	p->slow_until_ms = now_ms + SLOW_KEPT_MS;
}

static int64_t stuck_after_ms(const struct disk_pace *p)
{
	return MAX(STUCK_TIMEOUTS * (int64_t)p->election_ms, STUCK_MS_LEAST) +
	       MIN(SPREAD * p->majority_ms, SPREAD_MS_MAX);
}

void disk_pace_note(struct disk_pace *p, struct disk_sample s)
{
	bool has_ended = s.writes_done != p->last.writes_done;

	if (has_ended)
		write_ended(p, s.now_ms);
	if (has_ended || !p->last.is_writing)
		p->write_since_ms = s.now_ms;
	else
		s.is_overtaken |= p->last.is_overtaken;
	if (!p->last.lacks_entry)
		p->lacks_since_ms = s.now_ms;
	if (!p->last.is_overtaken) {
		p->overtaken_since_ms = s.now_ms;
		/* Under load some entry is always lacking, but none waits for more than two writes. */
		p->majority_ms = s.now_ms -
				 MAX(p->lacks_since_ms, p->write_since_ms - p->last_write_ms);
	}
	p->last = s;
	p->is_stuck = s.is_writing && s.is_overtaken &&
		      s.now_ms - MAX(p->overtaken_since_ms, p->write_since_ms) >= stuck_after_ms(p);
	p->is_behind = p->is_stuck || (p->is_behind && s.is_overtaken);
}

int64_t disk_pace_waited_ms(const struct disk_pace *p)
{
	return p->last.is_writing ? p->last.now_ms - p->write_since_ms : 0;
}

int64_t disk_pace_slow_ms(const struct disk_pace *p)
{
	if (p->slow_writes >= SLOW_WRITES && p->slow_sum_ms >= SLOW_SUM_MS &&
	    p->last.now_ms < p->slow_until_ms)
		return p->slow_sum_ms / p->slow_writes;
	return p->is_behind && p->slow_writes > 0 ? p->last_write_ms : 0;
}

int64_t disk_pace_hung_ms(const struct disk_pace *p)
{
	int64_t waited_ms = disk_pace_waited_ms(p);

	return waited_ms >= (p->is_stuck ? 0 : HUNG_MS) + SPREAD * disk_pace_slow_ms(p) ? waited_ms
											: 0;
}
