/*
 * container/record.h - a container's folder. Each file has one writer:
 *
 *   plan, limits   the agent
 *   state, env     the supervisor
 *   image, disk    the supervisor or a child of it
 *   run            the runner of the container's own command
 *   events         a FIFO: the supervisor writes a byte when `state` has changed, and holds it open
 *                  while it lives
 *
 * A file is RECORD_FORMAT in four bytes, little-endian, and a message of record.proto. Files are
 * not synced: what they describe does not outlive the machine either.
 */
#ifndef PK_CONTAINER_RECORD_H
#define PK_CONTAINER_RECORD_H

#include <signal.h>

#include "container/arena_text.h"
#include "container/container.h"

#define RECORD_FORMAT 1

#define HELPER_PROGRAM "paddock-container"
#define HELPER_FD      3        /* the events FIFO in a supervisor, the channel in a runner */
#define SIGNAL_UPDATE  SIGHUP   /* to a supervisor: `limits` has changed */
#define SIGNAL_FORWARD SIGRTMIN /* to a runner: its value is a signal for the command */

struct record {
	struct pk_arena *a;
	const char *dir, *name; /* name: the ids from the top down, joined by dots */
	Ct__Plan *plan;
	Ct__Limits *limits;
	/* Empty, not NULL, until the file is written. The same holds for run and state->place. */
	Ct__State *state;
	Ct__Run *run;
};

PK_CHECKED int record_load(struct record *r, struct pk_arena *a, const char *dir,
			   struct pk_err *err);
PK_CHECKED int record_save_state(const struct record *r, struct pk_err *err);
/* Replaces the file `limits`, and tells the supervisor. It loads `r` again. For the agent. */
PK_CHECKED int record_update_limits(struct record *r, const Ct__Limits *limits, struct pk_err *err);
/* Note in r->state that the pull of the image begins, or has ended with the code `rc`, which is
 * returned. The state is saved later, with the outcome of the launch. */
void record_pull_begins(const struct record *r);
int record_pull_ended(const struct record *r, int rc);
void record_work_begins(const struct record *r); /* notes the time in the state */
const Ct__Place *record_place(const struct record *r);
const char *record_path(const struct record *r, const char *file);

/* Reads one file of the record into the arena. Returns NULL with PK_ENOENT, PK_ECORRUPT, or
 * PK_EFOREIGN for a later format. `err` may be NULL. */
void *record_read(struct pk_arena *a, const char *dir, const char *file,
		  const ProtobufCMessageDescriptor *kind, struct pk_err *err);
/* Replaces the file atomically. On a full disk it writes in place, so that a container's end is not
 * lost. */
PK_CHECKED int record_write(const char *dir, const char *file, const void *message,
			    struct pk_err *err);
/* Writes the file directly, which is cheaper. Use it only before anybody reads the folder. */
PK_CHECKED int record_create(const char *dir, const char *file, const void *message,
			     struct pk_err *err);

Ct__End *end_new(struct pk_arena *a, Ct__End__Cause cause, const char *message);
Ct__End *end_out_of_memory(const struct record *r);
struct container_end end_export(const Ct__End *end, bool launched, struct pk_arena *a);

#endif
