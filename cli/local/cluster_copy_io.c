#include "cli/local/cluster_copy_io.h"

#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/local/daemon_kinds_io.h"
#include "cli/zk/zk_tree_io.h"

/* ---- persistent volumes ---- */

static bool move_entry(const char *from_dir, const char *to_dir, const char *name)
{
	pk_text_auto_t *from = pk_asprintf("%s/%s", from_dir, name),
		       *to = pk_asprintf("%s/%s", to_dir, name);
	pk_text_auto_t *parent = pk_strndup(to, (size_t)(strrchr(to, '/') - to));

	return access(from, F_OK) == 0 && pk_dir_make(parent, FILE_DIR_MODE, NULL) == 0 &&
	       rename(from, to) == 0;
}

/* Reservations name ports, so they hold only for an agent that keeps its resources. */
static void carry_volumes(const struct cluster *old, const struct cluster *c, size_t i,
			  struct pk_buf *told)
{
	pk_text_auto_t *from = daemon_work_dir(old, i), *to = daemon_work_dir(c, i);
	pk_text_auto_t *volumes = pk_asprintf("%s/volumes", from);

	if (strcmp(old->servers[i].resources, c->servers[i].resources) == 0) {
		if (access(volumes, F_OK) != 0 || move_entry(from, to, "volumes"))
			move_entry(from, to, "meta/resources");
	}
	if (access(volumes, F_OK) == 0)
		pk_buf_printf(
			told,
			"agent.%d has other resources than its original, so persistent volumes "
			"start empty; their old data is in %s\n",
			c->servers[i].id, volumes);
}

void cluster_copy_begin(struct cluster *c, struct pk_buf *told)
{
	const struct cluster old = *c; /* only read from */

	c->generation++;
	c->generations_behind++;
	c->block = c->servers[0].ports[CLUSTER_CLIENT_PORT];
	daemons_share_machine(c);
	pk_buf_add_str(told, "this directory is a copy: its services start anew, and running tasks "
			     "stay with the original\n");
	for (size_t i = c->count; i < cluster_total(c); i++) {
		memset(c->servers[i].ports, 0, sizeof(c->servers[i].ports));
		if (c->servers[i].kind == &daemon_kinds[DAEMON_AGENT])
			carry_volumes(&old, c, i, told);
	}
}

/* ---- the store ---- */

/* Copies up to ZKS_WINDOW nodes from below `from` to below `to`. Nodes that already exist are
 * kept. */
static int32_t copy_nodes(struct zks *z, const struct walk_node *nodes, size_t count,
			  const char *from, const char *to)
{
	struct zks_answer *read = pk_alloc(2 * count * sizeof(*read)), *made = read + count;
	int32_t err = ZK_OK;

	for (size_t i = 0; i < count; i++)
		zkc_get(zks_client(z), pk_bytes_str(nodes[i].path), (struct zkc_watch){ 0 },
			zks_answer_take, &read[i]);
	for (size_t i = 0; i < count; i++) {
		int32_t got = zks_wait(z, &read[i]);
		pk_text_auto_t *path = pk_asprintf("%s%s", to, nodes[i].path + strlen(from));

		if (got != ZK_OK || nodes[i].stat.ephemeral_owner != 0)
			made[i] = (struct zks_answer){ .done = true,
						       .err = got == ZK_ENONODE ? ZK_OK : got };
		else
			zkc_create(zks_client(z), pk_bytes_str(path), pk_buf_bytes(&read[i].data),
				   zk_acls_open(), ZK_CREATE_PERSISTENT, 0, zks_answer_take,
				   &made[i]);
	}
	for (size_t i = 0; i < count; i++) {
		int32_t one = zks_wait(z, &made[i]);

		if (err == ZK_OK && one != ZK_ENODEEXISTS)
			err = one;
		zks_answer_release(&read[i]);
		zks_answer_release(&made[i]);
	}
	free(read);
	return err;
}

static int copy_tree(struct zks *z, const struct cluster *c, const char *root, struct pk_err *err)
{
	pk_text_auto_t *from = daemon_generation_name(root, c->generation - c->generations_behind);
	pk_text_auto_t *to = daemon_generation_name(root, c->generation);
	struct walk w = { 0 };
	int32_t code = zks_walk(z, from, 0, &w);

	if (code == ZK_ENONODE) /* that daemon has never run */
		code = ZK_OK;
	for (size_t at = 0; code == ZK_OK && at < w.count; at += ZKS_WINDOW)
		code = copy_nodes(z, w.nodes + at,
				  w.count - at < ZKS_WINDOW ? w.count - at : ZKS_WINDOW, from, to);
	int rc = code == ZK_OK ? 0
			       : pk_err_set(err, PK_EIO, "copy %s to %s in the store: %s", from, to,
					    zk_error_name(code));
	walk_release(&w);
	return rc;
}

int cluster_copy_finish(struct cluster *c, const struct cli *cli, struct pk_err *err)
{
	struct cli ours = *cli;
	struct zks *z = NULL;

	if (c->generations_behind == 0)
		return 0;
	ours.set.server = NULL;
	ours.set.dir = c->dir;
	int rc = zks_open(&z, &ours) == CLI_OK
			 ? copy_tree(z, c, "/mesos", err)
			 : pk_err_set(err, PK_EIO, "no session with the store");
	if (rc == 0)
		rc = copy_tree(z, c, "/marathon", err);
	zks_close(z, CLI_OK);
	if (rc != 0)
		return rc;
	c->generations_behind = 0;
	return cluster_save(c, err);
}
