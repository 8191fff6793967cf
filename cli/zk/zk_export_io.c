/*
 * paddock zk export: a tree as lines of JSON, for backups that a person can read, and for moving
 * parts of a tree.
 *
 * First line: {"paddock_export":1,"root":"/x","zxid":"0x..","time_ms":n}; then one line a node,
 * parents first: {"path", "data" or "data_base64", "acl": ["world:anyone:cdrwa"]}. Versions, times
 * and the kinds container and TTL are not kept.
 */
#include "cli/zk/zk_export_io.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/zk/zk_text.h"
#include "net/loop.h"

#define FORMAT      1
#define WRITE_BYTES (1u << 20)

void zk_export_header(const struct zk_tree_copy *p, const char *root, struct pk_buf *out)
{
	struct pk_json j = { .out = out };

	pk_json_object(&j, NULL);
	pk_json_int(&j, "paddock_export", FORMAT);
	pk_json_str(&j, "root", root);
	pk_json_printf(&j, "zxid", "0x%" PRIx64, (uint64_t)zk_tree_copy_zxid(p));
	pk_json_int(&j, "time_ms", net_wall_ms());
	pk_json_end(&j);
	pk_buf_add_str(out, "\n");
}

void zk_export_node(const char *path, struct pk_bytes data, const char *acl, struct pk_buf *out)
{
	struct pk_json j = { .out = out };

	pk_json_object(&j, NULL);
	pk_json_str(&j, "path", path);
	node_data_json(&j, data);
	pk_json_end(&j);
	out->len--; /* the brace: the ACL is JSON already */
	pk_buf_printf(out, ",\"acl\":%s}\n", acl);
}

static int32_t write_nodes(struct zk_tree_copy *p, const char *root, size_t *written)
{
	struct pk_buf out = PK_BUF_INIT, data = PK_BUF_INIT;
	const char *path, *acl;
	int32_t err = ZK_OK;

	zk_export_header(p, root, &out);
	while (err == ZK_OK && zk_tree_copy_next(p, &path, &data, &acl, &err)) {
		zk_export_node(path, pk_buf_bytes(&data), acl, &out);
		pk_buf_clear(&data);
		++*written;
		if (out.len >= WRITE_BYTES)
			cli_print(&out, false);
	}
	cli_print(&out, false);
	pk_buf_release(&data);
	return err;
}

int cmd_zk_export(const struct cli *c)
{
	struct zks *z;
	struct zk_tree_copy *p = NULL;
	char *root, *where = NULL;
	size_t written = 0;
	int status = zks_begin(c, c->args.count > 0 ? c->args.items[0] : "/", &z, &root);

	if (status != CLI_OK)
		return status;
	int32_t err = zk_tree_copy_take(z, root, &p, &where);
	if (err == ZK_OK)
		err = write_nodes(p, root, &written);
	if (err != ZK_OK)
		status = zks_refused(z, where != NULL ? where : "a temporary file", err);
	else
		fprintf(stderr,
			"%zu nodes written, as of zxid 0x%" PRIx64
			", %zu ephemeral ones left out\n",
			written, (uint64_t)zk_tree_copy_zxid(p), zk_tree_copy_ephemerals(p));
	zk_tree_copy_free(p);
	free(where);
	return zks_end(z, root, NULL, status);
}
