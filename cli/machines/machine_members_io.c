/* paddock cluster token, list, remove and leave: requests to paddock-node on a control machine. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/system/process.h"
#include "cli/local/local_io.h"
#include "cli/machines/image_io.h"
#include "cli/machines/machine_io.h"
#include "cli/machines/node_io.h"
#include "cli/machines/node_names_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "cli/security/password_io.h"
#include "cli/table.h"
#include "cli/volumes/loss_io.h"
#include "seed/local_volumes_io.h"
#include "seed/registration.h"
#include "survey/clocks.h"
#include "survey/daemon_query_io.h"

#define REMOVAL_MS 240000
#define NOTICE_MS  15000 /* for a machine to learn that it was removed */
#define POLL_MS    200

void machine_members(struct pk_strs *out)
{
	json_auto_t *state = json_load_file(PACKAGED_STATE, 0, NULL);

	DOC_MEMBERS (value_at(state, "members"), number, host)
		if (json_is_string(host))
			pk_strs_add(out, pk_bytes_str(json_string_value(host)));
}

void machine_say_quorum(size_t controls)
{
	size_t spare = controls > 0 ? (controls - 1) / 2 : 0;

	if (spare == 0)
		cli_say("The cluster has %zu control machine%s, and loses its quorum if %s fails. "
			"Three survive the loss of one.",
			controls, plural(controls), controls == 1 ? "it" : "either");
	else
		cli_say("The cluster has %zu control machines, and keeps its quorum if %zu fail%s.",
			controls, spare, spare == 1 ? "s" : "");
}

static int use_identity(struct remote *r, const char *dir)
{
	pk_text_auto_t *identity = pk_asprintf("%s/identity.pem", dir),
		       *ca = pk_asprintf("%s/ca.pem", dir);

	net_tls_free(r->tls);
	r->tls = net_tls_new(&(struct net_tls_opts){ .cert_file = identity, .trust_file = ca },
			     &r->err);
	return r->tls != NULL ? 0 : r->err.code;
}

/* Takes the administrator's identity from this machine or from a key folder, and appends the nodes to ask. */
static int find_controls(struct remote *r, struct pk_strs *hosts)
{
	bool has_folder = r->cli->set.secrets != NULL || cli_variable("PADDOCK_SECRETS") != NULL;

	if (!has_folder && access(CONTEXT_MACHINE_DIR "/identity.pem", R_OK) == 0) {
		json_auto_t *seed = machine_seed(r);

		if (seed != NULL)
			pk_strs_add(hosts, pk_bytes_str(value_str(seed, "address")));
		machine_members(hosts);
		return use_identity(r, CONTEXT_MACHINE_DIR);
	}
	if (!has_folder && access(secrets_folder(r), F_OK) != 0)
		return pk_err_set(
			&r->err, PK_EAUTH,
			"run this as root on a control machine, or give --secrets with the "
			"cluster's key directory");
	return secrets_login(r) == 0 ? secrets_nodes(r, true, hosts) : r->err.code;
}

/* Asks the hosts but `except` in turn, until one answers. Returns the answer, owned, and appends its host. */
static json_t *ask_controls(struct remote *r, const struct pk_strs *hosts, const char *except,
			    struct node_request q, struct pk_buf *host)
{
	struct pk_err refusal = PK_ERR_INIT; /* it says more than the silence of a later host */

	pk_err_set(&r->err, PK_ETIMEDOUT, "no other control machine is known");
	for (size_t i = 0; i < hosts->count; i++) {
		if (strcmp(hosts->items[i], except) == 0)
			continue;
		json_t *answer = node_ask_json(r, hosts->items[i], q);

		if (answer != NULL && host != NULL)
			pk_buf_add_str(host, hosts->items[i]);
		if (answer != NULL || (r->err.code != PK_ETIMEDOUT && r->err.code != PK_ENOENT))
			return answer;
		if (r->status == 503)
			refusal = r->err;
	}
	if (r->err.code == PK_ETIMEDOUT && refusal.code != 0)
		r->err = refusal;
	return NULL;
}

static json_t *ask_as_admin(struct remote *r, struct node_request q, struct pk_buf *host)
{
	pk_strs_auto_t hosts = PK_STRS_INIT;

	return find_controls(r, &hosts) == 0 ? ask_controls(r, &hosts, "", q, host) : NULL;
}

