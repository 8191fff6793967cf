#include "cli/security/cluster_keys_io.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/file.h>
#include <unistd.h>

#include "api/client/context_io.h"
#include "base/base64.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/security/cluster_keys_impl.h"
#include "net/crypto/cert.h"
#include "seed/seed.h"
#include "seed/trust_io.h"
#include "trust/issue_io.h"

#define NODES_FORMAT   1
#define TOKEN_LIFE_S   (INT64_C(30) * 24 * 3600)
#define DEFAULT_FOLDER "paddock-secrets"

static bool is_about_nodes(const struct cli *c)
{
	return c->command != NULL && (seed_suffix(c->command, "paddock node ") != NULL ||
				      seed_suffix(c->command, "paddock client ") != NULL ||
				      seed_suffix(c->command, "paddock security ") != NULL ||
				      seed_suffix(c->command, "paddock cluster ") != NULL);
}

/* Returns the folder whose admin.pem the context uses, or "". NULL names the current context. */
static struct secrets_path folder_of_context(const char *name)
{
	struct secrets_path folder = { "" };
	struct context c;

	if (context_load(&c, name, &PK_ERR_INIT) != 0)
		return folder;
	if (c.identity_file != NULL && strcmp(basename(c.identity_file), "admin.pem") == 0)
		snprintf(folder.text, sizeof(folder.text), "%.*s",
			 (int)(basename(c.identity_file) - c.identity_file), c.identity_file);
	context_release(&c);
	return folder;
}

/* Returns the folder of the context in use, or NULL. */
static const char *context_folder(void)
{
	static struct secrets_path folder;

	if (*folder.text == '\0')
		folder = folder_of_context(cli_variable("PADDOCK_CONTEXT"));
	return *folder.text != '\0' ? folder.text : NULL;
}

/* Returns the folder that the user has named, or NULL. */
static const char *named_folder(const struct remote *r)
{
	return r->cli->set.secrets != NULL ? r->cli->set.secrets : cli_variable("PADDOCK_SECRETS");
}

const char *secrets_folder(const struct remote *r)
{
	if (named_folder(r) != NULL)
		return named_folder(r);
	if (!is_about_nodes(r->cli) || access(DEFAULT_FOLDER, F_OK) == 0 ||
	    access(CONTEXT_MACHINE_DIR, R_OK) == 0 || context_folder() == NULL)
		return DEFAULT_FOLDER;
	return context_folder();
}

struct secrets_path secrets_path(const char *folder, const char *name)
{
	struct secrets_path path;

	snprintf(path.text, sizeof(path.text), "%s/%s", folder, name);
	return path;
}

static struct secrets_path path_of(const struct remote *r, const char *name)
{
	return secrets_path(secrets_folder(r), name);
}

bool secrets_has(const struct remote *r, const char *name)
{
	return access(path_of(r, name).text, F_OK) == 0;
}

int secrets_require(struct remote *r, const char *name)
{
	if (secrets_has(r, name))
		return 0;
	return pk_err_set(
		&r->err, PK_EINVAL,
		"%s is not there: give --secrets with the directory of the cluster's first "
		"seed or, for "
		"machines with the package, run this as root on a control machine",
		path_of(r, name).text);
}

int secrets_load(struct remote *r, const char *name, struct pk_buf *out)
{
	return pk_file_read(path_of(r, name).text, SEED_BYTES_MAX, out, &r->err);
}

int secrets_load_line(struct remote *r, const char *name, struct pk_buf *out)
{
	int rc = secrets_load(r, name, out);

	out->len = pk_text_line(pk_buf_bytes(out)).len;
	return rc;
}

int secrets_store(struct remote *r, const char *name, const struct pk_buf *content)
{
	return pk_file_replace(path_of(r, name).text, pk_buf_bytes(content), 0600, true, &r->err);
}

/* Returns the administrator's security directory of a control machine, if that is what the command means. */
static const char *machine_dir(const struct remote *r)
{
	const char *dir = named_folder(r) != NULL ? named_folder(r) : CONTEXT_MACHINE_DIR;

	if (secrets_has(r, "admin.pem") ||
	    access(secrets_path(dir, "identity.pem").text, R_OK) != 0)
		return NULL;
	return dir;
}

