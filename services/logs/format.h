/*
 * logs/format.h - a record as each kind of receiver takes it. Pure.
 *
 *     syslog          RFC 5424 messages, each behind its length as RFC 5425 demands
 *     Elasticsearch   the bulk API: a line with the action, and a line with the document
 *     Splunk          the HTTP Event Collector: one JSON object for each event
 *
 * JSON has U+FFFD in place of bytes that are not UTF-8. A syslog message has the line's own bytes.
 */
#ifndef PK_LOGS_FORMAT_H
#define PK_LOGS_FORMAT_H

#include "logs/batch.h"
#include "logs/record.h"

enum format_kind { FORMAT_SYSLOG, FORMAT_ELASTICSEARCH, FORMAT_SPLUNK, FORMAT_COUNT };

struct format {
	enum format_kind kind;
	const char
		*index; /* borrowed: the prefix for Elasticsearch; for Splunk the index, or NULL */
	size_t message_bytes_max; /* for syslog; at least 2048 */
	bool ends_lines; /* for syslog: a line end follows each message, which has no length in front */
	bool omits_date; /* from the names of Elasticsearch's indices */
};

/* Appends the record to the batch, as one record of the batch. */
void format_record(const struct format *f, const struct record *r, struct batch *to);

#endif
