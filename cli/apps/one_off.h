/*
 * cli/apps/one_off.h - the job that runs one command in the surroundings of an app or of another job. Pure.
 *
 * The job lies below its model, as /shop/web/run-1a2b3c4d, so it may use the same secrets, networks and volumes.
 */
#ifndef PK_CLI_ONE_OFF_H
#define PK_CLI_ONE_OFF_H

#include "base/mem.h"
#include "cli/doc.h"

struct one_off {               /* borrows its members */
	const json_t *model;   /* an app, or a job of Metronome's API */
	const char *path;      /* of the model */
	const json_t *volumes; /* `persistent` of GET /v2/volumes */
	uint32_t serial;
	struct pk_strs words;     /* none: the model's own command */
	struct pk_strs variables; /* NAME=VALUE */
	const char *user;         /* may be NULL */
	bool only_waits;          /* the container sleeps, so that a program can be started in it */
};

/* Returns the owned job, or NULL with `err`. */
json_t *one_off_job(const struct one_off *o, struct pk_err *err);

#endif
