/*
 * paddock zk ls, tree, count, ephemerals.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/zk/zk_text.h"
#include "cli/zk/zk_tree_io.h"
#include "zkproto/path.h"

static const char *arg_or_root(const struct cli *c)
{
	return c->args.count > 0 ? c->args.items[0] : "/";
}

/* A name of the server's on a terminal must not be able to move its cursor. */
static void print_name(const char *name)
{
	for (; *name != '\0'; name++)
		putchar((unsigned char)*name < ' ' || *name == 127 ? '?' : *name);
}

static const char *kind_colour(const struct cli *c, const struct zk_stat *s)
{
	if (s->ephemeral_owner != 0)
		return cli_colour(c, CLI_YELLOW);
	return s->num_children > 0 ? cli_colour(c, CLI_BLUE) : "";
}

static void print_coloured(const struct cli *c, const struct walk_node *n, const char *name)
{
	const char *colour = kind_colour(c, &n->stat);

	fputs(colour, stdout);
	print_name(name);
	fputs(*colour != '\0' ? cli_colour(c, CLI_PLAIN) : "", stdout);
}

static void add_json(const struct cli *c, struct pk_json *j, const struct walk_node *n,
		     const char *name)
{
	if (!c->set.lengthy) {
		pk_json_str(j, NULL, name);
		return;
	}
	pk_json_object(j, NULL);
	pk_json_str(j, "name", name);
	pk_json_object(j, "stat");
	node_stat_json(j, &n->stat);
	pk_json_end(j);
	pk_json_end(j);
}

/* ---- ls ---- */

static void ls_line(const struct cli *c, const struct walk_node *n, const char *name)
{
	char at[40];

	if (c->set.lengthy)
		printf("%-10s %7d %9d %8d  %-23s  ", node_kind(&n->stat), n->stat.version,
		       n->stat.data_length, n->stat.num_children, node_time(n->stat.mtime, at));
	print_coloured(c, n, name);
	putchar('\n');
}

static void ls_print(const struct cli *c, const struct walk *w)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };

	if (c->set.json)
		pk_json_array(&j, NULL);
	else if (c->set.lengthy && w->count > 1)
		printf("%s%-10s %7s %9s %8s  %-23s  name%s\n", cli_colour(c, CLI_DIM), "kind",
		       "version", "bytes", "children", "changed", cli_colour(c, CLI_PLAIN));
	for (size_t i = c->set.whole ? 0 : 1; i < w->count; i++) {
		const char *path = w->nodes[i].path;
		const char *name = c->set.whole ? path : strrchr(path, '/') + 1;

		if (c->set.json)
			add_json(c, &j, &w->nodes[i], name);
		else
			ls_line(c, &w->nodes[i], name);
	}
	if (c->set.json) {
		pk_json_end(&j);
		cli_print(&out, true);
	}
}

/* A watch on a list of children is left by asking for it. */
static int32_t leave_watch(struct zks *z, const char *path)
{
	struct zkc_watch watch = zks_watch(z, 1);
	zks_answer_auto_t a = ZKS_ANSWER_INIT;

	if (watch.call == NULL)
		return ZK_OK;
	zkc_children(zks_client(z), pk_bytes_str(path), watch, zks_answer_take, &a);

	return zks_wait(z, &a);
}

int cmd_zk_ls(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct walk w = { 0 };
	int status = zks_begin(c, arg_or_root(c), &z, &path);

	if (status != CLI_OK)
		return status;
	int32_t err = leave_watch(z, path);
	if (err == ZK_OK)
		err = zks_walk(z, path, c->set.whole ? 0 : 1, &w);
	if (err == ZK_OK && w.count > 0 && w.nodes[0].err != ZK_OK)
		err = w.nodes[0].err;
	if (err != ZK_OK) {
		status = zks_refused(z, path, err);
	} else {
		ls_print(c, &w);
		if (c->set.stat)
			node_stat_print(&w.nodes[0].stat);
	}
	walk_release(&w);
	return zks_end(z, path, NULL, status);
}

/* ---- tree ---- */

