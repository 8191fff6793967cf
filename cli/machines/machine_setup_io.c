/*
 * paddock cluster init and join. Saving the seed is the one step that changes what the machine is: before it
 * a repeated command begins anew, and after it the command only starts paddock-node and waits.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/local/local_io.h"
#include "cli/machines/image_io.h"
#include "cli/machines/machine_io.h"
#include "seed/credentials_io.h"
#include "seed/shared.h"
#include "seed/store_tls_io.h"
#include "seed/trust_io.h"

#define POLL_MS             200
#define FIRST_TOKEN_LIFE_MS (INT64_C(24) * 3600 * 1000)
#define TOKEN_BYTES_MAX     512
#define LATE_DAEMONS_MS     45000 /* for daemons that tasks can run without */

json_t *machine_seed(struct remote *r)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (pk_file_read(PACKAGED_SEED, SEED_BYTES_MAX, &text, &r->err) != 0)
		return NULL;
	return seed_parse(pk_buf_bytes(&text), SEED_SAVED, &r->err);
}

int machine_mark(struct remote *r, const char *path)
{
	return pk_file_replace(path, pk_bytes_str(""), 0600, true, &r->err);
}

/* Replaces *out by the node's problem, which is empty if the node is healthy. */
static void read_problem(struct pk_buf *out)
{
	pk_buf_clear(out);
	if (pk_file_read(PACKAGED_PROBLEM, SEED_BYTES_MAX, out, &PK_ERR_INIT) != 0)
		pk_buf_add_str(out, "starting");
}

static bool has_problem(const char *subject)
{
	pk_buf_auto_t problem = PK_BUF_INIT;

	read_problem(&problem);
	const char *rest = seed_suffix(pk_buf_str(&problem), subject);

	return rest != NULL && *rest == ':';
}

bool machine_is_removed(void)
{
	return has_problem(PACKAGED_REMOVED);
}

int machine_refuse_copy(const json_t *seed, struct pk_err *err)
{
	json_auto_t *state = json_load_file(PACKAGED_STATE, 0, NULL);

	if (value_text(state, "copy_of") == NULL)
		return 0;
	return pk_err_set(err, PK_ESTATE, PACKAGED_COPY_TEXT PACKAGED_COPY_CURE,
			  seed_text(seed, "name"), value_text(state, "copy_of"));
}

/* ---- the seed ---- */

static int set_option(struct remote *r, json_t *seed, const char *key, const char *value)
{
	return value != NULL ? seed_set(seed, key, value, SEED_NEW, &r->err) : 0;
}

static int wish_store_only(struct remote *r, json_t *seed)
{
	if ((value_at(seed, "role") != NULL && !value_is(seed, "role", "control")) ||
	    (value_at(seed, "services") != NULL && !value_is(seed, "services", "store")))
		return pk_err_set(&r->err, PK_EINVAL,
				  "--store-only means the role control and services=store: leave "
				  "out the role and the services");
	return set_option(r, seed, "role", "control") == 0
		       ? set_option(r, seed, "services", "store")
		       : r->err.code;
}

bool machine_is_store_only(const json_t *seed)
{
	return value_is(seed, "role", "control") && value_is(seed, "services", "store");
}

/* Reads the options, and the arguments KEY=VALUE from `first` on. */
static int read_wishes(struct remote *r, size_t first, json_t *seed)
{
	static const char own[] = "members join security number token tls.ca tls.identity "
				  "tls.authority admin.password cluster.key cluster.id";
	const struct cli *c = r->cli;
	pk_buf_auto_t lines = PK_BUF_INIT;

	if (image_seed_lines(r, first, &lines) != 0 ||
	    seed_read(seed, pk_buf_bytes(&lines), SEED_NEW, &r->err) != 0 ||
	    image_refuse_keys(r, seed, own) != 0)
		return r->err.code;
	if (set_option(r, seed, "name", c->set.machine_name) != 0 ||
	    set_option(r, seed, "address", c->set.machine_address) != 0 ||
	    set_option(r, seed, "role", c->set.machine_role) != 0 ||
	    (c->set.founders_store_only && wish_store_only(r, seed) != 0) ||
	    seed_store_check_keys(seed, &r->err) != 0 || seed_store_check_files(seed, &r->err) != 0)
		return r->err.code;
	return packaged_check(seed, &r->err) == 0 ? image_check_flags(r, seed) : r->err.code;
}

