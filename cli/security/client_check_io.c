/* paddock client check: who would lose the store if it were closed, or if its old authority were dropped. */
#include "cli/machines/fleet_io.h"
#include "cli/security/client_state.h"
#include "cli/table.h"
#include "cli/zk/zk_control_io.h"
#include "seed/seed.h"

#define BY_CLOSING  "store.paddock.knownClientsOnly=true"
#define BY_ROTATION "security rotate --drop-clients"

/* `login` is a line of ZK_MOVE_LOGINS. */
static void judge_session(const json_t *trust, const char *login, json_t *rows)
{
	enum { ADDRESS, SESSION, CERTIFICATE, SCHEMES };
	pk_strs_auto_t words = pk_strs_split(login, " ,");
	const char *id = words.count > SCHEMES ? words.items[CERTIFICATE] : NULL;
	const json_t *client = json_object_get(value_at(trust, "clients"), id);
	bool is_known = pk_strs_has(&words, "x509") || pk_strs_has(&words, "sasl") ||
			pk_strs_has(&words, "service");

	if (id != NULL &&
	    (!is_known || (client != NULL && client_has_old_authority(trust, client))))
		json_array_append_new(
			rows, json_pack("{ss? ss? ss ss ss}", "client", value_text(client, "name"),
					"certificate", client != NULL ? id : NULL, "address",
					words.items[ADDRESS], "session", words.items[SESSION],
					"shut_out_by", is_known ? BY_ROTATION : BY_CLOSING));
}

static int ask_server(struct remote *r, const struct fleet *f, const char *address, json_t *rows)
{
	struct zk_control control = { .cli = r->cli, .loop = r->loop, .tls = r->tls };
	pk_buf_auto_t server = PK_BUF_INIT, text = PK_BUF_INIT;
	struct pk_bytes body;

	seed_add_endpoint(
		&server, address,
		seed_text(value_at(f->newest->settings, "own"), "store.secureClientPort"));
	int rc = zk_control_connect(&control, pk_buf_str(&server), &r->err);
	if (rc == 0 &&
	    (rc = zk_control_ask(&control, ZK_MOVE_LOGINS, PK_BYTES_NONE, &body, &r->err)) == 0)
		pk_buf_add_bytes(&text, body);
	pk_strs_auto_t logins = pk_strs_split(pk_buf_str(&text), "\n");
	for (size_t i = 0; i < logins.count; i++)
		judge_session(f->trust, logins.items[i], rows);
	zk_control_close(&control);
	return rc;
}

/* An application that is not connected now is shut out too, if nobody has made it a new certificate. */
static void add_absent(const json_t *trust, json_t *rows)
{
	json_auto_t *renewed = json_object();

	DOC_MEMBERS (value_at(trust, "clients"), id, client)
		if (client_state(trust, client, net_wall_ms() / 1000) == CLIENT_VALID)
			value_set_add(renewed, value_str(client, "name"));
	DOC_MEMBERS (value_at(trust, "clients"), id, client)
		if (client_state(trust, client, net_wall_ms() / 1000) == CLIENT_OLD_AUTHORITY &&
		    json_object_get(renewed, value_str(client, "name")) == NULL &&
		    doc_find(rows, "certificate", id) == NULL)
			json_array_append_new(
				rows, json_pack("{ss ss sn sn ss}", "client",
						value_str(client, "name"), "certificate", id,
						"address", "session", "shut_out_by", BY_ROTATION));
}

static void print_rows(const json_t *rows)
{
	struct table t = table_new("client certificate address session shut-out-by");

	DOC_EACH (row, rows)
		table_members(&t, row.at, "client certificate address session shut_out_by");
	table_print(&t, "No client that is connected now would be shut out.");
}

static int check(struct remote *r, const struct fleet *f)
{
	json_auto_t *rows = json_array();
	int status = CLI_OK;

	if (f->trust == NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "this cluster is not secure; paddock security enable closes it");
	for (const struct fleet_machine *m = f->machines; m < f->machines + f->count; m++)
		if (m->is_control && ask_server(r, f, m->address, rows) != 0)
			status = cli_fail(r->cli, CLI_NO_ANSWER,
					  "the clients of %s are not known: %s", m->name,
					  r->err.text);
	add_absent(f->trust, rows);
	for (size_t i = 0; r->cli->set.json && i < json_array_size(rows); i++)
		doc_print_line(json_incref(json_array_get(rows, i)));
	if (!r->cli->set.json && (status == CLI_OK || json_array_size(rows) > 0))
		print_rows(rows);
	return json_array_size(rows) > 0 ? CLI_FAILED : status;
}

int cmd_client_check(struct remote *r)
{
	struct fleet fleet = { 0 };
	int rc = fleet_read(r, true, &fleet);

	if (rc == 0)
		rc = check(r, &fleet);
	fleet_release(&fleet);
	return rc;
}
