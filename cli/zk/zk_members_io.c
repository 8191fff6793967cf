/*
 * paddock zk config, reconfig, move-leader.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/server_id.h"
#include "cli/zk/zk_control_io.h"
#include "cli/zk/zk_text.h"
#include "zkproto/server_spec.h"

#define CONFIG_PATH    "/zookeeper/config"
#define FILE_BYTES_MAX (1u << 20)

static void print_json(struct pk_bytes text)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };
	struct pk_bytes version = PK_BYTES_NONE;

	pk_json_object(&j, NULL);
	pk_json_array(&j, "servers");
	while (text.len > 0) {
		const uint8_t *end = memchr(text.data, '\n', text.len);
		struct pk_bytes line = pk_bytes(text.data,
						end != NULL ? (size_t)(end - text.data) : text.len);
		const uint8_t *eq = memchr(line.data, '=', line.len);
		size_t key = eq != NULL ? (size_t)(eq - line.data) : 0;
		struct pk_bytes value = pk_bytes(line.data + key + 1, line.len - key - 1);

		if (eq != NULL && pk_bytes_starts(line, pk_bytes_str("server."))) {
			pk_json_object(&j, NULL);
			pk_json_int(&j, "id", atoi((const char *)line.data + strlen("server.")));
			pk_json_bytes(&j, "spec", value);
			pk_json_end(&j);
		} else if (eq != NULL && pk_bytes_starts(line, pk_bytes_str("version="))) {
			version = value;
		}
		text.data += line.len + (end != NULL);
		text.len -= line.len + (end != NULL);
	}
	pk_json_end(&j);
	if (version.len > 0)
		pk_json_bytes(&j, "version", version);
	pk_json_end(&j);
	cli_print(&out, true);
}

/* "100000003 host:2181,host:2181", as programs want it. */
static void print_addresses(struct pk_bytes text)
{
	struct server_set set = SERVER_SET_INIT;
	const char *comma = "";

	if (server_set_parse(&set, text, NULL) != 0)
		return;
	printf("%llx ", (unsigned long long)set.version);
	for (size_t i = 0; i < set.count; i++) {
		const struct server_spec *s = &set.all[i];
		bool any = strcmp(s->client_host, "0.0.0.0") == 0;

		if (!s->has_client)
			continue;
		printf("%s%s:%u", comma, any ? s->addrs[0].host : s->client_host, s->client_port);
		comma = ",";
	}
	putchar('\n');
	server_set_release(&set);
}

static void print_config(const struct cli *c, struct zks_answer *a)
{
	struct pk_bytes text = pk_buf_bytes(&a->data);

	if (c->set.client_addresses)
		print_addresses(text);
	else if (c->set.json)
		print_json(text);
	else
		cli_print(&a->data, text.len == 0 || text.data[text.len - 1] != '\n');
	if (c->set.stat)
		node_stat_print(&a->stat);
}

int cmd_zk_config(const struct cli *c)
{
	struct zks *z;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_open(&z, c);

	if (status != CLI_OK)
		return status;
	zkc_get(zks_client(z), pk_bytes_str(CONFIG_PATH), zks_watch(z, 0), zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		status = zks_refused(z, CONFIG_PATH, a.err);
	else
		print_config(c, &a);
	return zks_end(z, NULL, &a, status);
}

/* ---- reconfig ---- */

/* "5=host:..." is zkCli's way to write "server.5=host:...". */
static void add_lines(const char *text, struct pk_buf *out)
{
	bool short_form = *text >= '0' && *text <= '9';

	pk_buf_printf(out, "%s%s%s", out->len > 0 ? "," : "", short_form ? "server." : "", text);
}

static int read_members(const struct cli *c, struct pk_buf *out)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	int rc = 0;

	if (c->set.members != NULL)
		add_lines(c->set.members, out);
	if (c->set.file != NULL)
		rc = pk_file_read(c->set.file, FILE_BYTES_MAX, &text, &err);
	for (const char *at = pk_buf_str(&text); rc == 0 && *at != '\0';) {
		size_t len = strcspn(at, "\n");
		pk_text_auto_t *line = pk_strndup(at, len);

		if (strncmp(line, "server.", strlen("server.")) == 0)
			add_lines(line, out);
		at += len;
		at += *at == '\n';
	}
	return rc == 0 ? CLI_OK : cli_fail(c, CLI_USAGE, "%s", err.text);
}

