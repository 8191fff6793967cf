/* The programs that a consistency test runs: its clients and its judges. */
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/system/program_path.h"
#include "cli/consistency/test_impl.h"
#include "cli/machines/node_io.h"

#define OUTPUT_BYTES_MAX (64u << 20)
#define SESSIONS         3   /* of each workload */
#define FIRST_SETUP      900 /* the numbers of the clients in the histories */
#define FIRST_FINAL      950
#define SESSION_MS_MIN   4000
#define SESSION_MS_MAX   30000
#define SETUP_S          60
#define START_MS_MAX     30000
#define ORPHAN_S                                                                                   \
	60 /* clients that this command did not stop end so long after its last fault could */

/* `mix` is left out, because it needs TTL nodes and an administrator. With lost requests the checker cannot
 * explain every history of `watches`, so that one runs only without faults. */
#define WORKLOADS_UNDER_FAULTS "register,set,counter,lock,election,queue,bank,sessions"
#define WORKLOADS              WORKLOADS_UNDER_FAULTS ",watches"

static void on_program_exit(void *owner, int64_t status, int term_signal)
{
	struct test_program *p = owner;

	p->status = term_signal != 0 ? -1 : (int)status;
	net_proc_free(p->proc);
	p->proc = NULL;
}

/* The first of the words names the program, and is replaced by its path. */
static int start(struct test *t, struct test_program *p, struct pk_strs *words,
		 const char *log_name)
{
	pk_text_auto_t *log = pk_asprintf("%s/%s.log", t->dir, log_name);
	struct remote *r = t->remote;
	char *path;

	if (pk_program_find(words->items[0], &path, &r->err) != 0)
		return r->err.code;
	free(words->items[0]);
	words->items[0] = path;
	const struct net_proc_opts opts = { .argv = pk_strs_argv(words),
					    .stdout_file = log,
					    .stderr_file = log };

	p->proc = net_proc_spawn(r->loop, &opts, on_program_exit, p, &r->err);
	if (p->proc == NULL)
		return r->err.code;
	p->log = pk_strdup(log);
	return 0;
}

/* Waits for the end, and returns the status if it is at most `status_max`. Only a failure keeps its log. */
static int finish(struct test *t, struct test_program *p, int status_max, struct pk_buf *out)
{
	struct remote *r = t->remote;
	int rc = 0;

	while (p->proc != NULL)
		net_loop_turn(r->loop, true);
	if (p->status < 0 || p->status > status_max)
		rc = pk_err_set(&r->err, PK_ETIMEDOUT,
				"a part of the test ended with status %d; see %s", p->status,
				p->log);
	else if (out != NULL)
		rc = pk_file_read(p->log, OUTPUT_BYTES_MAX, out, &r->err);
	if (rc == 0)
		pk_ignore(unlink(p->log), "it is only a log");
	free(p->log);
	p->log = NULL;
	return rc == 0 ? p->status : rc;
}

/* ---- clients ---- */

int test_choose_workloads(struct test *t)
{
	static const char *const programs[] = { "paddock-workload", "paddock-rules",
						"paddock-check" };
	const struct cli_settings *set = &t->remote->cli->set;
	const char *offered = test_has_faults(t) ? WORKLOADS_UNDER_FAULTS : WORKLOADS;
	pk_strs_auto_t known = pk_strs_split(offered, ",");
	pk_strs_auto_t named = pk_strs_split(
		set->test_workloads != NULL ? set->test_workloads : offered, ", ");
	bool valid = named.count > 0;

	for (size_t i = 0; valid && i < named.count; i++) {
		valid = pk_strs_has(&known, named.items[i]);
		if (valid && !pk_strs_has(&t->workloads, named.items[i]))
			pk_strs_add(&t->workloads, pk_bytes_str(named.items[i]));
	}
	int rc = valid ? 0
		       : pk_err_set(&t->remote->err, PK_EINVAL, "--workload: choose from %s",
				    offered);
	for (size_t i = 0; rc == 0 && i < PK_COUNT(programs); i++) {
		pk_text_auto_t *path = NULL;

		rc = pk_program_find(programs[i], &path, &t->remote->err);
	}
	return rc;
}

/* All clients must get through their TLS handshakes within a session timeout. Otherwise they give up and try
 * again, and keep a slow server from doing anything else. */
static int64_t session_ms(const struct test *t)
{
	int64_t ms = t->ca != NULL ? 2 * t->answer_ms * SESSIONS * (int64_t)t->workloads.count : 0;

	if (ms < SESSION_MS_MIN)
		return SESSION_MS_MIN;
	return ms < SESSION_MS_MAX ? ms : SESSION_MS_MAX;
}