/* Both clusters may have a node of the name that the command is about to reset. With --yes, nobody reads a warning. */
static int check_other_context(struct remote *r)
{
	/* A rotation logs in again, while its folder is ahead of the context. */
	static bool is_checked;
	pk_buf_auto_t admin = PK_BUF_INIT, ca = PK_BUF_INIT;
	struct pk_err unused = PK_ERR_INIT;
	struct context c;

	if (is_checked || named_folder(r) != NULL || !is_about_nodes(r->cli) ||
	    strcmp(secrets_folder(r), DEFAULT_FOLDER) != 0 ||
	    context_load(&c, cli_variable("PADDOCK_CONTEXT"), &unused) != 0)
		return 0;
	bool differs = !c.by_host_name && c.ca_file != NULL &&
		       pk_file_read(c.ca_file, SEED_BYTES_MAX, &ca, &unused) == 0 &&
		       secrets_load(r, "admin.pem", &admin) == 0 &&
		       !trust_cert_is_signed_by(pk_buf_bytes(&admin), pk_buf_bytes(&ca));
	bool refuses = differs && r->cli->set.yes;

	is_checked = !refuses;
	if (refuses)
		pk_err_set(&r->err, PK_EINVAL,
			   "./" DEFAULT_FOLDER " and the context %s are of different clusters: "
			   "name the right one with --secrets DIR",
			   c.name);
	else if (differs)
		cli_note("Warning: this command acts on the cluster of ./" DEFAULT_FOLDER
			 ", not on that of the context %s. For that cluster, add --secrets %s",
			 c.name, context_folder() != NULL ? context_folder() : "DIR");
	context_release(&c);
	return refuses ? r->err.code : 0;
}

int secrets_login(struct remote *r)
{
	const char *dir = machine_dir(r);
	struct secrets_path admin = dir != NULL ? secrets_path(dir, "identity.pem")
						: path_of(r, "admin.pem");
	struct secrets_path ca = secrets_path(dir != NULL ? dir : secrets_folder(r), "ca.pem");

	net_tls_free(r->tls);
	r->tls = NULL;
	if (dir != NULL || (secrets_require(r, "admin.pem") == 0 && check_other_context(r) == 0))
		r->tls = net_tls_new(
			&(struct net_tls_opts){ .cert_file = admin.text, .trust_file = ca.text },
			&r->err);
	return r->tls != NULL ? 0 : r->err.code;
}

static int issue(struct remote *r, const char *name, const char *alt_names, struct pk_buf *out)
{
	pk_buf_auto_t authority = PK_BUF_INIT;
	int rc = secrets_load(r, "authority.pem", &authority);

	if (rc == 0)
		rc = net_cert_make(
			&(struct net_cert_request){ name, alt_names, pk_buf_bytes(&authority) },
			out, out, &r->err);
	return rc;
}

/* ca.pem is written last: a folder that has it is never made anew. */
static int create_open(struct remote *r)
{
	pk_buf_auto_t ca = PK_BUF_INIT, authority = PK_BUF_INIT, admin = PK_BUF_INIT,
		      key = PK_BUF_INIT;
	int rc = net_cert_make(&(struct net_cert_request){ .common_name = "Paddock cluster" }, &ca,
			       &authority, &r->err);

	pk_buf_add_bytes(&authority, pk_buf_bytes(&ca));
	if (rc != 0 || secrets_store(r, "authority.pem", &authority) != 0 ||
	    issue(r, "admin", "DNS:" TRUST_ADMIN, &admin) != 0 ||
	    secrets_store(r, "admin.pem", &admin) != 0 ||
	    trust_random(TRUST_KEY_GROUPS, &key, &r->err) != 0 ||
	    secrets_store(r, "cluster.key", &key) != 0 || secrets_store(r, "ca.pem", &ca) != 0)
		return r->err.code;
	cli_note("A new cluster: its keys are in %s. Keep that directory safe.",
		 path_of(r, "").text);
	return 0;
}

json_t *secrets_index(struct remote *r)
{
	struct secrets_path path = path_of(r, "nodes.json");

	if (!secrets_has(r, "nodes.json"))
		return json_pack("{s:i, s:{}}", "format", NODES_FORMAT, "nodes");
	json_t *doc = json_load_file(path.text, 0, NULL);
	if (value_int(doc, "format") == NODES_FORMAT && json_is_object(value_at(doc, "nodes")))
		return doc;
	json_decref(doc);
	pk_err_set(&r->err, PK_ECORRUPT, "%s is damaged, or of a later format", path.text);
	return NULL;
}

char *secrets_context_with_node(const char *name, const char *address)
{
	pk_strs_auto_t contexts = context_names();

	for (size_t i = 0; i < contexts.count; i++) {
		const struct secrets_path folder = folder_of_context(contexts.items[i]);
		pk_text_auto_t *path = pk_asprintf("%s/nodes.json", folder.text);
		json_auto_t *index = *folder.text != '\0' ? json_load_file(path, 0, NULL) : NULL;
		const char *other = json_string_value(
			json_object_get(value_at(index, "names"), name));

		if (other != NULL && strcmp(other, address) != 0)
			return pk_strdup(contexts.items[i]);
	}
	return NULL;
}

static int write_nodes(struct remote *r, const json_t *doc)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	value_format(doc, &text);

	return secrets_store(r, "nodes.json", &text);
}

