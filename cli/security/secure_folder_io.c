/* The key folder of a secure cluster of appliances: making it, and keeping it current when keys are replaced. */
#include <errno.h>

#include "api/client/context_io.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/machines/founders_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "seed/credentials_io.h"
#include "seed/shared.h"
#include "seed/store_tls_io.h"
#include "seed/trust_io.h"

#define PASSWORD_GROUPS 4

static int issue_admin(struct remote *r, struct pk_bytes authority, struct pk_buf *out)
{
	return trust_issue(authority, &(struct trust_cert_request){ .kind = TRUST_KIND_ADMIN }, out,
			   &r->err);
}

/* ---- a new folder ---- */

/* ca.pem is written last, so that an interrupted run can be repeated. */
int secure_folder_create(struct remote *r, struct pk_buf *password)
{
	pk_buf_auto_t ca = PK_BUF_INIT, admin = PK_BUF_INIT;
	struct cluster_keys keys = { 0 };

	if (secrets_has(r, "ca.pem") || secrets_has(r, "nodes.json"))
		return pk_err_set(&r->err, PK_EEXIST,
				  "%s holds the keys of a cluster already; name a new directory",
				  secrets_folder(r));
	bool failed = pk_dir_make(secrets_folder(r), 0700, &r->err) != 0 ||
		      cluster_keys_make(&keys, &r->err) != 0 ||
		      trust_random(PASSWORD_GROUPS, password, &r->err) != 0 ||
		      trust_certificates_of(pk_buf_bytes(&keys.authority), &ca, &r->err) != 0 ||
		      issue_admin(r, pk_buf_bytes(&keys.authority), &admin) != 0 ||
		      secrets_store(r, SECRETS_CLUSTER_ID, &keys.id) != 0 ||
		      secrets_store(r, SECRETS_PASSWORD, password) != 0 ||
		      secrets_store(r, "authority.pem", &keys.authority) != 0 ||
		      secrets_store(r, "cluster.key", &keys.key) != 0 ||
		      secrets_store(r, "admin.pem", &admin) != 0 ||
		      secrets_store(r, SECRETS_ENCRYPTION, &PK_BUF_INIT) != 0 ||
		      secrets_store(r, "ca.pem", &ca) != 0;

	cluster_keys_release(&keys);
	return failed ? r->err.code : 0;
}

int cmd_cluster_create(struct remote *r)
{
	const struct cli *given = r->cli;
	struct cli with_folder = *given;
	pk_buf_auto_t password = PK_BUF_INIT;
	char *folder = given->args.items[0];

	with_folder.set.secrets = folder;
	r->cli = &with_folder;
	json_auto_t *seeds = founders_plan(r);
	int rc = seeds != NULL ? secure_folder_create(r, &password) : r->err.code;
	if (rc == 0) {
		cli_say("The keys of a new cluster are in %s. Keep that directory safe: it opens "
			"the "
			"cluster.",
			folder);
		cli_say("The first password of the user admin is %s", pk_buf_str(&password));
	}
	if (rc == 0 && json_array_size(seeds) > 0)
		rc = founders_write(r, seeds);
	else if (rc == 0)
		cli_say("Next, make a seed for each node: paddock image seed FILE --secrets %s "
			"KEY=VALUE...",
			folder);
	r->cli = given;
	return rc;
}

int secure_folder_issue(struct remote *r, json_t *seed)
{
	pk_buf_auto_t password = PK_BUF_INIT;
	struct cluster_keys keys = { 0 };
	bool failed = secrets_load_line(r, SECRETS_CLUSTER_ID, &keys.id) != 0 ||
		      secrets_load(r, "authority.pem", &keys.authority) != 0 ||
		      secrets_load_line(r, "cluster.key", &keys.key) != 0 ||
		      seed_store_check_keys(seed, &r->err) != 0 ||
		      seed_store_check_files(seed, &r->err) != 0 ||
		      credentials_issue(seed, &keys, &r->err) != 0;

	if (seed_text(seed, "members") != NULL && secrets_has(r, SECRETS_ENCRYPTION))
		value_ensure(seed, SHARED_ENCRYPTION_KEY, json_string("true"));
	if (!failed && seed_text(seed, "tls.authority") != NULL &&
	    seed_text(seed, "admin.password") == NULL && secrets_has(r, SECRETS_PASSWORD))
		failed = secrets_load_line(r, SECRETS_PASSWORD, &password) != 0 ||
			 seed_set(seed, "admin.password", pk_buf_str(&password), SEED_NEW,
				  &r->err) != 0;
	cluster_keys_release(&keys);
	return failed ? r->err.code : 0;
}

