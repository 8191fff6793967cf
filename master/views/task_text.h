/*
 * master/views/task_text.h - the JSON of a task in /state, /frameworks and /tasks, kept for the next request.
 *
 * Most tasks do not change between two requests, and copying their JSON is much faster than writing it.
 * A text is kept with a copy of everything that it was made from, and is used only while the task still
 * equals that copy. So the code that changes a task need not know about its text.
 */
#ifndef PK_MASTER_TASK_TEXT_H
#define PK_MASTER_TASK_TEXT_H

#include "master/model.h"

/* Returns the task's kept JSON, borrowed until the next task_text_renew. It is empty if there is none,
 * or if the task has changed. */
struct pk_bytes task_text(const struct task *t);
/* Writes the task's JSON, keeps it in t->text, and returns it. */
struct pk_bytes task_text_renew(struct task *t);

#endif