int secrets_set_forwards(struct remote *r, json_t *forwards)
{
	json_auto_t *doc = secrets_index(r);

	if (doc == NULL)
		return r->err.code;
	json_object_set(doc, "forwards", forwards);
	return write_nodes(r, doc);
}

static int machine_controls(struct remote *r, const char *dir, struct pk_strs *addresses)
{
	struct context c;
	struct peer peer;
	int rc = context_load_directory(&c, dir, &r->err);

	for (size_t i = 0; rc == 0 && i < c.gateways.count; i++)
		if ((rc = peer_parse(&peer, c.gateways.items[i], -1, true, &r->err)) == 0)
			pk_strs_add(addresses, pk_bytes_str(peer.host));
	context_release(&c);
	return rc;
}

int secrets_nodes(struct remote *r, bool only_control, struct pk_strs *addresses)
{
	if (machine_dir(r) != NULL)
		return machine_controls(r, machine_dir(r), addresses);
	json_t *doc = secrets_index(r);

	if (doc == NULL)
		return r->err.code;
	DOC_MEMBERS (value_at(doc, "nodes"), address, number)
		if (!only_control || json_integer_value(number) > 0)
			pk_strs_add(addresses, pk_bytes_str(address));
	json_decref(doc);
	return 0;
}

static void note_node(json_t *doc, const char *address, int64_t number)
{
	json_object_set_new(value_at(doc, "nodes"), address, json_integer(number));
	if (number > value_int(doc, "last"))
		json_object_set_new(doc, "last", json_integer(number));
}

int secrets_follow_address(struct remote *r, const char *name, const char *address)
{
	json_auto_t *doc = secrets_index(r);
	json_t *nodes = value_at(doc, "nodes"), *names = value_at(doc, "names");
	const char *old = json_string_value(json_object_get(names, name));

	/* If the folder has both addresses, the name has passed to a machine with a newer seed. */
	if (old == NULL || *address == '\0' || json_object_get(nodes, address) != NULL)
		return 0;
	note_node(doc, address, json_integer_value(json_object_get(nodes, old)));
	json_object_del(nodes, old);
	json_object_set_new(names, name, json_string(address));
	return write_nodes(r, doc);
}

/* A name leads to the address of its last seed, or to none if that seed left the address to DHCP. */
static void record_name(json_t *doc, const json_t *seed)
{
	json_t *names = value_ensure(doc, "names", json_object()), *address;
	const char *name;
	void *next;

	json_object_del(names, seed_text(seed, "name"));
	json_object_foreach_safe (names, next, name, address) {
		bool is_same = json_equal(address, value_at(seed, "address"));

		if (is_same && !json_equal(address, value_at(seed, "replace")))
			cli_note("Warning: the seed of %s has the address %s too. Run only one of "
				 "the "
				 "two nodes.",
				 name, json_string_value(address));
		if (is_same || json_equal(address, value_at(seed, "replace")))
			json_object_del(names, name);
	}
	if (value_at(seed, "address") != NULL)
		json_object_set(names, seed_text(seed, "name"), value_at(seed, "address"));
}

/* An address keeps its number; a replaced node's number is not given out again. */
static int record(struct remote *r, json_t *doc, json_t *seed)
{
	const char *address = seed_text(seed, "address");
	json_t *nodes = value_at(doc, "nodes");
	char text[24];

	if (!seed_runs(seed, "store")) {
		if (address != NULL)
			note_node(doc, address, 0);
		return 0;
	}
	pk_strs_auto_t founders = seed_list(seed, "members");
	for (size_t i = 0; i < founders.count; i++)
		note_node(doc, founders.items[i], (int64_t)i + 1);

	int64_t number = seed_number(seed, "number");
	if (number == 0)
		number = json_integer_value(json_object_get(nodes, address));
	if (number == 0)
		number = value_int(doc, "last") + 1;
	json_object_del(nodes, value_text_or(seed, "replace", ""));
	note_node(doc, address, number);
	snprintf(text, sizeof(text), "%" PRId64, number);
	return seed_set(seed, "number", text, SEED_NEW, &r->err);
}

/* Sets a key of the seed, unless the user has already given it. */
static int offer(struct remote *r, json_t *seed, const char *key, struct pk_bytes value)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (seed_text(seed, key) != NULL)
		return 0;
	if (seed_is_content(key))
		pk_base64_encode(value, &text);
	else
		pk_buf_add_bytes(&text, value);

	return seed_set(seed, key, pk_buf_str(&text), SEED_NEW, &r->err);
}

