/* The session with the store in which a backup reads the clients' znodes, and a restore writes them. */
#include <inttypes.h>
#include <unistd.h>

#include "cli/ask_io.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_znodes_io.h"
#include "cli/gateway_io.h"
#include "cli/local/local_io.h"
#include "cli/zk/zk_context_io.h"

#define SESSION_MS      30000
#define ROUNDS          3 /* over all servers, which may be electing a leader */
#define ROUND_PAUSE_MS  2000
#define ITEMS_BYTES_MAX ((size_t)BACKUP_BYTES_MAX / 4 * 3) /* a backup holds them in base64 */

/* Root on a control machine has the administrator's certificate also while the context holds a token. */
static int choose_certificate(struct remote *r, struct cli_settings *set)
{
	static char of_machine[] = CONTEXT_MACHINE_DIR "/identity.pem";

	if (set->cert == NULL && access(of_machine, R_OK) == 0)
		set->cert = of_machine;
	if (set->cert != NULL)
		return 0;
	return pk_err_set(
		&r->err, PK_EAUTH,
		"the clients' znodes need the administrator's certificate: run this as root on "
		"a control machine, or add --cert paddock-secrets/admin.pem");
}

int backup_gateway_find(struct remote *r)
{
	int rc = gateway_find(r);

	if (rc != PK_EFOREIGN)
		return rc;
	const struct pk_err why = r->err;

	return pk_err_set(
		&r->err, why.code,
		"%s. For the znodes of a store without a gateway, give --server HOST:PORT",
		why.text);
}

static int ask_for_servers(struct remote *r, struct backup_session *s)
{
	if (backup_gateway_find(r) != 0)
		return r->err.code;
	if (r->context.gateways.count == 0) /* a local cluster, whose folder names the servers */
		unsetenv("PADDOCK_SERVER");
	else if (zk_context_find(r, &s->cli.set, &s->servers) != 0 ||
		 (s->cli.set.tls && choose_certificate(r, &s->cli.set) != 0))
		return r->err.code;
	return 0;
}

int backup_session_open(struct remote *r, struct backup_session *s)
{
	*s = (struct backup_session){ .cli = *r->cli };
	s->cli.set.session_ms = SESSION_MS;
	s->cli.set.server = s->cli.set.backup_server;
	if (s->cli.set.server == NULL && ask_for_servers(r, s) != 0)
		return r->err.code;
	int status = zk_control_open_session(&s->control, &s->cli);

	return status == CLI_OK
		       ? 0
		       : pk_err_set(&r->err, status == CLI_USAGE ? PK_EINVAL : PK_ETIMEDOUT,
				    "there is no session for the clients' znodes");
}

int backup_session_close(struct backup_session *s, int rc)
{
	zk_control_end(&s->control, CLI_OK);
	pk_buf_release(&s->servers);
	return rc;
}

static int dump_from(struct zk_control *control, const char *server, struct znodes *out,
		     struct pk_err *err)
{
	int rc = zk_control_connect(control, server, err);
	struct zk_move_piece piece;
	struct pk_bytes body;

	znodes_release(out);
	while (rc == 0 && out->reader.next != ZK_SNAPSHOT_END &&
	       (rc = zk_control_ask(control, ZK_MOVE_DUMP, PK_BYTES_NONE, &body, err)) == 0) {
		struct zk_rd in = zk_rd(body);

		if (zk_move_piece_decode(&in, &piece) != 0)
			return pk_err_set(err, PK_EPROTO, "%s sent a malformed piece of its tree",
					  server);
		if (out->items.len > ITEMS_BYTES_MAX)
			return pk_err_set(err, PK_ELIMIT,
					  "the znodes are larger than 768 MiB: use zk-migrate "
					  "export and import");
		cli_progress("reading znodes: %" PRId64 " of %" PRId64, piece.nodes_done,
			     piece.nodes);
		out->zxid = piece.zxid;
		rc = znodes_add_dump(out, piece.bytes, err);
	}
	return rc;
}

/* Silence alone must not count as a ZooKeeper, or else an election would make a backup inexact. */
static bool is_zookeeper(struct zks *session)
{
	char host[ZKC_IO_HOST_BYTES];
	struct ask ask = { .host = host, .word = "srvr", .tls = zks_tls(session) };

	if (net_host_port_parse(zks_server(session), ZKC_IO_PORT_DEFAULT, host, sizeof(host),
				&ask.port, NULL) == 0)
		ask_all(zks_loop(session), &ask, 1, zks_cli(session)->set.timeout_ms);
	const char *answer = pk_buf_str(&ask.answer);
	bool is = strstr(answer, "Zookeeper version") != NULL && strstr(answer, "paddock") == NULL;

	pk_buf_release(&ask.answer);
	return is;
}

int backup_session_dump(struct backup_session *s, struct znodes *out, struct pk_err *err)
{
	struct zks *session = s->control.session;
	struct pk_err why = PK_ERR_INIT;
	int rc = dump_from(&s->control, zks_server(session), out, &why);

	if (rc == PK_ETIMEDOUT && is_zookeeper(session))
		return pk_err_set(err, PK_EFOREIGN, "the store is a ZooKeeper");
	pk_strs_auto_t servers = pk_strs_split(zks_servers(session), ",");
	for (size_t i = 0; rc == PK_ETIMEDOUT && i < ROUNDS * servers.count; i++) {
		if (i % servers.count == 0)
			local_pause(zks_loop(session), ROUND_PAUSE_MS);
		rc = dump_from(&s->control, servers.items[i % servers.count], out, &why);
	}
	cli_progress_end();
	if (rc == PK_EAUTH && s->cli.set.backup_server == NULL)
		rc = PK_EFOREIGN;
	return rc == 0 ? 0 : pk_err_set(err, rc, "%s", why.text);
}
