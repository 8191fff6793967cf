#include "cli/backup/backup_znodes_io.h"

#include <unistd.h>

#include "base/mem.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_state_io.h"
#include "cli/zk/zk_export_io.h"
#include "trust/zones.h"

#define SESSION_MS 30000

struct store_session {
	struct cli cli; /* the command's, with the store's addresses; borrows */
	struct pk_buf servers;
	struct zks *z;
};

static void add_servers(const json_t *list, bool tls, struct pk_buf *out)
{
	DOC_EACH (daemon, value_at(list, "daemons")) {
		const json_t *ports = value_at(daemon.at, "ports");
		const json_t *port = tls ? doc_find(ports, "name", "tls") : NULL;
		const char *host = doc_text(daemon.at, "host");

		if (port == NULL)
			port = doc_find(ports, "name", "client");
		if (port != NULL && value_is(daemon.at, "kind", "store"))
			pk_buf_printf(out, strchr(host, ':') != NULL ? "%s[%s]:%d" : "%s%s:%d",
				      out->len > 0 ? "," : "", host, (int)value_int(port, "port"));
	}
}

/* Root on a control machine has the administrator's certificate also while the context holds a token. */
static int choose_certificate(struct remote *r, struct cli_settings *set)
{
	static char of_machine[] = CONTEXT_MACHINE_DIR "/identity.pem";

	if (set->ca == NULL)
		set->ca = r->context.ca_file;
	if (set->cert == NULL)
		set->cert = r->context.identity_file;
	if (set->cert == NULL && access(of_machine, R_OK) == 0)
		set->cert = of_machine;
	if (set->cert != NULL)
		return 0;
	return pk_err_set(
		&r->err, PK_EAUTH,
		"the clients' znodes need the administrator's certificate: run this as root on "
		"a control machine, or add --cert paddock-secrets/admin.pem");
}

/* Call session_close in any case. */
static int session_open(struct remote *r, struct store_session *s)
{
	json_auto_t *list = NULL;

	*s = (struct store_session){ .cli = *r->cli };
	s->cli.set.session_ms = SESSION_MS;
	if (gateway_find(r) != 0)
		return r->err.code;
	if (r->context.gateways.count == 0) { /* a local cluster, whose folder names the servers */
		unsetenv("PADDOCK_SERVER");
	} else {
		if (backup_send(r, "GET", "/paddock/v1/daemons", NULL, &list) != 0)
			return pk_err_wrap(&r->err, "finding the store's servers");
		s->cli.set.tls = value_flag(list, "cluster.secure");
		add_servers(list, s->cli.set.tls, &s->servers);
		s->cli.set.server = (char *)pk_buf_str(&s->servers);
		if (s->cli.set.tls && choose_certificate(r, &s->cli.set) != 0)
			return r->err.code;
	}
	if (zks_open(&s->z, &s->cli) != CLI_OK)
		return pk_err_set(&r->err, PK_ETIMEDOUT,
				  "the store gave no session for the clients' znodes");
	return 0;
}

static int session_close(struct store_session *s, int rc)
{
	zks_close(s->z, CLI_OK);
	pk_buf_release(&s->servers);
	return rc;
}

static int read_snapshot(struct zk_tree_copy *snapshot, json_t *state, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT, data = PK_BUF_INIT;
	json_t *tops = json_array();
	const char *path, *acl;
	json_int_t count = 0;
	int32_t failure = ZK_OK;

	zk_export_header(snapshot, "/", &text);
	while (failure == ZK_OK && text.len < BACKUP_BYTES_MAX &&
	       zk_tree_copy_next(snapshot, &path, &data, &acl, &failure)) {
		if (zone_of(pk_bytes_str(path)) == NULL) {
			zk_export_node(path, pk_buf_bytes(&data), acl, &text);
			count++;
			if (strrchr(path, '/') == path)
				json_array_append_new(tops, value_string(path));
		}
		pk_buf_clear(&data);
	}
	json_object_set_new(
		state, "znodes",
		json_pack("{sI so ss}", "count", count, "tops", tops, "export", pk_buf_str(&text)));
	bool is_too_large = text.len >= BACKUP_BYTES_MAX;
	pk_buf_release(&text);
	pk_buf_release(&data);
	if (is_too_large)
		return pk_err_set(
			err, PK_ELIMIT,
			"the znodes are larger than 1 GiB: save them with paddock zk export");
	if (failure != ZK_OK || value_at(state, "znodes") == NULL)
		return pk_err_set(err, PK_EIO, "the temporary file of the znodes cannot be read");
	return 0;
}

int backup_znodes_read(struct remote *r, json_t *state)
{
	struct zk_tree_copy *snapshot = NULL;
	struct store_session s;
	char *where = NULL;

	if (session_open(r, &s) != 0)
		return session_close(&s, r->err.code);
	cli_progress("reading znodes");
	int32_t failure = zk_tree_copy_take(s.z, "/", &snapshot, &where);
	int rc = failure == ZK_OK
			 ? read_snapshot(snapshot, state, &r->err)
			 : pk_err_set(&r->err, PK_EIO, "reading znodes: %s: %s%s", where,
				      zk_error_text(failure),
				      failure == ZK_ENOAUTH ? "; give --auth digest:super:PASSWORD"
							    : "");

	cli_progress_end();
	zk_tree_copy_free(snapshot);
	free(where);
	return session_close(&s, rc);
}

int backup_znodes_check(struct remote *r, const json_t *state, bool replace)
{
	struct zks_answer answer = ZKS_ANSWER_INIT;
	struct store_session s;
	struct pk_bytes name;

	if (value_int(state, "znodes.count") == 0)
		return 0;
	int rc = session_open(r, &s);
	if (rc != 0 || replace)
		return session_close(&s, rc);
	zkc_children(zks_client(s.z), pk_bytes_str("/"), ZKC_NO_WATCH, zks_answer_take, &answer);
	if (zks_wait(s.z, &answer) != ZK_OK)
		rc = pk_err_set(&r->err, PK_EIO, "listing the znodes: %s",
				zk_error_text(answer.err));
	for (struct zk_strings names = zks_answer_names(&answer);
	     rc == 0 && zk_strings_next(&names, &name);) {
		char *path = pk_asprintf("/%.*s", (int)name.len, (const char *)name.data);

		if (value_lists(value_at(state, "znodes.tops"), path))
			rc = pk_err_set(
				&r->err, PK_ESTATE,
				"the store already has %s. Nothing was changed. To overwrite the "
				"znodes that the backup has too, add --replace",
				path);
		free(path);
	}
	session_close(&s, rc);
	zks_answer_release(&answer);
	return rc;
}

int backup_znodes_write(struct remote *r, const json_t *state)
{
	struct store_session s;

	if (value_int(state, "znodes.count") == 0)
		return 0;
	int rc = session_open(r, &s);
	if (rc == 0 &&
	    zk_import_text(&s.z, pk_bytes_str(doc_text(state, "znodes.export"))) != CLI_OK)
		rc = pk_err_set(&r->err, PK_EIO, "the store did not take all of them");
	return session_close(&s, rc);
}
