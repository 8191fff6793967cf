/*
 * logs/record.h - one line with its labels, and how a daemon's line gives up its fields. Pure.
 */
#ifndef PK_LOGS_RECORD_H
#define PK_LOGS_RECORD_H

#include "api/value.h"

#define RECORD_BYTES_MAX 65536 /* a longer line becomes several records */

struct record { /* borrows everything; a label that does not apply is NULL */
	struct pk_bytes line;
	bool continues; /* the next record of this source has more of the line */
	int64_t time_ms;
	const char *node;
	const char *app, *task, *framework, *stream; /* of a task's line */
	const char *component;                       /* of a daemon's line */
	const json_t *fields; /* of a daemon's line, as record_parse returns them; or NULL */
};

/*
 * Returns the fields of a line that base/log.h has written, as text or as JSON: an owned object, which has at least
 * "level" and "event". Any other line, such as a library's complaint, gives NULL.
 */
json_t *record_parse(struct pk_bytes line);
/* Sets the record's fields, and takes the time and the component from them where they are given. */
void record_set_fields(struct record *r, const json_t *fields);

#endif
