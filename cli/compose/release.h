/*
 * cli/compose/release.h - what a project's files ask of the cluster, as the scheduler's ordinary definitions.
 */
#ifndef PK_CLI_RELEASE_H
#define PK_CLI_RELEASE_H

#include "cli/compose/source.h"

#define RELEASE_LABEL "PADDOCK_PROJECT" /* on all that a release makes; its value is the group */
#define RELEASE_BOUND_UDP_LABEL                                                                    \
	"PADDOCK_BIND_UDP" /* on a port whose BIND_ADDR also holds for UDP */

struct release {     /* owns its members */
	char *group; /* "/shop" */
	/*
	 * A path such as "/shop/web" -> an object. Each member comes after those that it needs.
	 *     kind        "apps", "pods" or "jobs"
	 *     definition  as the scheduler takes it
	 *     place       where it was written
	 *     service     its name in `model`
	 *     mounts      [{mount, source, name, size, shared, has_files}] for its named volumes and directories of data
	 *     needs       the paths of the members that must be deployed first
	 *     started     those of them that need not become healthy first
	 *     once        true for a job that runs once for each release
	 *     pinned      true if it mounts a path of the machine, and names no machine itself
	 *     host_uses   how many paths of the machine it mounts, plus one for the machine's network
	 */
	json_t *members;
	json_t *volumes; /* the shared ones: a path -> {definition, pinned}, with the definition of PUT /v2/releases */
	json_t *imports; /* an app or a shared volume that starts with files -> {slots, directories: a disk -> a local path} */
	json_t *model;   /* the long form of the Compose files; NULL for other definitions */
	json_t *secrets; /* name -> the value in base64, or null for a secret that must exist */
	json_t *machine; /* the host name for the pinned members, or NULL */
	json_t *directory; /* the absolute path of the project's files */
};

/* Reads the project's files. The result is complete only if the project has no problems. Release it in any case. */
void release_read(struct release *out, struct project *p);
void release_release(struct release *r);
/* Returns owned: {id, apps, pods, jobs, volumes, migrations, fill}, without empty lists. */
json_t *release_render(const struct release *r);
/* Returns the member's service in `model`, or NULL for other definitions. */
json_t *release_keys_of(const struct release *r, const json_t *member);
bool release_has_pinned(const struct release *r);
/* Holds the pinned members on this machine. */
void release_pin(struct release *r, const char *host);

/* ---- for the translations ---- */

/* Sets the group from a project's name, which may have slashes. */
void release_name(struct release *r, struct project *p, const char *name);
/* Returns owned: the name in lower case, with one '-' for each run of other signs than letters and digits. */
char *release_id_of(const char *name);
char *release_replace_char(char *text, char from, char to); /* in place; returns `text` */
json_t *release_job_id(const char *path); /* returns owned: "shop.report" for "/shop/report" */
/* Takes the definition, and gives it its id and label. Returns the new member, borrowed. */
json_t *release_add(struct release *r, struct project *p, const char *place, const char *kind,
		    const char *path, json_t *definition);

/* Changes the result of compose_read. It handles the local driver's options. */
void mount_forms_simplify(struct project *p, json_t *model);
void release_from_compose(struct release *r, struct project *p, const json_t *model);
/* Refuses an address that a definition or its files name, or that other projects may rely on. Any other gets a note. */
void fixed_addresses_judge(const struct release *r, struct project *p);
void release_from_definitions(struct release *r, struct project *p, struct source *files,
			      size_t count);

#endif
