/*
 * paddock up: the store first, then the daemons on it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/system/program_path.h"
#include "cli/local/cluster_copy_io.h"
#include "cli/local/cluster_home_io.h"
#include "cli/local/cluster_meet_io.h"
#include "cli/local/cluster_secure_io.h"
#include "cli/local/daemons_io.h"
#include "cli/local/local_io.h"
#include "cli/local/up_logs_io.h"
#include "cli/security/user_io.h"
#include "cli/table.h"

/* ---- the store ---- */

/* Refuses the options that only a new cluster takes. */
static int check_wishes(const struct cli *cli, const struct cluster *c, struct pk_err *err)
{
	const struct cli_settings *set = &cli->set;
	int port = c->servers[0].ports[CLUSTER_CLIENT_PORT];
	size_t agents = daemons_count(c, DAEMON_AGENT);

	if (set->secure && !cluster_is_secure(c))
		return pk_err_set(
			err, PK_EEXIST,
			"the cluster in %s was made without --secure, and stays so: give another "
			"--dir, or, if nobody needs its data, delete it with paddock down --wipe",
			c->dir);
	if (set->set.count > 0)
		return pk_err_set(
			err, PK_EEXIST,
			"the cluster in %s exists already: change its server.N/zoo.cfg, give "
			"another --dir, or, if nobody needs its data, delete it with paddock down "
			"--wipe",
			c->dir);
	if (set->count != 0 && (size_t)set->count != c->count)
		return pk_err_set(
			err, PK_EEXIST,
			"the cluster in %s has %zu server%s, and stays so: start it without "
			"--servers, give another --dir, or, if nobody needs its data, delete it "
			"with "
			"paddock down --wipe",
			c->dir, c->count, c->count == 1 ? "" : "s");
	if (set->agents != 0 && agents != 0 && (size_t)set->agents != agents)
		return pk_err_set(err, PK_EEXIST,
				  "the cluster in %s divides this machine among %zu agent%s, "
				  "and stays so: "
				  "start it without --agents, or give another --dir",
				  c->dir, agents, plural(agents));
	if (set->masters != 0 && (size_t)set->masters < daemons_count(c, DAEMON_MASTER))
		return pk_err_set(err, PK_EEXIST,
				  "the cluster in %s has more masters, and keeps them: start it "
				  "without --masters",
				  c->dir);
	if (set->base_port != 0 && set->base_port != port)
		return pk_err_set(err, PK_EEXIST,
				  "the cluster in %s has port %d, and keeps it: start it without "
				  "--base-port, give another --dir, or, if nobody needs its data, "
				  "delete it with "
				  "paddock down --wipe",
				  c->dir, port);
	return 0;
}

/* Starts a cluster that already exists. */
static int up_again(const struct cli *cli, struct cluster *c, struct net_loop *l, const char *store,
		    int64_t timeout_ms, size_t *started, struct pk_err *err)
{
	pk_buf_auto_t told = PK_BUF_INIT;
	int rc = check_wishes(cli, c, err);

	if (rc == 0) {
		pk_ignore(cluster_meet(c, l), "the servers say it");
		rc = cluster_settle(c, &told, err);
	}
	if (rc == 0)
		fputs(pk_buf_str(&told), stderr);
	if (rc == 0)
		rc = cluster_save(c, err);
	if (rc == 0)
		rc = local_up(c, l, store, timeout_ms, started, err);
	return rc;
}

static int up_failed(const struct cli *cli, struct cluster *c, bool found, size_t started,
		     struct pk_err *err)
{
	int status = cli_fail(cli, err->code == PK_ETIMEDOUT ? CLI_NO_ANSWER : CLI_FAILED, "%s",
			      err->text);

	if (started > 0)
		local_show_logs(c, err->code != PK_ETIMEDOUT);
	if (started > 0 && !found) { /* a new cluster that never served: leave nothing */
		pk_ignore(cluster_stop(c, 0, c->count, LOCAL_KILL_AFTER_MS), "all are gone now");
		pk_ignore(cluster_wipe(c, err), "the error above matters more");
	}
	return status;
}

/* ---- the daemons ---- */

static bool daemons_asked_for(const struct cli_settings *set)
{
	return set->agents != 0 || set->masters != 0 || set->forward_logs.count > 0 || set->overlay;
}

/* A kind beyond masters and agents that is not installed is left out. */
static int plan_daemons(const struct cli_settings *set, struct cluster *c, struct pk_err *err)
{
	for (enum daemon_id k = DAEMON_FIRST_KIND; k < DAEMON_KINDS; k++) {
		int asked = k == DAEMON_MASTER ? set->masters : k == DAEMON_AGENT ? set->agents : 0;

		if (asked == 0 && daemons_count(c, k) > 0)
			continue;
		int rc = daemons_add(c, k, (size_t)(asked != 0 ? asked : daemon_kinds[k].count),
				     err);
		if (rc != 0 && k <= DAEMON_AGENT)
			return rc;
		if (rc != 0)
			cli_note("%s is left out: %s", pk_daemons[k].service, err->text);
	}
	return up_logs_plan(c, &set->forward_logs, err);
}

/* Returns whether all are up. A folder that is only a store stays one unless it is told otherwise. */
static bool up_daemons(const struct cli *cli, struct cluster *c, struct net_loop *l, bool found,
		       int64_t timeout_ms, size_t *started)
{
	if (cli->set.store_only || (found && c->daemon_count == 0 && !daemons_asked_for(&cli->set)))
		return false;
	struct remote r = remote_on(cli, l);
	int rc = plan_daemons(&cli->set, c, &r.err);

	if (rc == 0)
		rc = cluster_copy_finish(c, cli, &r.err);
	if (rc == 0)
		rc = daemons_up(c, &r, timeout_ms, started);
	if (rc != 0) {
		cli_note("%s: %s; the store stays up", cli->command, r.err.text);
		local_show_logs(c, true);
	}
	remote_release(&r);
	return rc == 0;
}

