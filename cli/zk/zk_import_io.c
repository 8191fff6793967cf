/*
 * paddock zk import: creates the nodes of an export, hundreds at a time. Requests of one connection
 * happen in their order, so parents are there before their children.
 */
#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/zk/zk_export_io.h"
#include "cli/zk/zk_text.h"
#include "cli/zk/zk_tree_io.h"
#include "net/loop.h"
#include "zkproto/path.h"

#define FORMAT         1
#define READ_BYTES     (1u << 20)
#define LINE_BYTES_MAX (64u << 20)
#define FLYING_MAX     1000
#define FLYING_BYTES   (8u << 20)
#define TELL_MS        200 /* between two looks at how far it is */
#define IDLE_MS        20  /* how long pings may wait for standard input */

struct load {
	const struct cli *c;
	struct zks *z;
	bool replace;
	struct pk_buf in; /* read from standard input; lines begin at `from` */
	size_t from, lines;
	bool ended;
	size_t created, replaced, skipped;
	size_t flying, flying_bytes;
	int32_t err; /* the first refusal, at `where` (owned) */
	char *where;
	int64_t begin_ms, told_ms;
	struct pk_strs paths; /* with --exact: of the whole export */
};

struct put { /* one node on its way */
	struct load *l;
	char *path;
	struct pk_buf data, items;
	struct zk_acls acl;
};

/* ---- one node ---- */

static void put_free(struct put *p)
{
	p->l->flying--;
	p->l->flying_bytes -= p->data.len;
	free(p->path);
	pk_buf_release(&p->data);
	pk_buf_release(&p->items);
	free(p);
}

static void put_refused(struct put *p, int32_t err)
{
	if (p->l->err == ZK_OK) {
		p->l->err = err;
		p->l->where = pk_strdup(p->path);
	}
	put_free(p);
}

static void put_send(struct put *p);

static void on_acl(void *owner, const struct zkc_result *r)
{
	struct put *p = owner;

	if (r->err == ZK_ECONNECTIONLOSS) {
		put_send(p);
	} else if (r->err != ZK_OK) {
		put_refused(p, r->err);
	} else {
		p->l->replaced++;
		put_free(p);
	}
}

static void on_set(void *owner, const struct zkc_result *r)
{
	struct put *p = owner;

	if (r->err == ZK_ECONNECTIONLOSS)
		put_send(p);
	else if (r->err != ZK_OK)
		put_refused(p, r->err);
	else
		zkc_set_acl(zks_client(p->l->z), pk_bytes_str(p->path), p->acl, ZK_VERSION_ANY,
			    on_acl, p);
}

/* After a lost connection all that was under way comes back here in its order, and goes again. */
static void on_created(void *owner, const struct zkc_result *r)
{
	struct put *p = owner;
	bool root = p->path[1] == '\0';

	if (r->err == ZK_ECONNECTIONLOSS) {
		put_send(p);
	} else if (r->err == ZK_ENODEEXISTS && p->l->replace && !root) {
		zkc_set(zks_client(p->l->z), pk_bytes_str(p->path), pk_buf_bytes(&p->data),
			ZK_VERSION_ANY, on_set, p);
	} else if (r->err == ZK_OK || r->err == ZK_ENODEEXISTS) {
		p->l->created += r->err == ZK_OK;
		p->l->skipped += r->err != ZK_OK;
		put_free(p);
	} else {
		put_refused(p, r->err);
	}
}

static void put_send(struct put *p)
{
	zkc_create(zks_client(p->l->z), pk_bytes_str(p->path), pk_buf_bytes(&p->data), p->acl,
		   ZK_CREATE_PERSISTENT, 0, on_created, p);
}

/* ---- one line ---- */

static int read_node(struct load *l, const json_t *o, struct pk_err *err)
{
	const char *path = json_string_value(json_object_get(o, "path"));
	struct put *p;

	if (path == NULL || !zk_path_valid(pk_bytes_str(path)))
		return pk_err_set(err, PK_EINVAL, "\"path\" is missing or not valid");
	p = pk_alloc(sizeof(*p));
	p->l = l;
	p->path = pk_strdup(path);
	int rc = node_data_from_json(o, &p->data, err);
	if (rc == 0)
		rc = node_acl_from_json(json_object_get(o, "acl"), &p->items, &p->acl, err);
	l->flying++;
	l->flying_bytes += p->data.len;
	if (rc != 0) {
		put_free(p);
		return rc;
	}
	if (l->c->set.exact)
		pk_strs_add(&l->paths, pk_bytes_str(path));
	put_send(p);
	return 0;
}

static int read_line(struct load *l, struct pk_bytes line)
{
	json_error_t why;
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *o = json_loadb((const char *)line.data, line.len, JSON_REJECT_DUPLICATES,
				    &why);
	int rc = 0;

	if (o == NULL)
		rc = pk_err_set(&err, PK_EINVAL, "%s", why.text);
	else if (l->lines > 1)
		rc = read_node(l, o, &err);
	else if (json_integer_value(json_object_get(o, "paddock_export")) != FORMAT)
		rc = pk_err_set(&err, PK_EINVAL, "not an export of paddock zk export");
	return rc == 0 ? CLI_OK : cli_fail(l->c, CLI_FAILED, "line %zu: %s", l->lines, err.text);
}

/* ---- standard input ---- */

/* The next line: 1 with *line borrowed until the next call, 0 at the end, below 0 after a message.
 * While there is none, the session goes on. */