/* Is there a later sibling of node i at `level`? That decides which line is drawn. */
static bool more_at(const struct walk *w, size_t i, size_t level)
{
	for (size_t k = i + 1; k < w->count; k++) {
		size_t d = zk_path_depth(pk_bytes_str(w->nodes[k].path));

		if (d < level)
			return false;
		if (d == level)
			return true;
	}
	return false;
}

static void tree_line(const struct cli *c, const struct walk *w, size_t i, size_t base, bool *open)
{
	const struct walk_node *n = &w->nodes[i];
	size_t depth = zk_path_depth(pk_bytes_str(n->path));

	for (size_t level = base + 1; level < depth; level++)
		fputs(open[level - base] ? "│   " : "    ", stdout);
	if (depth > base) {
		open[depth - base] = more_at(w, i, depth);
		fputs(open[depth - base] ? "├── " : "└── ", stdout);
	}
	print_coloured(c, n, i == 0 ? n->path : strrchr(n->path, '/') + 1);
	if (n->err != ZK_OK)
		printf("  [%s]", zk_error_name(n->err));
	else if (c->set.lengthy)
		printf("  %s(%d bytes, version %d)%s", cli_colour(c, CLI_DIM), n->stat.data_length,
		       n->stat.version, cli_colour(c, CLI_PLAIN));
	putchar('\n');
}

static void tree_print(const struct cli *c, const struct walk *w, size_t base)
{
	size_t deepest = base;

	for (size_t i = 0; i < w->count; i++) {
		size_t d = zk_path_depth(pk_bytes_str(w->nodes[i].path));
		deepest = d > deepest ? d : deepest;
	}
	bool *open = pk_alloc(deepest - base + 2);
	for (size_t i = 0; i < w->count; i++)
		tree_line(c, w, i, base, open);
	free(open);
}

static void tree_json(const struct cli *c, const struct walk *w)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };

	pk_json_array(&j, NULL);
	for (size_t i = 0; i < w->count; i++)
		add_json(c, &j, &w->nodes[i], w->nodes[i].path);
	pk_json_end(&j);
	cli_print(&out, true);
}

int cmd_zk_tree(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct walk w = { 0 };
	int status = zks_begin(c, arg_or_root(c), &z, &path);

	if (status != CLI_OK)
		return status;
	int32_t err = zks_walk(z, path, (size_t)c->set.depth, &w);
	if (err != ZK_OK)
		status = zks_refused(z, path, err);
	else if (c->set.json)
		tree_json(c, &w);
	else
		tree_print(c, &w, zk_path_depth(pk_bytes_str(path)));
	walk_release(&w);
	return zks_end(z, path, NULL, status);
}

/* ---- count, ephemerals ---- */

int cmd_zk_count(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_begin(c, arg_or_root(c), &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_children_number(zks_client(z), pk_bytes_str(path), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		return zks_end(z, path, &a, zks_refused(z, path, a.err));
	printf("%d\n", a.number);
	return zks_end(z, path, &a, CLI_OK);
}

static void ephemerals_print(const struct cli *c, const struct walk *w)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };
	char owner[32];

	if (c->set.json)
		pk_json_array(&j, NULL);
	for (size_t i = 0; i < w->count; i++) {
		const struct walk_node *n = &w->nodes[i];

		if (n->stat.ephemeral_owner == 0)
			continue;
		snprintf(owner, sizeof(owner), "0x%" PRIx64, (uint64_t)n->stat.ephemeral_owner);
		if (!c->set.json) {
			printf("%-20s %s\n", owner, n->path);
			continue;
		}
		pk_json_object(&j, NULL);
		pk_json_str(&j, "path", n->path);
		pk_json_str(&j, "session", owner);
		pk_json_end(&j);
	}
	if (c->set.json) {
		pk_json_end(&j);
		cli_print(&out, true);
	}
}

int cmd_zk_ephemerals(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct walk w = { 0 };
	int status = zks_begin(c, arg_or_root(c), &z, &path);

	if (status != CLI_OK)
		return status;
	/* the call shows one session's own; of a new one there are none, so look at the tree */
	int32_t err = zks_walk(z, path, 0, &w);
	if (err != ZK_OK)
		status = zks_refused(z, path, err);
	else
		ephemerals_print(c, &w);
	walk_release(&w);
	return zks_end(z, path, NULL, status);
}