/* Sets *saved to the seed of an earlier run, owned, or to NULL. That run must have had the same wishes. */
static int find_earlier(struct remote *r, json_t *wishes, json_t **saved)
{
	*saved = NULL;
	if (access(PACKAGED_LEFT, F_OK) == 0 || machine_is_removed())
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this machine still has the data of a cluster that it no longer "
			"belongs to; paddock cluster leave erases them, and paddock cluster join "
			"--keep-volumes brings its volumes back");
	if ((*saved = machine_seed(r)) == NULL)
		return r->err.code == PK_ENOENT ? 0 : r->err.code;
	if (machine_refuse_copy(*saved, &r->err) != 0)
		return r->err.code;
	DOC_MEMBERS (wishes, key, value) {
		const char *before = seed_text(*saved, key);

		if (before == NULL || strcmp(before, json_string_value(value)) != 0)
			return pk_err_set(
				&r->err, PK_ESTATE,
				"this machine is in a cluster already, with another %s; paddock "
				"node settings changes a setting, and paddock cluster leave "
				"erases the machine",
				key);
	}
	return 0;
}

/* The package gives its directory to the user paddock, who could then swap the keys in it. */
static int save_seed(struct remote *r, const json_t *seed)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (pk_dir_make(PACKAGED_HOME, 0755, &r->err) != 0)
		return r->err.code;
	if (chown(PACKAGED_HOME, 0, 0) != 0 || chmod(PACKAGED_HOME, 0755) != 0)
		return pk_err_sys(&r->err, errno, "give " PACKAGED_HOME " to root");
	seed_format(seed, false, &text);
	if (pk_dir_make(PACKAGED_NODE_DIR, 0700, &r->err) != 0)
		return r->err.code;
	return pk_file_replace(PACKAGED_SEED, pk_buf_bytes(&text), 0600, true, &r->err);
}

/* ---- starting ---- */

/* Names each thing that the node waits for, once. */
static void show_progress(const char *problem, struct pk_strs *shown)
{
	pk_text_auto_t *subject = pk_strndup(problem, strcspn(problem, ":"));

	if (strchr(problem, ':') != NULL && !pk_strs_has(shown, subject)) {
		cli_progress_end();
		cli_note("  waiting for: %s", subject);
		pk_strs_add(shown, pk_bytes_str(subject));
	}
	cli_progress("  %s", problem);
}

