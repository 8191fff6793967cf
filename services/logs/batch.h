/*
 * logs/batch.h - encoded records on their way to a receiver, with the positions that their delivery reaches. Pure.
 */
#ifndef PK_LOGS_BATCH_H
#define PK_LOGS_BATCH_H

#include <sys/queue.h>

#include "api/value.h"

#define BATCH_BYTES (256u << 10) /* a batch is full with the record that passes this */

struct batch {
	STAILQ_ENTRY(batch) link;
	struct pk_buf data; /* the records, one after the other */
	size_t *ends;       /* of each record in `data` */
	size_t count, room;
	/* For each source's key: the text to save once the batch is confirmed, or null to forget the source. */
	json_t *positions;
	size_t weight_bytes; /* what the batch counts against the collector's window */
	int64_t made_ms;
	/* Splunk has taken the first `unindexed` records, and has yet to acknowledge `ack_id`. */
	size_t unindexed;
	int64_t ack_id, posted_ms;
};
STAILQ_HEAD(batches, batch);

struct batch *batch_new(void);    /* returns owned */
void batch_free(struct batch *b); /* NULL is allowed */
void batches_release(struct batches *list);

void batch_end_record(struct batch *b); /* after a record was appended to b->data */
bool batch_is_full(const struct batch *b);
/* Returns the bytes of the first `count` records, borrowed. */
struct pk_bytes batch_front(const struct batch *b, size_t count);
/* Removes those of the first `count` records for which `stays` is false. NULL removes them all. */
void batch_remove(struct batch *b, size_t count, const bool *stays);

#endif
