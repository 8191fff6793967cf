/*
 * probe/calls_io.h - the controls that apps have asked for: who runs each, its answer, and its pipe.
 *
 * Whoever gets a call answers it exactly once, which frees it. To answer in a later turn, they first say with
 * call_defer how the work is given up if the app goes away.
 */
#ifndef PK_PROBE_CALLS_IO_H
#define PK_PROBE_CALLS_IO_H

#include "probe/uplinks_io.h"

#define PROBE_CALLS_MAX 1024 /* under way, for all apps together */
#define PROBE_PIPES_MAX 64

struct call { /* the texts are never NULL */
	struct probe *probe;
	const char *app_id, *node_id, *control;
	const json_t *args; /* an object, or NULL */
};

struct calls *calls_new(struct probe *p);
void calls_free(struct calls *all); /* after uplinks_free; NULL is allowed */
/* Starts the control that `request` names. */
void calls_run(struct calls *all, struct uplink *link, int64_t sequence, json_t *request);
/* Gives up the calls and closes the pipes of an app whose connection has ended. `all` may be NULL. */
void calls_abandon(struct calls *all, const struct uplink *link);

/* `cancel` is called in place of an answer; the call is gone by then. */
void call_defer(struct call *c, net_call_f *cancel, void *owner);
/* Lets a deferred call go on if its app goes away. Its answer is then dropped, and must not have a pipe. It is
 * cancelled only when the probe ends. */
void call_outlive_app(struct call *c);
/* Takes `answer`, an object as report/control.h describes. NULL stands for an empty one. */
void call_answer(struct call *c, json_t *answer);
void call_refuse(struct call *c, unsigned status, const char *fmt, ...) PK_PRINTF(3, 4);

struct probe_pipe;

struct probe_pipe_ops { /* all but on_close are optional */
	void (*on_input)(void *owner, struct pk_bytes in);
	/* Takes the call, which it answers when the terminal has its new size. */
	void (*on_resize)(void *owner, unsigned rows, unsigned columns, struct call *c);
	void (*on_drain)(void *owner); /* probe_pipe_write had returned false */
	void (*on_close)(void *owner); /* the pipe is gone */
};

/* Returns whether another pipe may be opened. If not, it refuses the call. */
bool call_may_open_pipe(struct call *c);
/* Answers with `answer`, which it takes, and the id of a new pipe. ops is borrowed for the pipe's life. */
struct probe_pipe *call_answer_pipe(struct call *c, json_t *answer,
				    const struct probe_pipe_ops *ops, void *owner);
/* Sends a copy. Returns false when the caller should wait for on_drain. */
bool probe_pipe_write(struct probe_pipe *p, struct pk_bytes out);
/* Holds up the user's input while the program does not take it. */
void probe_pipe_hold_input(struct probe_pipe *p, bool is_held);
/* Ends the pipe after what was written. No callback follows. */
void probe_pipe_end(struct probe_pipe *p);

#endif
