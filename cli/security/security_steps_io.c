/*
 * `paddock security rotate` and `paddock security enable`. The trust document says where the cluster stands,
 * so both go on from wherever an earlier run stopped. A step is asked for only when all machines have
 * followed the last one, and this user's own files have too.
 */
#include <unistd.h>

#include "base/mem.h"
#include "cli/machines/machine_io.h"
#include "cli/security/client_state.h"
#include "cli/security/cluster_keys_impl.h"
#include "cli/table.h"

#define ABSENT_PAUSE_MS 30000
#define STEP_MS         30000 /* a control machine gives up on its store after 20 s */

struct steps {
	struct remote *remote;
	struct pk_strs nodes;
	size_t current;         /* in nodes: the one that answered last */
	json_t *trust_document; /* as last seen */
	int64_t followed;       /* the epoch that this user's files are up to date with */
	json_t *workers;        /* a set of the names that `enable` waits for */
	bool may_drop_clients;
};

static void steps_release(struct steps *s)
{
	pk_strs_release(&s->nodes);
	json_decref(s->trust_document);
	json_decref(s->workers);
}

static int64_t deadline_of(const struct steps *s)
{
	return net_now_ms(s->remote->loop) + s->remote->cli->set.node_wait_ms;
}

/* Sends a GET, or a POST if there is a body. Returns the answer, owned; or NULL. */
static json_t *ask(struct steps *s, const char *node, const char *target, const json_t *body)
{
	return node_ask_json(s->remote, node,
			     (struct node_request){ .method = body != NULL ? "POST" : "GET",
						    .target = target,
						    .json = body,
						    .timeout_ms = body != NULL ? STEP_MS : 0 });
}

/* Fetches the trust document from the first node that has it. The login may have been replaced meanwhile. */
static int look(struct steps *s)
{
	struct remote *r = s->remote;
	json_t *trust_document = NULL;

	if (secrets_login(r) != 0)
		return r->err.code;
	for (size_t i = 0; trust_document == NULL && i < s->nodes.count; i++)
		if ((trust_document = ask(s, s->nodes.items[s->current], "/v1/trust", NULL)) ==
		    NULL)
			s->current = (s->current + 1) % s->nodes.count;
	if (trust_document == NULL)
		return r->err.code;
	json_decref(s->trust_document);
	s->trust_document = trust_document;
	if (value_int(trust_document, "epoch") == s->followed)
		return 0;
	json_auto_t *secrets = secrets_has(r, "admin.pem") ? ask(s, s->nodes.items[s->current],
								 "/v1/trust/secrets", NULL)
							   : json_object();
	if (secrets == NULL || secure_folder_follow(r, trust_document, secrets) != 0)
		return r->err.code;
	s->followed = value_int(trust_document, "epoch");
	return secrets_login(r);
}

/* A control machine answers 503 while it connects to the store again, as it does after a removal. */
static int look_when_connected(struct steps *s)
{
	int64_t deadline_ms = deadline_of(s);
	int rc;

	do
		rc = look(s);
	while (rc != 0 && s->remote->status == 503 && node_wait_on(s->remote, deadline_ms));
	cli_progress_end();
	return rc;
}

static int check_followed(struct steps *s)
{
	pk_buf_auto_t names = PK_BUF_INIT;
	int rc = look(s);

	doc_join(value_at(s->trust_document, "lagging"), &names);
	if (rc == 0 && names.len > 0)
		rc = pk_err_set(&s->remote->err, PK_ETIMEDOUT,
				"waiting for %s; a machine that is gone for good needs paddock "
				"cluster remove",
				pk_buf_str(&names));
	return rc;
}

/* Repeats a check until it passes. Only a failure to write this user's own files ends the wait early. */
static int await(struct steps *s, int (*check)(struct steps *))
{
	int64_t deadline_ms = deadline_of(s);
	int rc;

	do
		rc = check(s);
	while (rc != 0 && rc != PK_EIO && rc != PK_ENOSPC && node_wait_on(s->remote, deadline_ms));
	cli_progress_end();
	return rc;
}

