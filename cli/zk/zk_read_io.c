/*
 * paddock zk get, stat, acl (and getAcl, setAcl), sync, whoami, addauth, version.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/version.h"
#include "cli/zk/zk_text.h"
#include "cli/zk/zk_tree_io.h"

/* ---- get, stat ---- */

static void get_json(const char *path, struct zks_answer *a)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };

	pk_json_object(&j, NULL);
	pk_json_str(&j, "path", path);
	node_data_json(&j, pk_buf_bytes(&a->data));
	pk_json_object(&j, "stat");
	node_stat_json(&j, &a->stat);
	pk_json_end(&j);
	pk_json_end(&j);
	cli_print(&out, true);
}

int cmd_zk_get(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_get(zks_client(z), pk_bytes_str(path), zks_watch(z, 1), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		return zks_end(z, path, &a, zks_refused(z, path, a.err));
	if (c->set.json) {
		get_json(path, &a);
	} else {
		/* exactly the bytes for programs; for a person, the prompt on a line of its own */
		bool open = a.data.len > 0 && a.data.data[a.data.len - 1] != '\n';

		cli_print(&a.data, open && (c->session != NULL || isatty(STDOUT_FILENO) == 1));
		if (c->set.stat)
			node_stat_print(&a.stat);
	}
	return zks_end(z, path, &a, CLI_OK);
}

static void stat_print(const struct cli *c, const char *path, const struct zk_stat *stat)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };

	if (c->set.json) {
		pk_json_object(&j, NULL);
		node_stat_json(&j, stat);
		pk_json_str(&j, "path", path);
		pk_json_end(&j);
	} else {
		pk_buf_printf(&out, "%s%s%s\n", cli_colour(c, CLI_BOLD), path,
			      cli_colour(c, CLI_PLAIN));
		node_stat_text(stat, &out);
	}
	cli_print(&out, c->set.json);
}

int cmd_zk_stat(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_exists(zks_client(z), pk_bytes_str(path), zks_watch(z, 1), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		return zks_end(z, path, &a, zks_refused(z, path, a.err));
	stat_print(c, path, &a.stat);
	return zks_end(z, path, &a, CLI_OK);
}

/* ---- access lists ---- */

static void acl_print(const struct cli *c, struct zks_answer *a, bool as_zkcli)
{
	struct pk_buf out = PK_BUF_INIT, one = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };
	struct zk_acls acls = zks_answer_acl(a);
	struct zk_acl acl;

	if (c->set.json)
		pk_json_array(&j, NULL);
	while (zk_acls_next(&acls, &acl)) {
		pk_buf_clear(&one);
		if (as_zkcli)
			acl_perms_text(acl.perms, &one);
		else
			acl_text(&acl, &one);
		if (c->set.json)
			pk_json_bytes(&j, NULL, pk_buf_bytes(&one));
		else if (as_zkcli)
			pk_buf_printf(&out, "'%.*s,'%.*s\n: %s\n", (int)acl.scheme.len,
				      acl.scheme.data, (int)acl.id.len, acl.id.data,
				      pk_buf_str(&one));
		else
			pk_buf_printf(&out, "%s\n", pk_buf_str(&one));
	}
	if (c->set.json)
		pk_json_end(&j);
	pk_buf_release(&one);
	cli_print(&out, c->set.json);
}