json_t *machine_ask_cluster(struct remote *r, struct node_request q)
{
	return ask_as_admin(r, q, NULL);
}

/* ---- token ---- */

char *machine_token(struct remote *r, const char *role, int64_t life_ms, struct pk_buf *address)
{
	json_auto_t *wish = json_pack("{s:o, s:I}", "role", value_string(role), "ttl_s",
				      (json_int_t)(life_ms / 1000));
	json_auto_t *answer = ask_as_admin(
		r, (struct node_request){ .method = "POST", .target = "/v1/tokens", .json = wish },
		address);
	return answer != NULL ? pk_strdup(value_str(answer, "token")) : NULL;
}

int cmd_cluster_token(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *role = set->token_role;
	json_auto_t *trial = json_object();
	pk_buf_auto_t address = PK_BUF_INIT;

	if (seed_set(trial, "role", role, SEED_NEW, &r->err) != 0)
		return r->err.code;
	pk_text_auto_t *token = machine_token(r, role, set->token_life_ms, &address);
	if (token == NULL)
		return r->err.code;
	if (set->json) {
		doc_print_line(json_pack("{ss ss ss}", "token", token, "address",
					 pk_buf_str(&address), "role", role));
	} else if (set->token_only) {
		cli_say("%s", token);
	} else {
		json_auto_t *own = strcmp(role, "control") == 0 ? machine_seed(r) : NULL;

		cli_note("For the next %s, this adds a machine with the role %s:",
			 amount_age((double)set->token_life_ms / 1000).text, role);
		cli_say("sudo paddock cluster join %s%s --token %s", pk_buf_str(&address),
			machine_is_store_only(own) ? " --store-only" : "", token);
	}
	return CLI_OK;
}

static void say_revoked(const json_t *machines)
{
	cli_say("The token is revoked.%s",
		json_array_size(machines) > 0 ? ""
					      : " No machine of the cluster has joined with it.");
	DOC_EACH (name, machines)
		cli_say("%s has joined with it, and stays. If it is not yours, run paddock cluster "
			"remove %s",
			json_string_value(name.at), json_string_value(name.at));
}

int cmd_cluster_revoke(struct remote *r)
{
	const char *given = r->cli->args.items[0];
	pk_buf_auto_t text = PK_BUF_INIT;
	bool is_piped = strcmp(given, "-") == 0;
	int rc = is_piped ? password_read(given, "Token", false, &text, &r->err) : 0;
	json_auto_t *wish = json_pack("{s:o}", "token",
				      value_string(is_piped ? pk_buf_str(&text) : given));

	struct node_request q = { .method = "POST", .target = "/v1/tokens/revoke", .json = wish };
	json_auto_t *answer = rc == 0 ? machine_ask_cluster(r, q) : NULL;

	if (answer == NULL)
		return r->err.code;
	if (r->cli->set.json)
		doc_print(answer);
	else
		say_revoked(value_at(answer, "machines"));
	return 0;
}

/* ---- list ---- */

static const struct node_request list_request = { .target = "/v1/machines" };

static void on_greeted(void *owner, void *machine, const struct outcome *o)
{
	pk_ignore(owner, "the machine keeps the result");
	json_object_set_new(machine, "is_silent", json_boolean(o->timed_out));
	if (o->head != NULL)
		clocks_note(machine, http_head_get(o->head, "Date"), net_wall_ms() / 1000);
}

/* Asks all machines at once for their clocks, so that the waits for silent ones overlap. */
static void greet(struct remote *r, json_t *machines)
{
	struct net_tls *anonymous = net_tls_new(
		&(struct net_tls_opts){ .no_verify = true, .no_hostname_check = true }, &r->err);
	struct inquiries *inquiries = inquiries_new(r->loop, r->timeout_ms, NULL, NULL);
	json_auto_t *all = json_array();
	struct peer peer;

	DOC_MEMBERS (machines, id, machine) {
		if (node_find(r, value_str(machine, "address"), &peer) != 0)
			continue;
		const struct daemon_query q = { .host = peer.host,
						.port = peer.port,
						.tls = anonymous,
						.target = CLOCKS_TARGET,
						.head_only = true };
		inquiries_add(inquiries, &q, on_greeted, machine);
		json_array_append(all, machine);
	}
	while (!inquiries_are_idle(inquiries))
		net_loop_turn(r->loop, true);
	clocks_judge(all);
	inquiries_free(inquiries);
	net_tls_free(anonymous);
}

