/*
 * paddock logs: the logs of the local cluster's servers and daemons, or the output of tasks.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/local/daemon_kinds_io.h"
#include "cli/place_io.h"
#include "cli/tasks/members_io.h"
#include "cli/tasks/output_io.h"

#define READ_BYTES    65536
#define POLL_MS       100
#define LINES_DEFAULT 20
#define LABEL_BYTES   32
#define DIGITS        "0123456789"

struct tail {
	const struct cluster_server *server;
	int fd;
	struct pk_buf open; /* a line that has no end yet */
};

/* Where the last `lines` lines begin. */
static off_t lines_from(int fd, int lines)
{
	char part[READ_BYTES];
	off_t end = lseek(fd, 0, SEEK_END), at = end;

	for (int left = lines + 1; at > 0;) {
		size_t want = at < READ_BYTES ? (size_t)at : READ_BYTES;
		ssize_t n = pread(fd, part, want, at - (off_t)want);

		if (n <= 0)
			return at;
		at -= n;
		for (ssize_t i = n - 1; i >= 0; i--) {
			if (part[i] == '\n' && --left == 0)
				return at + i + 1;
		}
	}
	return 0;
}

static void print_whole_lines(struct tail *t, bool numbered)
{
	size_t from = 0;

	for (size_t i = 0; i < t->open.len; i++) {
		if (t->open.data[i] != '\n')
			continue;
		if (numbered && t->server->kind != NULL)
			printf("%s.", t->server->kind->daemon->service);
		if (numbered)
			printf("%d  ", t->server->id);
		pk_ignore(fwrite(t->open.data + from, 1, i + 1 - from, stdout),
			  "cli_run looks at stdout");
		from = i + 1;
	}
	pk_buf_drop(&t->open, from);
}

/* Returns whether there was something. */
static bool tail_read(struct tail *t, bool numbered)
{
	ssize_t n = read(t->fd, pk_buf_reserve(&t->open, READ_BYTES), READ_BYTES);

	if (n <= 0)
		return false;
	t->open.len += (size_t)n;
	print_whole_lines(t, numbered);
	return true;
}

/* "2", "master" or "agent.1", as opposed to a task. */
static bool names_daemon(const char *word)
{
	const char *dot = strchr(word, '.');
	const char *number = dot != NULL ? dot + 1 : "";
	pk_text_auto_t *kind = pk_strndup(word, strcspn(word, "."));
	bool known = daemon_kind_named(kind) != NULL || strcmp(kind, "server") == 0;

	return word[strspn(word, DIGITS)] == '\0' ||
	       (known && strlen(number) <= 3 && number[strspn(number, DIGITS)] == '\0');
}

static bool is_wanted(const struct cli *c, const struct cluster_server *s)
{
	char name[LABEL_BYTES];

	snprintf(name, sizeof(name), "%s.%d", cluster_kind_name(s), s->id);
	for (size_t i = 0; i < c->args.count; i++) {
		const char *word = c->args.items[i];

		if (strcmp(word, name) == 0 || strcmp(word, cluster_kind_name(s)) == 0 ||
		    (s->kind == NULL && atoi(word) == s->id))
			return true;
	}
	return c->args.count == 0 && s->kind == NULL;
}

static int tails_open(const struct cli *c, const struct cluster *cluster, struct tail *tails,
		      size_t *count)
{
	int lines = c->set.lines >= 0 ? c->set.lines : LINES_DEFAULT;

	for (size_t i = 0; i < cluster_total(cluster); i++) {
		pk_text_auto_t *path = cluster_server_path(cluster, i, "log");
		struct tail *t = &tails[*count];

		if (!is_wanted(c, &cluster->servers[i]))
			continue;
		*t = (struct tail){ .server = &cluster->servers[i],
				    .fd = open(path, O_RDONLY | O_CLOEXEC) };
		if (t->fd < 0)
			return cli_fail(c, CLI_FAILED, "%s: %s", path, strerror(errno));
		pk_ignore(lseek(t->fd, lines_from(t->fd, lines), SEEK_SET),
			  "then all of it is shown");
		++*count;
	}
	return *count > 0
		       ? CLI_OK
		       : cli_fail(c, CLI_USAGE,
				  "there is no such server: it has %zu; paddock status lists all",
				  cluster->count);
}

static int show_logs(const struct cli *c)
{
	struct place p = PLACE_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct tail tails[CLUSTER_TOTAL_MAX];
	size_t count = 0;
	int rc = place_find_cluster(&p, c->set.dir, &err);
	int status = rc == 0 ? tails_open(c, &p.cluster, tails, &count)
			     : cli_fail(c, rc == PK_ENOENT ? CLI_NO_CLUSTER : CLI_FAILED, "%s",
					err.text);

	for (bool more = status == CLI_OK; more;) {
		more = false;
		for (size_t i = 0; i < count; i++)
			more = tail_read(&tails[i], count > 1) || more;
		if (!more && c->set.follow && fflush(stdout) == 0)
			more = poll(NULL, 0, POLL_MS) == 0; /* files give no event */
	}
	for (size_t i = 0; i < count; i++) {
		pk_ignore(close(tails[i].fd), "only read from");
		pk_buf_release(&tails[i].open);
	}
	place_release(&p);
	return status;
}

static int find_named(struct remote *r, const json_t *seen, json_t *tasks)
{
	int rc = 0;

	pk_ignore(seen, "asked only once");
	for (size_t i = 0; rc == 0 && i < r->cli->args.count; i++)
		rc = task_find_output(r, r->cli->args.items[i], tasks);
	if (rc == 0 && json_array_size(tasks) > 1 && !r->cli->set.json) /* lines get a label */
		members_ask_numbers(r, tasks);
	return rc;
}

static int show_output(struct remote *r)
{
	return output_show(r, find_named, false);
}

int cmd_logs(const struct cli *c)
{
	bool of_tasks = c->set.master != NULL || c->set.json;

	if (of_tasks && c->args.count == 0)
		return cli_fail(c, CLI_USAGE, "--master and --json are for tasks: name one");
	for (size_t i = 0; i < c->args.count; i++)
		of_tasks = of_tasks || !names_daemon(c->args.items[i]);
	return of_tasks ? remote_run(c, show_output) : show_logs(c);
}
