/*
 * output/catalog_io.h - which task each sandbox of an agent belongs to, also after the agent has forgotten the task.
 *
 *     WORK_DIR/output/CONTAINER/task.json      the entry; the agent writes it before the launch
 *                               stdout.index   output/index.h; the executor writes these two
 *                               stderr.index
 *                               ended          an empty file, whose time is the container's end
 *
 * The catalog lies outside the sandboxes, so a task cannot change its own labels. All functions block on the disk.
 */
#ifndef PK_OUTPUT_CATALOG_IO_H
#define PK_OUTPUT_CATALOG_IO_H

#include "base/arena.h"
#include "base/opt.h"

#define OUTPUT_CATALOG_DIR  "output"
#define OUTPUT_STREAM_COUNT 2

extern const char *const output_streams[OUTPUT_STREAM_COUNT]; /* "stdout" and "stderr" */

struct output_entry {               /* no text is NULL */
	const char *container;      /* the last part of the container's id */
	const char *root_container; /* the first part, which is the executor's container */
	const char *sandbox;        /* relative to the work directory */
	const char *task;           /* the task's id, or the executor's for its own output */
	const char *app;            /* as mesosproto/task_app.h defines it */
	const char *framework_id, *framework;
	const char *group_path, *user; /* these two decide who may read the output */
};

/* Writes the entry, and notes that the container has not ended. */
PK_CHECKED int output_catalog_add(const char *work_dir, const struct output_entry *e,
				  struct pk_err *err);
bool output_catalog_has(const char *work_dir, const char *container);
/* Reads an entry into the arena. Returns false if it is missing or damaged, or `container` is no valid name. */
bool output_catalog_read(const char *work_dir, const char *container, struct output_entry *out,
			 struct pk_arena *a);
/* Notes the container's end, unless it is noted already or the container has no entry. */
void output_catalog_end(const char *work_dir, const char *container);
int64_t output_catalog_ended_ms(const char *work_dir,
				const char *container); /* 0: it has not ended */
void output_catalog_remove(const char *work_dir, const char *container);

/* Adds the names of all containers to `out`. A missing catalog is empty. */
PK_CHECKED int output_catalog_list(const char *work_dir, struct pk_strs *out, struct pk_err *err);
/* Returns the owned path of a stream's index. */
char *output_catalog_index_path(const char *work_dir, const char *container, const char *stream);

#endif
