/*
 * discovery/dns/naming.h - the records that a task, a framework, an agent and the masters get. A core.
 *
 * Source of the names: Mesos-DNS 0.7, records/generator.go.
 */
#ifndef PK_DISCOVERY_NAMING_H
#define PK_DISCOVERY_NAMING_H

#include "discovery/dns/dns_config.h"
#include "discovery/dns/zone.h"
#include "mesosproto/libprocess.h"
#include "mesosproto/mesos.pb-c.h"

#define NAMING_PORTS_MAX 1024 /* At most this many ports of one task's resources get SRV records. */

/* DC/OS's three domains for the addresses of a task. */
#define NAMING_AGENT_IP     "agentip.dcos.thisdcos.directory."
#define NAMING_CONTAINER_IP "containerip.dcos.thisdcos.directory."
#define NAMING_AUTO_IP      "autoip.dcos.thisdcos.directory."

/* Returns the one of these three domains that holds `name`, or NULL. */
const char *naming_dcos_domain(const char *name);

struct naming { /* all borrowed */
	const struct dns_config *cfg;
	struct zone *zone;
	void *owner;
	/* Returns the currently known addresses of a host name or an address; never NULL. */
	const struct pk_strs *(*resolve)(void *owner, const char *host);
	uint32_t (*sha1_head)(const char *text); /* the digest's first four bytes, big-endian */
};

struct named_task {
	const Mesos__Task *info;
	const Mesos__TaskStatus *status; /* the latest with TASK_RUNNING, or NULL */
	const char *framework, *agent_ip;
};

/* Each naming_ function adds its records to the zone and to `claims`. */
void naming_task(const struct naming *n, struct zone_set *claims, const struct named_task *task);
/* Adds a framework's records. `port` is 0 if the framework does not listen. */
void naming_framework(const struct naming *n, struct zone_set *claims, const char *name,
		      const char *host, uint16_t port);
void naming_agent(const struct naming *n, struct zone_set *claims, const struct pid *agent);

struct master_address {
	char host[256];
	uint16_t port;
};
void naming_masters(const struct naming *n, struct zone_set *claims,
		    const struct master_address *leader, const struct master_address *all,
		    size_t count);

#endif
