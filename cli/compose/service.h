/*
 * cli/compose/service.h - one Compose service on its way to a definition. It is built as an app, and a job is made
 * of that app at the end.
 */
#ifndef PK_CLI_COMPOSE_SERVICE_H
#define PK_CLI_COMPOSE_SERVICE_H

#include "cli/compose/keys.h"
#include "cli/compose/release.h"

#define SERVICE_VOLUME_MIB 1024 /* of a volume without a size */
#define HTTP_PORT          80
#define HTTPS_PORT         443

struct translation {
	struct project *project;
	struct release *release;
	const json_t *model;
	json_t *paths; /* each service's name -> "/shop/web" */
	json_t *jobs; /* the name of each service that becomes a job -> whether it runs once for each release */
	json_t *aliases; /* each service's name -> an array of its further host names */
	json_t *mounts; /* each mounted path of the project -> an array of objects with `service` and `mount` */
};

struct compose_service {
	struct translation *all;
	const char *name;
	const json_t *keys;
	json_t *app;
	json_t *mounts; /* as in struct release */
	int host_uses;  /* as in struct release */
	bool is_job;
	bool is_pinned;   /* as in struct release */
	bool stops_first; /* two versions of it must not run side by side */
};

#define SERVICE_PROBLEM(s, object, key, ...)                                                       \
	project_problem((s)->all->project, keys_place(object, key), __VA_ARGS__)
#define SERVICE_NOTE(s, object, key, ...)                                                          \
	project_note((s)->all->project, keys_place(object, key), __VA_ARGS__)

/* Adds an option of `docker run`. Takes the text, and does nothing if that is NULL. */
void service_add_parameter(struct compose_service *s, const char *key, json_t *text);
json_int_t service_mebibytes(const json_t *bytes); /* rounded up */

/* service_network.c */
void service_assign_aliases(struct translation *t);
void service_add_network(struct compose_service *s);
bool service_network_is_external(const json_t *network);
/* Returns whether the keys of two services name a common network. */
bool service_shares_network(const json_t *a, const json_t *b);
/* Returns the first TCP port in the container that a service's keys name, or 0. */
int service_named_port(const json_t *keys);
/* Returns the TCP port in the container at which the service is expected to listen, or 0. */
int service_main_port(const struct compose_service *s);

/* service_mounts.c: volumes, secrets and configs */
void service_index_mounts(struct translation *t);
void service_add_mounts(struct compose_service *s);

/* service_scheduling.c: resources, instances, placement and checks. It is called last. */
void service_add_scheduling(struct compose_service *s);
/* Both set the app's only health check. `check` is the long form of a `healthcheck` that has a test. */
void service_set_command_check(json_t *app, const json_t *check);
void service_set_port_check(json_t *app, int port);

#endif