/* Returns the machine with what it says of itself, owned. */
static json_t *describe(struct remote *r, const json_t *machine)
{
	json_auto_t *status = value_flag(machine, "is_silent")
				      ? NULL
				      : node_status(r, value_str(machine, "address"));
	const char *clock = value_text(machine, "clock_problem");
	const char *problem = clock != NULL                    ? clock
			      : status != NULL                 ? value_text_or(status, "verdict",
									       value_str(status, "problem"))
			      : value_flag(machine, "pending") ? "has not finished joining"
							       : "does not answer";
	/* A member that has not registered has only an address. */
	const char *name = value_text_or(status, "name", value_str(machine, "address")),
		   *role = value_text_or(status, "role", "control");

	return json_pack(
		"{s:s, s:s, s:s, s:s?, s:s?, s:s?, s:b, s:s+}", "name",
		value_text_or(machine, "name", name), "address", value_str(machine, "address"),
		"role", value_text_or(machine, "role", role), "store", value_text(status, "store"),
		"version", value_text(status, "version"), "commit", value_text(status, "commit"),
		"healthy", *problem == '\0', "problem", clock != NULL ? "clock: " : "", problem);
}

static int by_name(const void *a, const void *b)
{
	return strverscmp(value_str(*(json_t *const *)a, "name"),
			  value_str(*(json_t *const *)b, "name"));
}

static void print_machines(const struct remote *r, json_t *const *rows, size_t count)
{
	for (size_t i = 0; r->cli->set.json && i < count; i++)
		doc_print_line(json_incref(rows[i]));
	if (r->cli->set.json)
		return;
	struct table t = table_new("name address role store version health");
	for (size_t i = 0; i < count; i++) {
		table_members(&t, rows[i], "name address role store version");
		table_text(&t, value_flag(rows[i], "healthy") ? "healthy"
							      : value_str(rows[i], "problem"));
	}
	table_print(&t, "no machines");
}

static void note_lost_majority(json_t *const *rows, size_t count)
{
	size_t controls = 0, silent = 0;

	for (size_t i = 0; i < count; i++) {
		bool is_control = !value_is(rows[i], "role", "worker");

		if (value_is(rows[i], "store", "leader") || value_is(rows[i], "store", "follower"))
			return;
		controls += is_control;
		silent += is_control && value_is(rows[i], "problem", "does not answer");
	}
	fflush(stdout);
	if (silent > 0 && silent * 2 >= controls)
		cli_note("The store has no majority. If those control machines are lost for good, "
			 "run paddock cluster recover.");
}

/* Returns whether a control machine with a quorum no longer has this member. The machine that carries out a removal knows
 * that some seconds before the others. */
static bool has_left(struct remote *r, json_t *machines, const char *number, const char *address)
{
	DOC_MEMBERS (machines, id, machine) {
		if (value_is(machine, "role", "worker") || value_flag(machine, "is_silent"))
			continue;
		json_auto_t *status = node_status(r, value_str(machine, "address"));

		if ((value_is(status, "store", "leader") ||
		     value_is(status, "store", "follower")) &&
		    !value_is(value_at(status, "members"), number, address))
			return true;
	}
	return false;
}

/* Adds the members of the store that have not registered to `machines`. */
static void add_unregistered(struct remote *r, json_t *members, json_t *machines)
{
	json_auto_t *missing = registration_missing(members, machines), *added = json_object();

	DOC_MEMBERS (missing, number, address)
		if (!has_left(r, machines, number, json_string_value(address)))
			json_object_set_new(added, number, json_pack("{s:O}", "address", address));
	if (json_object_size(added) > 0)
		greet(r, added);
	json_object_update(machines, added);
}

int cmd_cluster_list(struct remote *r)
{
	json_auto_t *answer = machine_ask_cluster(r, list_request);
	size_t count = 0, healthy = 0;

	if (answer == NULL)
		return r->err.code;
	greet(r, value_at(answer, "machines"));
	add_unregistered(r, value_at(answer, "members"), value_at(answer, "machines"));
	json_t **rows = pk_alloc((value_count(answer, "machines") + 1) * sizeof(json_t *));
	DOC_MEMBERS (value_at(answer, "machines"), id, machine) {
		rows[count] = describe(r, machine);
		healthy += value_flag(rows[count++], "healthy");
	}
	qsort(rows, count, sizeof(json_t *), by_name);
	print_machines(r, rows, count);
	note_lost_majority(rows, count);
	for (size_t i = 0; i < count; i++)
		json_decref(rows[i]);
	free(rows);
	return healthy == count ? CLI_OK : CLI_FAILED;
}