static struct pk_bytes text_or_null(const struct pk_buf *b)
{
	return b->len > 0 ? pk_buf_bytes(b) : PK_BYTES_NONE;
}

static int reconfig(const struct cli *c, const struct pk_buf *joining, const struct pk_buf *leaving,
		    const struct pk_buf *members)
{
	struct zks *z;
	struct zks_answer a = ZKS_ANSWER_INIT;
	int64_t version = c->set.if_config != NULL ? strtoll(c->set.if_config, NULL, 16) : -1;
	int status = zks_open(&z, c);

	if (status != CLI_OK)
		return status;
	zkc_reconfig(zks_client(z), text_or_null(joining), text_or_null(leaving),
		     text_or_null(members), version, zks_answer_take, &a);
	if (zks_wait(z, &a) != ZK_OK)
		status = zks_refused(z, "members", a.err);
	if (status == CLI_NO_ANSWER)
		fprintf(stderr,
			"  the change may still be under way: paddock zk config shows who the "
			"members are\n");
	if (a.err == ZK_ERECONFIGDISABLED)
		fprintf(stderr, "  reconfigEnabled=true in each server's zoo.cfg switches it on\n");
	if (a.err == ZK_OK)
		print_config(c, &a);
	return zks_end(z, NULL, &a, status);
}

int cmd_zk_reconfig(const struct cli *c)
{
	pk_buf_auto_t joining = PK_BUF_INIT, leaving = PK_BUF_INIT, members = PK_BUF_INIT;
	int status = read_members(c, &members);

	for (size_t i = 0; i < c->set.add.count; i++)
		add_lines(c->set.add.items[i], &joining);
	for (size_t i = 0; i < c->set.remove.count; i++)
		pk_buf_printf(&leaving, "%s%s", i > 0 ? "," : "", c->set.remove.items[i]);
	bool changes = joining.len > 0 || leaving.len > 0;
	if (status == CLI_OK && changes == (members.len > 0))
		status = cli_fail(
			c, CLI_USAGE,
			changes ? "--members is the complete list, so it cannot be combined with "
				  "--add or --remove"
				: "nothing to change: give --add or --remove, or --members");
	if (status == CLI_OK)
		status = reconfig(c, &joining, &leaving, &members);
	return status;
}

/* ---- move-leader ---- */

int cmd_zk_move_leader(const struct cli *c)
{
	const char *text = c->args.count > 0 ? c->args.items[0] : NULL;
	pk_buf_auto_t request = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct zk_control control;
	struct pk_bytes body;
	int64_t number = text != NULL ? strtoll(text, NULL, 10) : ZK_MOVE_ANY_SERVER;

	if (text != NULL && (*text == '\0' || text[strspn(text, "0123456789")] != '\0' ||
			     (uint64_t)number >= PK_SERVER_NUMBER_END))
		return cli_fail(
			c, CLI_USAGE,
			"%s: want the N of a line server.N, as paddock zk config lists them", text);
	int status = zk_control_begin(&control, c);

	if (status != CLI_OK)
		return status;
	zk_wr_long(&request, number);
	if (zk_control_ask(&control, ZK_MOVE_LEADER, pk_buf_bytes(&request), &body, &err) != 0)
		status = zk_control_fail(c, &err);
	else
		cli_say("Server %" PRId64 " leads.", zk_rd_long(&(struct zk_rd){ .in = body }));
	return zk_control_end(&control, status);
}