/* Takes one step, and waits until all machines have followed. After a lost answer, the document tells. */
static int step(struct steps *s, const char *what, const char *text)
{
	int64_t epoch = value_int(s->trust_document, "epoch"), deadline_ms = deadline_of(s);
	json_auto_t *body = json_pack("{s:s, s:I}", "what", what, "epoch", (json_int_t)epoch);

	cli_say("%s", text);
	for (;;) {
		json_decref(ask(s, s->nodes.items[s->current], "/v1/trust/steps", body));
		struct pk_err refusal = s->remote->err;
		if (await(s, check_followed) != 0)
			return s->remote->err.code;
		if (value_int(s->trust_document, "epoch") != epoch)
			return 0;
		s->remote->err = refusal;
		if (!node_wait_on(s->remote, deadline_ms))
			return refusal.code;
	}
}

/* ---- rotate ---- */

struct ring {
	const char *word, *member;
	const char *steps[3];
};

static const struct ring rings[] = {
	{ "ca",
	  "authorities",
	  { "authority 1/3: all machines learn the new certificate authority",
	    "authority 2/3: all machines get new certificates",
	    "authority 3/3: all machines drop the old certificate authority" } },
	{ "key",
	  "keys",
	  { "cluster key 1/3: the control machines learn the new key",
	    "cluster key 2/3: the gateways seal all documents again",
	    "cluster key 3/3: the control machines drop the old key" } },
};

/* Returns how many steps of a replacement have been taken. */
static size_t progress_of(const struct steps *s, const struct ring *ring)
{
	json_t *state = value_at(s->trust_document, ring->member);

	return value_at(state, "next") != NULL ? 1 : value_count(state, "all") > 1 ? 2 : 0;
}

static bool is_exposed(const struct steps *s, const struct ring *ring)
{
	return value_lists(value_at(s->trust_document, "exposed"),
			   value_str(value_at(s->trust_document, ring->member), "current"));
}

/* Old and new client certificates both work until the servers show certificates of the new authority. */
static int check_clients(struct steps *s)
{
	bool may_drop = s->may_drop_clients;
	size_t count = 0;

	/* A further round would end the certificates that were just handed out. */
	s->may_drop_clients = false;
	DOC_MEMBERS (value_at(s->trust_document, "clients"), id, client)
		count += client_state(s->trust_document, client, net_wall_ms() / 1000) ==
			 CLIENT_OLD_AUTHORITY;
	if (count == 0 || may_drop)
		return 0;
	cli_say("Client certificates of the old and the new authority both work now. To finish:");
	cli_say("  1. Give each application of paddock client list the files of paddock client add "
		"NAME --out DIR.");
	cli_say("  2. Run paddock client check, which lists who would still be shut out.");
	cli_say("  3. Run this command again with --drop-clients.");
	return pk_err_set(&s->remote->err, PK_ESTATE,
			  "the rotation waits for %zu client certificate%s of the old authority",
			  count, plural(count));
}

/* If a control machine is removed meanwhile, the new secret is exposed too, and is replaced in turn. */
static int replace(struct steps *s, const struct ring *ring)
{
	do {
		size_t progress = progress_of(s, ring);

		if ((ring == &rings[0] && progress == 1 && check_clients(s) != 0) ||
		    step(s, ring->member, ring->steps[progress]) != 0)
			return s->remote->err.code;
	} while (progress_of(s, ring) != 0 || is_exposed(s, ring));
	return 0;
}

static int find_nodes(struct steps *s, size_t first)
{
	struct remote *r = s->remote;

	for (size_t i = first; i < r->cli->args.count; i++)
		pk_strs_add(&s->nodes, pk_bytes_str(r->cli->args.items[i]));
	if (secrets_login(r) != 0 ||
	    (s->nodes.count == 0 && secrets_nodes(r, true, &s->nodes) != 0))
		return r->err.code;
	if (s->nodes.count == 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "name a control machine: the directory of --secrets lists none");
	return 0;
}