/* ---- remove ---- */

static int say_removed(const json_t *answer)
{
	const char *problem = value_str(answer, "agent_problem");

	if (value_flag(answer, "machine.never_booted")) {
		cli_say("%s has never booted, and is no longer a member. Delete its seed, which "
			"holds the cluster's keys.",
			value_str(answer, "machine.name"));
		machine_say_quorum((size_t)value_int(answer, "controls"));
		return CLI_OK;
	}
	cli_say("%s is removed from the cluster, and its certificates are revoked.",
		value_str(answer, "machine.name"));
	if (!value_is(answer, "machine.role", "control"))
		cli_note("If it runs but reaches no control machine, switch it off: its tasks "
			 "would go on beside their replacements.");
	if (!value_is(answer, "machine.role", "worker")) {
		machine_say_quorum((size_t)value_int(answer, "controls"));
		cli_say("It knew the cluster's keys. Replace them with paddock security rotate, or "
			"erase its disk and run paddock security erased.");
	}
	if (*problem == '\0')
		return CLI_OK;
	cli_note("Its agent was not marked as gone (%s), so services with volumes on it still wait "
		 "for it.",
		 problem);
	return CLI_FAILED;
}

static json_t *find_machine(struct remote *r, const json_t *answer, const char *word)
{
	DOC_MEMBERS (value_at(answer, "machines"), id, machine)
		if (value_is(machine, "name", word) || value_is(machine, "address", word))
			return machine;
	/* Only the store lists a founder that has never booted. */
	DOC_KEYS (value_at(answer, "members"), id)
		if (value_is(value_at(answer, "members"), id, word))
			return value_ensure(value_at(answer, "machines"), id,
					    json_pack("{ss ss}", "name", word, "address", word));
	pk_err_set(&r->err, PK_ENOENT,
		   "the cluster has no machine %s; paddock cluster list shows them", word);
	return NULL;
}

int cmd_cluster_remove(struct remote *r)
{
	json_auto_t *all = machine_ask_cluster(r, list_request);
	json_t *machine = all != NULL ? find_machine(r, all, r->cli->args.items[0]) : NULL;
	pk_strs_auto_t controls = PK_STRS_INIT;

	if (machine == NULL)
		return r->err.code;
	json_auto_t *own = machine_seed(r);
	const char *address = value_str(machine, "address");
	if (value_is(own, "address", address))
		return pk_err_set(&r->err, PK_ESTATE,
				  "that is this machine; use paddock cluster leave");
	/* Scripts need no --yes, because the data stays on the removed machine's disk. */
	if (loss_note_machine(r, value_str(machine, "name"), address) > 0 && isatty(STDIN_FILENO) &&
	    image_confirm(r, value_str(machine, "name")) != 0)
		return r->err.code;
	/* This machine is certainly alive, so it is asked first. */
	if (own != NULL && seed_runs(own, "store"))
		pk_strs_add(&controls, pk_bytes_str(value_str(own, "address")));
	DOC_MEMBERS (value_at(all, "members"), number, host)
		if (json_is_string(host) && !pk_strs_has(&controls, json_string_value(host)))
			pk_strs_add(&controls, pk_bytes_str(json_string_value(host)));
	pk_text_auto_t *target = pk_asprintf("/v1/machines?name=%s", value_str(machine, "name"));
	json_auto_t *answer = ask_controls(r, &controls, address,
					   (struct node_request){ .method = "DELETE",
								  .target = target,
								  .timeout_ms = REMOVAL_MS },
					   NULL);
	return answer != NULL ? say_removed(answer) : r->err.code;
}

/* ---- leave ---- */

/* The revocation may close the connection before the answer is out, so paddock-node has the last word. */
static bool await_removal(struct remote *r)
{
	int64_t deadline_ms = net_now_ms(r->loop) + NOTICE_MS;

	while (!machine_is_removed() && net_now_ms(r->loop) < deadline_ms)
		local_pause(r->loop, POLL_MS);
	return machine_is_removed();
}