json_t *secure_folder_convert(struct remote *r)
{
	pk_buf_auto_t id = PK_BUF_INIT, password = PK_BUF_INIT, authority = PK_BUF_INIT;
	char fresh[TRUST_NODE_ID_BYTES];

	if (secrets_require(r, "authority.pem") != 0 ||
	    secrets_load(r, "authority.pem", &authority) != 0)
		return NULL;
	if (!secrets_has(r, SECRETS_CLUSTER_ID)) {
		trust_node_id_make(fresh);
		pk_buf_add_str(&id, fresh);
		if (trust_random(PASSWORD_GROUPS, &password, &r->err) != 0 ||
		    secrets_store(r, SECRETS_PASSWORD, &password) != 0 ||
		    secrets_store(r, SECRETS_CLUSTER_ID, &id) != 0)
			return NULL;
	} else if (secrets_load_line(r, SECRETS_CLUSTER_ID, &id) != 0 ||
		   secrets_load_line(r, SECRETS_PASSWORD, &password) != 0) {
		return NULL;
	}
	return json_pack("{s:o, s:o, s:o}", "cluster_id", value_string(pk_buf_str(&id)), "password",
			 value_string(pk_buf_str(&password)), "authority",
			 value_string(pk_buf_str(&authority)));
}

/* ---- contexts ---- */

/* Loads the context that has the key folder's identity. If that `is_new`, it gets the identity and a name that is free. */
static int find_own_context(struct remote *r, struct context *out, bool *is_new)
{
	pk_text_auto_t *folder = realpath(secrets_folder(r), NULL);

	if (folder == NULL)
		return pk_err_sys(&r->err, errno, "%s", secrets_folder(r));
	struct secrets_path identity = secrets_path(folder, "admin.pem");
	pk_strs_auto_t names = context_names();
	const char *base = basename(folder);

	*is_new = false;
	for (size_t i = 0; i < names.count; i++) {
		if (context_load(out, names.items[i], &PK_ERR_INIT) == 0 &&
		    out->identity_file != NULL && strcmp(out->identity_file, identity.text) == 0)
			return 0;
		context_release(out);
	}
	*is_new = true;
	out->identity_file = pk_strdup(identity.text);
	base += strspn(base, ".");
	out->name = pk_strdup(base);
	for (int number = 2; pk_strs_has(&names, out->name); number++) {
		free(out->name);
		out->name = pk_asprintf("%s-%d", base, number);
	}
	return 0;
}

void secrets_save_context(struct remote *r, const char *gateway_port)
{
	pk_strs_auto_t hosts = PK_STRS_INIT;
	pk_buf_auto_t ca = PK_BUF_INIT;
	struct context c = { 0 };
	bool is_new = false;
	int rc = find_own_context(r, &c, &is_new);

	if (rc == 0)
		rc = secrets_nodes(r, true, &hosts);
	for (size_t i = 0; i < hosts.count; i++) {
		pk_buf_auto_t gateway = PK_BUF_INIT;

		seed_add_endpoint(&gateway, hosts.items[i], gateway_port);
		if (!pk_strs_has(&c.gateways, pk_buf_str(&gateway)))
			pk_strs_add(&c.gateways, pk_buf_bytes(&gateway));
	}
	if (rc == 0 && (rc = secrets_load(r, "ca.pem", &ca)) == 0)
		rc = context_save(&c, pk_buf_bytes(&ca), &r->err);
	if (rc == 0 && is_new && (rc = context_use(c.name, &r->err)) == 0)
		cli_note("The context %s is saved and in use: commands reach this cluster with %s.",
			 c.name, c.identity_file);
	if (rc != 0)
		cli_note("No context was saved (%s); paddock login ADDRESS saves one.",
			 r->err.text);
	context_release(&c);
}

int secure_folder_use_gateways(struct remote *r, const struct pk_strs *gateways)
{
	pk_buf_auto_t ca = PK_BUF_INIT;
	struct context c = { 0 };
	bool is_new;
	int rc = find_own_context(r, &c, &is_new);

	pk_strs_release(&c.gateways);
	for (size_t i = 0; i < gateways->count; i++)
		pk_strs_add(&c.gateways, pk_bytes_str(gateways->items[i]));
	c.is_forwarded = true;
	if (rc == 0 && (rc = secrets_load(r, "ca.pem", &ca)) == 0 &&
	    (rc = context_save(&c, pk_buf_bytes(&ca), &r->err)) == 0)
		rc = context_use(c.name, &r->err);
	context_release(&c);
	return rc;
}

