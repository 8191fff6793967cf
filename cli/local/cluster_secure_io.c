#include "cli/local/cluster_secure_io.h"

#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/cmd.h"
#include "cli/local/daemon_kinds_io.h"
#include "seed/trust_io.h"
#include "trust/issue_io.h"
#include "trust/keyring_io.h"

#define FILE_BYTES_MAX (1u << 20)

static char *path_of(const struct cluster *c, const char *name)
{
	return pk_asprintf("%s/security/%s", c->dir, name);
}

static bool has(const struct cluster *c, const char *name)
{
	pk_text_auto_t *path = path_of(c, name);

	return access(path, F_OK) == 0;
}

int cluster_secure_read(const struct cluster *c, const char *name, struct pk_buf *out,
			struct pk_err *err)
{
	pk_text_auto_t *path = path_of(c, name);

	return pk_file_read(path, FILE_BYTES_MAX, out, err);
}

int cluster_secure_write(const struct cluster *c, const char *name, const struct pk_buf *secret,
			 struct pk_err *err)
{
	pk_text_auto_t *path = path_of(c, name);

	return pk_file_replace(path, pk_buf_bytes(secret), 0600, true, err);
}

bool cluster_is_secure(const struct cluster *c)
{
	return has(c, "admin/cluster.json");
}

char *cluster_secure_dir(const struct cluster *c, size_t i)
{
	return pk_asprintf("security/%s.%d", cluster_kind_name(&c->servers[i]), c->servers[i].id);
}

static enum trust_kind kind_of(const struct cluster_server *s)
{
	return s->kind != NULL ? trust_kind_parse(s->kind->daemon->certificate) : TRUST_KIND_STORE;
}

static int issue(const struct cluster *c, enum trust_kind kind, struct pk_buf *authority,
		 struct pk_buf *identity, struct pk_err *err)
{
	/* Only the gateway gets the last name, for its --login_port. */
	static const char *const hosts[] = { "127.0.0.1", "localhost", "master.mesos" };
	char id[TRUST_NODE_ID_BYTES];
	const struct trust_cert_request request = { .kind = kind,
						    .node_id = id,
						    .hosts = hosts,
						    .host_count = PK_COUNT(hosts) -
								  (kind != TRUST_KIND_GATEWAY) };
	int rc = cluster_secure_read(c, "authority.pem", authority, err);

	trust_node_id_make(id);
	return rc != 0 ? rc : trust_issue(pk_buf_bytes(authority), &request, identity, err);
}

static struct keyring *load_keyring(const struct cluster *c, struct pk_err *err)
{
	pk_buf_auto_t key = PK_BUF_INIT;

	if (cluster_secure_read(c, "cluster.key", &key, err) != 0)
		return NULL;
	return keyring_new((const char *const[]){ pk_buf_str(&key) }, 1, err);
}

/* Writes the directory's cluster.json, which comes last, and all its other files if that is missing. */
static int write_dir(const struct cluster *c, const char *name, enum trust_kind kind,
		     struct trust_cluster *settings, struct pk_err *err)
{
	pk_buf_auto_t authority = PK_BUF_INIT, identity = PK_BUF_INIT;
	pk_text_auto_t *dir = path_of(c, name), *last = pk_asprintf("%s/cluster.json", name);
	struct keyring *keyring = NULL;
	bool is_new = !has(c, last);
	int rc = is_new ? issue(c, kind, &authority, &identity, err) : 0;

	snprintf(settings->node, sizeof(settings->node), "%s", name);
	if (rc == 0 && is_new && kind == TRUST_KIND_GATEWAY &&
	    (keyring = load_keyring(c, err)) == NULL)
		rc = err->code;
	if (rc == 0)
		rc = trust_dir_write(dir,
				     &(struct trust_files){ .authorities = pk_buf_bytes(&authority),
							    .identity = pk_buf_bytes(&identity),
							    .cluster = settings,
							    .keyring = keyring },
				     err);
	keyring_free(keyring);
	return rc;
}

int cluster_secure_found(const struct cluster *c, struct pk_err *err)
{
	if (cluster_is_secure(c)) /* an earlier attempt has failed after this step */
		return 0;
	/* The client ports serve TLS themselves: 2281 is the first server's port for its peers. */
	struct trust_cluster settings = { .store_tls_port = TRUST_STORE_PORT };
	pk_buf_auto_t authority = PK_BUF_INIT, key = PK_BUF_INIT;
	pk_text_auto_t *dir = path_of(c, "");

	trust_node_id_make(settings.cluster_id);
	if (pk_dir_make(dir, 0700, err) != 0 || trust_authority_make(&authority, err) != 0 ||
	    trust_random(TRUST_KEY_GROUPS, &key, err) != 0 ||
	    cluster_secure_write(c, "authority.pem", &authority, err) != 0 ||
	    cluster_secure_write(c, "cluster.key", &key, err) != 0)
		return err->code;
	return write_dir(c, "admin", TRUST_KIND_ADMIN, &settings, err);
}

static void list_gateways(const struct cluster *c, struct trust_cluster *settings)
{
	settings->gateway_count = 0;
	for (size_t i = c->count;
	     i < cluster_total(c) && settings->gateway_count < TRUST_GATEWAYS_MAX; i++) {
		uint16_t port = c->servers[i].ports[DAEMON_HTTP_PORT];

		if (c->servers[i].kind == &daemon_kinds[DAEMON_GATEWAY] && port != 0)
			snprintf(settings->gateways[settings->gateway_count++], TRUST_NAME_BYTES,
				 "127.0.0.1:%u", port);
	}
}

int cluster_secure_update(const struct cluster *c, size_t wanted, struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	struct trust_cluster settings = { 0 };

	if (!cluster_is_secure(c))
		return 0;
	int rc = cluster_secure_read(c, "admin/cluster.json", &text, err);
	if (rc == 0 && trust_cluster_parse(pk_buf_bytes(&text), &settings, err) != 0)
		rc = pk_err_wrap(err, "%s/security/admin/cluster.json", c->dir);
	list_gateways(c, &settings);
	if (rc == 0)
		rc = write_dir(c, "admin", TRUST_KIND_ADMIN, &settings, err);
	for (size_t i = 0; rc == 0 && i < cluster_total(c); i++) {
		pk_text_auto_t *name = pk_asprintf("%s.%d", cluster_kind_name(&c->servers[i]),
						   c->servers[i].id);

		if (i < c->count || i == wanted || has(c, name))
			rc = write_dir(c, name, kind_of(&c->servers[i]), &settings, err);
	}
	return rc;
}

struct net_tls *cluster_admin_tls(const struct cluster *c)
{
	struct pk_err err = PK_ERR_INIT;

	if (!cluster_is_secure(c))
		return NULL;
	pk_text_auto_t *ca = path_of(c, "admin/ca.pem"),
		       *identity = path_of(c, "admin/identity.pem");
	struct net_tls *tls = net_tls_new(
		&(struct net_tls_opts){ .cert_file = identity, .trust_file = ca }, &err);
	if (tls == NULL)
		cli_note("going on without the administrator's certificate: %s", err.text);
	return tls;
}
