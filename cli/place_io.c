#include "cli/place_io.h"

#include <stdlib.h>

#include "base/mem.h"
#include "cli/cmd.h"
#include "cli/local/cluster_home_io.h"
#include "cli/local/cluster_meet_io.h"

int place_find_cluster(struct place *p, const char *dir, struct pk_err *err)
{
	char *folder = NULL;
	int rc = cluster_dir(dir, &folder, err);

	p->up = pk_asprintf("paddock up%s%s", dir != NULL ? " --dir " : "", dir != NULL ? dir : "");
	if (rc == 0)
		rc = cluster_open(&p->cluster, folder, err);
	if (rc == 0)
		p->kind = PLACE_CLUSTER;
	if (rc == PK_ENOENT && p->cluster.dir != NULL)
		return pk_err_set(err, PK_ENOENT, "there is no cluster in %s: start one with %s",
				  p->cluster.dir, p->up);
	return rc;
}

bool place_names_folder(const char *dir)
{
	return dir != NULL || cli_variable("PADDOCK_DIR") != NULL;
}

int place_find(struct place *p, const char *server, const char *dir, struct pk_err *err)
{
	if (server == NULL && dir == NULL)
		server = cli_variable("PADDOCK_SERVER");
	if (server != NULL) {
		p->kind = PLACE_SERVERS;
		p->servers = pk_strdup(server);
		return 0;
	}
	int rc = place_find_cluster(p, dir, err);
	if (rc == PK_ENOENT && place_names_folder(dir))
		return pk_err_set(
			err, PK_ENOENT,
			"there is no cluster in %s: start one with %s, or name servers with "
			"--server",
			p->cluster.dir, p->up);
	if (rc != PK_ENOENT)
		return rc;
	p->kind = PLACE_LAST_HOPE;
	p->servers = pk_strdup(PLACE_LOOPBACK);
	return 0;
}

int place_reach(struct place *p, struct net_loop *l, struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (p->kind != PLACE_CLUSTER)
		return 0;
	if (cluster_meet(&p->cluster, l) == 0)
		return pk_err_set(
			err, PK_ESTATE,
			"the cluster in %s is not running: start it with %s, or name other "
			"servers with --server",
			p->cluster.dir, p->up);
	cluster_connect_string(&p->cluster, &text);
	free(p->servers);
	p->servers = pk_strdup(pk_buf_str(&text));
	return 0;
}

void place_release(struct place *p)
{
	free(p->servers);
	free(p->up);
	cluster_release(&p->cluster);
	*p = PLACE_INIT;
}