int secure_folder_remove_context(struct remote *r)
{
	struct context c = { 0 };
	bool is_new = true;
	int rc = find_own_context(r, &c, &is_new);

	if (rc == 0 && !is_new)
		rc = context_remove(c.name, &r->err);
	context_release(&c);
	return rc;
}

static bool trusts_one_of(const char *ca_file, const json_t *authorities)
{
	pk_buf_auto_t pem = PK_BUF_INIT;
	bool found = false;

	if (ca_file != NULL && pk_file_read(ca_file, SEED_BYTES_MAX, &pem, &PK_ERR_INIT) == 0)
		DOC_MEMBERS (authorities, id, certificate)
			found |= json_string_length(certificate) > 0 &&
				 strstr(pk_buf_str(&pem), json_string_value(certificate)) != NULL;
	return found;
}

static int update_contexts(struct remote *r, const json_t *authorities, struct pk_bytes ca)
{
	pk_strs_auto_t names = context_names();
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < names.count; i++) {
		struct context c;

		if (context_load(&c, names.items[i], &PK_ERR_INIT) == 0 && !c.by_host_name &&
		    trusts_one_of(c.ca_file, authorities))
			rc = context_save(&c, ca, &r->err);
		context_release(&c);
	}
	return rc;
}

/* ---- replaced keys ---- */

static int update_if_present(struct remote *r, const char *name, const char *text)
{
	pk_buf_auto_t content = PK_BUF_INIT;

	pk_buf_add_str(&content, text);
	return secrets_has(r, name) ? secrets_store(r, name, &content) : 0;
}

/* Keeps what opens a node that is switched off now, so that it can still be reset. */
static int retire(struct remote *r, const json_t *authorities, const struct pk_buf *admin)
{
	DOC_MEMBERS (authorities, id, certificate) {
		struct pk_bytes ca = pk_bytes_str(json_string_value(certificate));
		pk_text_auto_t *dir = pk_asprintf("%s/retired-%.8s", secrets_folder(r), id);

		if (trust_cert_is_signed_by(pk_buf_bytes(admin), ca) &&
		    (pk_dir_make(dir, 0700, &r->err) != 0 ||
		     pk_file_replace(secrets_path(dir, "ca.pem").text, ca, 0600, true, &r->err) !=
			     0 ||
		     pk_file_replace(secrets_path(dir, "admin.pem").text, pk_buf_bytes(admin), 0600,
				     true, &r->err) != 0))
			return r->err.code;
	}
	return 0;
}

static int update_admin(struct remote *r, const json_t *authorities, const char *authority)
{
	pk_buf_auto_t old = PK_BUF_INIT, fresh = PK_BUF_INIT;
	int rc = secrets_load(r, "admin.pem", &old);

	if (rc == 0 && !trust_cert_is_signed_by(pk_buf_bytes(&old), pk_bytes_str(authority)) &&
	    (rc = retire(r, authorities, &old)) == 0 &&
	    (rc = issue_admin(r, pk_bytes_str(authority), &fresh)) == 0)
		rc = secrets_store(r, "admin.pem", &fresh);
	return rc;
}

/* A folder that had only ca.pem and admin.pem does not get the cluster's secrets. */
static int update_folder(struct remote *r, const json_t *trust_document, const json_t *secrets,
			 const struct pk_buf *ca)
{
	const char *authority = value_text(secrets,
					   value_str(trust_document, "authorities.current"));
	const char *key = value_text(secrets, value_str(trust_document, "keys.current"));

	if (authority == NULL || key == NULL)
		return pk_err_set(&r->err, PK_EAGAIN, "the control machine lacks the present keys");
	if (secrets_store(r, "ca.pem", ca) != 0 ||
	    update_admin(r, value_at(trust_document, "authorities.all"), authority) != 0 ||
	    update_if_present(r, "authority.pem", authority) != 0)
		return r->err.code;
	return update_if_present(r, "cluster.key", key);
}

int secure_folder_follow(struct remote *r, const json_t *trust_document, const json_t *secrets)
{
	json_t *authorities = value_at(trust_document, "authorities.all");
	pk_buf_auto_t ca = PK_BUF_INIT;
	bool are_texts = true;

	DOC_MEMBERS (authorities, id, certificate) {
		if (json_is_string(certificate))
			pk_buf_add_str(&ca, json_string_value(certificate));
		else
			are_texts = false;
	}
	if (!are_texts || ca.len == 0)
		return pk_err_set(&r->err, PK_EPROTO, "the trust document lists no authority");
	if (secrets_has(r, "admin.pem") && update_folder(r, trust_document, secrets, &ca) != 0)
		return r->err.code;
	return update_contexts(r, authorities, pk_buf_bytes(&ca));
}
