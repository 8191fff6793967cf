/*
 * cli/apps/apply_io.h - the stages of `paddock apply`.
 *
 *     release_read ──> apply_read_before ──> apply_complete ──> apply_plan ──> apply_show_plan ──> apply_ship ──> apply_show_addresses
 */
#ifndef PK_CLI_APPLY_IO_H
#define PK_CLI_APPLY_IO_H

#include "cli/compose/release.h"
#include "cli/remote_io.h"

struct apply { /* owns its JSON */
	struct remote *remote;
	struct release release;
	json_t *before;      /* GET /v2/releases/GROUP, or NULL for a new group */
	json_t *images;      /* as in struct edition_input; NULL if the release records none */
	json_t *request;     /* the body of PUT /v2/releases/GROUP for the whole release */
	json_t *preview;     /* the answer to its dry run */
	json_t *jobs_before; /* NULL if no job is concerned */
	json_t *job_changes; /* [{id, from, to}], like the preview's changes */
	json_t *secrets_before; /* the name of each secret that changes -> its value in base64, or null */
	json_t *asked; /* the set of the images that a registry was asked for, by tag and by digest */
	json_t *unchecked; /* the set of cli/compose/unchecked.h */
};

/* apply_io.c. Reads the working directory's project, and reports no problem. `out` is zero; release it in any case. */
void apply_read_folder(struct release *out);

/* apply_images_io.c. Completes a Compose release as cli/compose/edition.h says, and fills `images`. */
PK_CHECKED int apply_complete(struct apply *a, struct project *p);

/* apply_plan_io.c */
PK_CHECKED int apply_read_before(struct apply *a);
/* Fills the members after `images`, and changes nothing in the cluster. */
PK_CHECKED int apply_plan(struct apply *a);
bool apply_changes_something(const struct apply *a);
/* Sends a request for the group's release; q.target is the query. *answer is owned. */
PK_CHECKED int apply_ask(struct apply *a, struct request q, json_t **answer);
/* Sends a request for a secret. `base64` is the value to send, or NULL. */
PK_CHECKED int apply_ask_secret(struct remote *r, const char *method, const char *name,
				const char *base64);
/* Returns owned: the agents of the master's GET_AGENTS, or NULL with r->err. */
json_t *apply_read_agents(struct remote *r);

/* apply_ship_io.c. Returns 0 when the release has stayed up. After a failure it has tried to go back. */
PK_CHECKED int apply_ship(struct apply *a);

/* apply_show_io.c */
void apply_show_plan(struct apply *a);
void apply_show_addresses(struct apply *a);

#endif
