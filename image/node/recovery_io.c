#include "node/recovery_io.h"

#include "base/log.h"
#include "base/mem.h"
#include "node/authority_impl.h"
#include "node/etc.h"

#define CONNECT_MS 5000
#define STEP_MS    180000
#define WORKERS_MS 45000 /* a worker may first wait for each lost machine */

enum recovery_step {
	STEP_ASK,
	STEP_TOOLS, /* systemctl or paddock-store runs */
	STEP_REVOKE,
	STEP_SERVE,
	STEP_AGENTS,
	STEP_WORKERS,
};

struct recovery {
	struct net_http_req *request;
	enum recovery_step step;
	int64_t deadline_ms;
	json_t *lost; /* [machine]; those of the trust document have an "id" */
	struct connection *connections;
	size_t connecting, removed;
	struct pk_err err, agent_err;
};

/* An attempt to connect to one port of a lost machine. */
struct connection {
	struct recovery *recovery;
	const json_t *machine;
	uint16_t port;
	struct net_stream *stream;
};

void recovery_release(struct node *n)
{
	if (n->recovery == NULL)
		return;
	json_decref(n->recovery->lost);
	free(n->recovery->connections);
	free(n->recovery);
	n->recovery = NULL;
}

static json_t *unreached(const struct node *n) /* returns owned */
{
	return authority_secure(n) ? trust_document_lagging(n->authority->trust_document)
				   : json_array();
}

static void finish(struct node *n)
{
	struct recovery *x = n->recovery;

	if (x->err.code != 0)
		api_fail(x->request, &x->err);
	else
		api_json(x->request,
			 json_pack("{s:s, s:b, s:O, s:o, s:o}", "name", seed_text(n->seed, "name"),
				   "secure", authority_secure(n), "lost", x->lost, "unreached",
				   unreached(n), "agent_problem", value_string(x->agent_err.text)));
	recovery_release(n);
}

static void enter(struct node *n, enum recovery_step step)
{
	n->recovery->step = step;
	n->recovery->deadline_ms = net_now_ms(n->machine.loop) +
				   (step == STEP_WORKERS ? WORKERS_MS : STEP_MS);
}

static bool is_late(const struct node *n)
{
	return net_now_ms(n->machine.loop) >= n->recovery->deadline_ms;
}

static bool serves_alone(const struct node *n)
{
	return n->store_mode != NULL && value_count(n->state, "members") == 1;
}

/* ---- who is lost ---- */

/* Returns owned: all other control machines, by the trust document and by the store's members. */
static json_t *other_controls(const struct node *n)
{
	json_auto_t *addresses = json_object();
	json_t *lost = json_array(), *each;
	const char *key;

	value_set_add(addresses, seed_text(n->seed, "address"));
	json_object_foreach (authority_machines(n), key, each) {
		if (!trust_document_is_control(each) || strcmp(key, authority_node_id(n)) == 0)
			continue;
		value_set_add(addresses, value_str(each, "address"));
		json_array_append_new(lost, json_pack("{s:s, s:s, s:s, s:s}", "id", key, "name",
						      value_str(each, "name"), "address",
						      value_str(each, "address"), "role",
						      value_str(each, "role")));
	}
	json_object_foreach (value_at(n->state, "members"), key, each)
		if (value_set_add(addresses, json_string_value(each)))
			json_array_append_new(
				lost, json_pack("{s:O, s:O}", "name", each, "address", each));
	return lost;
}

static void on_connected(void *owner)
{
	struct connection *c = owner;

	pk_err_set(&c->recovery->err, PK_ESTATE,
		   "%s still answers at %s, port %u, so nothing was changed. Repair that machine, "
		   "which may bring the majority back, or switch it off",
		   value_str(c->machine, "name"), value_str(c->machine, "address"), c->port);
	net_stream_close(c->stream, "it answers");
}

static void on_closed(void *owner, const char *reason)
{
	pk_ignore(reason, "only an open port matters");
	((struct connection *)owner)->recovery->connecting--;
}

/* TCP alone is tried, because a machine that hangs, or whose certificates have expired, can still come back. */
static void ask_lost(struct node *n)
{
	static const struct net_stream_ops ops = { .on_open = on_connected, .on_close = on_closed };
	const uint16_t ports[] = { n->port, (uint16_t)seed_number(n->seed, "peer.port") };
	struct recovery *x = n->recovery;
	size_t count = json_array_size(x->lost) * PK_COUNT(ports);

	x->connections = pk_alloc(count * sizeof(*x->connections));
	x->connecting = count;
	for (size_t i = 0; i < count; i++) {
		struct connection *c = &x->connections[i];

		*c = (struct connection){ x, json_array_get(x->lost, i / PK_COUNT(ports)),
					  ports[i % PK_COUNT(ports)], NULL };
		const struct net_connect_opts to = { .host = value_str(c->machine, "address"),
						     .port = c->port,
						     .timeout_ms = CONNECT_MS };
		c->stream = net_connect(n->machine.loop, &to, &ops, c);
	}
}

/* ---- the store ---- */

