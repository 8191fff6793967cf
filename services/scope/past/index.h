/*
 * past/index.h - which moments are kept in which file, and which of them must go. Pure.
 *
 * Files are numbered in the order of their creation. Nothing assumes that times rise with the numbers, since the
 * machine's clock may be set back.
 */
#ifndef PK_PAST_INDEX_H
#define PK_PAST_INDEX_H

#include "past/segment.h"

#define PAST_FINE_MS     INT64_C(86400000)         /* every moment is kept for a day */
#define PAST_KEPT_MS     (30 * PAST_FINE_MS)       /* and the key of each file for 30 days */
#define PAST_SEGMENT_MS  600000                    /* the time that one file covers */
#define PAST_NEAR_MS     (PAST_SEGMENT_MS + 60000) /* a moment stands for this long at most */
#define PAST_BLOCK_BYTES 4096                      /* files are counted in whole blocks */

struct segment {
	uint64_t number;
	struct moment *moments; /* owned; never empty */
	size_t count;
};

struct past_index {               /* zero at first */
	struct segment *segments; /* by number */
	size_t count;
	uint64_t bytes; /* on the disk */
};

void past_index_release(struct past_index *x);
void past_index_check(const struct past_index *x);
/* Adds a moment to the last segment, or to a new one with a higher number. */
void past_index_add(struct past_index *x, uint64_t number, const struct moment *m);

struct moment_place { /* copies, so that they stay valid when the index changes */
	uint64_t number;
	struct moment key, moment;
};
/* Finds the newest moment at or before `time_ms`. Returns false if there is none within PAST_NEAR_MS. */
bool past_index_find(const struct past_index *x, int64_t time_ms, struct moment_place *out);
/* Sets the times of the oldest and the newest moment. Both are 0 if there is none. */
void past_index_span(const struct past_index *x, int64_t *first_ms, int64_t *last_ms);

struct past_point {
	int64_t time_ms; /* of the step's moment with the most failures, or its last; 0: it has none */
	struct moment_summary
		summary; /* the mean of the traffic, the sum of failures, the most links */
};
/* Fills `count` steps of `step_ms`, of which the first begins at `from_ms`. */
void past_index_points(const struct past_index *x, int64_t from_ms, int64_t step_ms,
		       struct past_point *points, size_t count);

struct cut {
	uint64_t number;
	uint64_t bytes_kept; /* 0: the file is removed */
};
/*
 * Takes one file's moments out of the index, if age or size demands it, and says what to do with the file. Returns
 * false if nothing must go. The segment `spared` is left alone.
 *
 * When the size is the reason, thinned files may fill half of `bytes_max`, so that both the last hours and the last
 * days remain.
 */
bool past_index_cut(struct past_index *x, int64_t now_ms, uint64_t bytes_max, uint64_t spared,
		    struct cut *out);

#endif
