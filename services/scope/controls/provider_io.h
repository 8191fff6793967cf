/*
 * controls/provider_io.h - lets another part of the app run controls, as that for Paddock's tasks or for pods does.
 *
 *     static const struct control_provider provider = { .id = "mesos", .offer = offer, .run = run };
 *     controls_add_provider(hub, &provider, owner);        in the part's `open`
 *
 * The routes, roles, audit records and pipes are this module's. report/control.h names the controls and their
 * arguments. A provider's own controls need a CONTROL row in report/templates.tbl, or else they are not listed.
 * A node offers the controls of all providers and of its probe; for the same name, a provider comes first.
 */
#ifndef PK_CONTROLS_PROVIDER_IO_H
#define PK_CONTROLS_PROVIDER_IO_H

#include "hub/hub_io.h"
#include "report/control.h"

/* It must stand before its providers in app/parts_io.c, so that it is closed after them. */
extern const struct hub_part controls_part;

/* A provider borrows a call until it answers, which it must do exactly once: inside `run`, later, or at the latest
 * in its part's `close`. */
struct control_call {
	const char *node_id, *control;
	const json_t *args;          /* an object of strings */
	const struct caller *caller; /* NULL without logins */
	const struct net_addr *peer;
};

struct control_provider {
	const char *id; /* stands for the probe's id in the route of its controls */
	/* Unless this is set, only operators of the whole cluster get this far. If it is set, an operator of any
	 * group does, and `offer` must leave out what the caller may not do. */
	bool checks_rights;
	/* Appends the names of the controls that work for this node now, also the unlisted ones. It is asked about
	 * every node, and must be cheap. */
	void (*offer)(void *owner, const struct map_node *n, const struct caller *caller,
		      struct pk_strs *controls);
	/* Runs a control that `offer` has just named. `n` is valid only during this function. */
	void (*run)(void *owner, const struct map_node *n, struct control_call *call);
	/* Optional. Appends what follows from the control, such as "Marathon will start another." */
	void (*consequence)(void *owner, const struct map_node *n, const char *control,
			    struct pk_buf *sentence);
};

/* `provider` is borrowed for the life of the app. */
void controls_add_provider(struct hub *h, const struct control_provider *provider, void *owner);

/* ---- answers; each takes the call ---- */

/* Takes `value` too, which may be NULL. */
void control_answer(struct control_call *call, json_t *value);
void control_answer_removed(struct control_call *call);
/* `status` is that of HTTP, such as 403, 404, 409 or 503. Scope's own route turns all but 403 into 400. */
void control_refuse(struct control_call *call, unsigned status, const char *fmt, ...)
	PK_PRINTF(3, 4);

/* ---- pipes ---- */

struct pipe;

enum pipe_kind {
	PIPE_OUTPUT,     /* lines that end in \n */
	PIPE_RAW_OUTPUT, /* the output of a terminal whose size is fixed */
	PIPE_TERMINAL,   /* a terminal that can be resized */
	PIPE_FILE,       /* the answer to CONTROL_READ_FILE */
};

/* All but on_close are optional. None is called from inside a function of this header. */
struct pipe_ops {
	void (*on_input)(void *owner, struct pk_bytes in); /* the user's keys; borrowed */
	void (*on_resize)(void *owner, unsigned rows, unsigned columns);
	void (*on_drain)(void *owner); /* pipe_write had returned false */
	void (*on_close)(void *owner); /* the user or a timeout has ended it; the pipe is gone */
};

/* Answers with a new pipe, which the provider has until on_close or pipe_end. `file_bytes` is the exact length of
 * a PIPE_FILE, and is ignored for other kinds. ops is borrowed for the pipe's life. */
struct pipe *control_answer_pipe(struct control_call *call, enum pipe_kind kind, int64_t file_bytes,
				 const struct pipe_ops *ops, void *owner);
/* Sends a copy to the user, who may not have connected yet. Returns false when the caller should wait for on_drain. */
bool pipe_write(struct pipe *p, struct pk_bytes out);
/* Holds up the user's input while the program does not take it. */
void pipe_hold_input(struct pipe *p, bool is_held);
/* Ends the pipe after what was written; no callback follows. A provider ends its pipes in its part's `close`. */
void pipe_end(struct pipe *p);

#endif
