/*
 * cli/backup/service_volumes_io.h - the persistent volumes of one app or pod, and stopping it so that they rest.
 */
#ifndef PK_CLI_SERVICE_VOLUMES_IO_H
#define PK_CLI_SERVICE_VOLUMES_IO_H

#include "cli/backup/backup_state_io.h"

#define SERVICE_POLL_MS 500

/* *instances is an owned array with an object for each instance: a volume's path -> the volume, as
 * cli/volumes/archive_io.h takes it. */
PK_CHECKED int service_volumes_list(struct remote *r, const char *id, json_t **instances);
/* Returns whether a task has one of these volumes. */
bool service_volumes_are_used(const json_t *instances);
/* Waits until no task has one of the service's volumes. */
PK_CHECKED int service_volumes_await_rest(struct remote *r, const char *id);

/* *service is the present definition of the app or pod, owned. PK_ENOENT: there is none. */
PK_CHECKED int service_read(struct remote *r, const char *id, json_t **service);
/* Changes the instances of what service_read has returned, unless it has changed since. Without `force`, a running
 * deployment makes it fail. */
PK_CHECKED int service_scale(struct remote *r, const json_t *service, int64_t instances,
			     bool force);

#endif