static void on_store_started(void *owner, bool ok, const char *output)
{
	struct node *n = owner;

	n->systemctl_calls--;
	if (!ok && n->recovery->err.code == 0)
		pk_err_set(&n->recovery->err, PK_EIO, "the store does not start: %s", output);
	if (n->recovery->err.code != 0)
		finish(n);
	else
		enter(n, STEP_SERVE);
}

/* The store is also started after a failure, which is reported then. */
static void start_store(struct node *n)
{
	enter(n, STEP_TOOLS);
	machine_run(&n->machine,
		    ARGV("systemctl", "start", "--no-block", pk_daemons[DAEMON_STORE].unit), NULL,
		    on_store_started, n);
}

/* Changes this machine's copy, which later replaces the store's older document. */
static void revoke_others(struct node *n)
{
	json_auto_t *doc = json_deep_copy(n->authority->trust_document);

	trust_document_recover(doc, authority_node_id(n));
	authority_adopt(n->authority, doc);
	enter(n, STEP_REVOKE);
}

static void on_store_recovered(void *owner, bool ok, const char *output)
{
	const char *reason = strstr(output, "paddock-store: ");
	struct node *n = owner;

	if (!ok)
		pk_err_set(&n->recovery->err, PK_ESTATE, "%s", reason != NULL ? reason : output);
	if (ok && authority_secure(n))
		revoke_others(n);
	else
		start_store(n);
}

static void on_store_stopped(void *owner, bool ok, const char *output)
{
	struct node *n = owner;
	struct machine_path config = machine_path(&n->machine,
						  etc_store_config(authority_secure(n)));

	n->store_mode = NULL;
	if (ok)
		machine_run(&n->machine, ARGV("paddock-store", "recover", config.text, "--yes"),
			    NULL, on_store_recovered, n);
	else
		on_store_recovered(n, false, output);
}

/* ---- the steps ---- */

static void step_ask(struct node *n)
{
	struct recovery *x = n->recovery;

	if (x->connecting > 0 || n->systemctl_calls > 0)
		return;
	if (n->store_mode != NULL && !serves_alone(n))
		pk_err_set(&x->err, PK_ESTATE,
			   "the store has its majority, so nothing was changed; paddock cluster "
			   "remove takes a dead machine out");
	if (x->err.code != 0 || net_http_query(x->request, "dry_run") != NULL) {
		finish(n);
		return;
	}
	LOG_WARN("node.recovery", "lost=%zu", json_array_size(x->lost));
	n->store_waits = false;
	n->systemctl_calls++; /* nothing else may start the store until on_store_started */
	enter(n, STEP_TOOLS);
	machine_run(&n->machine, ARGV("systemctl", "stop", pk_daemons[DAEMON_STORE].unit), NULL,
		    on_store_stopped, n);
}

static void step_revoke(struct node *n)
{
	if (is_late(n))
		pk_err_set(&n->recovery->err, PK_EIO, "the revocation is not on the disk yet: %s",
			   n->authority->install_err.text);
	if (is_late(n) || authority_ready(n))
		start_store(n);
}

static void step_serve(struct node *n)
{
	if (serves_alone(n)) {
		enter(n, STEP_AGENTS);
	} else if (is_late(n)) {
		pk_err_set(&n->recovery->err, PK_EIO, "the recovered store does not serve: %s",
			   n->problem);
		finish(n);
	}
}

static void step_agents(struct node *n)
{
	struct recovery *x = n->recovery;
	json_t *machine = json_array_get(x->lost, x->removed);

	if (n->removal != NULL)
		return;
	x->removed++;
	if (machine == NULL)
		enter(n, STEP_WORKERS);
	else if (value_text(machine, "id") != NULL)
		remove_revoked(n, value_text(machine, "id"), machine, &x->agent_err);
}

static void step_workers(struct node *n)
{
	json_auto_t *names = unreached(n);

	if (json_array_size(names) == 0 || is_late(n))
		finish(n);
}

void recovery_tick(struct node *n)
{
	static void (*const steps[])(struct node * n) = {
		[STEP_ASK] = step_ask,         [STEP_REVOKE] = step_revoke,
		[STEP_SERVE] = step_serve,     [STEP_AGENTS] = step_agents,
		[STEP_WORKERS] = step_workers,
	};

	if (n->recovery != NULL && n->recovery->step != STEP_TOOLS)
		steps[n->recovery->step](n);
}

static const char *refusal(const struct node *n)
{
	if (!seed_runs(n->seed, "store"))
		return "this machine is a worker; name a control machine";
	if (authority_is_removed(n))
		return "the cluster has removed this machine";
	if (join_pending(n) || !n->roles_started)
		return "this machine has not finished joining or starting; paddock node status "
		       "says why";
	return n->recovery != NULL || n->removal != NULL ? "a recovery or a removal is under way"
							 : NULL;
}

void recovery_post(struct node *n, struct net_http_req *r)
{
	json_auto_t *lost = refusal(n) == NULL ? other_controls(n) : NULL;

	if (json_array_size(lost) == 0) {
		api_say(r, 409,
			lost == NULL ? refusal(n)
				     : "this is the only control machine, so there is nothing to "
				       "recover");
		return;
	}
	n->recovery = pk_alloc(sizeof(*n->recovery));
	*n->recovery = (struct recovery){ .request = r, .lost = json_incref(lost) };
	ask_lost(n);
}
