#include "seed/effect.h"

#include <fnmatch.h>

#include "seed/seed.h"

const struct seed_daemon seed_daemons[] = {
	{ "store.", "paddock-store" },     { "master.", "paddock-master" },
	{ "agent.", "paddock-agent" },     { "marathon.", "paddock-marathon" },
	{ "gateway.", "paddock-gateway" }, { "dns.", "paddock-dns" },
	{ "lb.", "paddock-lb" },           { "logs.", "paddock-logs" },
	{ "scope.", "paddock-scope" },     { "probe.", "paddock-probe" },
	{ "network.", "paddock-net" },
};
const size_t seed_daemon_count = PK_COUNT(seed_daemons);

const struct seed_daemon *seed_daemon_of(const char *key)
{
	for (size_t i = 0; i < seed_daemon_count; i++)
		if (seed_suffix(key, seed_daemons[i].prefix) != NULL)
			return &seed_daemons[i];
	return NULL;
}

static const struct {
	const char *pattern;
	enum seed_effect effect;
} effects[] = {
	{ "@(health.*|login|token|join|security.lifetime)", EFFECT_NOW },
	/* These keys are how a person gets into a node that is not healthy, so they must not go back. */
	{ "@(shell|ssh.key.*|update.key.*)", EFFECT_SAVED },
	/* The journal has its settings before paddock-node runs. */
	{ "journal.*", EFFECT_SAVED },
	{ "@(net|ports).*", EFFECT_NETWORK },
	/* An agent cannot take its tasks along when its description, directories or isolation change. */
	{ "agent.@(attributes|resources|domain|hostname|work_dir|runtime_dir)", EFFECT_BOOT },
	{ "agent.@(isolation|launcher|containerizers|cgroups_root|cgroups_hierarchy)",
	  EFFECT_BOOT },
	/* The security directories name this port, and the Docker Engine reads this file. */
	{ "@(store.secureClientPort|file.daemon.json)", EFFECT_BOOT },
	{ "file.*", EFFECT_RESTART },
};

enum seed_effect seed_effect(const char *key)
{
	for (size_t i = 0; i < PK_COUNT(effects); i++)
		if (fnmatch(effects[i].pattern, key, FNM_EXTMATCH) == 0)
			return effects[i].effect;
	return seed_daemon_of(key) != NULL ? EFFECT_RESTART : EFFECT_BOOT;
}