/* Returns the owned claim of node/members/holder_io.h for a machine that has its address. */
static json_t *claim_new(void)
{
	char boot_id[PK_BOOT_ID_BYTES];

	pk_ignore(pk_boot_id(boot_id), "only a request from another address needs it");
	return json_pack("{s:o}", "claim", value_string(boot_id));
}

/* Sets *is_refused if another control machine has answered, and said why this one must stay. */
static int ask_to_leave(struct remote *r, const json_t *seed, bool *is_refused)
{
	pk_strs_auto_t members = PK_STRS_INIT;
	json_auto_t *claim = claim_new();
	const struct node_request q = {
		.method = "POST", .target = "/v1/leave", .json = claim, .timeout_ms = REMOVAL_MS
	};
	machine_members(&members);
	if (members.count == 0)
		members = seed_list(seed, seed_text(seed, "join") != NULL ? "join" : "members");
	if (members.count == 1 && value_is(seed, "address", members.items[0]))
		return pk_err_set(&r->err, PK_ESTATE,
				  "this is the only control machine, so the cluster would end with "
				  "all its data");
	json_auto_t *answer = use_identity(r, MACHINE_NODE_DIR) == 0
				      ? ask_controls(r, &members, value_str(seed, "address"), q,
						     NULL)
				      : NULL;
	*is_refused = answer == NULL && r->err.code == PK_ESTATE;
	if (answer != NULL && seed_runs(seed, "store"))
		machine_say_quorum((size_t)value_int(answer, "controls"));
	return answer != NULL || (r->err.code == PK_ETIMEDOUT && await_removal(r)) ? 0
										   : r->err.code;
}

/* Returns PK_ESTATE, with the cure, if another machine may hold this one's identity. */
static int check_holder(const json_t *seed, struct pk_err *err)
{
	if (machine_refuse_copy(seed, err) != 0)
		return err->code;
	if (machine_has_ip(value_str(seed, "address")))
		return 0;
	return pk_err_set(
		err, PK_ESTATE,
		"this machine does not have %s, so it may be a copy of %s. If it is not, run "
		"paddock cluster readdress first; paddock cluster leave --force erases only this "
		"machine",
		value_str(seed, "address"), seed_text(seed, "name"));
}

static int leave_cluster(struct remote *r)
{
	json_auto_t *seed = machine_seed(r);
	bool is_refused = false;

	if (seed == NULL && r->err.code == PK_ENOENT)
		return pk_err_set(&r->err, PK_EFOREIGN, "this machine is in no cluster");
	if (seed == NULL)
		return r->err.code;
	bool is_out = machine_is_removed() || access(PACKAGED_LEFT, F_OK) == 0;
	bool is_holder = is_out || check_holder(seed, &r->err) == 0;
	if (!is_holder && !r->cli->set.force_leave)
		return r->err.code;
	json_auto_t *volumes = local_volumes_list(LOCAL_VOLUMES_DIR);
	if (is_holder)
		loss_note_ids("this machine", volumes);
	else
		cli_note("This erases the data here, with %zu volume%s. The cluster is not told, "
			 "and keeps its machine %s.",
			 json_array_size(volumes), plural(json_array_size(volumes)),
			 seed_text(seed, "name"));
	if (image_confirm(r, seed_text(seed, "name")) != 0)
		return r->err.code;
	if (is_holder && !is_out && ask_to_leave(r, seed, &is_refused) != 0) {
		struct pk_err why = r->err;

		/* A refusal names its own cure, and --force could cost the others their quorum. */
		if (!r->cli->set.force_leave && is_refused)
			return why.code;
		if (!r->cli->set.force_leave)
			return pk_err_set(&r->err, why.code,
					  "%s; --force erases this machine all the same", why.text);
		cli_note("Going on, although %s. If other control machines remain, run paddock "
			 "cluster remove %s on one of them.",
			 why.text, seed_text(seed, "name"));
	}
	return machine_mark(r, PACKAGED_LEFT);
}

int cmd_cluster_leave(struct remote *r)
{
	const char *const argv[] = { "paddock-node", "erase", NULL };
	struct stat left;

	if (machine_claim(r) != 0 ||
	    ((stat(PACKAGED_LEFT, &left) != 0 || left.st_size > 0) && leave_cluster(r) != 0) ||
	    image_tool(r, "paddock", (struct net_proc_opts){ .argv = argv }) != 0)
		return r->err.code;
	cli_say("This machine has left the cluster. Its tasks have ended, and its data and keys "
		"are erased.");
	return CLI_OK;
}
