/*
 * past/journal_io.h - the file that keeps the history of incidents and changes (cause/journal.h).
 */
#ifndef PK_PAST_JOURNAL_IO_H
#define PK_PAST_JOURNAL_IO_H

#include "cause/history.h"
#include "past/worker_io.h"

struct journal_file;

/*
 * Loads the journal of `dir` into the empty history, and blocks meanwhile. Returns owned. It borrows the history, and
 * the worker, which must be freed first. A journal that cannot be read is logged and set aside.
 */
struct journal_file *journal_file_open(struct worker *w, const char *dir, struct history *h);
void journal_file_close(
	struct journal_file *j); /* writes what is unsaved, and blocks; NULL is allowed */
/* Writes what is unsaved, in the background. After a failure it writes the whole history, once there is room again. */
void journal_file_flush(struct journal_file *j, int64_t now_ms);
uint64_t journal_file_bytes(const struct journal_file *j);

#endif
