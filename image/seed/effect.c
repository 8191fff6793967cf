#include "seed/effect.h"

#include <fnmatch.h>

#include "base/daemons.h"
#include "seed/seed.h"

static bool is_daemon_flag(const char *key)
{
	for (enum daemon_id id = 0; id < DAEMON_COUNT; id++)
		if (seed_suffix(key, pk_daemons[id].prefix) != NULL)
			return true;
	return false;
}

static const struct {
	const char *pattern;
	enum seed_effect effect;
} effects[] = {
	{ "@(health.*|login|token|join|security.*|tls.names)", EFFECT_NOW },
	/* These keys are how a person gets into a node that is not healthy, so they must not go back. */
	{ "@(shell|ssh.key.*|update.key.*)", EFFECT_SAVED },
	/* The journal has its settings before paddock-node runs. */
	{ "journal.*", EFFECT_SAVED },
	{ "@(address|members|sysctl.net.*)", EFFECT_NETWORK },
	{ "@(net|ports).*", EFFECT_NETWORK },
	/* An agent cannot take its tasks along when its description, directories or isolation change. */
	{ "agent.@(attributes|resources|domain|hostname|work_dir|runtime_dir)", EFFECT_BOOT },
	{ "agent.@(isolation|launcher|containerizers|cgroups_root|cgroups_hierarchy)",
	  EFFECT_BOOT },
	/* The security directories name this port, and the Docker Engine reads this file. */
	{ "@(store.secureClientPort|file.daemon.json)", EFFECT_BOOT },
	{ "@(file|floating).*", EFFECT_RESTART },
};

enum seed_effect seed_effect(const char *key)
{
	for (size_t i = 0; i < PK_COUNT(effects); i++)
		if (fnmatch(effects[i].pattern, key, FNM_EXTMATCH) == 0)
			return effects[i].effect;
	return is_daemon_flag(key) ? EFFECT_RESTART : EFFECT_BOOT;
}
