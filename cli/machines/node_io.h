/*
 * cli/machines/node_io.h - requests to the API of an appliance node, named as cli/machines/node_names_io.h says.
 * Errors are those of cli/remote_io.h, with the node's name before the text.
 */
#ifndef PK_CLI_NODE_IO_H
#define PK_CLI_NODE_IO_H

#include "cli/remote_io.h"

#define NODE_TOOLS_MS 120000 /* for answers that the node runs tools for */

struct node_request {
	const char *method, *target;
	struct pk_bytes body;
	const json_t *json; /* is sent in place of `body`; may be NULL */
	bool upload;        /* the body is large: sent in pieces, with progress */
	int64_t timeout_ms; /* at least --timeout */
};

/* Sends the request, and appends the answer to *out, which may be NULL. */
PK_CHECKED int node_ask(struct remote *r, const char *node, struct node_request q,
			struct pk_buf *out);
/* Does the same, and returns the JSON of the answer, owned; or NULL with r->err. */
json_t *node_ask_json(struct remote *r, const char *node, struct node_request q);
/* Does that at a known address. r->tls must be set, and the error does not name the node. */
json_t *node_ask_peer_json(struct remote *r, const struct peer *peer, struct node_request q);
/* Asks the node that is the command's first argument, and prints the answer. */
PK_CHECKED int node_ask_and_print(struct remote *r, struct node_request q);
json_t *node_status(struct remote *r, const char *node); /* returns owned; NULL with r->err */
/* Returns PK_ESTATE if the node's status says that it is not healthy, or still on trial. */
PK_CHECKED int node_check_settled(const char *node, const json_t *status, struct pk_err *err);
/* Appends the arguments from `first` on or, if there are none, all nodes that were seeded with an
 * address. */
PK_CHECKED int node_names(struct remote *r, size_t first, struct pk_strs *out);
void node_pause(struct remote *r); /* runs the loop for the time between two polls */
/* Pauses, and shows r->err as the reason. Returns false at once if the time is up. */
bool node_wait_on(struct remote *r, int64_t deadline_ms);

#endif
