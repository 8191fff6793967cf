#include "migrate/clusters/access_io.h"

#include <errno.h>
#include <libgen.h>
#include <sys/mman.h>
#include <unistd.h>

#include "api/client/context_io.h"
#include "base/ports.h"
#include "migrate/clusters/ensemble_io.h"
#include "migrate/wait_io.h"
#include "seed/registration.h"
#include "trust/issue_io.h"

#define NODE_NAME       "node.paddock"
#define NODE_MS         30000  /* a change of the trust document may take 20 s */
#define GATEWAY_MS      300000 /* it may verify a long audit trail */
#define REGISTRATION_MS 15000  /* a node may need 10 s to learn that a member has left */
#define POLL_MS         200
#define IDENTITY_LIFE_S (INT64_C(365) * 86400)
#define UPDATE_CURE     "Update Paddock on all machines of both clusters first."
#define ABSENT_CURE     "Start it, or take it out with `paddock cluster remove`."

/* ---- machines ---- */

char *mig_machine_endpoint(const json_t *machine, const char *port)
{
	const char *address = value_str(machine, "address");

	return pk_asprintf(strchr(address, ':') != NULL ? "[%s]:%s" : "%s:%s", address,
			   value_str(value_at(machine, "ports"), port));
}

bool mig_machine_runs(const json_t *machine, const char *service)
{
	return value_lists(value_at(machine, "services"), service);
}

struct pk_strs mig_access_endpoints(const struct mig_access *a, const char *service,
				    const char *port, const char *scheme)
{
	struct pk_strs all = PK_STRS_INIT;
	json_t *machine;
	size_t i;

	json_array_foreach (value_at(a->doc, "machines"), i, machine) {
		char *endpoint = mig_machine_endpoint(machine, port);

		if (mig_machine_runs(machine, service))
			pk_strs_printf(&all, "%s%s", scheme, endpoint);
		free(endpoint);
	}
	return all;
}

bool mig_access_has_host(const struct mig_access *a, const char *host)
{
	json_t *machine;
	size_t i;

	json_array_foreach (value_at(a->doc, "machines"), i, machine)
		if (value_is(machine, "address", host) || value_is(machine, "name", host))
			return true;
	return false;
}

/* ---- calls ---- */

static int call(struct net_loop *loop, struct mig_post post, const char *host, struct mig_request q,
		json_t **answer, struct pk_err *err)
{
	snprintf(post.url.host, sizeof(post.url.host), "%s", host);
	post.url.https = post.keeps_integers = true;
	post.url.path = q.path;
	post.method = q.method;
	post.body = q.body;
	int status = mig_http_post(loop, &post, answer, err);
	if (status / 100 != 2)
		pk_err_wrap(err, "%s", host);
	return status;
}

int mig_node_call(struct net_loop *loop, struct net_tls *tls, const char *address,
		  struct mig_request q, json_t **answer, struct pk_err *err)
{
	const struct mig_post post = { .url.port = USUAL_PORT_NODE,
				       .tls = tls,
				       .tls_name = NODE_NAME,
				       .timeout_ms = NODE_MS };

	return call(loop, post, address, q, answer, err);
}

int mig_gateway_call(struct net_loop *loop, struct net_tls *tls, const json_t *machine,
		     struct mig_request q, json_t **answer, struct pk_err *err)
{
	const struct mig_post post = { .url.port = (uint16_t)strtol(
					       value_str(machine, "ports.gateway"), NULL, 10),
				       .tls = tls,
				       .tls_name = CONTEXT_GATEWAY_NAME,
				       .timeout_ms = GATEWAY_MS };

	return call(loop, post, value_str(machine, "address"), q, answer, err);
}

/* ---- identities ---- */

/* `plan` must leave no key on the disk, so OpenSSL reads the texts from files in memory. */
static struct net_tls *tls_of(const char *ca, const char *identity, struct pk_err *err)
{
	int ca_fd = memfd_create("ca", MFD_CLOEXEC),
	    identity_fd = memfd_create("identity", MFD_CLOEXEC);
	char *ca_file = pk_asprintf("/proc/self/fd/%d", ca_fd),
	     *identity_file = pk_asprintf("/proc/self/fd/%d", identity_fd);
	struct net_tls *tls = NULL;

