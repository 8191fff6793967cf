/*
 * cli/adopt/sweep_io.h - asks many daemons over HTTP at once, and waits until each has answered or failed.
 */
#ifndef PK_CLI_SWEEP_IO_H
#define PK_CLI_SWEEP_IO_H

#include "cli/remote_io.h"

#define SWEEP_WINDOW 256 /* daemons that are asked at the same time */

struct sweep_answer {
	const char *target;
	unsigned status;     /* 0: no answer came, and `failure` says why */
	const char *failure; /* NULL if there is a status */
	const json_t *json;  /* NULL unless the status is 200 and the body is JSON */
};

/* Gets each answer, which is borrowed. Returns the daemon's next target, a constant, or NULL. */
typedef const char *sweep_take_f(void *owner, json_t *daemon, const struct sweep_answer *answer);

struct sweep {
	const char *what; /* "agents", for the progress line */
	/* Each element has an `address`, which is HOST:PORT, and may have a `hostname`. With TLS, the daemon's
	 * certificate must carry one of the two. An element without an address is left out. */
	const json_t *daemons;
	const char *target;        /* that each daemon is asked first */
	bool https;                /* needs --tls, whose options apply */
	const char *authorization; /* the header's value, or NULL */
	int64_t timeout_ms;        /* for each answer */
	size_t body_bytes_max;
	sweep_take_f *take;
	void *owner;
};

/* Runs the loop until all daemons are done. It fails only if TLS cannot be set up. */
PK_CHECKED int sweep_run(struct remote *r, const struct sweep *s);

#endif
