/* discovery/dns/catalog.h - the frameworks, agents and tasks of a cluster, kept from the master's event
 * stream, each with its records in the zone. A core. The work for an event is proportional to what
 * the event changes. */
#ifndef PK_DISCOVERY_CATALOG_H
#define PK_DISCOVERY_CATALOG_H

#include "api/caller.h"
#include "api/value.h"
#include "discovery/dns/naming.h"
#include "mesosproto/master.pb-c.h"

struct catalog;

/* Returns an owned catalog, which borrows `naming` for its life. */
struct catalog *catalog_new(const struct naming *naming);
void catalog_free(struct catalog *c); /* NULL is allowed */

/* Applies an event of the master. SUBSCRIBED replaces all that was known. Tasks of agents that have
 * yet to find a new leader keep their names until the agent is back or removed. */
void catalog_event(struct catalog *c, const Mesos__Master__Event *e);
/* Sets the address of a framework with a v0 driver, which events do not carry. */
void catalog_framework_pid(struct catalog *c, const char *framework_id, const struct pid *pid);
void catalog_hosts_changed(struct catalog *c); /* call it when naming.resolve has new answers */
/* Sets the scheduler's list of apps. After the first call, a task of an app has names only while it
 * is fit for traffic. */
void catalog_apps(struct catalog *c, const json_t *apps);

/*
 * Writes all records, with those of `masters`, as {"agents": {ID: RECORDS}, "others": RECORDS}. A record is
 * [NAME, ADDRESS] or [NAME, HOST, PORT].
 */
void catalog_save(const struct catalog *c, const struct zone_set *masters, struct pk_json *out,
		  const char *name);
/* Publishes saved records before the first event. An agent's records stay until a master tells that the agent is
 * back or gone, and the others until SUBSCRIBED. */
void catalog_restore(struct catalog *c, const json_t *saved);

/* Writes the answer of /v1/enumerate, with the tasks that the caller may see. */
void catalog_enumerate(const struct catalog *c, const struct caller *caller, struct pk_json *out);

#endif
