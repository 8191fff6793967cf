/*
 * logs/verdict.h - what the answer of Elasticsearch or Splunk says about each record of a request. Pure.
 *
 * A record is given up only when the receiver blames that very record. After any other failure it is sent again,
 * because a wrong password or a missing index can be put right.
 */
#ifndef PK_LOGS_VERDICT_H
#define PK_LOGS_VERDICT_H

#include "logs/format.h"

struct verdict {
	size_t accepted, rejected; /* these records have left the batch */
	bool is_too_large;         /* send fewer records at once */
	bool is_rewritten;         /* the records have changed, so send them again at once */
	bool must_wait;            /* the receiver is failing, so pause before the next request */
	char reason[256];          /* one line, if must_wait is set or records were rejected */
};

/* Judges the answer to a request with the first `sent` records of the batch, and removes the settled ones. */
struct verdict verdict_apply(enum format_kind kind, unsigned status, struct pk_bytes body,
			     struct batch *b, size_t sent);

/* A token of Splunk with indexer acknowledgement settles records only in a second step. This appends the question about
 * all batches with unindexed records, and returns their number. */
size_t verdict_ask_indexed(const struct batches *all, struct pk_buf *out);
/* Removes the records that the answer calls indexed, and returns their number. */
size_t verdict_apply_indexed(struct pk_bytes body, struct batches *all);

#endif
