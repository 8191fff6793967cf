/*
 * consensus/disk_pace.h - judges the log's disk by how long its writes take. Pure.
 *
 * No fixed limit can tell a disk that hangs from a cluster of slow disks, so a disk is compared with
 * the others. It is *overtaken* when a majority has stored an entry that it has not. It is *stuck*
 * when it then finishes no write for six election timeouts, plus three times what the majority
 * needed. It stays *behind* until it has caught up, or has finished a write in time.
 *
 * All times are milliseconds of the Raft timers, which skip the time that the server did not run.
 * A zeroed struct with `election_ms` set is an idle disk.
 */
#ifndef PK_CONSENSUS_DISK_PACE_H
#define PK_CONSENSUS_DISK_PACE_H

#include <stdbool.h>
#include <stdint.h>

struct disk_sample {
	int64_t now_ms;
	uint64_t writes_done;
	bool is_writing;
	bool lacks_entry; /* an entry is not stored here, and the others are writing it too */
	bool is_overtaken;
};

struct disk_pace {
	unsigned election_ms;    /* as configured */
	struct disk_sample last; /* its is_overtaken stays true until a write ends */
	int64_t write_since_ms, lacks_since_ms, overtaken_since_ms;
	int64_t majority_ms;   /* what the majority needed when it overtook this disk */
	int64_t last_write_ms; /* the duration of the last write */
	bool is_stuck, is_behind;
	unsigned slow_writes; /* in a row */
	int64_t slow_sum_ms, slow_until_ms;
};

/* Call this at every tick, and when a write has ended. */
void disk_pace_note(struct disk_pace *p, struct disk_sample s);
/* Returns for how long the write in progress has run, or 0. */
int64_t disk_pace_waited_ms(const struct disk_pace *p);
/* These two are for people, and return 0 for a healthy disk. The first returns the duration of a
 * write on a slow disk. The second returns for how long a disk has hung. */
int64_t disk_pace_slow_ms(const struct disk_pace *p);
int64_t disk_pace_hung_ms(const struct disk_pace *p);

#endif
