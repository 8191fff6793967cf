/*
 * cli/apps/apply_io.h - the stages of `paddock apply`.
 *
 *     release_read ──> apply_read_before ──> apply_complete ──> apply_plan ──> apply_show_plan ──> apply_ship ──> apply_show_addresses
 */
#ifndef PK_CLI_APPLY_IO_H
#define PK_CLI_APPLY_IO_H

#include "cli/compose/release.h"
#include "cli/remote_io.h"
#include "report/mask.h"

struct apply { /* owns its JSON */
	struct remote *remote;
	struct release release;
	json_t *before; /* GET /v2/releases/GROUP, or NULL for a new group */
	json_t *volumes; /* `persistent` of GET /v2/volumes; NULL until apply_read_before has succeeded */
	int64_t awaited; /* the number of the release that it has waited for, or that comes next */
	json_t *images;  /* as in struct adapt_input; NULL without a Compose file or a cluster */
	json_t *request; /* the body of PUT /v2/releases/GROUP for the whole release */
	json_t *preview; /* the answer to its dry run */
	json_t *job_changes; /* [{id, from, to}], like the preview's changes */
	json_t *secrets;     /* the name of each secret that changes -> whether it exists */
	struct mask
		mask; /* knows the values of the secrets and of the variables that look like secrets */
	json_t *asked; /* the set of the images that a registry was asked for, by tag and by digest */
	json_t *unchecked; /* the set of cli/compose/unchecked.h */
};

/* apply_io.c. Reads the working directory's project, and reports no problem. `out` is zero; release it in any case. */
void apply_read_folder(struct release *out);

/* apply_images_io.c. Completes a Compose release as cli/compose/adapt.h says, and fills `images`. */
PK_CHECKED int apply_complete(struct apply *a, struct project *p);

/* apply_ports_io.c. Gives each published port that the scheduler refuses a free one and a note, or a problem with
 * --no-free-ports. */
PK_CHECKED int apply_settle_ports(struct apply *a, struct project *p);

/* apply_plan_io.c */
/* Fills `before` and `volumes`. It first waits for a release that runs, or cancels that with --force. */
PK_CHECKED int apply_read_before(struct apply *a);
/* Fills the members after `images`, and changes nothing in the cluster. */
PK_CHECKED int apply_plan(struct apply *a);
bool apply_changes_something(const struct apply *a);
/* Returns owned: the agents of the master's GET_AGENTS, or NULL with r->err. */
json_t *apply_read_agents(struct remote *r);

/* apply_ship_io.c. Submits the release, and watches it. *result is its last description, owned. It returns PK_EAGAIN,
 * and has changed no service, if another release has begun since apply_read_before. */
PK_CHECKED int apply_ship(struct apply *a, json_t **result);

/* apply_show_io.c */
void apply_show_plan(struct apply *a);
void apply_show_addresses(struct apply *a, const json_t *result);

#endif
