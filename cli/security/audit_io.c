/*
 * paddock audit, with audit verify and audit settings.
 */
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "api/stamp.h"
#include "base/encode.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/moment_io.h"
#include "cli/table.h"

#define SETTINGS     "/audit/v1/settings"
#define READING_MS   600000 /* a year of records may have to be read */
#define OBJECT_BYTES 100

/* ---- search ---- */

static void add_parameter(struct pk_buf *target, const char *name, const char *value)
{
	if (value == NULL)
		return;
	pk_buf_printf(target, "&%s=", name);
	pk_percent_encode(value, PK_PERCENT_UNRESERVED, target);
}

static int add_moment(struct remote *r, struct pk_buf *target, const char *name, const char *text)
{
	int64_t ms;

	if (text == NULL)
		return 0;
	if (moment_parse(name, text, &ms, &r->err) != 0)
		return r->err.code;
	add_parameter(target, name, stamp_time(ms).text);
	return 0;
}

static void print_records(const json_t *records, bool is_cut)
{
	struct table t = table_new("time who from action result daemon object");

	DOC_EACH (record, records) {
		table_cell(&t, "%.19sZ", value_str(record.at, "time"));
		table_members(&t, record.at, "who from action");
		if (value_int(record.at, "status") != 0)
			table_cell(&t, "%.0f", value_real(record.at, "status"));
		else
			table_text(&t, "unknown");
		table_cell(&t, "%s@%s", value_str(record.at, "daemon"),
			   value_str(record.at, "node"));
		if (value_int(record.at, "count") > 0)
			table_cell(&t, "%s: %.0f", value_str(record.at, "object"),
				   value_real(record.at, "count"));
		else
			table_shortened(&t, value_str(record.at, "object"), OBJECT_BYTES);
	}
	table_print(&t, "No record matches.");
	if (is_cut)
		cli_note("These are the newest records; --lines shows more.");
}

static int search(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	pk_buf_auto_t target = PK_BUF_INIT;
	json_auto_t *answer = NULL;

	pk_buf_printf(&target, "/audit/v1/records?limit=%d", (int)set->audit_lines);
	add_parameter(&target, "who", set->audit_who);
	add_parameter(&target, "action", set->audit_action);
	add_parameter(&target, "node", set->audit_node);
	add_parameter(&target, "text", set->audit_text);
	add_parameter(&target, "refused", set->audit_refused ? "true" : NULL);
	if (add_moment(r, &target, "since", set->audit_since) != 0 ||
	    add_moment(r, &target, "until", set->audit_until) != 0)
		return r->err.code;
	const struct request q = { .target = pk_buf_str(&target), .timeout_ms = READING_MS };
	int rc = remote_gateway(r, &q, &answer);

	if (rc != 0)
		return rc;
	const json_t *records = value_at(answer, "records");
	DOC_EACH (record, set->json ? records : NULL)
		doc_print_line(json_incref(record.at));
	if (!set->json)
		print_records(records, json_array_size(records) == (size_t)set->audit_lines);
	return 0;
}

/* ---- verify ---- */

static void print_verdict(const json_t *result)
{
	const char *gateway = value_str(result, "gateway");

	if (value_text(result, "error") != NULL) {
		cli_say("%s: not checked: %s", gateway, value_str(result, "error"));
		return;
	}
	cli_say("%s: %.0f records in %.0f chains are intact", gateway,
		value_real(result, "records"), value_real(result, "chains"));
	if (value_int(result, "copying") > 0)
		cli_say("%s: %.0f new records are still being copied here", gateway,
			value_real(result, "copying"));
	DOC_EACH (p, value_at(result, "problems"))
		cli_say("%s: audit/%s.jsonl: %s", gateway, value_str(p.at, "chain"),
			value_str(p.at, "problem"));
}

static json_t *verify_at(struct remote *r, const struct peer *gateway)
{
	pk_buf_auto_t address = PK_BUF_INIT;
	json_t *result = NULL;

	if (remote_ask(r, gateway,
		       &(struct request){ .target = "/audit/v1/verification",
					  .timeout_ms = READING_MS },
		       &result) != 0 ||
	    !json_is_array(value_at(result, "problems"))) {
		json_decref(result);
		result = json_pack("{s:o}", "error", value_string(r->err.text));
	}
	peer_format(gateway, &address);
	json_object_set_new(result, "gateway", value_string(pk_buf_str(&address)));
	return result;
}

/* Every gateway has a copy of its own, so each is asked. */
static int verify(struct remote *r)
{
	json_auto_t *results = json_array();
	bool is_damaged = false, is_unchecked = false;
	int rc = remote_get(r, remote_gateway, NULL, SETTINGS);

	if (rc != 0)
		return rc;
	for (size_t i = 0; i < r->gateways.count; i++) {
		json_t *result = verify_at(r, &r->gateways.all[i]);

		is_damaged = is_damaged || value_count(result, "problems") > 0;
		is_unchecked = is_unchecked || value_text(result, "error") != NULL;
		json_array_append_new(results, result);
		if (!r->cli->set.json)
			print_verdict(result);
	}
	if (r->cli->set.json)
		doc_print(results);
	if (is_damaged)
		cli_note("Keep a damaged file as evidence: move it away and restart that gateway, "
			 "which "
			 "then fetches a good copy if another gateway has one.");
	return is_damaged || is_unchecked ? CLI_FAILED : CLI_OK;
}

/* ---- settings ---- */

static int add_setting(struct remote *r, json_t *change, const char *pair)
{
	const char *equals = strchr(pair, '=');
	json_t *value = equals != NULL ? json_loads(equals + 1, JSON_DECODE_ANY, NULL) : NULL;

	if (value == NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s: write every_call=true, every_call=false or keep_days=NUMBER",
				  pair);
	json_object_setn_new_nocheck(change, pair, (size_t)(equals - pair), value);
	return 0;
}

static int settings(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	json_auto_t *change = json_object(), *now = NULL;
	int rc = 0;

	for (size_t i = 1; rc == 0 && i < args->count; i++)
		rc = add_setting(r, change, args->items[i]);
	if (rc == 0 && args->count > 1)
		rc = remote_gateway(r, &(struct request){ "PATCH", SETTINGS, .json = change },
				    NULL);
	if (rc == 0)
		rc = remote_get(r, remote_gateway, &now, SETTINGS);
	if (rc == 0 && r->cli->set.json)
		doc_print(now);
	else if (rc == 0)
		cli_say("every_call=%s keep_days=%.0f",
			value_flag(now, "every_call") ? "true" : "false",
			value_real(now, "keep_days"));
	return rc;
}

int cmd_audit(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;

	if (args->count == 0)
		return search(r);
	if (args->count == 1 && strcmp(args->items[0], "verify") == 0)
		return verify(r);
	if (strcmp(args->items[0], "settings") == 0)
		return settings(r);
	return pk_err_set(&r->err, PK_EINVAL,
			  "%s is neither verify nor settings; to search for it, give --grep",
			  args->items[args->count - 1]);
}
