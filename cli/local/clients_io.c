#include "cli/local/clients_io.h"

#include "base/mem.h"
#include "cli/doc.h"
#include "cli/local/cluster_secure_io.h"
#include "cli/local/local_io.h"
#include "trust/issue_io.h"

#define LIST_FILE   "clients.json"
#define AUTHORITY   "local" /* in place of a fingerprint, since the authority is never replaced */
#define CLIENTS_MAX 1000    /* with the revoked ones */

bool local_clients_available(const struct cli *cli)
{
	cluster_auto_t c = CLUSTER_INIT;

	return cluster_dir(cli->set.dir, &c.dir, &PK_ERR_INIT) == 0 && cluster_is_secure(&c);
}

/* Locks the cluster, and returns its list, owned; or NULL. */
static json_t *open_list(const struct cli *cli, struct cluster *c, struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	bool found;

	if (local_open(cli, c, &found, err) != 0)
		return NULL;
	int rc = cluster_secure_read(c, LIST_FILE, &text, err);
	json_auto_t *list = rc == 0 ? value_parse(pk_buf_bytes(&text), err) : NULL;
	if (rc == PK_ENOENT)
		return json_pack("{s:{}, s:[], s:{s:s, s:{s:b}}}", "clients", "revoked",
				 "authorities", "current", AUTHORITY, "all", AUTHORITY, true);
	if (json_is_object(value_at(list, "clients")) && json_is_array(value_at(list, "revoked")))
		return json_incref(list);
	if (rc == 0)
		pk_err_set(err, PK_ESTATE, "%s/security/" LIST_FILE " is damaged", c->dir);
	return NULL;
}

static int save_list(const struct cluster *c, const json_t *list, struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	value_format(list, &text);

	return cluster_secure_write(c, LIST_FILE, &text, err);
}

json_t *local_clients_list(const struct cli *cli, struct pk_err *err)
{
	cluster_auto_t c = CLUSTER_INIT;

	return open_list(cli, &c, err);
}

static json_t *sign(const struct cluster *c, const json_t *wish, struct pk_err *err)
{
	pk_buf_auto_t authority = PK_BUF_INIT, ca = PK_BUF_INIT, certificate = PK_BUF_INIT,
		      servers = PK_BUF_INIT;
	char id[TRUST_NODE_ID_BYTES];
	const struct trust_cert_request request = { .client = value_str(wish, "name"),
						    .node_id = id,
						    .life_s = value_int(wish, "life_s"),
						    .now_s = net_wall_ms() / 1000 };

	trust_node_id_make(id);
	cluster_connect_string(c, &servers);
	if (cluster_secure_read(c, "authority.pem", &authority, err) != 0 ||
	    trust_certificates_of(pk_buf_bytes(&authority), &ca, err) != 0 ||
	    trust_sign(pk_buf_bytes(&authority), &request, pk_bytes_str(value_str(wish, "request")),
		       &certificate, err) != 0)
		return NULL;
	return json_pack("{s:s, s:s, s:I, s:{s:s}, s:s}", "id", id, "certificate",
			 pk_buf_str(&certificate), "expires",
			 (json_int_t)request.now_s + request.life_s, "ca", AUTHORITY,
			 pk_buf_str(&ca), "servers", pk_buf_str(&servers));
}

json_t *local_clients_add(const struct cli *cli, const json_t *wish, struct pk_err *err)
{
	cluster_auto_t c = CLUSTER_INIT;
	json_auto_t *list = open_list(cli, &c, err);

	if (list == NULL)
		return NULL;
	if (value_count(list, "clients") + value_count(list, "revoked") >= CLIENTS_MAX) {
		pk_err_set(err, PK_ELIMIT, "a local cluster issues at most %d client certificates",
			   CLIENTS_MAX);
		return NULL;
	}
	json_auto_t *answer = sign(&c, wish, err);
	if (answer == NULL)
		return NULL;
	json_object_set_new(value_at(list, "clients"), value_str(answer, "id"),
			    json_pack("{s:O, s:O, s:s}", "name", value_at(wish, "name"), "expires",
				      value_at(answer, "expires"), "authority", AUTHORITY));
	return save_list(&c, list, err) == 0 ? json_incref(answer) : NULL;
}

static int tell_servers(const struct cluster *c, const json_t *revoked, struct pk_err *err)
{
	pk_buf_auto_t lines = PK_BUF_INIT;
	int rc = 0;

	DOC_EACH (id, revoked)
		if (json_is_string(id.at))
			pk_buf_printf(&lines, "%s\n", json_string_value(id.at));
	for (size_t i = 0; rc == 0 && i < c->count; i++) {
		pk_text_auto_t *name = pk_asprintf("server.%d/revoked", c->servers[i].id);

		rc = cluster_secure_write(c, name, &lines, err);
	}
	return rc;
}

/* The list is saved last, so that an interrupted command can be repeated. */
json_t *local_clients_revoke(const struct cli *cli, const char *name_or_id, struct pk_err *err)
{
	cluster_auto_t c = CLUSTER_INIT;
	json_auto_t *list = open_list(cli, &c, err);
	json_t *clients = value_at(list, "clients"), *revoked = value_at(list, "revoked");
	json_auto_t *chosen = json_object();

	if (list == NULL)
		return NULL;
	DOC_MEMBERS (clients, id, client)
		if (value_is(client, "name", name_or_id) || strcmp(id, name_or_id) == 0)
			json_object_set(chosen, id, client);
	DOC_KEYS (chosen, id) {
		json_array_append_new(revoked, json_string(id));
		json_object_del(clients, id);
	}
	if (json_object_size(chosen) == 0)
		pk_err_set(err, PK_ESTATE,
			   "no client certificate has that name or id; paddock client list shows "
			   "them");
	else if (tell_servers(&c, revoked, err) == 0 && save_list(&c, list, err) == 0)
		return json_incref(chosen);
	return NULL;
}