static int add_key_or_token(struct remote *r, json_t *seed)
{
	const struct trust_claim claim = { seed_number(seed, "number"), seed_text(seed, "address"),
					   value_text_or(seed, "replace", "") };
	pk_buf_auto_t key = PK_BUF_INIT;

	if (secrets_load_line(r, "cluster.key", &key) != 0)
		return r->err.code;
	if (seed_text(seed, "join") == NULL)
		return offer(r, seed, "cluster.key", pk_buf_bytes(&key));
	struct trust_text token = trust_token(pk_buf_str(&key), &claim,
					      net_wall_ms() / 1000 + TOKEN_LIFE_S);

	return offer(r, seed, "token", pk_bytes_str(token.text));
}

/* Images from before run.auto refuse the key, so run.auto=false leaves it out of the seed. A copy of a
 * finished seed does not gain the key. */
static int offer_all_daemons(struct remote *r, json_t *seed)
{
	bool wanted = seed_text(seed, "run.auto") != NULL ? seed_flag(seed, "run.auto")
							  : seed_text(seed, "tls.identity") == NULL;

	return seed_set(seed, "run.auto", wanted ? "true" : "", SEED_NEW, &r->err);
}

static int add_credentials(struct remote *r, json_t *seed)
{
	pk_buf_auto_t ca = PK_BUF_INIT, identity = PK_BUF_INIT;
	bool control = seed_runs(seed, "store");
	const char *names = control ? "DNS:" TRUST_NODE ",DNS:" TRUST_CONTROL : "DNS:" TRUST_NODE;
	bool failed = (control && add_key_or_token(r, seed) != 0) ||
		      offer_all_daemons(r, seed) != 0 || secrets_load(r, "ca.pem", &ca) != 0 ||
		      offer(r, seed, "tls.ca", pk_buf_bytes(&ca)) != 0 ||
		      issue(r, seed_text(seed, "name"), names, &identity) != 0 ||
		      offer(r, seed, "tls.identity", pk_buf_bytes(&identity)) != 0;

	return failed ? r->err.code : seed_finish(seed, &r->err);
}

static int add_secure_credentials(struct remote *r, json_t *seed)
{
	bool joins = seed_runs(seed, "store") && seed_text(seed, "join") != NULL;

	/* A secure cluster ignores the token, but every version requires one. */
	if ((joins && add_key_or_token(r, seed) != 0) || secure_folder_issue(r, seed) != 0)
		return r->err.code;
	return seed_finish(seed, &r->err);
}

static int create_secure(struct remote *r)
{
	pk_buf_auto_t password = PK_BUF_INIT;
	int rc = secure_folder_create(r, &password);

	if (rc == 0)
		cli_note("A new secure cluster: its keys are in %s. Keep that directory safe. The "
			 "first password of the user admin is %s",
			 path_of(r, "").text, pk_buf_str(&password));
	return rc;
}

static bool wants_open(const json_t *seed)
{
	return value_at(seed, "security") != NULL && !seed_secure(seed);
}

static int check_kind(struct remote *r, const json_t *seed)
{
	bool is_secure = secrets_has(r, SECRETS_CLUSTER_ID);

	if (seed_secure(seed) && !is_secure)
		return pk_err_set(&r->err, PK_EINVAL,
				  "security=true: %s is the directory of an open cluster, which "
				  "paddock security enable secures",
				  secrets_folder(r));
	if (wants_open(seed) && is_secure)
		return pk_err_set(&r->err, PK_EINVAL,
				  "security=false: %s is the directory of a secure cluster",
				  secrets_folder(r));
	return 0;
}

static int enrol_locked(struct remote *r, json_t *seed)
{
	bool is_new = !secrets_has(r, "ca.pem") && !secrets_has(r, "nodes.json");

	if ((is_new && (wants_open(seed) ? create_open(r) : create_secure(r)) != 0) ||
	    check_kind(r, seed) != 0)
		return r->err.code;
	json_auto_t *doc = secrets_index(r);

	if (doc == NULL || record(r, doc, seed) != 0 ||
	    (secrets_has(r, SECRETS_CLUSTER_ID) ? add_secure_credentials(r, seed)
						: add_credentials(r, seed)) != 0)
		return r->err.code;
	record_name(doc, seed);
	return write_nodes(r, doc);
}

int secrets_enrol(struct remote *r, json_t *seed)
{
	struct secrets_path folder = path_of(r, "");
	int rc = seed_resolve(seed, &r->err);

	if (rc == 0)
		rc = seed_text(seed, "join") != NULL ? secrets_require(r, "authority.pem")
						     : pk_dir_make(folder.text, 0700, &r->err);
	if (rc != 0)
		return rc;
	int lock = open(folder.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock < 0)
		return pk_err_sys(&r->err, errno, "%s", folder.text);
	rc = flock(lock, LOCK_EX) == 0 ? enrol_locked(r, seed)
				       : pk_err_sys(&r->err, errno, "lock %s", folder.text);
	close(lock);
	return rc;
}