static int await_health(struct remote *r, const json_t *seed)
{
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.setup_wait_ms;
	pk_buf_auto_t problem = PK_BUF_INIT;
	pk_strs_auto_t shown = PK_STRS_INIT;
	int rc = 0;

	for (read_problem(&problem); rc == 0 && problem.len > 0; read_problem(&problem)) {
		if (has_problem(PACKAGED_COPY) && (rc = machine_refuse_copy(seed, &r->err)) != 0)
			break;
		show_progress(pk_buf_str(&problem), &shown);
		if (net_now_ms(r->loop) >= deadline_ms || machine_is_removed())
			rc = pk_err_set(
				&r->err, PK_ETIMEDOUT,
				"the machine is not healthy (%s). journalctl -u 'paddock-*' says "
				"more. The same command goes on waiting, and paddock cluster "
				"leave erases the machine",
				pk_buf_str(&problem));
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
	return rc;
}

/* The cluster works by now, so this comes after the password has been shown. */
static int await_other_daemons(struct remote *r)
{
	int64_t deadline_ms = net_now_ms(r->loop) + MIN(LATE_DAEMONS_MS, r->cli->set.setup_wait_ms);
	pk_buf_auto_t verdict = PK_BUF_INIT;
	int rc = 0;

	while (rc == 0 &&
	       pk_file_read(PACKAGED_VERDICT, SEED_BYTES_MAX, &verdict, &PK_ERR_INIT) == 0 &&
	       verdict.len > 0) {
		cli_progress("  %.76s", pk_buf_str(&verdict));
		if (net_now_ms(r->loop) >= deadline_ms)
			rc = pk_err_set(&r->err, PK_ESTATE,
					"the machine is in the cluster, but is not healthy: %s",
					pk_buf_str(&verdict));
		pk_buf_clear(&verdict);
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
	return rc;
}

static int start_node(struct remote *r, const json_t *seed)
{
	const char *const argv[] = {
		"systemctl", "enable", "--quiet", "--now", "paddock-node", NULL
	};
	pk_text_auto_t *installer = machine_archive_installer();
	const char *const install[] = { installer, NULL };

	if (installer != NULL &&
	    image_tool(r, "the archive", (struct net_proc_opts){ .argv = install }) != 0)
		return pk_err_wrap(&r->err, "install the archive in /usr/local");
	machine_note_network();
	cli_note("Starting %s at %s, with the role %s.", seed_text(seed, "name"),
		 seed_text(seed, "address"), seed_text(seed, "role"));
	if (image_tool(r, "systemd", (struct net_proc_opts){ .argv = argv }) != 0)
		return pk_err_wrap(&r->err,
				   "start paddock-node (journalctl -u paddock-node says why)");
	return await_health(r, seed);
}

/* ---- init ---- */

/* The user exists already if an earlier run was interrupted before it had shown the password. */
static int set_password(struct remote *r, const char *password)
{
	json_auto_t *user = json_pack("{s:s, s:s}", "description", "The first administrator",
				      "password", password);
	struct request q = { .method = "PUT", .target = "/acs/api/v1/users/admin", .json = user };
	struct remote gateway = remote_on(r->cli, r->loop);
	struct context root;
	int rc = context_load_directory(&root, CONTEXT_MACHINE_DIR, &gateway.err);

	gateway.timeout_ms = r->cli->set.setup_wait_ms;
	if (rc == 0)
		rc = gateway_use_context(&gateway, &root);
	if (rc == 0)
		rc = remote_gateway(&gateway, &q, NULL);
	q.method = "PATCH";
	if (rc != 0 && gateway.status == 409)
		rc = remote_gateway(&gateway, &q, NULL);
	r->err = gateway.err;
	remote_release(&gateway);
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "set the administrator's password");
}

/* Returns owned. `password` is NULL if it has been shown before. */
static json_t *describe_cluster(const json_t *seed, const char *password, const char *token)
{
	const char *address = seed_text(seed, "address");
	struct trust_cert_info authority;
	pk_buf_auto_t pem = PK_BUF_INIT;
	bool has_authority = pk_file_read(CONTEXT_MACHINE_DIR "/ca.pem", SEED_BYTES_MAX, &pem,
					  &PK_ERR_INIT) == 0 &&
			     trust_cert_read(pk_buf_bytes(&pem), &authority, &PK_ERR_INIT) == 0;

	return json_pack("{ss so ss* ss ss* ss}", "address", address, "url",
			 json_sprintf("https://%s:%s", address, seed_text(seed, "gateway.port")),
			 "authority", has_authority ? authority.fingerprint : NULL, "user", "admin",
			 "password", password, "token", token);
}

static void say_founded(const struct remote *r, const json_t *seed, const char *password,
			const char *token)
{
	json_auto_t *cluster = describe_cluster(seed, password, token);

	if (r->cli->set.json) {
		doc_print(cluster);
		return;
	}
	cli_say("The cluster is running.");
	cli_say("%s", "");
	cli_say("  address    %s", value_str(cluster, "url"));
	if (machine_is_store_only(seed)) {
		pk_buf_auto_t store = PK_BUF_INIT;

		seed_add_endpoint(&store, seed_text(seed, "address"),
				  seed_text(seed, "store.clientPort"));
		cli_say("  store      %s", pk_buf_str(&store));
	}
	if (value_text(cluster, "authority") != NULL)
		cli_say("  authority  %s", value_str(cluster, "authority"));
	if (password != NULL) {
		cli_say("  user       admin");
		cli_say("  password   %s   (it is not shown again)", password);
	}
	cli_say("%s", "");
	cli_say("To add a machine within 24 hours, run this on it. The token gives full control, "
		"so keep it secret.");
	cli_say("%s", "");
	cli_say("  sudo paddock cluster join %s%s --token %s", value_str(cluster, "address"),
		machine_is_store_only(seed) ? " --store-only" : "", token);
}

static int finish_init(struct remote *r, const json_t *seed)
{
	pk_buf_auto_t password = PK_BUF_INIT, asked = PK_BUF_INIT;
	bool is_new = access(PACKAGED_FOUNDED, F_OK) != 0;
	pk_text_auto_t *token = machine_token(r, machine_is_store_only(seed) ? "control" : "both",
					      FIRST_TOKEN_LIFE_MS, &asked);

	if (token == NULL)
		return r->err.code;
	if (is_new && (trust_random(TRUST_CODE_GROUPS, &password, &r->err) != 0 ||
		       set_password(r, pk_buf_str(&password)) != 0))
		return r->err.code;
	say_founded(r, seed, is_new ? pk_buf_str(&password) : NULL, token);
	if (fflush(stdout) != 0 || ferror(stdout))
		return pk_err_set(
			&r->err, PK_EIO,
			"the cluster runs, but the output was not written; run this again");
	return is_new ? machine_mark(r, PACKAGED_FOUNDED) : 0;
}

static bool has_registered(struct remote *r)
{
	json_auto_t *trust = machine_ask_cluster(r, (struct node_request){ .target = "/v1/trust" });

	r->err = PK_ERR_INIT;
	return value_count(trust, "machines") > 0;
}

/* paddock-node may be healthy before it has reached the store and registered the machine, which later commands need. */
static int await_registration(struct remote *r)
{
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.setup_wait_ms;
	bool registered;

	while (!(registered = has_registered(r)) && net_now_ms(r->loop) < deadline_ms) {
		cli_progress("  registering this machine");
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
	return registered ? 0
			  : pk_err_set(&r->err, PK_ETIMEDOUT,
				       "paddock-node has not registered this machine in the store. "
				       "journalctl -u paddock-node says more, and the same command "
				       "goes on waiting");
}

static int found(struct remote *r, json_t *seed)
{
	if (value_is(seed, "role", "worker"))
		return pk_err_set(&r->err, PK_EINVAL,
				  "the first machine needs the role control or both");
	value_ensure(seed, SHARED_ENCRYPTION_KEY, json_string("true"));
	if (machine_identify(r, seed, NULL) != 0 ||
	    set_option(r, seed, "members", seed_text(seed, "address")) != 0 ||
	    machine_check(r, seed) != 0 || credentials_found(seed, &r->err) != 0)
		return r->err.code;
	return save_seed(r, seed);
}

int cmd_cluster_init(struct remote *r)
{
	json_auto_t *wishes = json_object(), *saved = NULL;

	if (read_wishes(r, 0, wishes) != 0 || machine_claim(r) != 0 ||
	    find_earlier(r, wishes, &saved) != 0 || (saved == NULL && found(r, wishes) != 0))
		return r->err.code;
	const json_t *seed = saved != NULL ? saved : wishes;
	if (seed_text(seed, "members") == NULL)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this machine has joined the cluster of %s; paddock cluster leave "
			"takes it out",
			seed_text(seed, "join"));
	if (start_node(r, seed) != 0 || finish_init(r, seed) != 0 || await_registration(r) != 0)
		return r->err.code;
	return await_other_daemons(r);
}

/* ---- join ---- */

static int read_token(struct remote *r, char text[TOKEN_BYTES_MAX], struct join_token *out)
{
	const char *given = r->cli->set.join_token;

	if (given == NULL)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"give --token; paddock cluster token prints one on a control machine");
	snprintf(text, TOKEN_BYTES_MAX, "%s", given);
	if (strcmp(given, "-") == 0 && fgets(text, TOKEN_BYTES_MAX, stdin) == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "standard input has no token");
	return join_token_parse(pk_bytes_str(text), out, &r->err);
}

