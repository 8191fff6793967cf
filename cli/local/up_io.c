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
			c->dir, c->count, plural(c->count));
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
static int up_again(struct remote *r, struct cluster *c, const char *store, int64_t timeout_ms,
		    size_t *started)
{
	pk_buf_auto_t told = PK_BUF_INIT;

	if (check_wishes(r->cli, c, &r->err) != 0)
		return r->err.code;
	pk_ignore(cluster_meet(c, r->loop), "the servers say it");
	if (cluster_settle(c, &told, &r->err) != 0)
		return r->err.code;
	fputs(pk_buf_str(&told), stderr);
	if (cluster_save(c, &r->err) != 0)
		return r->err.code;
	return local_up(c, r->loop, store, timeout_ms, started, &r->err);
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
static bool up_daemons(struct remote *r, struct cluster *c, bool found, int64_t timeout_ms,
		       size_t *started)
{
	const struct cli *cli = r->cli;

	if (cli->set.store_only || (found && c->daemon_count == 0 && !daemons_asked_for(&cli->set)))
		return false;
	if (plan_daemons(&cli->set, c, &r->err) == 0 && cluster_copy_finish(c, cli, &r->err) == 0 &&
	    daemons_up(c, r, timeout_ms, started) == 0)
		return true;
	cli_note("%s: %s; the store stays up", cli->command, r->err.text);
	local_show_logs(c, true);
	return false;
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

static int up(struct remote *r)
{
	const struct cli *cli = r->cli;
	cluster_auto_t c = CLUSTER_INIT;
	pk_buf_auto_t password = PK_BUF_INIT;
	pk_text_auto_t *store = NULL;
	int64_t begin_us = net_now_fresh_us();
	int64_t timeout_ms = cli->set.timeout_ms > 30000 ? cli->set.timeout_ms : 30000;
	size_t started = 0;
	bool found = false;

	if (pk_program_find(CLUSTER_STORE_PROGRAM, &store, &r->err) != 0 ||
	    local_open(cli, &c, &found, &r->err) != 0 ||
	    (!found && cli->set.secure && cluster_secure_found(&c, &r->err) != 0))
		return up_failed(cli, &c, found, started, &r->err);
	int rc = found ? up_again(r, &c, store, timeout_ms, &started)
		       : local_make(&c, r->loop, store, &cli->set, timeout_ms, &started, &r->err);
	if (rc != 0)
		return up_failed(cli, &c, found, started, &r->err);
	bool with_daemons = up_daemons(r, &c, found, timeout_ms, &started);

	if (with_daemons && cluster_is_secure(&c) &&
	    (rc = user_first_admin(cli, &c, r->loop, timeout_ms, &password, &r->err)) != 0)
		pk_buf_clear(&password);
	say_ready(cli, &c, with_daemons, started == 0,
		  (double)(net_now_fresh_us() - begin_us) / 1e6, pk_buf_str(&password));
	if (rc != 0)
		return cli_fail(cli, CLI_FAILED, "the users cannot be set up: %s", r->err.text);
	/* A script that asks only for what `up` always gave keeps its status. */
	return !with_daemons && daemons_asked_for(&cli->set) ? CLI_FAILED : CLI_OK;
}

int cmd_up(const struct cli *cli)
{
	struct pk_err err = PK_ERR_INIT;

	if (cli->set.store_only && daemons_asked_for(&cli->set))
		return cli_fail(cli, CLI_USAGE,
				"--store-only cannot be combined with --masters, --agents, --logs "
				"or --network");
	if (up_logs_check(&cli->set.forward_logs, &err) != 0)
		return cli_fail(cli, CLI_USAGE, "%s", err.text);
	return remote_run(cli, up);
}
