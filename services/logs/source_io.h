/*
 * logs/source_io.h - what the collector reads from: the streams of tasks, log files, and the journal.
 *
 * Everything here runs on the collector's thread, and blocks on the disk.
 */
#ifndef PK_LOGS_SOURCE_IO_H
#define PK_LOGS_SOURCE_IO_H

#include "logs/config.h"

enum drop_reason {
	DROP_REMOVED,   /* rotation, retention or the collection of a sandbox came first */
	DROP_DISK_FULL, /* the executor could not write the line */
	DROP_REJECTED,  /* the receiver refuses this line */
	DROP_REASONS
};

/* The settings and state that all sources of one collector share. */
struct intake {
	const struct logs_options *options;
	const struct format *format;
	const char *node;
	const char *positions; /* the folder of logs/positions_io.h */
	struct batch
		*batch; /* that is being filled; a source adds its position behind its records */
	int64_t now_ms; /* monotonic */
	uint64_t dropped_lines[DROP_REASONS];
};

/* Adds a daemon's line to the batch, with the fields that it holds. */
void intake_add_daemon_line(struct intake *in, struct record r);

/* tails_io.c: the files of --agent_work_dir and --files. `in` is borrowed for life. */
struct tails *tails_new(struct intake *in);
void tails_free(struct tails *t);
/* Reads from one file after the other until the batch is full, or no file has more. */
void tails_read(struct tails *t);
/* Looks for new and for removed files, and returns the number of lines that are not read yet. */
int64_t tails_survey(struct tails *t);

/* journal_io.c: the lines of --units. The functions do the same as those above. */
struct journal *journal_new(struct intake *in);
void journal_free(struct journal *j);
void journal_read(struct journal *j);
int64_t journal_survey(struct journal *j);

#endif