/* Returns whether the token pins the authority with which this machine was set up, or its present one. */
static bool is_same_cluster(const json_t *seed, const struct join_token *token)
{
	pk_buf_auto_t first = PK_BUF_INIT, present = PK_BUF_INIT;
	const struct pk_buf *both[] = { &first, &present };
	struct trust_cert_info authority;
	bool same = false;

	seed_content(seed, "tls.ca", &first);
	pk_ignore(pk_file_read(MACHINE_NODE_DIR "/ca.pem", SEED_BYTES_MAX, &present, &PK_ERR_INIT),
		  "paddock-node may not have run yet");
	for (size_t i = 0; i < PK_COUNT(both); i++)
		same |= trust_cert_read(pk_buf_bytes(both[i]), &authority, &PK_ERR_INIT) == 0 &&
			strncmp(authority.fingerprint, token->pin, JOIN_TOKEN_HASH_DIGITS) == 0;
	return same;
}

/* People paste the gateway's URL, too. The token goes to paddock-node on that host. */
static int enrol(struct remote *r, json_t *seed, const char *token, const json_t *former)
{
	struct peer member;

	if (value_at(seed, "name") == NULL &&
	    set_option(r, seed, "name", value_text(former, "name")) != 0)
		return r->err.code;
	if (peer_parse(&member, r->cli->args.items[0], TRUST_API_PORT, true, &r->err) != 0 ||
	    machine_identify(r, seed, member.host) != 0 || machine_check(r, seed) != 0)
		return r->err.code;
	cli_note("Asking %s for this machine's certificate.", member.host);
	int rc = credentials_enrol(r->loop, member.host, TRUST_API_PORT, token, former, seed,
				   &r->err);
	if (rc != 0 || machine_check_encryption(r, seed) != 0 ||
	    (r->cli->set.join_keeps_volumes && seed_runs(seed, "store") &&
	     machine_discard_store(r) != 0))
		return r->err.code;
	return save_seed(r, seed);
}

