#include "cli/local/local_io.h"

#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/system/program_path.h"
#include "cli/local/cluster_home_io.h"
#include "cli/local/cluster_make_io.h"
#include "cli/local/cluster_secure_io.h"
#include "cli/status/peek_io.h"

#define POLL_MS          50
#define ASK_MS           1000
#define ELECTION_MS      2000
#define ELECTION_POLL_MS 5
#define LOG_TAIL         1500
#define MAKE_TRIES       5
#define COUNT_DEFAULT    3

int local_run(const char *const *argv, struct pk_err *err)
{
	pk_text_auto_t *program = NULL;
	int status = -1;
	pid_t pid;

	if (pk_program_find(argv[0], &program, err) != 0)
		return PK_ENOENT;
	if (posix_spawn(&pid, program, NULL, NULL, (char *const *)argv, environ) == 0)
		waitpid(pid, &status, 0);
	return status != 0;
}

/* ---- waiting until it serves ---- */

static void on_timer(void *owner)
{
	bool *due = owner;

	*due = true;
}

void local_await(struct net_loop *l, const bool *flag, int64_t ms)
{
	bool due = false;
	struct net_timer *t = net_timer_new(l, on_timer, &due);

	net_timer_start(t, ms, 0);
	while (!due && !*flag)
		net_loop_turn(l, true);
	net_timer_free(t);
}

void local_pause(struct net_loop *l, int64_t ms)
{
	local_await(l, &(bool){ false }, ms);
}

static void progress(bool tty, const struct health *h, size_t running, double seconds)
{
	if (tty)
		fprintf(stderr, "\r\033[K%zu of %zu servers run, %zu serve%s  %.1f s", running,
			h->count, h->serving, h->leader >= 0 ? ", one leads" : "", seconds);
}

int local_wait(struct cluster *c, struct net_loop *l, int64_t timeout_ms, struct pk_err *err)
{
	struct health h = { 0 };
	bool tty = isatty(STDERR_FILENO) == 1;
	int64_t begin_us = net_now_fresh_us();
	int64_t end_us = begin_us + timeout_ms * 1000;
	struct pk_buf servers = PK_BUF_INIT;
	struct net_tls *tls = cluster_admin_tls(c);
	int rc = PK_EAGAIN;

	cluster_health_targets(c, &h);
	cluster_connect_string(c, &servers);
	while (rc == PK_EAGAIN) {
		health_ask(&h, l, tls, ASK_MS);
		progress(tty, &h, cluster_running(c),
			 (double)(net_now_fresh_us() - begin_us) / 1e6);
		for (size_t i = 0; i < c->count; i++) {
			const struct cluster_server *s = &c->servers[i];

			if (s->ended)
				rc = pk_err_set(err, PK_EIO,
						"server %d ended with %s %lld; its log says:",
						s->id, s->term_signal != 0 ? "signal" : "status",
						s->term_signal != 0 ? (long long)s->term_signal
								    : (long long)s->exit_status);
		}
		if (rc != PK_EAGAIN)
			break;
		int64_t left_ms = (end_us - net_now_fresh_us()) / 1000;
		if (h.verdict == HEALTH_OK &&
		    peek(l, tls, pk_buf_str(&servers), NULL, left_ms, NULL, NULL))
			rc = 0;
		else if (left_ms <= 0)
			rc = pk_err_set(err, PK_ETIMEDOUT, "it does not serve after %lld s: %s",
					(long long)(timeout_ms / 1000), h.why);
		else
			local_pause(l, POLL_MS);
	}
	if (tty)
		fputs("\r\033[K", stderr);
	health_release(&h);
	net_tls_free(tls);
	pk_buf_release(&servers);
	return rc;
}

void local_show_logs(const struct cluster *c, bool only_ended)
{
	for (size_t i = 0; i < cluster_total(c); i++) {
		struct pk_buf tail = PK_BUF_INIT;

		if (only_ended && !c->servers[i].ended)
			continue;
		cluster_log_tail(c, i, LOG_TAIL, &tail);
		fprintf(stderr, "--- %s/%s.%d/log\n%s", c->dir, cluster_kind_name(&c->servers[i]),
			c->servers[i].id, pk_buf_str(&tail));
		pk_buf_release(&tail);
	}
}

