/*
 * executor/output_io.h - a task's stdout or stderr as a file of its sandbox, with rotation:
 * stdout, stdout.1, stdout.2, ..., the newest first. output/README.md describes the files.
 */
#ifndef PK_EXECUTOR_OUTPUT_IO_H
#define PK_EXECUTOR_OUTPUT_IO_H

#include "base/bytes.h"
#include "net/loop.h"

struct rotation {
	int64_t file_bytes;   /* 0: never rotate */
	int files;            /* kept, the current one included */
	bool compress;        /* stdout.2 and older files become stdout.2.gz and so on */
	int64_t retention_ms; /* a rotated file is removed this long after its last write; 0: never */
	char *work_dir; /* the agent's, whose catalog gets the index; NULL: there is no index */
};

struct output;

/* Opens the file `name` in the directory `folder`, and returns owned. Borrows both. `container` is
 * the last part of the container's id. */
struct output *output_open(struct net_loop *loop, int folder, const char *name,
			   const char *container, struct rotation rotation);
/* Appends to the file. Data that the disk refuses is dropped and counted in the index, since a full
 * disk must not stop the task. */
void output_write(struct output *o, struct pk_bytes data);
/* Gives up a compression that is under way, which leaves its file plain. */
void output_close(struct output *o);

#endif
