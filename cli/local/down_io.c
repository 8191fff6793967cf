/*
 * paddock down.
 */
#include <stdio.h>
#include <stdlib.h>

#include "cli/local/cluster_meet_io.h"
#include "cli/local/daemons_io.h"
#include "cli/local/local_io.h"
#include "cli/local/up_network_io.h"
#include "cli/security/password_io.h"
#include "cli/table.h"

/* Data that somebody works with are not deleted. */
static int check_unused(struct cluster *c, struct pk_err *err)
{
	struct net_loop *l = net_loop_new(err);

	if (l == NULL)
		return err->code;
	size_t left = cluster_meet(c, l);
	net_loop_free(l);
	for (size_t i = 0; left > 0 && i < c->count; i++) {
		if (c->servers[i].by_hand)
			return pk_err_set(
				err, PK_ESTATE,
				"server %d runs, but was not started by paddock up: stop it, "
				"then delete the data",
				c->servers[i].id);
	}
	return 0;
}

static int stop_daemons(const struct cli *cli, struct cluster *c, struct pk_err *err)
{
	struct net_loop *l = net_loop_new(err);
	pk_buf_auto_t running = PK_BUF_INIT;

	if (l == NULL)
		return err->code;
	struct remote r = remote_on(cli, l);
	daemons_describe(c, &running);
	size_t tasks = daemons_down(c, &r);
	if (tasks > 0 || running.len > 0)
		printf("%zu task%s ended\n", tasks, plural(tasks));
	if (running.len > 0)
		printf("%s stopped\n", pk_buf_str(&running));
	remote_release(&r);
	net_loop_free(l);
	return 0;
}

static int stop_cluster(const struct cli *cli, struct cluster *c, struct pk_err *err)
{
	size_t running = cluster_running(c);
	int64_t begin_us = net_now_fresh_us();
	size_t killed = cluster_stop(c, 0, c->count, LOCAL_KILL_AFTER_MS);
	int rc = cluster_save(c, err);

	if (running == 0)
		printf("none of its %zu servers was running\n", c->count);
	else
		printf("%zu server%s stopped in %.1f s\n", running, plural(running),
		       (double)(net_now_fresh_us() - begin_us) / 1e6);
	if (killed > 0)
		printf("%zu did not stop within %d s and had to be killed\n", killed,
		       LOCAL_KILL_AFTER_MS / 1000);
	if (rc != 0)
		return rc;
	if (!cli->set.wipe) {
		printf("its data stay in %s; paddock up goes on from there\n", c->dir);
		return 0;
	}
	if (check_unused(c, err) != 0)
		return err->code;
	up_network_remove(c);
	if (cluster_wipe(c, err) != 0)
		return err->code;
	printf("deleted %s\n", c->dir);
	return 0;
}

int cmd_down(const struct cli *cli)
{
	cluster_auto_t c = CLUSTER_INIT;
	struct pk_err err = PK_ERR_INIT;
	bool found = false;
	int rc = cluster_dir(cli->set.dir, &c.dir, &err);

	if (rc == 0 && cluster_exists(&c)) { /* else do not make a folder only to lock it */
		free(c.dir);
		rc = local_open(cli, &c, &found, &err);
	}
	if (rc == 0 && !found)
		return cli_fail(cli, CLI_NO_CLUSTER, "there is no cluster in %s", c.dir);
	if (rc == 0 && cli->set.wipe && !cli->set.yes)
		rc = terminal_confirm(&err, "This deletes the cluster's data for good.");
	if (rc == 0 && c.daemon_count > 0)
		rc = stop_daemons(cli, &c, &err);
	if (rc == 0)
		rc = stop_cluster(cli, &c, &err);
	return rc == 0 ? CLI_OK : cli_fail(cli, CLI_FAILED, "%s", err.text);
}
