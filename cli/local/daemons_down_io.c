/*
 * Stopping a local cluster's daemons. Tasks outlive their agent by design, so they are ended first:
 * through the master, with their grace period; what is left then by an agent in clean-up mode; and
 * what even that does not reach by SIGKILL.
 */
#include <signal.h>

#include "base/mem.h"
#include "cli/local/daemons_io.h"
#include "cli/local/local_io.h"
#include "cli/table.h"
#include "cli/tasks/task_io.h"

#define ASK_MS   3000
#define GRACE_MS 15000
#define KILL_MS  15000
#define POLL_MS  25

static bool is_agent(const struct cluster *c, size_t i)
{
	return c->servers[i].kind == &daemon_kinds[DAEMON_AGENT];
}

/* Returns how many tasks the master knows; *asked: it took a kill for each. */
static size_t kill_tasks(struct remote *r, bool *asked)
{
	json_auto_t *tasks = NULL;
	size_t count = 0;

	*asked = r->masters.count > 0 && task_list(r, &tasks) == 0;
	DOC_EACH (task, tasks) {
		if (task_has_ended(task.at))
			continue;
		count++;
		*asked = *asked && task_kill(r, task.at) != PK_ETIMEDOUT;
	}
	return count;
}

/* Signal 0 only counts. */
static size_t signal_sandboxes(const struct cluster *c, size_t i, int signum)
{
	pk_text_auto_t *work = daemon_work_dir(c, i);

	return proc_signal_sandboxes(work, signum);
}

/* Containers outlast their processes by the moment that mounts and cgroups take to go. */
static size_t count_left(const struct cluster *c, size_t i, struct remote *r)
{
	struct peer agent = remote_local_peer(r, c->servers[i].ports[DAEMON_HTTP_PORT]);
	json_auto_t *containers = NULL;

	pk_ignore(remote_ask(r, &agent, &(struct request){ .target = "/containers" }, &containers),
		  "then the processes tell");
	size_t count = json_array_size(containers);
	return count > 0 ? count : signal_sandboxes(c, i, 0);
}

static void await_empty(const struct cluster *c, size_t i, struct remote *r, int64_t end_us)
{
	size_t left;

	while (proc_alive(&c->servers[i].proc) && net_now_fresh_us() < end_us &&
	       (left = count_left(c, i, r)) > 0) {
		cli_progress("waiting for %zu task%s to end", left, plural(left));
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
}

/* Returns how many sandboxes were still in use. */
static size_t clean_up_agent(struct cluster *c, size_t i, struct remote *r)
{
	size_t left = signal_sandboxes(c, i, 0);

	if (left == 0)
		return 0;
	daemon_reset_agent(c, i, r);
	int64_t end_us = net_now_fresh_us() + KILL_MS * 1000;
	while (signal_sandboxes(c, i, SIGKILL) > 0 && net_now_fresh_us() < end_us)
		local_pause(r->loop, POLL_MS);
	return left;
}

size_t daemons_down(struct cluster *c, struct remote *r)
{
	size_t left = 0;
	bool asked;

	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (c->servers[i].kind->framework)
			pk_ignore(cluster_stop(c, i, 1, LOCAL_KILL_AFTER_MS), "gone either way");
	}
	r->timeout_ms = ASK_MS;
	remote_use_cluster(r, c);
	size_t known = kill_tasks(r, &asked);
	int64_t end_us = net_now_fresh_us() + GRACE_MS * 1000;

	if (asked)
		task_release_detached(r, true);
	for (size_t i = c->count; asked && i < cluster_total(c); i++) {
		if (is_agent(c, i))
			await_empty(c, i, r, end_us);
	}
	pk_ignore(cluster_stop(c, c->count, c->daemon_count, LOCAL_KILL_AFTER_MS), "all are gone");
	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (is_agent(c, i))
			left += clean_up_agent(c, i, r);
	}
	return known > left ? known : left;
}