/* A removed machine and a copy first give up their keys, which the cluster does not take from them. */
static int prepare_return(struct remote *r, const struct join_token *token, json_t **former)
{
	const char *const argv[] = { "paddock-node", "erase", "--keep_volumes", NULL };

	if (machine_former_owner(r, former) != 0)
		return r->err.code;
	json_auto_t *seed = machine_seed(r);
	bool is_out = access(PACKAGED_LEFT, F_OK) == 0 || machine_is_removed();

	if (seed == NULL || (!is_out && machine_refuse_copy(seed, &PK_ERR_INIT) == 0))
		return 0;
	/* A removed machine has not followed a new authority, so there the control machine compares the clusters. */
	if (!(is_out && *former != NULL) && !is_same_cluster(seed, token))
		return pk_err_set(&r->err, PK_ESTATE,
				  "the token is of another cluster than this machine's volumes");
	if (pk_file_replace(PACKAGED_LEFT, pk_bytes_str("keep-volumes\n"), 0600, true, &r->err) !=
	    0)
		return r->err.code;
	return image_tool(r, "paddock", (struct net_proc_opts){ .argv = argv });
}

static void say_former_agent(const char *old_address)
{
	cli_say("Its former agent stays listed as lost. Once the services with volumes run "
		"again, remove that with: paddock drain --gone %s",
		old_address);
}

