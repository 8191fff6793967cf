/*
 * logs/tail_io.h - follows one stream of a task, or one log file of a daemon, on the collector's thread.
 */
#ifndef PK_LOGS_TAIL_IO_H
#define PK_LOGS_TAIL_IO_H

#include "logs/source_io.h"

struct tail;

/* Both return owned, and go on from the position that is saved under `key`. They borrow `in` and `key` for life.
 * tail_of_task returns NULL if the container's entry cannot be read yet. */
struct tail *tail_of_task(struct intake *in, const char *key, const char *work_dir,
			  const char *container, const char *stream);
struct tail *tail_of_file(struct intake *in, const char *key, const char *path);
void tail_free(struct tail *t); /* NULL is allowed */

/* Returns whether the saved position says that the whole stream was forwarded. */
bool tail_was_finished(const struct intake *in, const char *key);
/* Adds new lines to the batch until the batch is full. Returns true when an ended task's stream is finished. */
bool tail_read(struct tail *t);
bool tail_has_open_files(const struct tail *t);
/* Closes the files that a tail with unread lines keeps open. */
void tail_close_files(struct tail *t);
/* Returns the number of lines that are not read yet. When the task's entry is gone, it returns the last number. */
int64_t tail_count_waiting(struct tail *t);

#endif
