/*
 * paddock zk setquota, listquota, delquota: limits of a subtree, as ZooKeeper keeps them.
 *
 * /zookeeper/quota/PATH/zookeeper_limits and .../zookeeper_stats hold
 * "count=N,bytes=N=;byteHardLimit=N;countHardLimit=N", -1 for no limit; the server writes the
 * second. One path has limits, or one above or below it, not both.
 * Source: Apache ZooKeeper release-3.8.0, StatsTrack, cli/SetQuotaCommand.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/zk/zk_tree_io.h"

#define TOP    "/zookeeper/quota"
#define LIMITS "/zookeeper_limits"
#define STATS  "/zookeeper_stats"

enum limit { LIMIT_NODES, LIMIT_BYTES, LIMIT_HARD_BYTES, LIMIT_HARD_NODES, LIMIT_COUNT };
static const char *const limit_names[] = { "count", "bytes", "byteHardLimit", "countHardLimit" };
static const char *const limit_titles[] = { "nodes", "bytes", "bytes, hard", "nodes, hard" };
static_assert(PK_COUNT(limit_names) == LIMIT_COUNT && PK_COUNT(limit_titles) == LIMIT_COUNT,
	      "every limit has its names");

static void limits_read(const char *text, int64_t limits[LIMIT_COUNT])
{
	for (int i = 0; i < LIMIT_COUNT; i++)
		limits[i] = -1;
	for (; *text != '\0'; text += strcspn(text, ",;"), text += *text != '\0') {
		for (int i = 0; i < LIMIT_COUNT; i++) {
			size_t len = strlen(limit_names[i]);

			if (strncmp(text, limit_names[i], len) == 0 && text[len] == '=')
				limits[i] = strtoll(text + len + 1, NULL, 10);
		}
	}
}

static void limits_text(const int64_t limits[LIMIT_COUNT], struct pk_buf *out)
{
	pk_buf_printf(out, "count=%" PRId64 ",bytes=%" PRId64, limits[LIMIT_NODES],
		      limits[LIMIT_BYTES]);
	if (limits[LIMIT_HARD_BYTES] >= 0 || limits[LIMIT_HARD_NODES] >= 0)
		pk_buf_printf(out, "=;byteHardLimit=%" PRId64 ";countHardLimit=%" PRId64,
			      limits[LIMIT_HARD_BYTES], limits[LIMIT_HARD_NODES]);
}

static int32_t read_node(struct zks *z, const char *path, const char *name,
			 int64_t limits[LIMIT_COUNT])
{
	zks_answer_auto_t a = ZKS_ANSWER_INIT;
	pk_text_auto_t *whole = pk_asprintf("%s%s%s", TOP, path, name);

	zkc_get(zks_client(z), pk_bytes_str(whole), ZKC_NO_WATCH, zks_answer_take, &a);
	int32_t err = zks_wait(z, &a);
	limits_read(pk_buf_str(&a.data), limits);
	return err;
}

static int32_t write_node(struct zks *z, const char *path, const char *name,
			  const int64_t limits[LIMIT_COUNT], bool is_new)
{
	zks_answer_auto_t a = ZKS_ANSWER_INIT;
	pk_buf_auto_t text = PK_BUF_INIT;
	pk_text_auto_t *whole = pk_asprintf("%s%s%s", TOP, path, name);
	int32_t err = is_new ? zks_create_parents(z, whole, zk_acls_open()) : ZK_OK;

	limits_text(limits, &text);
	if (err == ZK_OK && is_new)
		zkc_create(zks_client(z), pk_bytes_str(whole), pk_buf_bytes(&text), zk_acls_open(),
			   ZK_CREATE_PERSISTENT, 0, zks_answer_take, &a);
	else if (err == ZK_OK)
		zkc_set(zks_client(z), pk_bytes_str(whole), pk_buf_bytes(&text), ZK_VERSION_ANY,
			zks_answer_take, &a);
	if (err == ZK_OK)
		err = zks_wait(z, &a);
	return err;
}

/* Returns the owned path above or below `path` that has limits, or NULL if none has. */
static char *other_quota(struct zks *z, const char *path)
{
	char *above = pk_strdup(path), *top = pk_asprintf("%s%s", TOP, path), *found = NULL;
	int64_t limits[LIMIT_COUNT];
	struct walk w = { 0 };

	for (char *slash = strrchr(above, '/'); found == NULL && slash > above;
	     slash = strrchr(above, '/')) {
		*slash = '\0';
		if (read_node(z, above, LIMITS, limits) == ZK_OK)
			found = pk_strdup(above);
	}
	pk_ignore(zks_walk(z, top, 0, &w), "then there is none below");
	for (size_t i = 0; found == NULL && i < w.count; i++) {
		const char *node = w.nodes[i].path;
		size_t len = strlen(node), tail = strlen(LIMITS);

		if (len > strlen(top) + tail && strcmp(node + len - tail, LIMITS) == 0)
			found = pk_strndup(node + strlen(TOP), len - tail - strlen(TOP));
	}
	walk_release(&w);
	free(above);
	free(top);
	return found;
}