static int rotate(struct steps *s, const char *word)
{
	struct remote *r = s->remote;
	bool all = strcmp(word, "all") == 0, ca = all || strcmp(word, "ca") == 0;

	if (!ca && strcmp(word, "key") != 0)
		return pk_err_set(&r->err, PK_EINVAL, "%s: want ca, key or all", word);
	if (find_nodes(s, 1) != 0 || look_when_connected(s) != 0)
		return r->err.code;
	if (!value_is(s->trust_document, "mode", "enforce"))
		return pk_err_set(&r->err, PK_ESTATE,
				  "paddock security enable has yet to finish; run it again");
	if (value_text(s->trust_document, "migration") != NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "a migration is under way; end it with zk-migrate sync stop, or "
				  "with zk-migrate rollback --to-phase=0");
	s->may_drop_clients = r->cli->set.drop_clients;
	int rc = await(s, check_followed);
	for (size_t i = 0; rc == 0 && i < PK_COUNT(rings); i++)
		if (all || strcmp(word, rings[i].word) == 0)
			rc = replace(s, &rings[i]);
	if (rc != 0)
		return rc;
	cli_say("Replaced. Join tokens%s from before no longer work.",
		ca ? " and unused seeds" : "");
	if (ca)
		cli_say("Your own contexts%s are up to date. Other people run paddock login again, "
			"and "
			"get a new copy of any ca.pem or admin.pem.",
			secrets_has(r, "admin.pem") ? " and key directory" : "");
	if (value_count(s->trust_document, "exposed") > 0)
		cli_note("A removed control machine still knows the %s: run paddock security "
			 "rotate %s",
			 ca ? "cluster key" : "key of the certificate authority",
			 ca ? "key" : "ca");
	return 0;
}

int cmd_security_rotate(struct remote *r)
{
	struct steps s = { .remote = r };
	int rc = rotate(&s, r->cli->args.items[0]);

	steps_release(&s);
	return rc;
}

int cmd_security_erased(struct remote *r)
{
	json_auto_t *answer = machine_ask_cluster(
		r, (struct node_request){
			   .method = "POST", .target = "/v1/trust/erased", .timeout_ms = STEP_MS });

	if (answer == NULL)
		return r->err.code;
	cli_say("The cluster no longer asks for new keys because of the machines that were removed "
		"so far.");
	return 0;
}

/* ---- enable ---- */

static void expect_workers(struct steps *s, const json_t *status)
{
	DOC_EACH (name, value_at(status, "security.old_workers"))
		if (json_is_string(name.at))
			value_set_add(s->workers, json_string_value(name.at));
	if (value_is(status, "role", "worker"))
		value_set_add(s->workers, value_str(status, "name"));
}

/* Checks that the named nodes are healthy, and are all control nodes. */
static int check_nodes(struct steps *s)
{
	struct pk_err *err = &s->remote->err;
	json_auto_t *controls = json_object();
	size_t members = 0;

	for (size_t i = 0; i < s->nodes.count; i++) {
		const char *node = s->nodes.items[i];
		json_auto_t *status = node_status(s->remote, node);

		if (status == NULL || node_check_settled(node, status, err) != 0)
			return err->code;
		expect_workers(s, status);
		if (!value_is(status, "role", "worker"))
			value_set_add(controls, value_str(status, "address"));
		members = value_count(status, "members");
	}
	if (json_object_size(controls) < members)
		return pk_err_set(err, PK_EINVAL, "name all %zu control machines", members);
	return 0;
}

static bool lists_machine(const struct steps *s, const char *field, const char *text)
{
	DOC_MEMBERS (value_at(s->trust_document, "machines"), id, machine)
		if (value_is(machine, field, text) && !value_flag(machine, "pending"))
			return true;
	return false;
}

/* Checks that every node that is alive has its certificates, before plain connections end. */
static int check_enrolled(struct steps *s)
{
	if (check_nodes(s) != 0 || check_followed(s) != 0)
		return s->remote->err.code;
	DOC_KEYS (s->workers, name)
		if (!lists_machine(s, "name", name))
			return pk_err_set(&s->remote->err, PK_ETIMEDOUT,
					  "waiting for the worker %s; it needs this version, and "
					  "paddock node logs shows any other cause",
					  name);
	return 0;
}