	if (dprintf(ca_fd, "%s", ca) < 0 || dprintf(identity_fd, "%s", identity) < 0)
		pk_err_sys(err, errno, "keep a certificate in memory");
	else
		tls = net_tls_new(
			&(struct net_tls_opts){ .cert_file = identity_file, .trust_file = ca_file },
			err);
	close(ca_fd);
	close(identity_fd);
	free(ca_file);
	free(identity_file);
	return tls;
}

int mig_access_load(struct mig_access *a, json_t *doc, struct pk_err *err)
{
	mig_access_release(a);
	if (doc == NULL)
		return 0;
	a->doc = json_incref(doc);
	a->tls = tls_of(value_str(doc, "ca"), value_str(doc, "identity"), err);
	return a->tls != NULL ? 0 : err->code;
}

void mig_access_release(struct mig_access *a)
{
	json_decref(a->doc);
	net_tls_free(a->tls);
	*a = (struct mig_access){ 0 };
}

/* ---- logging in ---- */

struct login {                /* owns all */
	struct net_tls *tls;  /* with an administrator's certificate */
	struct pk_strs hosts; /* of control machines */
	char *folder;         /* the key folder, or NULL */
	const char *answered; /* the one of `hosts` that gave the last answer */
};

static void add_hosts(struct login *l, const struct pk_strs *endpoints)
{
	struct pk_url url;

	for (size_t i = 0; i < endpoints->count; i++)
		if (pk_url_parse(endpoints->items[i], &url))
			pk_strs_add(&l->hosts, pk_bytes_str(url.host));
}

char *mig_key_folder_of(const char *identity_file)
{
	char *path = realpath(identity_file, NULL), *folder = NULL;

	if (path != NULL && strcmp(strrchr(path, '/'), "/admin.pem") == 0)
		folder = pk_strdup(dirname(path));
	free(path);
	return folder;
}

static int use_files(struct login *l, const char *ca, const char *identity, struct pk_err *err)
{
	l->folder = mig_key_folder_of(identity);
	l->tls = net_tls_new(&(struct net_tls_opts){ .cert_file = identity, .trust_file = ca },
			     err);
	return l->tls != NULL ? 0 : err->code;
}

static int use_folder(struct login *l, const char *folder, struct pk_err *err)
{
	char *ca = pk_asprintf("%s/ca.pem", folder),
	     *identity = pk_asprintf("%s/admin.pem", folder),
	     *index = pk_asprintf("%s/nodes.json", folder);
	json_auto_t *known = json_load_file(index, 0, NULL);
	const char *address;
	json_t *number;

	json_object_foreach (value_at(known, "nodes"), address, number)
		if (json_integer_value(number) > 0)
			pk_strs_add(&l->hosts, pk_bytes_str(address));
	int rc = use_files(l, ca, identity, err);
	free(ca);
	free(identity);
	free(index);
	return rc;
}

/* Sends the request to the context's gateways in turn, until one has decided. Returns the status. */
static int ask_gateways(struct net_loop *loop, const struct context *c, struct mig_request q,
			json_t **answer, struct pk_err *err)
{
	int status = pk_err_set(err, PK_ESTATE, "the context lists no gateway");
	struct mig_post post = { .tls = net_tls_new(
					 &(struct net_tls_opts){ .trust_file = c->ca_file }, err),
				 .tls_name = c->by_host_name ? NULL : CONTEXT_GATEWAY_NAME,
				 .token = c->token,
				 .timeout_ms = NODE_MS };

	for (size_t i = 0;
	     post.tls != NULL && i < c->gateways.count && (status < 0 || status >= 500); i++)
		if (pk_url_parse(c->gateways.items[i], &post.url))
			status = call(loop, post, post.url.host, q, answer, err);
	net_tls_free(post.tls);
	return status;
}

static int use_token(struct login *l, struct net_loop *loop, const struct context *c,
		     struct pk_err *err)
{
	struct pk_buf key = PK_BUF_INIT, request = PK_BUF_INIT;
	int status = trust_signing_request_make(&key, &request, err);
	json_auto_t *body = json_pack("{ss}", "request", pk_buf_str(&request)), *answer = NULL;

