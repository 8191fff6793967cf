/*
 * audit/record.h - audit records as daemons send them, and searches for them. Pure.
 *
 *     sent     {"id": "RUN-N", "time": MS, "who", "from", "action", "object", "status", "count"}
 *     stored   the same with "time" as text, and with "daemon", "node" and "node_id"
 *
 * "count" is only in the record that sums up an address's refusals of one minute.
 */
#ifndef PK_AUDIT_RECORD_H
#define PK_AUDIT_RECORD_H

#include "api/value.h"

#define RECORD_TEXT_BYTES_MAX 2048 /* of each member; the rest is cut off */
#define RECORD_BATCH_MAX      4096
#define RECORD_CHAIN_BYTES    90 /* that a chain adds to a record: its number and its hash */
#define QUERY_LIMIT_DEFAULT   100
#define QUERY_LIMIT_MAX       100000

struct record_sender {       /* borrowed */
	const char *daemon;  /* from the sender's certificate */
	const char *node_id; /* the same; may be NULL */
	int64_t now_ms;      /* no record is later than its arrival */
};

struct record_batch {        /* zero is empty */
	struct pk_buf lines; /* one stored record on each line */
	size_t count;
	int64_t from_ms, until_ms; /* of the earliest and the latest record */
	json_t *bytes_by_user; /* borrowed, or NULL; sums the added records of changes and refusals */
};

/* Adds the records of a body {"node": NAME, "records": [...]}. PK_EINVAL: nothing was added. */
PK_CHECKED int record_batch_add(struct record_batch *b, struct pk_bytes body,
				const struct record_sender *sender, struct pk_err *err);

struct record_query { /* owns its texts; NULL and 0 match all */
	char *who, *action, *node;
	char *text;          /* a part of "object" */
	char *since, *until; /* as stored */
	bool refused;        /* only the statuses 401 and 403 */
	size_t limit;
};

/* Sets a parameter from its text. PK_EINVAL: the name is unknown, or the value is wrong. */
PK_CHECKED int record_query_set(struct record_query *q, const char *name, const char *value,
				struct pk_err *err);
bool record_query_matches(const struct record_query *q, const json_t *record);
void record_query_release(struct record_query *q);

/* Returns owned: the newest `limit` records, oldest first. A record that was sent twice is there once. */
json_t *records_newest(const json_t *records, size_t limit);

#endif
