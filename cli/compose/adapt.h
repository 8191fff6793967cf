/*
 * cli/compose/adapt.h - completes a Compose release with what only the cluster knows: the images, and the services
 * that run now. The result has Docker's defaults, images by digest, volumes that belong to the project, and a private
 * network.
 */
#ifndef PK_CLI_ADAPT_H
#define PK_CLI_ADAPT_H

#include "cli/compose/release.h"

/* The scheduler knows a Compose service by this label. Its name and value stay, because a change restarts the service. */
#define COMPOSE_LABEL       "PADDOCK_PROJECT_EDITION"
#define COMPOSE_LABEL_VALUE "2"
#define MAY_END_LABEL       "PADDOCK_MAY_END"

struct adapt_input {            /* borrows its JSON */
	const json_t *before;   /* GET /v2/releases/GROUP, or NULL */
	const json_t *images;   /* a name -> the answer of an agent's /paddock/images */
	const json_t *volumes;  /* `persistent` of GET /v2/volumes; NULL without a cluster */
	bool may_empty_unnamed; /* --upgrade */
	bool may_omit_files;    /* --empty-volumes */
	bool imports_files;     /* --import-files */
};

/* Returns whether the service with these keys runs in a Docker Engine wherever there is one. */
bool adapt_needs_engine(const json_t *keys);
/* Changes the definitions of a release without problems, and adds problems and notes to the project. */
void adapt_release(struct release *r, struct project *p, const struct adapt_input *in);

/* ---- between adapt.c and its parts ---- */

struct adapted_service {
	struct project *project;
	const struct release *release;
	const struct adapt_input *in;
	const json_t *keys;    /* as in the Compose file */
	const json_t *image;   /* NULL if it is not known */
	const json_t *earlier; /* the cluster's app that it replaces, or NULL */
	json_t *member, *definition;
	json_t *docker, *volumes; /* within the definition */
	json_t *neighbours; /* shared by all services: the names of some networks -> who is on them */
	bool is_job;
	bool is_awaited_healthy; /* by another service */
};

void adapt_add_label(const struct adapted_service *s, json_t *label); /* takes it */
void adapt_append_once(json_t *list, json_t *item);                   /* takes the item */
bool adapt_is_replicated(const json_t *app);
/* Completes an app's health check, and says whether it may end. */
void adapt_start(const struct adapted_service *s);
/* The members that this one needs must be complete. */
void adapt_loosen_dependencies(const struct adapted_service *s);
/* If the parameters of a definition's `docker` add only default capabilities, this replaces them by parameters that
 * reach the same set by dropping alone. */
void capabilities_only_drop(json_t *docker);
/* Removes the mounts of /dev/null and the like, with a note. A service that only they have tied to one machine is no
 * longer pinned. */
void standard_devices_remove(const struct adapted_service *s);

/* Gives the services their volumes, and adds the shared ones to the release. */
void adapt_add_volumes(const struct adapted_service *all, size_t count);
/* Removes the parameter that makes the unnamed volume at this path. */
void adapt_remove_temporary(const struct adapted_service *s, const char *path);
bool adapt_has_volumes(const json_t *app);

#endif
