/*
 * master/views/brief.h - the few facts about a task by which lists are filtered and grouped. Pure.
 *
 * The master keeps a task's messages encoded. A brief reads single fields from those bytes, since decoding 100,000 tasks
 * for each request would take too long.
 */
#ifndef PK_MASTER_BRIEF_H
#define PK_MASTER_BRIEF_H

#include "master/model.h"

struct brief { /* borrows from the task */
	const struct task *task;
	struct pk_bytes name, agent_id, message;
	double changed_s; /* the time of the last status, since 1970; 0: none */
	const char *
		mark; /* "ok", "move", "warn", "bad", "plan", "off" or "done", as the pages have them */
	const char *word; /* "running", "unhealthy", "evicted" */
};

struct brief brief_of(const struct task *t);

enum brief_owner { BRIEF_ALONE, BRIEF_OF_SERVICE, BRIEF_OF_JOB };

/* Appends the name under which people know the task: that of its service ("mail/outbox") or its job, if its id has the
 * form that our scheduler gives, and otherwise its own. */
enum brief_owner brief_add_label(const struct brief *b, struct pk_buf *out);

#endif
