/*
 * audit/chain_io.h - a chain: records of which each proves itself and all before it.
 *
 * A chain is a file with one record on each line:
 *
 *     {"seq":N, the record's members, "mac":"HEX"}
 *
 * N counts from 1. HEX is HMAC-SHA256 over the previous line's HEX and this line up to the comma before "mac". The
 * head is a sealed document in the store. It holds the key, and says where the chain ends. Bytes behind that end
 * were never confirmed to their sender, and do not count.
 *
 * These functions keep no state and touch no file, so any thread may call them.
 */
#ifndef PK_AUDIT_CHAIN_IO_H
#define PK_AUDIT_CHAIN_IO_H

#include "audit/record.h"

#define CHAIN_ID_BYTES     32 /* "20260131T080000Z-1a2b3c4d": when it began, and a random part */
#define CHAIN_HEX_BYTES    65
#define CHAIN_NODE_BYTES   256
#define CHAIN_PROBLEMS_MAX 10 /* that are named for one chain */

struct chain_end { /* zero for an empty chain */
	int64_t count, bytes;
	char mac[CHAIN_HEX_BYTES];
};

struct chain_head {
	char id[CHAIN_ID_BYTES];
	char key[CHAIN_HEX_BYTES];
	char node[CHAIN_NODE_BYTES]; /* whose gateway writes it */
	struct chain_end end;
	int64_t from_ms, until_ms; /* as in struct record_batch */
};

struct chain_head chain_begin(const char *node, int64_t now_ms); /* with a new id and key */
/* Returns the time at which a chain began, or 0 if `id` is not the id of one. An id is a safe file name. */
int64_t chain_id_time_ms(const char *id);
json_t *chain_head_format(const struct chain_head *h); /* returns owned */
/* Returns false for a document of another format. */
bool chain_head_parse(const char *id, const json_t *doc, struct chain_head *out);

/* Appends the batch's records to `out` as the next lines of the chain, and moves the head. */
void chain_extend(struct chain_head *h, const struct record_batch *batch, struct pk_buf *out);
/* Moves *end over the whole lines at the start of `text` that continue the chain, but not beyond its head. */
void chain_follow(const struct chain_head *h, struct chain_end *end, struct pk_bytes text);
/* Returns the end of a file's whole lines, as its last line states it. `tail` is the end of the file, of `size`
 * bytes. Returns false if `tail` does not end with a line of a chain. */
bool chain_end_of(struct pk_bytes tail, int64_t size, struct chain_end *out);

/*
 * Checks a chain's file against its head, and returns the number of good records. It appends a sentence to
 * `problems` for each changed or missing record. With `may_lag`, the file may end early: it is a copy under way.
 */
int64_t chain_verify(const struct chain_head *h, struct pk_bytes text, bool may_lag,
		     json_t *problems);
/* Appends the last q->limit matching records of a chain's file to `found`, without their MAC. */
void chain_search(const struct chain_head *h, struct pk_bytes text, const struct record_query *q,
		  json_t *found);

#endif
