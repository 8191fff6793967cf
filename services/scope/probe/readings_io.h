/*
 * probe/readings_io.h - reads the kernel's small files, and turns its counters into rates.
 */
#ifndef PK_PROBE_READINGS_IO_H
#define PK_PROBE_READINGS_IO_H

#include "probe/kernel_text.h"
#include "report/node.h"

#define READING_BYTES_MAX (1u << 20) /* the rest of a longer file is left out */

/* Replaces the contents of *to by the file with the formatted path. Returns the text, which borrows from *to, or
 * NULL if the file cannot be read. */
const char *reading_of(struct pk_buf *to, const char *fmt, ...) PK_PRINTF(2, 3);

/* Returns whether the process is in another network namespace than the probe. */
bool reading_has_own_network(int pid);

/* Returns the milliseconds since the boot, by the clock of the start times in /proc/PID/stat. */
int64_t reading_uptime_ms(void);
int64_t reading_ticks_to_ms(uint64_t ticks);

/* A counter at its last reading. To get the average since a start, set `at_ms` to that start. */
struct rate {
	uint64_t total;
	int64_t at_ms;
};

/* Returns the growth in a second since the last reading; 0 if the counter has been reset. */
double rate_update(struct rate *r, uint64_t total, int64_t now_ms);

struct traffic_rate {
	struct rate in, out;
};

/* Sets the two metrics of a node's network traffic from its counters. */
void traffic_rate_show_network(struct traffic_rate *r, struct traffic total, int64_t now_ms,
			       struct map_node *n);
void traffic_show_disk(double read_per_second, double written_per_second, struct map_node *n);

#endif
