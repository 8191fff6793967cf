/* paddock zk log. It prints page by page, because a log may have a million lines. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "cli/zk/zk_control_io.h"
#include "cli/zk/zk_text.h"

struct reading {
	struct zk_control control;
	struct zk_move_history_req wish;
	int64_t last; /* the index at which the log ended when the command began */
	int64_t oldest_ms;
	size_t lines, unknown;
};

static const char *result_of(const struct zk_move_change *c)
{
	return !c->has_result ? "unknown" : c->err == ZK_OK ? "ok" : zk_error_name(c->err);
}

static void add_json(const struct zk_move_change *c, struct pk_buf *out)
{
	struct pk_json j = { .out = out };

	pk_json_object(&j, NULL);
	pk_json_int(&j, "time_ms", c->time_ms);
	if (c->has_result)
		pk_json_printf(&j, "zxid", "0x%" PRIx64, (uint64_t)c->zxid);
	pk_json_printf(&j, "session", "0x%" PRIx64, (uint64_t)c->session);
	pk_json_bytes(&j, "user", c->user);
	pk_json_bytes(&j, "address", c->address);
	pk_json_bytes(&j, "operation", c->operation);
	pk_json_str(&j, "result", result_of(c));
	if (c->path.len > 0)
		pk_json_bytes(&j, "path", c->path);
	if (c->create_mode >= 0)
		pk_json_str(&j, "type", zk_create_mode_name(c->create_mode));
	if (c->data.data != NULL)
		node_data_json(&j, c->data);
	pk_json_end(&j);
}

static void add_cell(struct pk_bytes text, size_t width, struct pk_buf *out)
{
	size_t start = out->len;

	pk_utf8_add_line(out, text.len > 0 ? text : pk_bytes_str("-"));
	do
		pk_buf_add_u8(out, ' ');
	while (out->len - start <= width);
}

static void add_text(const struct zk_move_change *c, struct pk_buf *out)
{
	char time[40], zxid[24] = "-";

	if (c->has_result)
		snprintf(zxid, sizeof(zxid), "0x%" PRIx64, (uint64_t)c->zxid);
	pk_buf_printf(out, "%s %-12s 0x%-16" PRIx64 " ", node_time(c->time_ms, time), zxid,
		      (uint64_t)c->session);
	add_cell(c->user, 12, out);
	add_cell(c->address, 15, out);
	add_cell(c->operation, 13, out);
	pk_buf_printf(out, "%-10s ", result_of(c));
	pk_utf8_add_line(out, c->path.len > 0 ? c->path : pk_bytes_str("-"));
	if (c->create_mode > ZK_CREATE_PERSISTENT)
		pk_buf_printf(out, " (%s)", zk_create_mode_name(c->create_mode));
	if (c->data_bytes > 0)
		pk_buf_printf(out, " (%" PRId32 " bytes)", c->data_bytes);
}

static int print_changes(struct reading *r, struct pk_bytes changes, struct pk_err *err)
{
	struct pk_buf out = PK_BUF_INIT;
	struct zk_rd in = zk_rd(changes);
	struct zk_move_change change;
	int rc = 0;

	while (in.in.len > 0 && (rc = zk_move_change_decode(&in, &change)) == 0) {
		if (r->wish.with_data)
			add_json(&change, &out);
		else
			add_text(&change, &out);
		pk_buf_add_u8(&out, '\n');
		r->lines++;
		r->unknown += !change.has_result;
	}
	cli_print(&out, false);
	return rc == 0 ? 0 : pk_err_set(err, PK_EPROTO, "the store sent a malformed transaction");
}

static int read_page(struct reading *r, struct pk_err *err)
{
	pk_buf_auto_t request = PK_BUF_INIT;
	struct zk_move_history page;
	struct pk_bytes body;

	zk_move_history_req_encode(&request, &r->wish);
	int rc = zk_control_ask(&r->control, ZK_MOVE_HISTORY, pk_buf_bytes(&request), &body, err);
	struct zk_rd in = zk_rd(body);

	if (rc != 0)
		return rc;
	if (zk_move_history_decode(&in, &page) != 0 ||
	    (page.next <= r->wish.from && page.last >= r->wish.from))
		return pk_err_set(err, PK_EPROTO, "the store sent a malformed page of its log");
	if (r->wish.from > 1 && page.first > r->wish.from)
		return pk_err_set(err, PK_ESTATE,
				  "the server has cut its log meanwhile: run the command again");
	if (r->wish.from == 1 || page.last < r->last)
		r->last = page.last;
	if (r->oldest_ms == 0)
		r->oldest_ms = page.first_time_ms;
	r->wish.from = page.next;
	return print_changes(r, page.changes, err);
}

static int print_log(struct reading *r, const struct cli *c)
{
	struct zks *z = r->control.session;
	zks_answer_auto_t synced = ZKS_ANSWER_INIT;
	struct pk_err err = PK_ERR_INIT;
	char time[40];

	zkc_sync(zks_client(z), pk_bytes_str("/"), zks_answer_take, &synced);
	int32_t failure = zks_wait(z, &synced);

	if (failure != ZK_OK)
		return zks_refused(z, "sync", failure);
	do {
		if (read_page(r, &err) != 0)
			return zk_control_fail(c, &err);
		if (fflush(stdout) != 0 ||
		    ferror(stdout)) /* A reader such as head may leave early. */
			return errno == EPIPE ? CLI_OK
					      : cli_fail(c, CLI_FAILED, "standard output: %s",
							 strerror(errno));
	} while (r->wish.from <= r->last);
	cli_note("%sThe log of %s reaches back to %s.", r->lines == 0 ? "Nothing matches. " : "",
		 zks_server(z), node_time(r->oldest_ms, time));
	if (r->unknown > 0)
		cli_note("A request with the result unknown may have failed. A server remembers "
			 "only the newest results since its start, so another one may know more.");
	return CLI_OK;
}

/* A session's id is hexadecimal everywhere but in a stat, where Java prints it as a signed decimal number. */
static bool parse_session(const char *text, int64_t *id)
{
	char *end;

	errno = 0;
	*id = (int64_t)strtoull(text, &end, strncasecmp(text, "0x", 2) == 0 ? 16 : 10);
	return errno == 0 && *end == '\0' && *id != 0;
}

int cmd_zk_log(const struct cli *c)
{
	struct reading r = { .wish = { .from = 1, .with_data = c->set.json } };
	pk_text_auto_t *path = NULL;

	if (c->set.log_session != NULL && !parse_session(c->set.log_session, &r.wish.session))
		return cli_fail(c, CLI_USAGE,
				"--session %s: want an id such as 0x100000a2c4e0001, as paddock zk "
				"clients prints it",
				c->set.log_session);
	if (c->args.count > 0 && (path = zks_path(c, c->args.items[0])) == NULL)
		return CLI_USAGE;
	r.wish.path = pk_bytes_str(path != NULL ? path : "");
	int status = zk_control_begin(&r.control, c);

	if (status == CLI_OK)
		status = zk_control_end(&r.control, print_log(&r, c));
	return status;
}
