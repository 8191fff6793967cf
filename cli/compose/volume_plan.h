/*
 * cli/compose/volume_plan.h - which volume each mount of a Compose project gets. marathon/volumes/README.md explains sets.
 * A volume of the file is a disk of a set there.
 *
 *     adapt_volumes.c: the mounts ──> volume_match.c: their present volumes ──> volume_layout.c: the definitions
 */
#ifndef PK_CLI_VOLUME_PLAN_H
#define PK_CLI_VOLUME_PLAN_H

#include "cli/compose/adapt.h"
#include "framework/volumes/shared_claims.h"

#define UNNAMED_PREFIX     "unnamed-"
#define SHARED_PREFIX      "volumes-"
#define PROJECT_MOUNTS_MAX 2000 /* of volumes */

#define PLAN_EACH(item, plan, list)                                                                \
	for (__typeof__(*(plan)->list) *item = (plan)->list;                                       \
	     (item) < (plan)->list + (plan)->list##_count; (item)++)

struct planned_set {
	const char *name, *host; /* the host is NULL until the volumes exist */
	const char *
		owner; /* the id of the app that has the set, or else the set's path; NULL for a new set */
	bool is_shared, is_kept;            /* in the cluster */
	bool has_copies;                    /* several instances have their own data */
	const struct adapted_service *user; /* any service that is tied to it, or NULL */
	json_t *holder; /* the definition that gets it: of an app, or of a shared volume */
};

struct planned_volume {
	const char *name;
	const char *source; /* what the file has called it, if that is not its name; or NULL */
	struct planned_set *set;
	json_int_t size_mib;
	bool is_taken, is_new;
};

enum mount_kind { MOUNT_NAMED, MOUNT_DIRECTORY, MOUNT_UNNAMED };

struct planned_mount {
	const struct adapted_service *service;
	enum mount_kind kind;
	const char *source; /* the volume's name in the file, a directory with a slash, or NULL */
	const char *name;   /* for a new volume in the service's own set */
	const char *target, *subpath, *place;
	json_int_t size_mib; /* 0: the volume keeps its size */
	bool is_read_only, copies, is_shared;
	bool lacks_choice; /* the file does not say whether replicas share it */
	const char *
		local_files; /* the path of its directory in the project, if that is not empty; or NULL */
	struct planned_volume *volume; /* NULL until it has one */
};

/* The lists lie in the arena, with room for all that can be added. Texts are borrowed, or lie there too. */
struct volume_plan {
	struct pk_arena arena;
	struct project *project;
	const struct release *release;
	const struct adapt_input *in;
	const struct adapted_service *services;
	struct planned_mount *mounts;
	struct planned_volume *volumes;
	struct planned_set *sets;
	size_t services_count, mounts_count, volumes_count, sets_count;
};

/* Returns the prefix and a short id made of the text, in the arena. */
const char *volume_plan_name(struct volume_plan *plan, const char *prefix, const char *text);
/* Returns the name for a mount's new volume in a shared set, where other services have volumes too. */
const char *volume_plan_shared_name(struct volume_plan *plan, const struct planned_mount *m);
struct planned_set *volume_plan_find_set(const struct volume_plan *plan, const char *name);
bool volume_plan_same_source(const struct planned_mount *a, const struct planned_mount *b);
/* Gives the volume to the mount, and to all others with its source. */
void volume_plan_give(struct volume_plan *plan, struct planned_mount *m, struct planned_volume *v);

/* Fills the sets and volumes from the cluster, and gives each mount the volume that has its data. */
void volume_plan_match(struct volume_plan *plan);
/* Adds the missing volumes, and changes the services' definitions. It declares the shared sets in the release. */
void volume_plan_lay_out(struct volume_plan *plan);

#endif