	if (status == 0)
		status = ask_gateways(
			loop, c,
			(struct mig_request){ "POST", "/paddock/v1/migration/certificate", body },
			&answer, err);
	if (status == 200) {
		char *identity = pk_asprintf("%s%s", value_str(answer, "certificate"),
					     pk_buf_str(&key));

		l->tls = tls_of(value_str(answer, "ca"), identity, err);
		pk_strs_add(&l->hosts, pk_bytes_str(value_str(answer, "address")));
		free(identity);
	} else {
		mig_fail(
			err, PK_ESTATE,
			status == 401 || status == 403 ? "Run `paddock login` as an administrator, "
							 "or name the key directory."
			: status == 404                ? UPDATE_CURE
					: "It must be a running cluster of appliances, or one that "
					  "`paddock cluster init` made.",
			"%s", err->text);
	}
	pk_buf_release(&key);
	pk_buf_release(&request);
	return l->tls != NULL ? 0 : err->code;
}

static int use_context(struct login *l, struct net_loop *loop, const char *name, struct pk_err *err)
{
	struct context c;
	int rc = *name == '/' ? context_load_directory(&c, name, err) : context_load(&c, name, err);

	if (rc != 0)
		return err->code = PK_EINVAL;
	if (c.plain)
		rc = mig_fail(err, PK_EINVAL, "Name its store with --source-zk or --target-zk.",
			      "the cluster of the context %s is not secure", name);
	else if (c.identity_file != NULL)
		rc = use_files(l, c.ca_file, c.identity_file, err);
	else
		rc = use_token(l, loop, &c, err);
	add_hosts(l, &c.gateways);
	context_release(&c);
	return rc;
}

static int log_in(struct login *l, struct net_loop *loop, const struct mig_cluster *cluster,
		  struct pk_err *err)
{
	/* One key folder may hold the machines of both sides, so listed servers come first. */
	add_hosts(l, &cluster->zookeeper);
	if (cluster->context != NULL && cluster->secrets != NULL)
		return pk_err_set(err, PK_EINVAL, "name a context or a key directory, not both");
	if (cluster->context != NULL)
		return use_context(l, loop, cluster->context, err);
	if (cluster->secrets != NULL)
		return use_folder(l, cluster->secrets, err);
	l->tls = mig_cluster_tls(cluster, err);
	return l->tls != NULL ? 0 : err->code;
}

/* ---- discovery ---- */

/* Returns the first answer, owned, and sets l->answered; or NULL. */
static json_t *ask_controls(struct net_loop *loop, struct login *l, const char *path,
			    struct pk_err *err)
{
	json_t *answer = NULL;

	pk_err_set(err, PK_ESTATE, "no control machine is known");
	for (size_t i = 0; i < l->hosts.count; i++)
		if (mig_node_call(loop, l->tls, l->hosts.items[i],
				  (struct mig_request){ "GET", path, NULL }, &answer, err) == 200 &&
		    answer != NULL) {
			l->answered = l->hosts.items[i];
			return answer;
		}
	mig_fail(err, PK_ESTATE,
		 "zk-migrate must reach port 7443 of every machine, as an administrator.", "%s",
		 err->text);
	return NULL;
}

/* Returns the trust document as soon as it lists all members of the store, owned; or NULL. One machine gives both lists,
 * because a removed machine still answers with its old members. */
static json_t *await_registrations(struct net_loop *loop, struct login *l, struct pk_err *err)
{
	const struct mig_request members = { "GET", "/v1/machines", NULL };
	int64_t deadline_ms = mig_now_ms() + REGISTRATION_MS;
	struct mig_progress progress = { 0 };
	json_t *complete = NULL;

	for (;; mig_sleep(loop, POLL_MS)) {
		json_auto_t *trust = ask_controls(loop, l, "/v1/trust", err), *answer = NULL;

		if (trust == NULL ||
		    mig_node_call(loop, l->tls, l->answered, members, &answer, err) != 200)
			break;
		json_auto_t *missing = registration_missing(value_at(answer, "members"),
							    value_at(trust, "machines"));
		const char *address = json_string_value(
			json_object_iter_value(json_object_iter(missing)));

		if (address == NULL) {
			complete = json_incref(trust);
			break;
		}
		if (mig_now_ms() >= deadline_ms) {
			mig_fail(err, PK_ESTATE, ABSENT_CURE,
				 "the control machine %s is a member of the store, but has not "
				 "registered with the cluster",
				 address);
			break;
		}
		mig_progress_show(&progress, 0, 0, "waiting for %s to register", address);
	}
	mig_progress_end(&progress);
	return complete;
}

