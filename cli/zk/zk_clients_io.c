/* paddock zk clients. */
#include <inttypes.h>

#include "base/json.h"
#include "cli/local/local_io.h"
#include "cli/table.h"
#include "cli/zk/zk_control_io.h"
#include "zkproto/census.h"

static int take_census(struct zk_control *control, struct zk_census *census, struct pk_err *err)
{
	pk_buf_auto_t arguments = PK_BUF_INIT;
	struct pk_bytes body;
	int rc = 0;

	while (rc == 0 && zk_census_request(census, &arguments)) {
		rc = zk_control_ask(control, ZK_MOVE_SESSIONS, pk_buf_bytes(&arguments), &body,
				    err);
		if (rc == 0) {
			rc = zk_census_take(census, body, err);
		} else if (rc == PK_ESTATE && census->done > 0 &&
			   !zks_interrupted(control->session)) {
			zk_census_skip(census, err->text);
			rc = 0;
		}
	}
	return rc;
}

static void add_cells(struct table *t, const struct zk_census_row *row)
{
	const struct zk_move_session *s = &row->session;
	struct pk_buf text = PK_BUF_INIT;

	table_cell(t, "0x%" PRIx64, (uint64_t)s->id);
	pk_buf_add_bytes(&text, s->user);
	table_take(t, &text);
	zk_census_add_address(s, &text);
	table_take(t, &text);
	table_cell(t, "%" PRId64, row->server);
	table_cell(t, "%" PRId64, s->watches);
	table_cell(t, "%" PRId64 "%s", s->ephemerals,
		   s->ephemerals >= ZK_MOVE_EPHEMERALS_COUNTED ? "+" : "");
	table_cell(t, "%.0f", row->requests_per_s);
	table_cell(t, "%.0f", row->writes_per_s);
	table_cell(t, "%.0f", row->bytes_per_s);
	table_cell(t, "%" PRId64, s->requests);
}

/* The command's own session is left out. */
static void print_census(struct zks *z, const struct zk_census *census)
{
	struct table t = table_new("session user address server watches ephemerals requests/s "
				   "writes/s bytes/s requests");
	struct pk_buf out = PK_BUF_INIT;
	struct pk_json j = { .out = &out, .indent = 2 };
	bool wants_json = zks_cli(z)->set.json;
	struct zkc_info own;

	zkc_info(zks_client(z), &own);
	pk_json_array(&j, NULL);
	for (size_t i = 0; i < census->count; i++) {
		if (census->rows[i].session.id == own.session_id)
			continue;
		if (wants_json)
			zk_census_write_row(&j, &census->rows[i]);
		else
			add_cells(&t, &census->rows[i]);
	}
	pk_json_end(&j);
	if (wants_json) {
		cli_print(&out, true);
		pk_strs_release(&t.cells);
	} else {
		table_print(&t, "No other client is connected.");
		pk_buf_release(&out);
	}
}

/* The pause ends early at a signal, and the next request then fails. */
static void pause_for(struct zks *z, int64_t ms)
{
	enum { STEP_MS = 100 };

	for (; ms > 0 && !zks_interrupted(z); ms -= STEP_MS)
		local_pause(zks_loop(z), ms < STEP_MS ? ms : STEP_MS);
}

int cmd_zk_clients(const struct cli *c)
{
	struct zk_census first = { 0 }, second = { 0 };
	struct pk_err err = PK_ERR_INIT;
	struct zk_control control;
	int status = zk_control_begin(&control, c);

	if (status != CLI_OK)
		return status;
	int rc = take_census(&control, &first, &err);

	if (rc == 0) {
		pause_for(control.session, c->set.load_interval_ms);
		rc = take_census(&control, &second, &err);
	}
	if (rc == 0) {
		zk_census_rate(&second, &first);
		print_census(control.session, &second);
	}
	for (size_t i = 0; rc == 0 && i < second.problems.count; i++)
		status = cli_fail(c, CLI_NO_ANSWER, "the list may lack clients, because %s",
				  second.problems.items[i]);
	zk_census_release(&first);
	zk_census_release(&second);
	return zk_control_end(&control, rc == 0 ? status : zk_control_fail(c, &err));
}
