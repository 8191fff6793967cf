/*
 * past/recorder_io.h - the state of past_part, for its routes and for the observer.
 */
#ifndef PK_PAST_RECORDER_IO_H
#define PK_PAST_RECORDER_IO_H

#include "past/archive_io.h"
#include "past/journal_io.h"
#include "past/past_io.h"

struct recorder {
	struct hub *hub;
	struct worker *worker;
	struct archive *archive;
	struct journal_file *journal;
	struct history history;
	int64_t due_ms,
		rested_ms; /* by the loop's clock: the next regular moment, and the earliest extra one */
	bool wants_extra;
	uint64_t failed; /* connects, since the last moment */
	LIST_HEAD(, load) loads;
};

/* Call it once a second. It saves what is new in the history, and records a moment when one is due. With `has_moved` it also records a moment soon, so that a short break has one. */
void recorder_note(struct recorder *r, bool has_moved);

/* routes_io.c */
route_f past_get_incidents, past_get_period, past_get_comparison;
openapi_describe_f past_describe;

#endif
