#include "cli/local/demo_task_io.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>

#include "cli/local/local_io.h"
#include "cli/tasks/launch_io.h"
#include "cli/tasks/output_io.h"

#define TASK_ID    "counter"
#define COMMAND    "n=0; while :; do n=$((n + 1)); echo $$ $n; sleep 0.1; done"
#define WAIT_MS    60000
#define POLL_MS    10
#define FAILOVER_S 86400.0

void demo_say(const struct cli *c, const char *fmt, ...)
{
	va_list ap;

	printf("%s==>%s ", cli_colour(c, CLI_BLUE), cli_colour(c, CLI_PLAIN));
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	putchar('\n');
	fflush(stdout);
}

static int start_missing(struct cluster *c, struct remote *r)
{
	size_t started = 0;
	int rc = daemons_up(c, r, WAIT_MS, &started);

	remote_use_cluster(r, c);
	return rc;
}

static int start_task(struct remote *r)
{
	json_auto_t *scalars = json_pack("{s:f, s:i}", "cpus", 0.1, "mem", 32);
	struct launch_spec spec = {
		.framework = launch_framework(TASK_DETACHED_FRAMEWORK, "*", FAILOVER_S),
		.tasks = json_pack("[{s:s, s:{s:s}, s:{s:s}, s:o}]", "name", TASK_ID, "task_id",
				   "value", TASK_ID, "command", "value", COMMAND, "resources",
				   launch_resources(scalars)),
		.wait_ms = WAIT_MS,
	};
	struct launch *l = NULL;
	bool running = false;
	int rc = launch_open(&l, r, &spec);

	while (rc == 0 && !running) {
		json_auto_t *status = NULL;

		rc = launch_next(l, &status);
		running = value_is(status, "state", "TASK_RUNNING");
		if (rc == 0 && launch_over(l))
			rc = pk_err_set(&r->err, PK_ESTATE, "the task ended: %s",
					value_str(status, "message"));
	}
	launch_close(l, running);
	return rc;
}

/* *task is owned, also after a failure. */
static int find_running(struct remote *r, json_t **task)
{
	int rc = task_find(r, TASK_ID, task);

	if (rc == 0 && !value_is(*task, "state", "TASK_RUNNING"))
		return pk_err_set(&r->err, PK_ESTATE, "the task is %s", value_str(*task, "state"));
	return rc;
}

static int kill_active(struct cluster *c, struct remote *r, enum daemon_id kind, const char *role)
{
	for (size_t i = c->count; i < cluster_total(c); i++) {
		const struct cluster_server *s = &c->servers[i];

		if (s->kind != &daemon_kinds[kind] || daemon_probe(r, s) != DAEMON_ACTIVE)
			continue;
		demo_say(r->cli, "kill -9 of %s.%d, %s (pid %d)", s->kind->daemon->service, s->id,
			 role, s->proc.pid);
		while (proc_signal(&s->proc, SIGKILL))
			local_pause(r->loop, POLL_MS);
		return 0;
	}
	return pk_err_set(&r->err, PK_ESTATE, "%s is not there", role);
}

static double seconds_since(int64_t begin_us)
{
	return (double)(net_now_fresh_us() - begin_us) / 1e6;
}

static int kill_agent(struct cluster *c, struct remote *r)
{
	int64_t begin_us = net_now_fresh_us();

	if (kill_active(c, r, DAEMON_AGENT, "the task's agent") != 0 || start_missing(c, r) != 0)
		return r->err.code;
	demo_say(r->cli, "started again, it is back in the cluster after %.1f s",
		 seconds_since(begin_us));
	return 0;
}

static int kill_master(struct cluster *c, struct remote *r)
{
	int64_t begin_us = net_now_fresh_us();
	json_auto_t *task = NULL;

	if (kill_active(c, r, DAEMON_MASTER, "the leading master") != 0 ||
	    find_running(r, &task) != 0)
		return r->err.code;
	demo_say(r->cli, "the other master leads and knows the task after %.1f s",
		 seconds_since(begin_us));
	return start_missing(c, r);
}

int demo_task_play(struct cluster *c, struct remote *r)
{
	r->timeout_ms = WAIT_MS;
	if (daemons_add(c, DAEMON_MASTER, 2, &r->err) != 0 ||
	    daemons_add(c, DAEMON_AGENT, 1, &r->err) != 0 || start_missing(c, r) != 0 ||
	    start_task(r) != 0)
		return r->err.code;
	demo_say(r->cli,
		 "2 masters and an agent run on them, and a task that counts ten times a second");
	return kill_agent(c, r) == 0 ? kill_master(c, r) : r->err.code;
}

/* Lines of "PID N". */
static int judge_count(struct remote *r, const char *text)
{
	long first_pid = strtol(text, NULL, 10), count = 0;

	for (const char *end; (end = strchr(text, '\n')) != NULL; text = end + 1) {
		char *rest;

		if (strtol(text, &rest, 10) != first_pid || strtol(rest, NULL, 10) != ++count)
			return pk_err_set(&r->err, PK_ESTATE, "the task's count breaks at %ld",
					  count);
	}
	demo_say(
		r->cli,
		"the task never noticed the three kills: the same process (pid %ld) has counted to "
		"%ld without a gap, and goes on",
		first_pid, count);
	return 0;
}

/* Reads until the output has grown, which shows that the task is alive now. */
static int read_growing(struct output *o, struct remote *r)
{
	int64_t end_us = net_now_fresh_us() + WAIT_MS * 1000;
	int rc = output_pump(o, r);
	int64_t before = o->offset[OUTPUT_STDOUT];

	while (rc == 0 && o->offset[OUTPUT_STDOUT] == before) {
		if (net_now_fresh_us() > end_us)
			return pk_err_set(&r->err, PK_ESTATE, "the task has stopped counting");
		local_pause(r->loop, POLL_MS);
		rc = output_pump(o, r);
	}
	return rc;
}

int demo_task_judge(struct cluster *c, struct remote *r)
{
	struct pk_buf written[OUTPUT_STREAMS] = { 0 };
	struct output output = { 0 };
	json_auto_t *task = NULL;
	int rc = start_missing(c, r);

	if (rc == 0)
		rc = find_running(r, &task);
	if (rc == 0)
		rc = output_open(&output, r, task);
	output.gather = written;
	if (rc == 0)
		rc = read_growing(&output, r);
	if (rc == 0)
		rc = judge_count(r, pk_buf_str(&written[OUTPUT_STDOUT]));
	output_release(&output, r);
	pk_buf_release(&written[OUTPUT_STDOUT]);
	pk_buf_release(&written[OUTPUT_STDERR]);
	return rc;
}
