/*
 * cli/backup/backup_state.h - the state that a backup holds, as the cluster's APIs show it. Pure.
 *
 *     time, cluster                  when and where it was read
 *     documents                      the gateway's tables; a backup made with --server has only `time` and `znodes`
 *     quotas, weights, priorities    absent if the cluster has no master
 *     groups, pods                   the root group with its apps; absent if the cluster has no scheduler
 *     metronome, chronos             jobs
 *     releases                       optional: [{id, release}], the record of each project of paddock apply
 *     sets                           optional: the volumes that no service has as its own, as
 *                                    [{id, set, shared, disks, role, constraints, link}]. `set` is the scheduler's name.
 *     unfinished                     ids of the services that are saved as they were before a running update
 *     znodes                         optional: see cli/backup/znodes.h
 *     has_no_znodes                  optional: `znodes` is absent, because the clients had none
 *     unsaved_znodes                 optional: why the clients' znodes could not be read
 *     has_store_machines             optional: a control machine runs no master
 *     volumes                        only in a repository: a holder's id -> [{volume's path: restic's snapshot}],
 *                                    with one element for each instance
 *
 * A "service" is the definition of an app or a pod. A "holder" is a service with volumes, or an element of `sets`.
 * The state names no machine, framework or task, so it fits any cluster.
 */
#ifndef PK_CLI_BACKUP_STATE_H
#define PK_CLI_BACKUP_STATE_H

#include "cli/doc.h"

/* These return owned objects by id, whose members are shared with the state. Groups come after their parents, and
 * services after those that they depend on. */
json_t *backup_state_groups(const json_t *state);
json_t *backup_state_services(const json_t *state);
/* Returns the sets and then the services in the same way. */
json_t *backup_state_members(const json_t *state);
/* Adds the sets of `persistent` of GET /v2/volumes that no service has. */
void backup_state_add_sets(json_t *state, const json_t *volumes);
/* Returns whether the service, or a group above it, has a dependency that covers one of the keys of `ids`. */
bool backup_depends_on(const json_t *groups, const json_t *service, json_t *ids);

/* Returns an owned array: the ids of the holders that lie within `group`, or that a service there shares. It also sets
 * `err`, which may be NULL, if a group other than "/" has none. */
json_t *backup_state_choose_volumes(const json_t *state, const char *group, struct pk_err *err);
/* Divides the holders by a schedule's "volumes" and "excludedVolumes", of which the narrower id wins.
 * Appends the ids of those to save to `chosen`, and of those that neither list covers to `omitted`. The external
 * volumes of a chosen app are omitted under the id APP/external, unless the schedule excludes exactly that id. */
void backup_state_divide_volumes(const json_t *state, const json_t *schedule, json_t *chosen,
				 json_t *omitted);
/* Returns whether `group` is or contains an app with an external volume, or is such an app's APP/external. */
bool backup_state_has_external_volume(const json_t *state, const char *group);
/* Returns whether the backup lacks something that nobody has excluded. */
bool backup_state_is_partial(const json_t *state);
struct backup_controls {
	size_t count,
		silent; /* control machines, and those of them that have not reported their daemons */
	size_t daemons; /* of one kind, whether they run or only should */
};
/* Counts in the answer to GET /paddock/v1/daemons, which may be NULL. */
struct backup_controls backup_controls_of(const json_t *list, const char *kind);
/* Returns whether the cluster, or one of its control machines, is only a store. */
bool backup_state_is_of_store(const json_t *state);

bool backup_service_is_pod(const json_t *service);
bool backup_is_set(const json_t *member);
/* Returns owned: the scheduler's name for the volumes of a holder. */
char *backup_set_name(const json_t *holder);
/* Returns how many persistent volumes each instance of a service has, or each slot of a set. */
size_t backup_service_volumes(const json_t *service);
/* Returns whether it has a persistent volume, or an external one, which no backup saves. */
bool backup_service_has_data(const json_t *service);
/* Returns whether it mounts the shared volume of that name. */
bool backup_service_shares(const json_t *service, const char *set);
int64_t backup_service_instances(const json_t *service);
void backup_service_set_instances(json_t *service, int64_t instances);

/* Appends "3 apps, 1 pod, 2 jobs, 4 secrets, 1 quota", and returns the sum of those numbers. */
size_t backup_state_describe_counts(const json_t *state, struct pk_buf *out);
/* Appends "7 znodes", or their absence. */
void backup_state_describe_znodes(const json_t *state, struct pk_buf *out);
/* Returns owned: both of those, the number of services `with_volumes`, and the users; or the znodes, if the state has
 * nothing else. */
char *backup_state_describe(const json_t *state, size_t with_volumes);

#endif
