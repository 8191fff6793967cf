/*
 * audit/reading_io.h - work on the files that needs a thread: a search, a verification, a piece for another
 * gateway, the sweep of old chains. A reading owns all that it needs, and leaves an HTTP answer.
 */
#ifndef PK_AUDIT_READING_IO_H
#define PK_AUDIT_READING_IO_H

#include "audit/chain_io.h"

#define READING_PROBLEMS_MAX 1000

struct reading {
	char *dir;
	struct reading_chain {
		struct chain_head head;
		bool may_lag; /* as for chain_verify */
	} * chains;
	size_t chain_count;
	struct record_query query;
	int64_t offset;     /* of a piece */
	int64_t expired_ms; /* chains that began before are no longer kept */
	int64_t now_ms;

	unsigned status;
	const char *media;
	struct pk_buf answer;
};

/* Each blocks. */
void reading_search(struct reading *r); /* answers {"records": [...]} */
/* Answers {"chains": N, "records": N, "copying": N, "problems": [{"chain", "writer", "problem"}]}. */
void reading_verify(struct reading *r);
void reading_piece(struct reading *r); /* of chains[0] */
void reading_sweep(struct reading *r); /* removes expired files, and leaves no answer */
void reading_release(struct reading *r);

#endif
