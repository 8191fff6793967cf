/*
 * cli/backup/backup_state.h - the state that a backup holds, as the cluster's APIs show it. Pure.
 *
 *     time, cluster                  when and where it was read
 *     documents                      the gateway's tables
 *     quotas, weights, priorities    absent if the cluster has no master
 *     groups, pods                   the root group with its apps; absent if the cluster has no scheduler
 *     metronome, chronos             jobs
 *     releases                       optional: [{id, release}], the record of each project of paddock apply
 *     unfinished                     ids of the services that are saved as they were before a running update
 *     znodes                         optional: see cli/backup/znodes.h
 *     has_store_machines             optional: a control machine runs no master
 *     volumes                        only in a repository: service id -> [{volume's path: restic's snapshot}],
 *                                    with one element for each instance
 *
 * A "service" is the definition of an app or a pod. The state names no machine, framework or task, so it fits any cluster.
 */
#ifndef PK_CLI_BACKUP_STATE_H
#define PK_CLI_BACKUP_STATE_H

#include "cli/doc.h"

/* These return owned objects by id, whose members are shared with the state. Groups come after their parents, and
 * services after those that they depend on. */
json_t *backup_state_groups(const json_t *state);
json_t *backup_state_services(const json_t *state);
/* Returns whether the service, or a group above it, has a dependency that covers one of the keys of `ids`. */
bool backup_depends_on(const json_t *groups, const json_t *service, json_t *ids);

/* Returns an owned array: the ids of the services with volumes that lie within one of `ids`. It also sets `err` if
 * one of `ids`, other than "/", has no such service. */
json_t *backup_state_choose_volumes(const json_t *state, const json_t *ids, struct pk_err *err);
struct backup_controls {
	size_t count,
		silent; /* control machines, and those of them that have not reported their daemons */
	size_t daemons; /* of one kind, whether they run or only should */
};
/* Counts in the answer to GET /paddock/v1/daemons, which may be NULL. */
struct backup_controls backup_controls_of(const json_t *list, const char *kind);
/* Returns whether the cluster, or one of its control machines, is only a store. */
bool backup_state_is_of_store(const json_t *state);

/* Returns whether `id` is `group`, or lies below it. */
bool backup_id_is_within(const char *id, const char *group);
bool backup_service_is_pod(const json_t *service);
/* Returns how many persistent volumes each instance has. */
size_t backup_service_volumes(const json_t *service);
int64_t backup_service_instances(const json_t *service);
void backup_service_set_instances(json_t *service, int64_t instances);

/* Returns how many services, jobs, secrets and quotas the state has. */
size_t backup_state_count(const json_t *state);
/* Appends only the numbers of those. */
void backup_state_describe_counts(const json_t *state, struct pk_buf *out);
/* Appends "3 apps, 1 pod, 2 jobs, 4 secrets, 1 quota", the znodes or their absence, and any volumes. */
void backup_state_describe(const json_t *state, struct pk_buf *out);

#endif
