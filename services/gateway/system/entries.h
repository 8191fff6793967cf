/*
 * system/entries.h - what a client asks of a log, and the entries that it gets. Pure.
 *
 * An entry is {"fields": {"MESSAGE": ...}, "cursor", "monotonic_timestamp", "realtime_timestamp"}, with times in
 * microseconds. Its cursor is the journal's, or in a file the offset of the next line.
 */
#ifndef PK_SYSTEM_ENTRIES_H
#define PK_SYSTEM_ENTRIES_H

#include <jansson.h>

#include "base/err.h"
#include "base/opt.h"

#define LOG_FILTERS_MAX 8
#define LOG_LINE_BYTES_MAX                                                                         \
	(16u << 10) /* a longer line of a file becomes several entries; dcos reads at most 64 KiB */

enum log_form { LOG_TEXT, LOG_JSON_LINES, LOG_EVENTS }; /* events also follow the log */

struct log_query {              /* owns; zero at first */
	char *cursor;           /* "BEG", "END", or that of an entry; NULL: not given */
	int64_t skip;           /* lines forwards from the cursor, or backwards if negative */
	int64_t limit;          /* of entries; 0: none */
	struct pk_strs filters; /* "FIELD=value" */
};

/* Takes one parameter of the request's query. PK_EINVAL names it. */
PK_CHECKED int log_query_set(struct log_query *q, const char *name, const char *value,
			     struct pk_err *err);
/* Returns where a file's log begins, before `skip`: an offset, or TAIL_END. PK_EINVAL: the query suits only a journal. */
PK_CHECKED int log_query_offset(const struct log_query *q, uint64_t *offset, struct pk_err *err);
void log_query_release(struct log_query *q);

struct log_writer { /* owns; set the first three, and zero the rest */
	enum log_form form;
	int64_t to_skip;
	int64_t to_write; /* negative: any number */
	json_t *fields;   /* that every entry of a file has; may be NULL */
	char *cursor;     /* of the last entry of a journal */
	struct pk_buf unfinished;
};

/* Each function appends the entries to `out`. Bytes of a file end at `end_offset`; `now_ms` is the time of its lines
 * that do not begin with one. */
void log_writer_add_file(struct log_writer *w, struct pk_bytes bytes, uint64_t end_offset,
			 int64_t now_ms, struct pk_buf *out);
/* Writes the file's last line, which has no end. */
void log_writer_finish(struct log_writer *w, uint64_t end_offset, int64_t now_ms,
		       struct pk_buf *out);
/* Takes one line of journalctl's JSON. Other lines are its remarks, and are no entries. */
void log_writer_add_journal(struct log_writer *w, struct pk_bytes line, struct pk_buf *out);
void log_writer_release(struct log_writer *w);

#endif
