/*
 * paddock zk watch, and zkCli's addWatch and removewatches: events as they come, until interrupted.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/zk/zk_io.h"
#include "cli/zk/zk_text.h"
#include "net/loop.h"

struct watching {
	const struct cli *c;
	int left;    /* events to come; below 0: any number */
	bool broken; /* standard output is gone */
};

static void on_event(void *owner, const struct zkc_event *e)
{
	struct watching *w = owner;
	char at[40];
	char *path = pk_strndup((const char *)e->path.data, e->path.len);

	if (e->type == ZK_EVENT_NONE || w->left == 0) {
		free(path);
		return;
	}
	if (w->c->set.json) {
		struct pk_buf out = PK_BUF_INIT;
		struct pk_json j = { .out = &out };

		pk_json_object(&j, NULL);
		pk_json_int(&j, "ts_ms", net_wall_ms());
		pk_json_str(&j, "event", zk_event_name(e->type));
		pk_json_str(&j, "path", path);
		pk_json_end(&j);
		cli_print(&out, true);
	} else {
		enum cli_colour colour = e->type == ZK_EVENT_CREATED   ? CLI_GREEN
					 : e->type == ZK_EVENT_DELETED ? CLI_RED
								       : CLI_YELLOW;
		printf("%s  %s%-19s%s %s\n", node_time(net_wall_ms(), at), cli_colour(w->c, colour),
		       zk_event_name(e->type), cli_colour(w->c, CLI_PLAIN), path);
	}
	w->broken = fflush(stdout) != 0;
	w->left -= w->left > 0;
	free(path);
}

static void on_state(void *owner, enum zkc_state state)
{
	struct watching *w = owner;

	if (state == ZKC_CONNECTING)
		fprintf(stderr, "%s: connection lost, looking for another server\n", w->c->command);
	else if (state == ZKC_CONNECTED)
		fprintf(stderr, "%s: connected again; events meanwhile may have been missed\n",
			w->c->command);
	else if (state == ZKC_EXPIRED)
		fprintf(stderr, "%s: the session has expired\n", w->c->command);
}

static int watch(const struct cli *c, int32_t mode)
{
	struct watching w = { .c = c, .left = c->set.events > 0 ? c->set.events : -1 };
	struct zks_answer a = ZKS_ANSWER_INIT;
	struct zks *z = NULL;
	char *path = zks_path(c, c->args.items[0]);
	int status = path != NULL ? zks_open(&z, c) : CLI_USAGE;

	if (status == CLI_OK) {
		zkc_add_watch(zks_client(z), pk_bytes_str(path), mode,
			      (struct zkc_watch){ on_event, &w }, zks_answer_take, &a);
		if (zks_wait(z, &a) != ZK_OK)
			status = zks_refused(z, path, a.err);
	}
	if (status == CLI_OK) {
		fprintf(stderr, "watching %s%s; Ctrl-C ends it\n", path,
			mode == ZK_ADD_WATCH_RECURSIVE ? " and all below" : "");
		zks_on_state(z, on_state, &w);
		while (w.left != 0 && !w.broken && zks_turn(z))
			;
		status = w.broken                            ? CLI_FAILED
			 : zks_interrupted(z) || w.left == 0 ? CLI_OK
							     : CLI_NO_ANSWER;
		zks_on_state(z, NULL, NULL);
		zkc_forget(zks_client(z), &w);
	}
	zks_answer_release(&a);
	free(path);
	return z != NULL ? zks_close(z, status) : status;
}

int cmd_zk_watch(const struct cli *c)
{
	return watch(c, c->set.recursive ? ZK_ADD_WATCH_RECURSIVE : ZK_ADD_WATCH_PERSISTENT);
}

/* In the shell it tells while other commands are typed. */
static int watch_beside(const struct cli *c, int32_t mode)
{
	struct zks *z;
	struct zks_answer a = ZKS_ANSWER_INIT;
	char *path;
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_add_watch(zks_client(z), pk_bytes_str(path), mode, zks_told(z), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		status = zks_refused(z, path, a.err);
	return zks_end(z, path, &a, status);
}

int cmd_zk_add_watch(const struct cli *c)
{
	static const int32_t modes[] = { ZK_ADD_WATCH_PERSISTENT, ZK_ADD_WATCH_RECURSIVE };
	int32_t mode = modes[c->set.watch_mode];

	return c->session != NULL ? watch_beside(c, mode) : watch(c, mode);
}

int cmd_zk_remove_watches(const struct cli *c)
{
	struct zks *z;
	struct zks_answer a = ZKS_ANSWER_INIT;
	char *path;
	int32_t type = c->set.watches_children == c->set.watches_data || c->set.watches_any
			       ? ZK_WATCHER_ANY
		       : c->set.watches_children ? ZK_WATCHER_CHILDREN
						 : ZK_WATCHER_DATA;
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_remove_watches(zks_client(z), pk_bytes_str(path), type, ZKC_NO_WATCH, zks_answer_take,
			   &a);
	int32_t err = zks_wait(z, &a);
	bool unasked = err == ZK_ECONNECTIONLOSS || err == ZK_EREQUESTTIMEOUT;
	if (err != ZK_OK && !(c->set.watches_local && unasked))
		status = zks_refused(z, path, err);
	return zks_end(z, path, &a, status);
}
