/*
 * cli/tasks/exec_io.h - a program inside a task's container, for exec, cp and port-forward.
 */
#ifndef PK_CLI_EXEC_IO_H
#define PK_CLI_EXEC_IO_H

#include "cli/tasks/task_io.h"

struct exec_opts {           /* borrows everything */
	const char *purpose; /* begins the container's id, which the audit trail shows: "exec" */
	char **words;        /* the program and its arguments */
	size_t word_count;
	int input, output; /* blocking descriptors; an input of -1 is empty */
};

/* Runs the program in a running task, by --tty and --json. Its errors go to our standard error. Returns its exit
 * status as a shell gives it, or a negative code. */
PK_CHECKED int exec_run(struct remote *r, const json_t *task, const struct exec_opts *opts);
/* Does the same, but ends the program with the error `stop` as soon as a callback of the loop sets that error. */
PK_CHECKED int exec_run_until(struct remote *r, const json_t *task, const struct exec_opts *opts,
			      const struct pk_err *stop);
#define EXEC_NOT_FOUND 127

#endif