/* ---- up ---- */

/* Returns false too if the server closes the connection without an answer. */
static bool is_starting(const struct cluster_server *s, struct net_loop *l)
{
	struct ask srvr = { .host = "127.0.0.1",
			    .port = s->ports[CLUSTER_CLIENT_PORT],
			    .word = "srvr" };
	struct server_health health = { 0 };

	ask_all(l, &srvr, 1, ASK_MS);
	health_read_srvr(&health, pk_buf_str(&srvr.answer));
	bool starting = !srvr.connected || (srvr.answer.len > 0 && !health.serving);

	pk_buf_release(&srvr.answer);
	return starting;
}

/* A round of local_wait costs each secure server four TLS handshakes, which delay the election. `srvr` needs none. */
static void await_election(const struct cluster *c, struct net_loop *l)
{
	int64_t end_us = net_now_fresh_us() + ELECTION_MS * 1000;

	for (size_t i = 0; i < c->count; i++) {
		while (proc_alive(&c->servers[i].proc) && net_now_fresh_us() < end_us &&
		       is_starting(&c->servers[i], l))
			local_pause(l, ELECTION_POLL_MS);
	}
}

int local_up(struct cluster *c, struct net_loop *l, const char *store, int64_t timeout_ms,
	     size_t *started, struct pk_err *err)
{
	int rc = cluster_secure_update(c, 0, err);

	*started = 0;
	for (size_t i = 0; rc == 0 && i < c->count; i++) {
		if (proc_alive(&c->servers[i].proc) || c->servers[i].by_hand)
			continue;
		rc = cluster_make_data(c, i, err);
		if (rc == 0)
			rc = cluster_start(c, i, store, l, err);
		*started += rc == 0;
		if (rc == 0)
			rc = cluster_save(c, err); /* each at once: nothing may run unknown */
	}
	if (rc == 0 && *started > 0 && cluster_is_secure(c))
		await_election(c, l);
	return rc == 0 ? local_wait(c, l, timeout_ms, err) : rc;
}

bool local_port_was_taken(const struct cluster *c)
{
	bool taken = false;

	for (size_t i = 0; i < cluster_total(c); i++) {
		struct pk_buf tail = PK_BUF_INIT;

		if (c->servers[i].ended)
			cluster_log_tail(c, i, LOG_TAIL, &tail);
		taken = taken || strcasestr(pk_buf_str(&tail), "address already in use") != NULL;
		pk_buf_release(&tail);
	}
	return taken;
}

size_t local_count(const struct cli_settings *set)
{
	return set->count != 0 ? (size_t)set->count : COUNT_DEFAULT;
}

int local_make(struct cluster *c, struct net_loop *l, const char *store,
	       const struct cli_settings *set, int64_t timeout_ms, size_t *started,
	       struct pk_err *err)
{
	for (int tries = 1;; tries++) {
		int rc = cluster_make(c, local_count(set), set->base_port, &set->set, err);

		if (rc == 0)
			rc = local_up(c, l, store, timeout_ms, started, err);
		/* Ports are looked at before they are used: somebody may come between. */
		if (rc != PK_EIO || set->base_port != 0 || tries == MAKE_TRIES ||
		    !local_port_was_taken(c))
			return rc;
		pk_ignore(cluster_stop(c, 0, c->count, LOCAL_KILL_AFTER_MS), "all are gone now");
		/* with the data: they remember each other's ports */
		rc = cluster_remove_servers(c, err);
		cluster_forget(c);
		if (rc != 0)
			return rc;
	}
}

int local_open(const struct cli *cli, struct cluster *c, bool *found, struct pk_err *err)
{
	int rc = cluster_dir(cli->set.dir, &c->dir, err);

	*found = false;
	if (rc == 0)
		rc = cluster_lock(c, err);
	if (rc != 0)
		return rc;
	rc = cluster_open(c, pk_strdup(c->dir), err);
	*found = rc == 0;
	return rc == PK_ENOENT ? 0 : rc;
}