static int begin_on(struct steps *s, const char *node)
{
	struct remote *r = s->remote;
	json_auto_t *status = node_status(r, node);

	if (status == NULL)
		return r->err.code;
	if (value_is(status, "role", "worker") || !value_is(status, "security.mode", "off"))
		return 0;
	json_auto_t *body = secure_folder_convert(r);
	if (body == NULL)
		return r->err.code;
	cli_say("%s: restarting its daemons with certificates", node);
	json_auto_t *answer = ask(s, node, "/v1/trust/begin", body);
	return answer != NULL ? await(s, check_nodes) : r->err.code;
}

/* The next step cannot be undone. A script may have a terminal too, so a person gets a pause and no question. */
static void warn_of_absent(struct steps *s)
{
	pk_strs_auto_t seeded = PK_STRS_INIT;
	struct remote *r = s->remote;
	size_t absent = 0;

	pk_ignore(secrets_nodes(r, false, &seeded), "this only adds a note");
	for (size_t i = 0; i < seeded.count; i++) {
		if (lists_machine(s, "address", seeded.items[i]))
			continue;
		cli_note("%s has a seed, but is not running. To join later, it needs a new seed "
			 "and a reset, which erases its volumes.",
			 seeded.items[i]);
		absent++;
	}
	if (absent == 0 || !isatty(STDIN_FILENO))
		return;
	cli_note("Going on in %d s. To keep such a machine, press Ctrl C, start it, and run the "
		 "command again.",
		 ABSENT_PAUSE_MS / 1000);
	for (int64_t until_ms = net_now_ms(r->loop) + ABSENT_PAUSE_MS;
	     net_now_ms(r->loop) < until_ms;)
		node_pause(r);
}

static int check_administrator(struct steps *s)
{
	if (check_nodes(s) != 0 || look(s) != 0)
		return s->remote->err.code;
	return value_flag(s->trust_document, "administrator") ||
			       !secrets_has(s->remote, SECRETS_PASSWORD)
		       ? 0
		       : pk_err_set(&s->remote->err, PK_ETIMEDOUT, "waiting for the user admin");
}

/* The first look fails at once, unless an earlier run has left a node restarting. */
static int close_ports(struct steps *s)
{
	int rc = secrets_has(s->remote, SECRETS_CLUSTER_ID) ? await(s, check_nodes)
							    : check_nodes(s);

	for (size_t i = 0; rc == 0 && i < s->nodes.count; i++)
		rc = begin_on(s, s->nodes.items[i]);
	if (rc == 0)
		rc = await(s, check_enrolled);
	if (rc == 0 && value_is(s->trust_document, "mode", "accept")) {
		warn_of_absent(s);
		rc = step(s, "mode", "all daemons connect to each other with TLS");
	}
	if (rc == 0 && value_is(s->trust_document, "mode", "prefer") &&
	    (rc = await(s, check_enrolled)) == 0)
		rc = step(s, "mode", "all daemons require certificates and logins");
	return rc;
}

int cmd_security_enable(struct remote *r)
{
	struct steps s = { .remote = r, .workers = json_object() };
	int rc = find_nodes(&s, 0);

	if (rc == 0)
		rc = close_ports(&s);
	/* Anybody on the network could read the keys of the open cluster. */
	for (size_t i = 0; rc == 0 && i < PK_COUNT(rings); i++)
		if (is_exposed(&s, &rings[i]) || progress_of(&s, &rings[i]) != 0)
			rc = replace(&s, &rings[i]);
	if (rc == 0)
		rc = await(&s, check_administrator);
	json_auto_t *status = rc == 0 ? node_status(r, s.nodes.items[s.current]) : NULL;
	if (status != NULL && secrets_has(r, SECRETS_PASSWORD)) {
		secrets_save_context(r, value_str(status, "security.gateway_port"));
		cli_say("The first password of the user admin is in %s",
			secrets_path(secrets_folder(r), SECRETS_PASSWORD).text);
	}
	if (rc == 0)
		cli_say("The cluster is secure: %zu machines require certificates and logins.",
			value_count(s.trust_document, "machines"));
	steps_release(&s);
	return rc;
}
