/*
 * controls/controls_io.h - the module's state, and the start of a control for any of its routes.
 */
#ifndef PK_CONTROLS_CONTROLS_IO_H
#define PK_CONTROLS_CONTROLS_IO_H

#include "controls/provider_io.h"

#define CONTROLS_PROVIDERS_MAX 4
#define CONTROLS_CALLS_MAX     4096 /* under way at once */

struct controls {
	struct hub *hub;
	struct provider {
		const struct control_provider *ops;
		void *owner;
	} providers[CONTROLS_PROVIDERS_MAX];
	size_t provider_count;
	struct probe_links *links;
	struct pipes *pipes;
	size_t call_count;
};

struct control_outcome {   /* borrowed during the callback */
	unsigned status;   /* 200, or that of the refusal */
	bool is_forbidden; /* the refusal is because of the caller's rights */
	const char *error; /* NULL with 200 */
	json_t *answer;    /* with 200: an object as report/control.h describes */
	struct pipe *pipe; /* the one that the answer names, or NULL */
};

typedef void control_done_f(void *arg, const struct control_outcome *outcome);

struct control_order {
	const struct map_node *node;
	const char *probe_id; /* that the caller has named; NULL: whoever runs the control */
	const char *control;
	json_t *args; /* an object of strings, or NULL; a reference is taken */
	const struct caller *caller;
	const struct net_addr *peer;
};

/* Checks the caller's rights, and runs the control. `done` is called exactly once, perhaps before this returns. */
void controls_start(struct controls *c, const struct control_order *order, control_done_f *done,
		    void *arg);
/* Takes a call that a probe has answered. `pipe` is the one that the answer names, or NULL. */
void control_finish(struct control_call *call, json_t *answer, struct pipe *pipe);
struct controls *control_module(const struct control_call *call);

struct offer {
	char *control;
	const char *probe_id;            /* borrowed from the graph or the provider */
	const struct provider *provider; /* NULL: the probe runs it */
};

struct offers {
	struct offer *all;
	size_t count;
};

/* Returns the owned list of the controls that work for the node now and that the caller may use. */
struct offers controls_offers(const struct controls *c, const struct map_node *n,
			      const struct caller *caller);
const struct offer *offers_find(const struct offers *o, const char *control); /* or NULL */
void offers_release(struct offers *o);
/* Returns 0, or the status for every control of the node and appends the reason. */
unsigned controls_obstacle(const struct controls *c, const struct map_node *n, struct pk_buf *why);

/* Returns the owned name by which a caller is known again; it tells two machines' certificates apart. */
char *controls_identity(const struct caller *caller);

#endif
