/*
 * system/tail.h - decides which part of a remote file to read next, as tail does with a local one. Pure.
 *
 *     SIZING ──> SEEKING (backwards, to the first wanted line) ──> READING <──> FINISHING (NAME.1) ──> DONE
 *
 * A file that has become shorter was rotated. The rest of the old file is then read under the name NAME.1.
 */
#ifndef PK_SYSTEM_TAIL_H
#define PK_SYSTEM_TAIL_H

#include "base/bytes.h"

#define TAIL_PIECE_BYTES (64u << 10)
#define TAIL_END         UINT64_MAX

struct tail {
	enum tail_step { TAIL_SIZING, TAIL_SEEKING, TAIL_READING, TAIL_FINISHING, TAIL_DONE } step;
	uint64_t offset;   /* of the next byte; while seeking, the lowest that was looked at */
	uint64_t end;      /* the size at the beginning; unless it follows, the tail stops here */
	int64_t ends_left; /* line ends that the search must still pass */
	bool follows;
	bool is_idle; /* the last read reached the end, so the next one should wait */
};

struct tail_read {
	uint64_t offset, length;
	bool is_rotated; /* read NAME.1 */
};

/* Begins `lines_back` lines before the offset `from`, which may be TAIL_END. */
struct tail tail_begin(uint64_t from, int64_t lines_back, bool follows);
struct tail_read tail_next(const struct tail *t);
/* Takes the answer to tail_next: the file's size and the bytes. Returns whether they belong to the output.
 * A missing NAME.1 counts as an empty answer. */
bool tail_take(struct tail *t, uint64_t size, struct pk_bytes data);

#endif
