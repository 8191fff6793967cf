/*
 * discovery/lb/services.h - the scheduler's list of apps as services: one for each port of each app, with
 * the tasks that should get traffic. A core.
 *
 * A task gets traffic while it runs, passes all health checks and is not listed as unready. A task
 * without results, as after the scheduler's fail-over, stays as it was in the list before.
 * A task whose agent the master cannot reach often still works. It keeps its traffic if it has volumes,
 * or if its app has no other task to serve.
 * Each task is judged and reached as its own version says (versions.h), so during an update an app has
 * services for each version, the newest first.
 * Apps with the same label HAPROXY_DEPLOYMENT_GROUP are one service under the older one's labels.
 */
#ifndef PK_DISCOVERY_SERVICES_H
#define PK_DISCOVERY_SERVICES_H

#include "api/value.h"
#include "base/arena.h"
#include "base/opt.h"

struct instance {
	const json_t *app, *task; /* app: the definition that the task runs */
	const char *host, *ip;
	bool draining;   /* in a deployment group, a newer instance has taken its place */
	unsigned weight; /* 1 to 256 while canaries get a set share of the requests; else 0 */
};

struct service {
	const char *id;       /* the id of the app or of its deployment group: "/shop/web" */
	const json_t *app;    /* the definition of this version */
	const json_t *listed; /* the app's entry in /v2/apps */
	const json_t *port;   /* its portDefinition or portMapping */
	size_t port_index;
	uint16_t service_port;
	struct instance *instances; /* ordered by task id; there may be none */
	size_t instance_count;
};

struct services {            /* zero at first */
	struct service *all; /* ordered by id, version and port index */
	size_t count;
	json_t *leaving; /* array: ids of tasks that wait to be taken out of balancers */

	/* Private. */
	json_t *apps, *serving;
	struct pk_arena memory;
};

/* Returns the currently known addresses of a host; never NULL. */
typedef const struct pk_strs *services_resolve_f(void *owner, const char *host);

/* Replaces the list by that of `apps`, the array of /v2/apps with tasks, and takes a reference. */
void services_update(struct services *s, json_t *apps, services_resolve_f *resolve, void *owner);
void services_release(struct services *s);
/* Writes {"apps", "serving"}, without the members of apps in which people put passwords. */
void services_save(const struct services *s, struct pk_json *out, const char *name);
/* Takes from the saved form which tasks got traffic. Returns its apps for services_update, owned; or NULL. */
json_t *services_restore(struct services *s, const json_t *saved);

/* Returns owned: the set of the ids of tasks that should get traffic. `before` is the previous
 * result, or NULL. */
json_t *services_fit_tasks(const json_t *apps, const json_t *before);

/* Sets the service's app and port to that port of the definition. Returns false if there is no such port. */
bool service_take_port(struct service *s, const json_t *definition, size_t port_index);
bool service_is_suspended(const json_t *definition); /* is the app scaled to zero? */
bool service_is_metered(const json_t *definition);   /* does the app scale by its requests? */

/* Returns the port at which the instance is reached: the container port if the task has its own
 * address, else the host port. Returns 0 if the task has no such port. */
uint16_t instance_port(const struct instance *i, size_t port_index);
/* Returns the app's label HAPROXY_<port index>_NAME, or NULL. */
const char *service_label(const struct service *s, const char *name);

#endif
