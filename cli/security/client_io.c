/* paddock client add, list and revoke: certificates for applications that use the store. */
#include <errno.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/local/clients_io.h"
#include "cli/machines/machine_io.h"
#include "cli/security/client_state.h"
#include "cli/security/cluster_keys_impl.h"
#include "cli/table.h"
#include "seed/trust_io.h"
#include "trust/client.h"
#include "trust/issue_io.h"

#define PASSWORD_GROUPS 4
#define CHANGE_MS       30000 /* longer than a control machine waits for the store */
#define DATE_BYTES      10

enum client_file { FILE_CA, FILE_PEM, FILE_PKCS12, FILE_PROPERTIES, FILE_COUNT };
static const char *const file_names[FILE_COUNT] = { "ca.pem", "client.pem", "client.p12",
						    "client.properties" };

static struct stamp expiry_date(const json_t *client)
{
	struct stamp date = stamp_time(value_int(client, "expires") * 1000);

	date.text[DATE_BYTES] = '\0';
	return date;
}

/* Without --dir, the local cluster is meant only if there are no keys of a cluster of machines. */
static int choose_cluster(struct remote *r, bool *is_local)
{
	const struct cli_settings *set = &r->cli->set;
	bool names_keys = set->secrets != NULL || cli_variable("PADDOCK_SECRETS") != NULL ||
			  cli_variable("PADDOCK_CONTEXT") != NULL;
	bool names_dir = set->dir != NULL || (!names_keys && cli_variable("PADDOCK_DIR") != NULL);

	*is_local = false;
	if (set->dir != NULL && set->secrets != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "give either --dir or --secrets");
	if (!names_dir && secrets_login(r) == 0)
		return 0;
	*is_local = (names_dir || !names_keys) && local_clients_available(r->cli);
	if (!*is_local && names_dir)
		pk_err_set(&r->err, PK_EINVAL,
			   "that directory has no secure cluster; paddock up --secure makes one");
	return *is_local ? 0 : r->err.code;
}

/* ---- add ---- */

/* Returns the absolute path of a directory that has none of the files yet, owned; or NULL. */
static char *make_directory(struct remote *r, const char *path)
{
	for (size_t i = 0; i < FILE_COUNT; i++) {
		if (access(secrets_path(path, file_names[i]).text, F_OK) != 0)
			continue;
		pk_err_set(&r->err, PK_EINVAL, "%s/%s exists; name a new directory with --out",
			   path, file_names[i]);
		return NULL;
	}
	if (pk_dir_make(path, 0700, &r->err) != 0)
		return NULL;
	char *dir = access(path, W_OK) == 0 ? realpath(path, NULL) : NULL;
	if (dir == NULL)
		pk_err_sys(&r->err, errno, "%s", path);
	return dir;
}

/* Makes the key here, so that it never crosses the network. Returns the answer, owned; or NULL. */
static json_t *request_certificate(struct remote *r, bool is_local, const char *name,
				   struct pk_buf *key)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (trust_signing_request_make(key, &text, &r->err) != 0)
		return NULL;
	json_auto_t *wish = json_pack("{s:s, s:s, s:I}", "name", name, "request", pk_buf_str(&text),
				      "life_s", (json_int_t)r->cli->set.client_days * 86400);
	if (is_local)
		return local_clients_add(r->cli, wish, &r->err);
	return machine_ask_cluster(r, (struct node_request){ .method = "POST",
							     .target = "/v1/clients",
							     .json = wish,
							     .timeout_ms = CHANGE_MS });
}

static void add_java_settings(const char *dir, const char *password, struct pk_buf *out)
{
	pk_buf_printf(out,
		      "zookeeper.client.secure=true\n"
		      "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\n"
		      "zookeeper.ssl.trustStore.location=%s/%s\n"
		      "zookeeper.ssl.keyStore.location=%s/%s\n"
		      "zookeeper.ssl.keyStore.password=%s\n",
		      dir, file_names[FILE_CA], dir, file_names[FILE_PKCS12], password);
}

static int write_files(struct remote *r, const char *dir, const json_t *answer, struct pk_bytes key)
{
	struct pk_buf files[FILE_COUNT] = { 0 }, password = PK_BUF_INIT;
	int rc = trust_random(PASSWORD_GROUPS, &password, &r->err);

	DOC_MEMBERS (value_at(answer, "ca"), fingerprint, authority)
		pk_buf_add(&files[FILE_CA], json_string_value(authority),
			   json_string_length(authority));
	pk_buf_add_str(&files[FILE_PEM], value_str(answer, "certificate"));
	pk_buf_add_bytes(&files[FILE_PEM], key);
	add_java_settings(dir, pk_buf_str(&password), &files[FILE_PROPERTIES]);
	if (rc == 0)
		rc = trust_identity_pkcs12(pk_buf_bytes(&files[FILE_PEM]), r->cli->args.items[0],
					   pk_buf_str(&password), &files[FILE_PKCS12], &r->err);
	for (size_t i = 0; i < FILE_COUNT; i++) {
		if (rc == 0)
			rc = pk_file_replace(secrets_path(dir, file_names[i]).text,
					     pk_buf_bytes(&files[i]), 0600, true, &r->err);
		pk_buf_release(&files[i]);
	}
	pk_buf_release(&password);
	return rc;
}

