#include "gateway/system_host_io.h"

#include "gateway/daemons_io.h"
#include "gateway/leaders_io.h"
#include "gateway/metadata_io.h"
#include "gateway/prefixes_io.h"

static const char *leading_master(void *owner, uint16_t *port)
{
	const struct leader_address *leader = leaders_get(prefixes_leaders(owner), LEADER_MASTER);

	*port = leader != NULL ? leader->port : 0;
	return leader != NULL ? leader->host : NULL;
}

static struct net_tls *client_tls(void *owner, enum trust_kind kind)
{
	return gateway_client_tls(owner, kind);
}

static int survey(void *owner, struct pk_err *err)
{
	return daemons_survey(owner, err);
}

static json_t *cluster_id(void *owner)
{
	return metadata_cluster_id(owner);
}

void system_host_open(struct gateway *g)
{
	g->system = system_open(g->loop, &(struct system_config){ g->cfg.work_dir, g->trust, g,
								  leading_master, client_tls,
								  survey, cluster_id });
	gateway_mount(g, SYSTEM_PREFIX, system_router(g->system));
	gateway_mount(g, SYSTEM_NET_PREFIX, system_net_router(g->system));
}