static int next_line(struct load *l, struct pk_bytes *line)
{
	size_t seen = l->from;

	for (;;) {
		const uint8_t *at = l->in.data + seen;
		const uint8_t *end = seen < l->in.len ? memchr(at, '\n', l->in.len - seen) : NULL;
		struct pollfd in = { .fd = STDIN_FILENO, .events = POLLIN };

		if (end != NULL || (l->ended && l->from < l->in.len)) {
			size_t len = (end != NULL ? (size_t)(end - l->in.data) : l->in.len) -
				     l->from;

			*line = pk_bytes(l->in.data + l->from, len);
			l->from += len + (end != NULL);
			l->lines++;
			return 1;
		}
		if (l->ended)
			return 0;
		pk_buf_drop(&l->in, l->from);
		l->from = 0;
		seen = l->in.len;
		if (seen > LINE_BYTES_MAX)
			return cli_fail(l->c, -1, "line %zu: longer than %u bytes", l->lines + 1,
					LINE_BYTES_MAX);
		while (poll(&in, 1, l->flying > 0 ? 0 : IDLE_MS) == 0 && !zks_interrupted(l->z))
			zks_breathe(l->z);
		if (zks_interrupted(l->z))
			return 0;
		ssize_t n = read(STDIN_FILENO, pk_buf_reserve(&l->in, READ_BYTES), READ_BYTES);
		if (n < 0 && errno != EINTR)
			return cli_fail(l->c, -1, "standard input: %s", strerror(errno));
		l->ended = n == 0;
		l->in.len += n > 0 ? (size_t)n : 0;
	}
}

static void tell(struct load *l, bool last)
{
	int64_t now_ms = net_now_fresh_us() / 1000;
	size_t done = l->created + l->replaced + l->skipped;

	if (isatty(STDERR_FILENO) != 1 || (!last && now_ms - l->told_ms < TELL_MS))
		return;
	l->told_ms = now_ms;
	if (last)
		fputs("\r\033[K", stderr);
	else
		fprintf(stderr, "\r\033[K%zu nodes, %.0f a second", done,
			(double)done * 1000 / (double)(now_ms - l->begin_ms + 1));
}

/* ---- all of it ---- */

static int import(struct load *l)
{
	struct pk_bytes line = PK_BYTES_NONE;
	int status = CLI_OK, got = 1;

	while (status == CLI_OK && l->err == ZK_OK && (got = next_line(l, &line)) == 1) {
		status = read_line(l, line);
		while ((l->flying >= FLYING_MAX || l->flying_bytes >= FLYING_BYTES) &&
		       zks_turn(l->z))
			tell(l, false);
	}
	while (l->flying > 0 && zks_turn(l->z))
		tell(l, false);
	tell(l, true);
	if (status == CLI_OK && got < 0)
		status = CLI_FAILED;
	if (l->err != ZK_OK)
		return zks_refused(l->z, l->where, l->err);
	if (l->flying > 0 || zks_interrupted(l->z))
		return cli_fail(l->c, CLI_NO_ANSWER,
				"interrupted: the same command goes on from here");
	if (status == CLI_OK && l->lines == 0)
		status = cli_fail(l->c, CLI_FAILED, "nothing on standard input");
	return status;
}

/* Export and walk have the same order: what only the walk has goes. */
static int delete_others(struct load *l)
{
	struct walk w = { 0 };
	const char *root = l->paths.count > 0 ? l->paths.items[0] : "/", *where = root;
	int32_t err = zks_walk(l->z, root, 0, &w);
	size_t kept = 0, known = 0;

	for (size_t i = 0; i < w.count; i++) {
		const char *path = w.nodes[i].path;

		while (known < l->paths.count && zks_path_cmp(l->paths.items[known], path) < 0)
			known++;
		bool wanted = known < l->paths.count && strcmp(l->paths.items[known], path) == 0;
		if (wanted || w.nodes[i].stat.ephemeral_owner != 0 ||
		    zk_path_under(pk_bytes_str(path), pk_bytes_str("/zookeeper")))
			free(w.nodes[i].path);
		else
			w.nodes[kept++] = w.nodes[i];
	}
	w.count = kept;
	if (err == ZK_OK)
		err = zks_delete_all(l->z, &w, ZKS_WINDOW, &where);
	int status = err == ZK_OK ? CLI_OK : zks_refused(l->z, where, err);
	if (status == CLI_OK)
		fprintf(stderr, "%zu deleted that the export does not have\n", kept);
	walk_release(&w);
	return status;
}

int zk_import_text(struct zks **z, struct pk_bytes text)
{
	struct load l = { .c = zks_cli(*z), .z = *z, .replace = true, .ended = true };

	pk_buf_add_bytes(&l.in, text);
	l.begin_ms = net_now_fresh_us() / 1000;
	int status = zks_close(*z, import(&l));
	*z = NULL;
	pk_buf_release(&l.in);
	free(l.where);
	return status;
}

int cmd_zk_import(const struct cli *c)
{
	struct load l = { .c = c, .replace = c->set.replace || c->set.exact };
	int status = zks_open(&l.z, c);

	if (status != CLI_OK)
		return status;
	zks_tell_terminal(c, "the lines of an export");
	l.begin_ms = net_now_fresh_us() / 1000;
	status = import(&l);
	fprintf(stderr, "%zu created, %zu replaced, %zu were there\n", l.created, l.replaced,
		l.skipped);
	if (status == CLI_OK && c->set.exact)
		status = delete_others(&l);
	pk_buf_release(&l.in);
	pk_strs_release(&l.paths);
	free(l.where);
	return zks_close(l.z, status);
}