int cmd_cluster_join(struct remote *r)
{
	json_auto_t *wishes = json_object(), *saved = NULL, *former = NULL;
	pk_strs_auto_t members = PK_STRS_INIT;
	struct join_token token = { 0 };
	char text[TOKEN_BYTES_MAX];

	if (read_token(r, text, &token) != 0 || read_wishes(r, 1, wishes) != 0)
		return r->err.code;
	if (value_at(wishes, "role") == NULL)
		json_object_set_new(wishes, "role", json_string(token.role));
	if (machine_claim(r) != 0 ||
	    (r->cli->set.join_keeps_volumes && prepare_return(r, &token, &former) != 0) ||
	    find_earlier(r, wishes, &saved) != 0)
		return r->err.code;
	if (saved != NULL && !is_same_cluster(saved, &token))
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this machine is in another cluster; paddock cluster leave takes it out");
	const json_t *seed = saved != NULL ? saved : wishes;
	if ((saved == NULL && enrol(r, wishes, text, former) != 0) || start_node(r, seed) != 0)
		return r->err.code;
	cli_say("%s has joined the cluster.", seed_text(seed, "name"));
	if (former != NULL && seed_runs(seed, "agent") &&
	    !value_is(former, "address", value_str(seed, "address")))
		say_former_agent(value_str(former, "address"));
	machine_members(&members);
	if (seed_runs(seed, "store"))
		machine_say_quorum(members.count);
	return await_other_daemons(r);
}

/* ---- readdress ---- */

/* Sets the seed's address to --address, or to the one from which this machine reaches another control machine. */
static int choose_new_address(struct remote *r, json_t *seed, const char *old,
			      const struct pk_strs *members)
{
	const char *peer = NULL;

	for (size_t i = 0; i < members->count; i++)
		if (strcmp(members->items[i], old) != 0)
			peer = members->items[i];
	json_object_del(seed, "address");
	if (set_option(r, seed, "address", r->cli->set.machine_address) != 0 ||
	    machine_identify(r, seed, peer) != 0)
		return r->err.code;
	if (!value_is(seed, "address", old) && pk_strs_has(members, seed_text(seed, "address")))
		return pk_err_set(&r->err, PK_EEXIST,
				  "another control machine has the address %s; remove or readdress "
				  "that one first",
				  seed_text(seed, "address"));
	seed_follow_address(seed);
	return seed_finish(seed, &r->err);
}

/* paddock-node saves the seed too, so it is stopped first. Its last health must not be taken for the new one. */
static int replace_seed(struct remote *r, const json_t *seed)
{
	const char *const argv[] = { "systemctl", "stop", "paddock-node", NULL };

	if (image_tool(r, "systemd", (struct net_proc_opts){ .argv = argv }) != 0)
		return r->err.code;
	pk_ignore(unlink(PACKAGED_PROBLEM), "paddock-node may not have run since the boot");
	return save_seed(r, seed);
}

/* A copy gets its seed back, because it may still be given the original's address. Returns the earlier failure. */
static int undo_on_copy(struct remote *r, const json_t *before)
{
	const struct pk_err failure = r->err;

	if (machine_refuse_copy(before, &PK_ERR_INIT) != 0)
		pk_ignore(save_seed(r, before), "the refusal is what the user must hear");
	r->err = failure;
	return failure.code;
}

int cmd_cluster_readdress(struct remote *r)
{
	pk_strs_auto_t members = PK_STRS_INIT;

	if (machine_claim(r) != 0)
		return r->err.code;
	json_auto_t *before = machine_seed(r), *seed = json_copy(before);
	if (before == NULL)
		return r->err.code == PK_ENOENT
			       ? pk_err_set(&r->err, PK_EFOREIGN, "this machine is in no cluster")
			       : r->err.code;
	if (machine_refuse_copy(before, &r->err) != 0)
		return r->err.code;
	machine_members(&members);
	bool is_alone = seed_runs(seed, "store") && members.count == 1;
	int rc = choose_new_address(r, seed, value_str(before, "address"), &members);
	if (rc != 0 || (!json_equal(before, seed) && replace_seed(r, seed) != 0))
		return r->err.code;
	if (start_node(r, seed) != 0)
		return undo_on_copy(r, before);
	cli_say("%s is in the cluster at %s.", seed_text(seed, "name"), seed_text(seed, "address"));
	if (seed_runs(seed, "agent") && !json_equal(before, seed))
		say_former_agent(seed_text(before, "address"));
	if (is_alone)
		cli_say("It is the only control machine, so tell each worker: paddock node "
			"settings WORKER join=%s",
			seed_text(seed, "address"));
	return await_other_daemons(r);
}