/* ---- the command ---- */

static void say_daemons(const struct cluster *c)
{
	pk_buf_auto_t running = PK_BUF_INIT;

	daemons_describe(c, &running);
	printf("on them     %s\n", pk_buf_str(&running));
	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (c->servers[i].id == 1 && c->servers[i].kind->announce != NULL)
			c->servers[i].kind->announce(c, i);
	}
}

static void say_site(const struct cli *cli, const struct cluster *c)
{
	for (size_t i = c->count; i < cluster_total(c); i++)
		if (c->servers[i].kind == &daemon_kinds[DAEMON_GATEWAY] && c->servers[i].id == 1 &&
		    proc_alive(&c->servers[i].proc))
			printf("the site    %s%s://127.0.0.1:%u/%s\n", cli_colour(cli, CLI_BOLD),
			       cluster_is_secure(c) ? "https" : "http",
			       c->servers[i].ports[DAEMON_HTTP_PORT], cli_colour(cli, CLI_PLAIN));
}

/* Names the first folder on the way to the sandboxes that other users cannot enter. */
static void say_closed_folder(const struct cluster *c)
{
	pk_text_auto_t *path = realpath(c->dir, NULL);
	size_t closed_len = 0;
	struct stat st;

	if (path == NULL)
		return;
	pk_text_auto_t *above = pk_strdup(path);

	for (char *slash; (slash = strrchr(above, '/')) != NULL; *slash = '\0')
		if (stat(above, &st) == 0 && !(st.st_mode & S_IXOTH))
			closed_len = strlen(above);
	if (closed_len > 0)
		printf("sandboxes   other users cannot enter %.*s, so only root's tasks can use "
		       "$MESOS_SANDBOX; another --dir avoids that\n",
		       (int)closed_len, path);
}

static void say_ready(const struct cli *cli, const struct cluster *c, bool with_daemons,
		      bool was_up, double seconds, const char *password)
{
	pk_buf_auto_t servers = PK_BUF_INIT;
	const char *bold = cli_colour(cli, CLI_BOLD), *plain = cli_colour(cli, CLI_PLAIN);

	cluster_connect_string(c, &servers);
	if (was_up)
		printf("%zu server%s already up and serving, in %s\n", c->count,
		       c->count == 1 ? " is" : "s are", c->dir);
	else
		printf("%zu server%s up and serving after %.1f s, in %s\n", c->count,
		       c->count == 1 ? " is" : "s are", seconds, c->dir);
	say_site(cli, c);
	printf("connect to  %s%s%s\n", bold, pk_buf_str(&servers), plain);
	if (with_daemons)
		say_daemons(c);
	if (with_daemons && daemons_share_folders(c))
		say_closed_folder(c);
	if (cluster_is_secure(c))
		printf("security    TLS and logins are on; the certificate authority is "
		       "%s/security/admin/ca.pem\n",
		       c->dir);
	if (*password != '\0')
		printf("login       user admin, password %s   (it is not shown again)\n", password);
	printf("try         %spaddock zk create /hello world && paddock zk get /hello\n"
	       "            zkCli.sh -server %s\n"
	       "            paddock status; paddock down\n",
	       with_daemons ? "paddock run 'echo hello'\n            " : "", pk_buf_str(&servers));
}

int cmd_up(const struct cli *cli)
{
	if (cli->set.store_only && daemons_asked_for(&cli->set))
		return cli_fail(cli, CLI_USAGE,
				"--store-only cannot be combined with --masters, --agents, --logs "
				"or --network");

	struct cluster c = CLUSTER_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (up_logs_check(&cli->set.forward_logs, &err) != 0)
		return cli_fail(cli, CLI_USAGE, "%s", err.text);
	struct net_loop *l = net_loop_new(&err);
	int64_t begin_us = net_now_fresh_us();
	int64_t timeout_ms = cli->set.timeout_ms > 30000 ? cli->set.timeout_ms : 30000;
	pk_text_auto_t *store = NULL;
	size_t started = 0;
	bool found = false;
	int status = CLI_OK;
	int rc = l != NULL ? pk_program_find(CLUSTER_STORE_PROGRAM, &store, &err) : err.code;

	if (rc == 0)
		rc = local_open(cli, &c, &found, &err);
	if (rc == 0 && !found && cli->set.secure)
		rc = cluster_secure_found(&c, &err);
	if (rc == 0)
		rc = found ? up_again(cli, &c, l, store, timeout_ms, &started, &err)
			   : local_make(&c, l, store, &cli->set, timeout_ms, &started, &err);
	if (rc == 0) {
		bool with_daemons = up_daemons(cli, &c, l, found, timeout_ms, &started);
		pk_buf_auto_t password = PK_BUF_INIT;

		if (with_daemons && cluster_is_secure(&c) &&
		    (rc = user_first_admin(cli, &c, l, timeout_ms, &password, &err)) != 0)
			pk_buf_clear(&password);
		say_ready(cli, &c, with_daemons, started == 0,
			  (double)(net_now_fresh_us() - begin_us) / 1e6, pk_buf_str(&password));
		/* A script that asks only for what `up` always gave keeps its status. */
		status = !with_daemons && daemons_asked_for(&cli->set) ? CLI_FAILED : CLI_OK;
		if (rc != 0)
			status = cli_fail(cli, CLI_FAILED, "the users cannot be set up: %s",
					  err.text);
	} else {
		status = up_failed(cli, &c, found, started, &err);
	}
	cluster_release(&c);
	if (l != NULL)
		net_loop_free(l);
	return status;
}
