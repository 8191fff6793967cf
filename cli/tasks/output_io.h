/*
 * cli/tasks/output_io.h - a task's stdout and stderr, read from its sandbox by the agent's READ_FILE.
 */
#ifndef PK_CLI_OUTPUT_IO_H
#define PK_CLI_OUTPUT_IO_H

#include "cli/tasks/task_io.h"

enum output_stream { OUTPUT_STDOUT, OUTPUT_STDERR, OUTPUT_STREAMS };

struct output {
	struct peer agent;
	char *task_id, *sandbox; /* owned */
	/* Optional, set after output_open. Without them bytes go to our own two streams as they
	 * are, or with --json as lines of {"task", "stream", "line"}. */
	const char *label;     /* borrowed: stands before each line */
	struct pk_buf *gather; /* borrowed: OUTPUT_STREAMS buffers that get the bytes instead */
	int64_t offset[OUTPUT_STREAMS];
	struct pk_buf open_line[OUTPUT_STREAMS];
};

/* Prepares to read a task's output. The task needs id, framework_id and slave_id. Release o in any
 * case. */
PK_CHECKED int output_open(struct output *o, struct remote *r, const json_t *task);
/* Skips all but the last lines of each stream. */
PK_CHECKED int output_seek(struct output *o, struct remote *r, int lines);
/*
 * Passes on what has been written since the last call. PK_ENOENT: there is no sandbox, yet or any
 * more. PK_ECLOSED: nobody reads our output.
 */
PK_CHECKED int output_pump(struct output *o, struct remote *r);
void output_release(struct output *o, const struct remote *r); /* ends an open line */
/* Prints one JSON object: the members of `about` (or NULL), the status and both streams. */
void output_print_result(json_t *about, int exit_status, const struct pk_buf *gathered);

/* Adds the tasks to show to an array. Those whose ids are keys of `seen` may be left out. */
typedef int output_tasks_f(struct remote *r, const json_t *seen, json_t *tasks);
/*
 * Shows the output of tasks, by --lines and --follow. `changing`: tasks come and go, so lines are
 * labelled and following does not end with the last task.
 */
PK_CHECKED int output_show(struct remote *r, output_tasks_f *find, bool changing);

#endif