static int start_client(struct test *t, struct test_program *p, const char *workload,
			const char *phase, size_t first, int64_t seconds)
{
	pk_text_auto_t *name = pk_asprintf("history-%zu-%s", first,
					   strcmp(phase, "run") == 0 ? workload : phase);
	size_t len = strlen(t->servers), count = t->workloads.count;
	pk_strs_auto_t words = PK_STRS_INIT;

	pk_strs_printf(&t->histories, "%s/%s", t->dir, name);
	pk_strs_printf(&words, "paddock-workload");
	pk_strs_printf(&words, "--history=%s/%s", t->dir, name);
	pk_strs_printf(&words, "--servers=%.*s%s", (int)len - (t->servers[len - 1] == '/'),
		       t->servers, t->path);
	pk_strs_printf(&words, "--workload=%s", workload);
	pk_strs_printf(&words, "--phase=%s", phase);
	pk_strs_printf(&words, "--first=%zu", first);
	pk_strs_printf(&words, "--sessions=%d", SESSIONS);
	pk_strs_printf(&words, "--timeout=%lld", (long long)session_ms(t));
	pk_strs_printf(&words, "--seconds=%lld", (long long)seconds);
	pk_strs_printf(&words, "--seed=%lld", (long long)value_int(t->verdict, "seed"));
	pk_strs_printf(&words, "--rate=%zu",
		       ((size_t)t->remote->cli->set.test_rate + count - 1) / count);
	if (t->ca != NULL)
		pk_strs_printf(&words, "--ca=%s", t->ca);
	if (t->cert != NULL)
		pk_strs_printf(&words, "--cert=%s", t->cert);
	if (t->key != NULL)
		pk_strs_printf(&words, "--key=%s", t->key);

	return start(t, p, &words, name);
}

static int run_phase(struct test *t, const char *workload, const char *phase, size_t first)
{
	struct test_program p = { 0 };
	int rc = start_client(t, &p, workload, phase, first, SETUP_S);

	return rc != 0 ? rc : finish(t, &p, 0, NULL);
}

/* Waits for the first report of each client. Before that, a client does no work, and SIGTERM may kill it. */
static void await_first_reports(struct test *t)
{
	int64_t until_ms = net_now_ms(t->remote->loop) + START_MS_MAX;
	struct stat st;

	for (size_t i = 0; i < t->workloads.count; i++)
		while (stat(t->clients[i].log, &st) == 0 && st.st_size == 0 &&
		       test_clients_run(t) && net_now_ms(t->remote->loop) < until_ms)
			node_pause(t->remote);
}

int test_start_clients(struct test *t)
{
	const struct cli_settings *set = &t->remote->cli->set;
	int64_t most_s = (set->test_ms + (test_has_faults(t) ? 2 * set->test_wait_ms : 0)) / 1000 +
			 ORPHAN_S;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < t->workloads.count; i++)
		rc = run_phase(t, t->workloads.items[i], "setup", FIRST_SETUP + i);
	for (size_t i = 0; rc == 0 && i < t->workloads.count; i++)
		rc = start_client(t, &t->clients[i], t->workloads.items[i], "run", 1 + i * SESSIONS,
				  most_s);
	if (rc == 0)
		await_first_reports(t);
	return rc;
}

bool test_clients_run(const struct test *t)
{
	for (size_t i = 0; i < t->workloads.count; i++)
		if (t->clients[i].proc == NULL)
			return false;
	return true;
}

int test_stop_clients(struct test *t)
{
	struct test_program *end = t->clients + t->workloads.count;
	int rc = 0;

	for (struct test_program *p = t->clients; p < end; p++)
		if (p->proc != NULL)
			pk_ignore(net_proc_kill(p->proc, SIGTERM, &PK_ERR_INIT),
				  "it may just have ended");
	for (struct test_program *p = t->clients; p < end; p++)
		if (p->log != NULL && finish(t, p, 0, NULL) != 0)
			rc = t->remote->err.code;
	return rc;
}

int test_read_trees(struct test *t)
{
	return run_phase(t, t->workloads.items[0], "final", FIRST_FINAL);
}

/* ---- judges ---- */

int test_judge_with(struct test *t, const char *program, const char *const *options,
		    struct pk_buf *out)
{
	pk_strs_auto_t words = PK_STRS_INIT;
	struct test_program p = { 0 };

	pk_strs_printf(&words, "%s", program);
	for (; *options != NULL; options++)
		pk_strs_printf(&words, "%s", *options);
	pk_strs_printf(&words, "--");
	for (size_t i = 0; i < t->histories.count; i++)
		if (access(t->histories.items[i], F_OK) == 0)
			pk_strs_printf(&words, "%s", t->histories.items[i]);
	int rc = start(t, &p, &words, program);
	return rc != 0 ? rc : finish(t, &p, 1, out);
}
