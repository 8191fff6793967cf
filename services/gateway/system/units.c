#include "system/units.h"

#include <string.h>

#define SUFFIX ".service"

/* clang-format off */
static const struct system_unit units[] = {
	{ "node", "paddock-node" SUFFIX, "Node", "Runs the machine's daemons, and renews their certificates", { NULL } },
	{ "store", "paddock-store@store" SUFFIX, "Store", "Keeps the cluster's state", { "dcos-exhibitor", "paddock-store" } },
	{ "master", "paddock-master" SUFFIX, "Master", "Decides what runs where", { "dcos-mesos-master" } },
	{ "scheduler", "paddock-marathon" SUFFIX, "Scheduler", "Runs services and jobs", { "dcos-marathon", "dcos-metronome" } },
	{ "gateway", "paddock-gateway" SUFFIX, "Gateway", "Serves the site, logins and all APIs", { "dcos-adminrouter" } },
	{ "agent", "paddock-agent" SUFFIX, "Agent", "Runs the machine's tasks", { "dcos-mesos-slave", "dcos-mesos-slave-public" } },
	{ "dns", "paddock-dns" SUFFIX, "DNS", "Answers the names of tasks", { "dcos-mesos-dns" } },
	{ "lb", "paddock-lb" SUFFIX, "Load balancer", "Passes requests on to services", { NULL } },
	{ "logs", "paddock-logs" SUFFIX, "Log forwarder", "Sends logs to other systems", { NULL } },
	{ "scope", "paddock-scope" SUFFIX, "Map", "Shows what runs, and who talks to whom", { NULL } },
};
/* clang-format on */

const struct system_unit *system_unit_of_kind(const char *kind)
{
	for (size_t i = 0; i < PK_COUNT(units); i++)
		if (strcmp(units[i].kind, kind) == 0)
			return &units[i];
	return NULL;
}

static struct pk_bytes without_suffix(const char *name)
{
	size_t len = strlen(name), suffix = strlen(SUFFIX);

	return pk_bytes(name, len > suffix && strcmp(name + len - suffix, SUFFIX) == 0
				      ? len - suffix
				      : len);
}

const struct system_unit *system_unit_named(const char *name)
{
	struct pk_bytes wanted = without_suffix(name);

	for (size_t i = 0; i < PK_COUNT(units); i++) {
		const char *names[] = { units[i].id, units[i].aliases[0], units[i].aliases[1] };

		for (size_t k = 0; k < PK_COUNT(names) && names[k] != NULL; k++)
			if (pk_bytes_cmp(wanted, without_suffix(names[k])) == 0)
				return &units[i];
	}
	return NULL;
}
