/*
 * cli/compose/edition.h - completes a Compose release with what only the cluster knows: the images, and the services
 * that run now.
 *
 * A project keeps its edition, because a later one changes its containerizer, network and volumes.
 *
 *     1   the files alone decide, as in Paddock 0.2.0
 *     2   Docker's defaults, images by digest, volumes that belong to the project, and a private network
 */
#ifndef PK_CLI_EDITION_H
#define PK_CLI_EDITION_H

#include "cli/compose/release.h"

#define EDITION_LABEL         "PADDOCK_PROJECT_EDITION"
#define EDITION_MAY_END_LABEL "PADDOCK_MAY_END"

enum edition { EDITION_NONE, EDITION_1, EDITION_2 };

struct edition_input { /* borrows its JSON */
	enum edition edition;
	const json_t *before;  /* GET /v2/releases/GROUP, or NULL */
	const json_t *images;  /* a name -> the answer of an agent's /paddock/images */
	int64_t wait_ms;       /* how long the command waits for a deployment; 0: for ever */
	const json_t *volumes; /* `persistent` of GET /v2/volumes; NULL without a cluster */
};

/* Returns the edition of the project that runs, or EDITION_NONE for a new one. */
enum edition edition_of(const json_t *before);
/* Changes the definitions of a release without problems, and adds problems and notes to the project. */
void edition_complete(struct release *r, struct project *p, const struct edition_input *in);

/* ---- between edition.c and its parts ---- */

struct edition_service {
	struct project *project;
	const struct release *release;
	const struct edition_input *in;
	const json_t *keys;  /* as in the Compose file */
	const json_t *image; /* NULL if it is not known */
	const json_t
		*earlier; /* the cluster's app that it replaces or takes volumes from, or NULL */
	json_t *member, *definition, *docker;
	bool is_job;
};

void edition_add_label(const struct edition_service *s, json_t *label); /* takes it */
bool edition_is_replicated(const json_t *app);
/* Completes an app's health check, and says whether it may end. */
void edition_complete_start(const struct edition_service *s, const char *name);
/* The members that this one needs must be complete. */
void edition_loosen_dependencies(const struct edition_service *s);

/* Gives the services their volumes. Returns owned: the members that must come before them in the release. */
json_t *edition_add_volumes(const struct edition_service *all, size_t count);
/* These two concern an unnamed volume: the first notes that it does not last, and the second removes its parameter. */
void edition_note_temporary(const struct edition_service *s, const char *path);
void edition_remove_temporary(const struct edition_service *s, const char *path);
bool edition_has_volumes(const json_t *app);

#endif
