/*
 * cli/tasks/members_io.h - lets a member's name, such as db-1.shop, stand for its task.
 *
 * `tasks` is the master's whole list, to which these functions add the scheduler's numbers. A word that also means a
 * task, an app, a pod or a group is no member's name. Without the scheduler, the tasks' labels decide.
 */
#ifndef PK_CLI_MEMBERS_IO_H
#define PK_CLI_MEMBERS_IO_H

#include "cli/remote_io.h"
#include "cli/tasks/members.h"

enum member_need {
	MEMBER_LIVE,   /* a task that has not ended */
	MEMBER_OUTPUT, /* the task with the latest output; a note says if it has ended */
};

/* Returns the member's task, borrowed, or NULL. If the word is a member's name, r->err then has the cause. For any
 * other word r->err stays as it was. */
json_t *member_find(struct remote *r, json_t *tasks, const char *word, enum member_need need);
/* Appends all tasks of the member, also those that have ended. It appends nothing for any other word. */
void member_list(struct remote *r, json_t *tasks, const char *word, json_t *chosen);
/* Adds the numbers of all apps' members, unless the scheduler takes more than a moment to answer. */
void members_ask_numbers(struct remote *r, json_t *tasks);

#endif