static void say_usage(const char *name, const char *dir, const json_t *answer)
{
	struct pk_buf text = PK_BUF_INIT;

	pk_buf_printf(&text,
		      "The certificate %s of %s is valid until %s.\n\n"
		      "connect string  %s\n"
		      "in an ACL       x509:CN=%s,OU=" TRUST_CLIENT_UNIT ",O=paddock\n"
		      "PEM with key    %s/%s\n\n"
		      "A Java client needs these properties, which are in %s/%s:\n",
		      value_str(answer, "id"), name, expiry_date(answer).text,
		      value_str(answer, "servers"), name, dir, file_names[FILE_PEM], dir,
		      file_names[FILE_PROPERTIES]);
	add_java_settings(dir, "(see that file)", &text);
	cli_print(&text, false);
}

int cmd_client_add(struct remote *r)
{
	const char *name = r->cli->args.items[0], *out = r->cli->set.client_out;
	pk_buf_auto_t key = PK_BUF_INIT;
	bool is_local;

	if (trust_client_name_check(name, &r->err) != 0 || choose_cluster(r, &is_local) != 0)
		return r->err.code;
	pk_text_auto_t *dir = make_directory(r, out != NULL ? out : name);
	if (dir == NULL)
		return r->err.code;
	json_auto_t *answer = request_certificate(r, is_local, name, &key);
	int rc = answer != NULL ? write_files(r, dir, answer, pk_buf_bytes(&key)) : r->err.code;
	if (rc == 0)
		say_usage(name, dir, answer);
	return rc;
}

/* ---- list, revoke ---- */

static const char *state_of(const json_t *doc, const json_t *client)
{
	static const char *const names[] = { [CLIENT_VALID] = "valid",
					     [CLIENT_OLD_AUTHORITY] = "old-authority",
					     [CLIENT_EXPIRED] = "expired",
					     [CLIENT_AUTHORITY_REPLACED] = "authority-replaced" };

	return names[client_state(doc, client, net_wall_ms() / 1000)];
}

int cmd_client_list(struct remote *r)
{
	bool is_local;

	if (choose_cluster(r, &is_local) != 0)
		return r->err.code;
	const struct node_request q = { .target = "/v1/trust" };
	json_auto_t *doc = is_local ? local_clients_list(r->cli, &r->err)
				    : machine_ask_cluster(r, q);
	if (doc == NULL)
		return r->err.code;
	if (r->cli->set.json) {
		DOC_MEMBERS (value_at(doc, "clients"), id, client)
			doc_print_line(json_pack("{s:s, s:s, s:O?, s:s}", "name",
						 value_str(client, "name"), "id", id, "expires",
						 value_at(client, "expires"), "state",
						 state_of(doc, client)));
		return CLI_OK;
	}
	struct table t = table_new("name id expires state");
	DOC_MEMBERS (value_at(doc, "clients"), id, client) {
		table_text(&t, value_str(client, "name"));
		table_text(&t, id);
		table_text(&t, expiry_date(client).text);
		table_text(&t, state_of(doc, client));
	}
	table_print(&t, "There are no client certificates; paddock client add NAME makes one.");
	return CLI_OK;
}

int cmd_client_revoke(struct remote *r)
{
	const char *name = r->cli->args.items[0];
	bool is_local;

	if (trust_client_name_check(name, &r->err) != 0 || choose_cluster(r, &is_local) != 0)
		return r->err.code;
	pk_text_auto_t *target = pk_asprintf("/v1/clients?name=%s", name);
	const struct node_request q = { .method = "DELETE",
					.target = target,
					.timeout_ms = CHANGE_MS };
	json_auto_t *revoked = is_local ? local_clients_revoke(r->cli, name, &r->err)
					: machine_ask_cluster(r, q);
	if (revoked == NULL)
		return r->err.code;
	DOC_MEMBERS (revoked, id, client)
		cli_say("The certificate %s of %s is revoked.", id, value_str(client, "name"));
	cli_say("Each store server closes its connections as soon as it learns of that.");
	return CLI_OK;
}
