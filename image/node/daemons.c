#include "node/daemons.h"

/* clang-format off */
const struct daemon daemons[DAEMON_COUNT] = {
	[DAEMON_STORE]    = { "store",    "store",     "paddock-store@store", "paddock-store",    "paddock-store" },
	[DAEMON_MASTER]   = { "master",   "master",    "paddock-master",      "paddock-master",   "paddock-master" },
	[DAEMON_MARATHON] = { "marathon", "scheduler", "paddock-marathon",    "paddock-marathon", "paddock-marathon" },
	[DAEMON_AGENT]    = { "agent",    "agent",     "paddock-agent",       "paddock-agent",    "root" },
	[DAEMON_GATEWAY]  = { "gateway",  "gateway",   "paddock-gateway",     "paddock-gateway",  "paddock-gateway" },
	[DAEMON_DNS]      = { "dns",      "dns",       "paddock-dns",         "paddock-dns",      "paddock-dns" },
	[DAEMON_LB]       = { "lb",       "lb",        "paddock-lb",          "paddock-lb",       "paddock-lb" },
	[DAEMON_LOGS]     = { "logs",     "logs",      "paddock-logs",        "paddock-logs",     "root" },
	[DAEMON_SCOPE]    = { "scope",    "scope",     "paddock-scope",       "paddock-scope",    "paddock-scope" },
	[DAEMON_PROBE]    = { "probe",    "probe",     "paddock-probe",       "paddock-probe",    "root" },
	[DAEMON_NETWORK]  = { "network",  "net",       "paddock-net",         "paddock-net",      "root" },
};
/* clang-format on */

bool daemon_runs(enum daemon_id id, const json_t *seed, bool secure)
{
	const char *service = daemons[id].service;

	if (id == DAEMON_GATEWAY || id == DAEMON_SCOPE || id == DAEMON_PROBE)
		return secure && seed_runs(seed, service);
	return seed_runs(seed, service) && (secure || seed_asks_for(seed, service));
}
