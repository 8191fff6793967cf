/*
 * cli/tasks/members.h - the members of numbered apps among the master's tasks. Pure; results borrow from the input.
 *
 * The scheduler's API has the number of each present task. A task's label also keeps the number after the task has
 * ended, but a task of an earlier scheduler has no such label.
 */
#ifndef PK_CLI_MEMBERS_H
#define PK_CLI_MEMBERS_H

#include "cli/tasks/state.h"

#define MEMBER_NONE (-1)

struct member {
	struct service_name app; /* "/shop/db" */
	int number;
	bool is_full_name; /* the word ended with the cluster's domain */
};

/* Reads "db-1.shop", "db-1.shop.paddock.internal" or "shop/db-1". Returns false for a word of another form. */
bool member_parse(const char *word, struct member *out);

/* Gives each of the master's `tasks` the number that follows from `listed`, a list of the scheduler's tasks. */
void members_add_numbers(json_t *tasks, const json_t *listed);
/* Returns the number from members_add_numbers, else that of the task's label, else MEMBER_NONE. */
int member_number(const json_t *task);
bool member_has_task(const struct member *m, const json_t *task);
/* Returns "shop/db-1" for a member's task, and else its task_label. */
struct service_name member_label(const json_t *task);

/* Returns the member's present task, else the one that ended last, else NULL. With `wants_output`, a task that has
 * ended comes before one that has not started. */
json_t *member_pick(const json_t *tasks, const struct member *m, bool wants_output);
/* Appends why the member has no live task. `app` is its app with `tasks`, or NULL if the app does not exist. `last` is
 * the result of member_pick. Returns whether the scheduler means to launch a task for it. */
bool member_explain(const struct member *m, const json_t *app, const json_t *last,
		    struct pk_buf *out);

/* Adds a cell with the number, which is empty for MEMBER_NONE. */
void member_add_cell(struct table *t, int number);

#endif