static int acl_show(const struct cli *c, bool as_zkcli)
{
	struct zks *z;
	char *path;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_begin(c, c->args.items[0], &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_get_acl(zks_client(z), pk_bytes_str(path), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		return zks_end(z, path, &a, zks_refused(z, path, a.err));
	acl_print(c, &a, as_zkcli);
	if (c->set.stat)
		node_stat_print(&a.stat);
	return zks_end(z, path, &a, CLI_OK);
}

/* On one node, or on all that a walk has found. */
static int32_t acl_put(struct zks *z, const char *path, struct zk_acls acl, int32_t version,
		       const char **where)
{
	struct walk w = { 0 };
	struct zks_answer a = ZKS_ANSWER_INIT;
	bool whole = zks_cli(z)->set.whole;
	int32_t err = whole ? zks_walk(z, path, 0, &w) : ZK_OK;

	for (size_t i = 0; err == ZK_OK && i < (whole ? w.count : 1); i++) {
		a.done = false;
		zkc_set_acl(zks_client(z), pk_bytes_str(whole ? w.nodes[i].path : path), acl,
			    version, zks_answer_take, &a);
		err = zks_wait(z, &a);
		if (err == ZK_ENONODE && i > 0)
			err = ZK_OK; /* it went meanwhile */
	}
	if (err == ZK_OK && zks_cli(z)->set.stat)
		node_stat_print(&a.stat);
	*where = path;
	zks_answer_release(&a);
	walk_release(&w);
	return err;
}

static int acl_change(const struct cli *c, int32_t version)
{
	struct zks *z;
	char *path;
	const char *where;
	struct pk_buf items = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct zk_acls acl = { 0 };

	if (acl_parse(c->args.items[1], &items, &acl.count, &err) != 0) {
		pk_buf_release(&items);
		return cli_fail(c, CLI_USAGE, "%s", err.text);
	}
	acl.raw = pk_buf_bytes(&items);
	int status = zks_begin(c, c->args.items[0], &z, &path);
	if (status == CLI_OK) {
		int32_t refused = acl_put(z, path, acl, version, &where);

		if (refused != ZK_OK)
			status = zks_refused(z, where, refused);
		status = zks_end(z, path, NULL, status);
	}
	pk_buf_release(&items);
	return status;
}

int cmd_zk_acl(const struct cli *c)
{
	return c->args.count == 2 ? acl_change(c, c->set.if_version) : acl_show(c, false);
}

int cmd_zk_get_acl(const struct cli *c)
{
	return acl_show(c, true);
}

int cmd_zk_set_acl(const struct cli *c)
{
	int32_t version;

	return zks_version_arg(c, 2, &version) ? acl_change(c, version) : CLI_USAGE;
}

/* ---- the session ---- */

int cmd_zk_sync(const struct cli *c)
{
	struct zks *z;
	char *path;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_begin(c, c->args.count > 0 ? c->args.items[0] : "/", &z, &path);

	if (status != CLI_OK)
		return status;
	zkc_sync(zks_client(z), pk_bytes_str(path), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		status = zks_refused(z, path, a.err);
	return zks_end(z, path, &a, status);
}

int cmd_zk_whoami(const struct cli *c)
{
	struct zks *z;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_open(&z, c);
	struct zkc_info info;
	struct zk_id id;

	if (status != CLI_OK)
		return status;
	zkc_info(zks_client(z), &info);
	zkc_whoami(zks_client(z), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		return zks_end(z, NULL, &a, zks_refused(z, zks_server(z), a.err));
	printf("%-10s %s\n%-10s 0x%" PRIx64 ", timeout %d ms\n", "server", zks_server(z), "session",
	       (uint64_t)info.session_id, info.timeout_ms);
	struct zk_ids ids = zks_answer_ids(&a);
	while (zk_ids_next(&ids, &id))
		printf("%-10s %.*s\n", pk_bytes_is(id.scheme, "ip") ? "ip" : "identity",
		       (int)id.id.len, id.id.data);
	return zks_end(z, NULL, &a, CLI_OK);
}

int cmd_zk_addauth(const struct cli *c)
{
	struct zks *z;
	struct zks_answer a = ZKS_ANSWER_INIT;
	const char *text = c->args.count > 1 ? c->args.items[1] : "";
	int status = zks_open(&z, c);

	if (status != CLI_OK)
		return status;
	zkc_add_auth(zks_client(z), c->args.items[0], pk_bytes_str(text), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		status = zks_refused(z, c->args.items[0], a.err);
	return zks_end(z, NULL, &a, status);
}

int cmd_zk_version(const struct cli *c)
{
	printf("paddock %s\n", pk_version_shown());
	return c->args.count == 0 ? CLI_OK : CLI_USAGE;
}