static int32_t exists(struct zks *z, const char *path)
{
	zks_answer_auto_t a = ZKS_ANSWER_INIT;

	zkc_exists(zks_client(z), pk_bytes_str(path), ZKC_NO_WATCH, zks_answer_take, &a);
	int32_t err = zks_wait(z, &a);
	return err == ZK_ENOAUTH ? ZK_OK : err;
}

static int32_t put_limits(struct zks *z, const char *path, const int64_t wishes[LIMIT_COUNT])
{
	const int64_t nothing[LIMIT_COUNT] = { 0, 0, -1, -1 };
	int64_t limits[LIMIT_COUNT];
	int32_t err = read_node(z, path, LIMITS, limits);
	bool is_new = err == ZK_ENONODE;

	for (int i = 0; i < LIMIT_COUNT; i++)
		limits[i] = wishes[i] >= 0 ? wishes[i] : limits[i];
	if (err != ZK_OK && !is_new)
		return err;
	err = write_node(z, path, LIMITS, limits, is_new);
	if (err == ZK_OK && is_new)
		err = write_node(z, path, STATS, nothing, true);
	return err;
}

int cmd_zk_setquota(const struct cli *c)
{
	const int64_t wishes[LIMIT_COUNT] = { c->set.max_nodes, c->set.max_bytes, c->set.hard_bytes,
					      c->set.hard_nodes };
	struct zks *z;
	char *path;
	bool any = false;

	for (int i = 0; i < LIMIT_COUNT; i++)
		any = any || wishes[i] >= 0;
	if (!any)
		return cli_fail(c, CLI_USAGE,
				"which limit? Give --nodes, --bytes, --hard-nodes or "
				"--hard-bytes");
	int status = zks_begin(c, c->args.items[0], &z, &path);
	if (status != CLI_OK)
		return status;
	int32_t err = exists(z, path);
	pk_text_auto_t *other = err == ZK_OK ? other_quota(z, path) : NULL;
	if (other != NULL)
		status = cli_fail(c, CLI_FAILED,
				  "%s has a quota already, and %s and %s cannot both have one",
				  other, other, path);
	else if (err == ZK_OK)
		err = put_limits(z, path, wishes);
	if (err != ZK_OK)
		status = zks_refused(z, path, err);
	return zks_end(z, path, NULL, status);
}

static void print_limits(const int64_t limits[LIMIT_COUNT], const int64_t used[LIMIT_COUNT])
{
	for (int i = 0; i < LIMIT_COUNT; i++) {
		int64_t now = used[i == LIMIT_HARD_BYTES   ? LIMIT_BYTES
				   : i == LIMIT_HARD_NODES ? LIMIT_NODES
							   : i];

		if (limits[i] >= 0)
			printf("%-12s %" PRId64 " of %" PRId64 "\n", limit_titles[i], now,
			       limits[i]);
	}
}

int cmd_zk_listquota(const struct cli *c)
{
	struct zks *z;
	char *path;
	int64_t limits[LIMIT_COUNT], used[LIMIT_COUNT];
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	int32_t err = read_node(z, path, LIMITS, limits);
	if (err == ZK_OK)
		err = read_node(z, path, STATS, used);
	if (err == ZK_ENONODE)
		status = cli_fail(c, CLI_FAILED, "%s has no limits", path);
	else if (err != ZK_OK)
		status = zks_refused(z, path, err);
	else
		print_limits(limits, used);
	return zks_end(z, path, NULL, status);
}

/* Deletes the quota's nodes, and the folders made for them, when the last limit is removed. */
static int32_t drop_limits(struct zks *z, const char *path)
{
	pk_text_auto_t *top = pk_asprintf("%s%s", TOP, path);
	struct walk w = { 0 };
	int32_t err = zks_walk(z, top, 0, &w);

	if (err == ZK_OK)
		err = zks_delete_all(z, &w, ZKS_WINDOW, NULL);
	for (char *slash = strrchr(top, '/'); err == ZK_OK && slash > top + strlen(TOP);
	     slash = strrchr(top, '/')) {
		zks_answer_auto_t a = ZKS_ANSWER_INIT;

		*slash = '\0';
		zkc_delete(zks_client(z), pk_bytes_str(top), ZK_VERSION_ANY, zks_answer_take, &a);
		err = zks_wait(z, &a);
	}
	walk_release(&w);
	return err == ZK_ENOTEMPTY ? ZK_OK : err;
}

int cmd_zk_delquota(const struct cli *c)
{
	const bool wishes[LIMIT_COUNT] = { c->set.del_nodes, c->set.del_bytes,
					   c->set.del_hard_bytes, c->set.del_hard_nodes };
	struct zks *z;
	char *path;
	int64_t limits[LIMIT_COUNT];
	bool some = false, left = false;
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	int32_t err = read_node(z, path, LIMITS, limits);
	for (int i = 0; i < LIMIT_COUNT; i++) {
		some = some || wishes[i];
		limits[i] = wishes[i] ? -1 : limits[i];
		left = left || limits[i] >= 0;
	}
	if (err == ZK_OK)
		err = some && left ? write_node(z, path, LIMITS, limits, false)
				   : drop_limits(z, path);
	if (err == ZK_ENONODE)
		status = cli_fail(c, CLI_FAILED, "%s has no limits", path);
	else if (err != ZK_OK)
		status = zks_refused(z, path, err);
	return zks_end(z, path, NULL, status);
}
