/*
 * paddock zk multi: several writes that happen together or not at all.
 */
#include <stdio.h>
#include <stdlib.h>

#include "cli/cmd_line.h"
#include "cli/zk/words.h"
#include "cli/zk/zk_io.h"
#include "cli/zk/zk_text.h"

#define OPERATIONS_MAX 10000

struct transaction {
	const struct cli *c;
	struct zks *z;
	struct zkc_multi *multi;
	struct pk_strs texts; /* of the operations so far */
};

static int add_create(struct transaction *t, const struct cli *op)
{
	pk_buf_auto_t items = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct zk_acls acl = zk_acls_open();
	const char *data = op->args.count > 1 ? op->args.items[1] : "";
	const char *wish = op->args.count > 2 ? op->args.items[2] : op->set.acl;
	int mode = zks_create_mode(op);
	int status = mode < 0 ? CLI_USAGE : CLI_OK;

	if (status == CLI_OK && wish != NULL) {
		if (acl_parse(wish, &items, &acl.count, &err) != 0)
			status = cli_fail(t->c, CLI_USAGE, "%s", err.text);
		acl.raw = pk_buf_bytes(&items);
	}
	if (status == CLI_OK)
		zkc_multi_create(t->multi, pk_bytes_str(op->args.items[0]), pk_bytes_str(data), acl,
				 mode, op->set.ttl_ms);
	return status;
}

static int add_set(struct transaction *t, const struct cli *op)
{
	int32_t version;

	if (op->args.count < 2)
		return cli_fail(t->c, CLI_USAGE, "set %s: which data?", op->args.items[0]);
	if (!zks_version_arg(op, 2, &version))
		return CLI_USAGE;
	zkc_multi_set(t->multi, pk_bytes_str(op->args.items[0]), pk_bytes_str(op->args.items[1]),
		      version);
	return CLI_OK;
}

static int add_delete(struct transaction *t, const struct cli *op)
{
	int32_t version;

	if (!zks_version_arg(op, 1, &version))
		return CLI_USAGE;
	zkc_multi_delete(t->multi, pk_bytes_str(op->args.items[0]), version);
	return CLI_OK;
}

static int add_check(struct transaction *t, const struct cli *op)
{
	int32_t version;

	if (!zks_version_arg(op, 1, &version))
		return CLI_USAGE;
	zkc_multi_check(t->multi, pk_bytes_str(op->args.items[0]), version);
	return CLI_OK;
}

/* An operation is read as the command is that does the same alone. */
static const struct {
	const char *word, *command;
	int (*add)(struct transaction *t, const struct cli *op);
} operations[] = {
	{ "create", "create", add_create }, { "set", "set", add_set },
	{ "delete", "delete", add_delete }, { "rm", "delete", add_delete },
	{ "check", "delete", add_check }, /* PATH [VERSION], too */
};

static int add_words(struct transaction *t, struct pk_strs *words)
{
	struct cli_reading r;
	struct pk_err err = PK_ERR_INIT;

	for (size_t i = 0; i < PK_COUNT(operations); i++) {
		if (strcmp(operations[i].word, words->items[0]) != 0)
			continue;
		int rc = cli_read(&r, cli_command_named("zk", operations[i].command),
				  (int)words->count, words->items, t->z, &err);
		int status = rc == PK_CMD_RUN
				     ? operations[i].add(t, &r.cli)
				     : cli_fail(t->c, CLI_USAGE, "%s: %s", words->items[0],
						rc < 0 ? err.text : "an operation has no help");
		cli_read_release(&r);
		return status;
	}
	return cli_fail(t->c, CLI_USAGE, "%s: operations are create, set, delete and check",
			words->items[0]);
}

static int add_line(struct transaction *t, const char *line)
{
	pk_strs_auto_t words = PK_STRS_INIT;
	struct pk_err err = PK_ERR_INIT;
	int status = CLI_OK;

	if (words_split(line, &words, &err) != 0)
		status = cli_fail(t->c, CLI_USAGE, "%s: %s", line, err.text);
	else if (words.count > 0 && t->texts.count == OPERATIONS_MAX)
		status = cli_fail(t->c, CLI_USAGE, "more than %d operations", OPERATIONS_MAX);
	else if (words.count > 0)
		status = add_words(t, &words);
	if (status == CLI_OK && words.count > 0)
		pk_strs_add(&t->texts, pk_bytes_str(line));
	return status;
}

static int add_stdin(struct transaction *t)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	int status = zks_read_stdin(t->c, &text);

	for (char *at = (char *)(uintptr_t)pk_buf_str(&text); status == CLI_OK && *at != '\0';) {
		size_t len = strcspn(at, "\n");
		char *next = at + len + (at[len] == '\n');

		at[len] = '\0';
		status = add_line(t, at);
		at = next;
	}
	return status;
}

/* ---- what became of it ---- */

/* The first that failed is why none happened. */
static int refused(struct transaction *t, struct zks_answer *a)
{
	struct zk_rd r = zk_rd(pk_buf_bytes(&a->raw));
	struct zk_multi_result one;

	for (size_t i = 0; i < t->texts.count && zk_multi_result_next(&r, &one) == 1; i++) {
		if (one.type == ZK_OP_ERROR && one.err != ZK_OK)
			return zks_refused(t->z, t->texts.items[i], one.err);
	}
	return zks_refused(t->z, "nothing was done", a->err);
}

static void print_results(const struct transaction *t, struct zks_answer *a)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };
	struct zk_rd r = zk_rd(pk_buf_bytes(&a->raw));
	struct zk_multi_result one;

	if (t->c->set.json)
		pk_json_array(&j, NULL);
	while (zk_multi_result_next(&r, &one) == 1) {
		struct pk_bytes path = one.type == ZK_OP_CREATE    ? one.u.create.path
				       : one.type == ZK_OP_CREATE2 ? one.u.create2.path
								   : PK_BYTES_NONE;

		path = path.len > 0 ? zkc_strip(zks_client(t->z), path) : path;
		if (t->c->set.json && path.len > 0)
			pk_json_bytes(&j, NULL, path);
		else if (t->c->set.json)
			pk_json_null(&j, NULL);
		else if (path.len > 0)
			pk_buf_printf(&out, "%.*s\n", (int)path.len, path.data);
	}
	if (t->c->set.json)
		pk_json_end(&j);
	cli_print(&out, t->c->set.json);
}

int cmd_zk_multi(const struct cli *c)
{
	struct transaction t = { .c = c };
	struct zks_answer a = ZKS_ANSWER_INIT;
	int status = zks_open(&t.z, c);

	if (status != CLI_OK)
		return status;
	t.multi = zkc_multi_new(zks_client(t.z));
	for (size_t i = 0; status == CLI_OK && i < c->args.count; i++)
		status = add_line(&t, c->args.items[i]);
	if (status == CLI_OK && c->args.count == 0)
		status = add_stdin(&t);
	if (status == CLI_OK && t.texts.count == 0)
		status = cli_fail(c, CLI_USAGE, "no operations: nothing was done");
	if (status == CLI_OK) {
		zkc_multi_send(t.multi, zks_answer_take, &a);
		status = zks_wait(t.z, &a) == ZK_OK ? CLI_OK : refused(&t, &a);
	} else {
		zkc_multi_free(t.multi);
	}
	if (status == CLI_OK)
		print_results(&t, &a);
	pk_strs_release(&t.texts);
	return zks_end(t.z, NULL, &a, status);
}