static int ask_machines(struct net_loop *loop, const struct login *l, json_t *trust_document,
			json_t *reports, struct pk_err *err)
{
	json_t *machine, *report;
	const char *id;

	json_object_foreach (value_at(trust_document, "machines"), id, machine) {
		int status = mig_node_call(loop, l->tls, value_str(machine, "address"),
					   (struct mig_request){ "GET", "/v1/migration", NULL },
					   &report, err);

		if (status != 200)
			return mig_fail(err, PK_ESTATE, status == 404 ? UPDATE_CURE : ABSENT_CURE,
					"the machine %s cannot take part: %s",
					value_str(machine, "name"), err->text);
		json_array_append_new(reports, report);
		const char *other = value_text_or(trust_document, "migration",
						  value_text(report, "migration.name"));
		if (other != NULL)
			return mig_fail(err, PK_ESTATE,
					"End that one with `zk-migrate sync stop` or `zk-migrate "
					"rollback --to-phase=0`.",
					"the machine %s takes part in the migration '%s'",
					value_str(machine, "name"), other);
	}
	return 0;
}

static int discover(struct mig_access *a, struct net_loop *loop, struct login *l,
		    struct pk_err *err)
{
	const struct trust_cert_request wish = { .kind = TRUST_KIND_ADMIN,
						 .life_s = IDENTITY_LIFE_S };
	json_auto_t *trust = await_registrations(loop, l, err), *machines = json_array();
	json_auto_t *secrets = trust != NULL ? ask_controls(loop, l, "/v1/trust/secrets", err)
					     : NULL;
	const char *authority = value_str(trust, "authorities.current");
	struct pk_buf identity = PK_BUF_INIT;

	if (secrets == NULL || ask_machines(loop, l, trust, machines, err) != 0)
		return err->code;
	if (!value_is(trust, "mode", "enforce") || value_count(trust, "authorities.all") != 1 ||
	    value_count(trust, "keys.all") != 1)
		return mig_fail(err, PK_ESTATE, "Run that command again.",
				"`paddock security enable` or `rotate` has yet to finish");
	int rc = trust_issue(pk_bytes_str(value_str(secrets, authority)), &wish, &identity, err);
	json_auto_t *doc = json_pack("{ss ss so* sO}", "ca",
				     value_str(value_at(trust, "authorities.all"), authority),
				     "identity", pk_buf_str(&identity), "folder",
				     value_string(l->folder), "machines", machines);
	pk_buf_release(&identity);
	return rc == 0 ? mig_access_load(a, doc, err) : rc;
}

static void login_release(struct login *l)
{
	net_tls_free(l->tls);
	pk_strs_release(&l->hosts);
	free(l->folder);
}

void mig_access_collect(struct net_loop *loop, const struct mig_cluster *cluster, const char *path,
			json_t *answers)
{
	struct pk_err err = PK_ERR_INIT;
	struct login l = { 0 };
	json_auto_t *trust = log_in(&l, loop, cluster, &err) == 0
				     ? ask_controls(loop, &l, "/v1/trust", &err)
				     : NULL;
	json_t *machine, *answer;
	const char *id;

	json_object_foreach (value_at(trust, "machines"), id, machine)
		if (!value_is(machine, "role", "worker") &&
		    mig_node_call(loop, l.tls, value_str(machine, "address"),
				  (struct mig_request){ "GET", path, NULL }, &answer, &err) == 200)
			json_array_append_new(answers, answer);
	login_release(&l);
}

int mig_access_discover(struct mig_access *a, struct net_loop *loop,
			const struct mig_cluster *cluster, struct pk_err *err)
{
	struct login l = { 0 };
	int rc = log_in(&l, loop, cluster, err) == 0 ? discover(a, loop, &l, err) : err->code;

	login_release(&l);
	return rc;
}
