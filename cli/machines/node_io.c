#include "cli/machines/node_io.h"

#include <stdio.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/machines/image_io.h"
#include "cli/machines/node_names_io.h"
#include "cli/machines/node_settings_io.h"
#include "cli/machines/recovery_key_io.h"
#include "cli/machines/rollout.h"
#include "cli/security/cluster_keys_io.h"
#include "cli/table.h"
#include "cli/volumes/loss_io.h"
#include "seed/trust_io.h"

#define PIECE_BYTES ((size_t)256 * 1024)
#define POLL_MS     500

struct exchange {
	struct remote *remote;
	struct net_http_call *call; /* NULL when it is over */
	struct pk_bytes upload;
	size_t sent;
	struct pk_buf *out;
	int rc;
};

static void send_more(void *owner)
{
	struct exchange *x = owner;

	for (bool room = true; room && x->sent < x->upload.len;) {
		size_t left = x->upload.len - x->sent,
		       len = left < PIECE_BYTES ? left : PIECE_BYTES;

		room = net_http_call_write(x->call, pk_bytes(x->upload.data + x->sent, len));
		x->sent += len;
		cli_progress("sending: %zu%%", x->sent * 100 / x->upload.len);
		if (len == left)
			net_http_call_end(x->call);
	}
}

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct exchange *x = owner;

	x->call = NULL;
	x->remote->status = a != NULL ? a->status : 0;
	if (a == NULL)
		x->rc = pk_err_set(
			&x->remote->err, PK_ETIMEDOUT, "%s%s", err->text,
			strcasestr(err->text, "TLS") != NULL
				? "; a waiting node needs its --code, and any other node needs its "
				  "cluster's current key directory as --secrets"
				: "");
	else if (a->status != 200)
		x->rc = remote_refused(x->remote, a->status, a->body);
	else if (x->out != NULL)
		pk_buf_add_bytes(x->out, a->body);
}

static int ask_peer(struct remote *r, const struct peer *peer, struct node_request q,
		    struct pk_buf *out)
{
	static const struct net_http_call_ops ops = { .on_done = on_done, .on_drain = send_more };
	struct exchange x = { .remote = r,
			      .out = out,
			      .upload = q.upload ? q.body : PK_BYTES_NONE };
	const struct net_http_client_opts opts = {
		.host = peer->host,
		.port = peer->port,
		.tls = r->tls,
		.tls_name = TRUST_NODE,
		.connect_ms = r->timeout_ms,
	};
	pk_buf_auto_t text = PK_BUF_INIT;

	if (q.json != NULL) {
		value_format(q.json, &text);
		q.body = pk_buf_bytes(&text);
	}
	const struct net_http_ask ask = {
		.method = q.method,
		.target = q.target,
		.body = q.upload ? PK_BYTES_NONE : q.body,
		.chunked = q.upload,
		.more = q.upload,
		.timeout_ms = q.timeout_ms > r->timeout_ms ? q.timeout_ms : r->timeout_ms,
	};
	struct net_http_client *client = net_http_client_new(r->loop, &opts);
	x.call = net_http_call(client, &ask, &ops, &x);
	send_more(&x);
	while (x.call != NULL)
		net_loop_turn(r->loop, true);
	net_http_client_free(client);
	if (q.upload)
		cli_progress_end();
	return x.rc;
}

int node_ask(struct remote *r, const char *node, struct node_request q, struct pk_buf *out)
{
	struct peer peer;

	if ((r->tls == NULL && secrets_login(r) != 0) || node_find(r, node, &peer) != 0)
		return r->err.code;
	return ask_peer(r, &peer, q, out) == 0 ? 0 : pk_err_wrap(&r->err, "%s", node);
}

json_t *node_ask_json(struct remote *r, const char *node, struct node_request q)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	return node_ask(r, node, q, &text) == 0 ? value_parse(pk_buf_bytes(&text), &r->err) : NULL;
}

json_t *node_ask_peer_json(struct remote *r, const struct peer *peer, struct node_request q)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	return ask_peer(r, peer, q, &text) == 0 ? value_parse(pk_buf_bytes(&text), &r->err) : NULL;
}

json_t *node_status(struct remote *r, const char *node)
{
	return node_ask_json(r, node, (struct node_request){ .target = "/v1/status" });
}

int node_check_settled(const char *node, const json_t *status, struct pk_err *err)
{
	if (!value_flag(status, "healthy"))
		return pk_err_set(err, PK_ESTATE, "%s is not healthy: %s", node,
				  value_str(status, "problem"));
	if (!value_flag(status, "packaged") && !value_is(status, "slot.state", "good"))
		return pk_err_set(err, PK_ESTATE, "%s is still on trial", node);
	return 0;
}

int node_names(struct remote *r, size_t first, struct pk_strs *out)
{
	int rc = secrets_login(r);

	for (size_t i = first; i < r->cli->args.count; i++)
		pk_strs_add(out, pk_bytes_str(r->cli->args.items[i]));
	if (rc == 0 && out->count == 0)
		rc = secrets_nodes(r, false, out);
	if (rc == 0 && out->count == 0)
		rc = pk_err_set(&r->err, PK_EINVAL,
				"name the nodes: the directory of --secrets lists none");
	return rc;
}

void node_pause(struct remote *r)
{
	local_pause(r->loop, POLL_MS);
}

bool node_wait_on(struct remote *r, int64_t deadline_ms)
{
	if (net_now_ms(r->loop) >= deadline_ms)
		return false;
	cli_waiting(r->err.text, net_now_ms(r->loop));
	node_pause(r);
	return true;
}

static void add_row(struct table *t, const json_t *status)
{
	table_members(t, status, "name address role store");
	/* Only an appliance has slots. */
	table_text(t, value_text_or(status, "slot.version", value_str(status, "version")));
	table_text(t, value_str(status, "slot.state"));
	if (value_flag(status, "healthy") && *value_str(status, "verdict") != '\0')
		table_cell(t, "healthy enough for updates, but %s", value_str(status, "verdict"));
	else
		table_text(t, value_flag(status, "healthy") ? "healthy"
							    : value_str(status, "problem"));
}

/* The other slot stays empty from the failure of its version until the next update. */
static void note_fallback(const json_t *status)
{
	const char *last = json_string_value(doc_last(value_at(status, "slot.bad")));

	if (last != NULL && value_at(status, "slot.other") == NULL)
		cli_note("%s went back to %s, because %s failed or was damaged. paddock node "
			 "update --force installs it again.",
			 value_str(status, "name"), value_str(status, "slot.version"), last);
}

static void note_watchdogs(const json_t *statuses)
{
	json_auto_t *nodes = json_object(); /* their names, by watchdog */
	const char *watchdog;
	json_t *names;

	DOC_EACH (status, statuses) {
		if ((watchdog = value_text(status.at, "watchdog")) == NULL)
			continue;
		const char *others = json_string_value(json_object_get(nodes, watchdog));

		json_object_set_new(nodes, watchdog,
				    json_sprintf("%s%s%s", others != NULL ? others : "",
						 others != NULL ? ", " : "",
						 value_str(status.at, "name")));
	}
	json_object_foreach (nodes, watchdog, names)
		cli_note("The watchdog of %s is \"%s\".", json_string_value(names), watchdog);
}

static int show_statuses(struct remote *r, const struct pk_strs *nodes)
{
	struct table t = table_new("name address role store version state health");
	pk_buf_auto_t text = PK_BUF_INIT;
	json_auto_t *statuses = json_array();
	size_t answered = 0, healthy = 0;

	for (size_t i = 0; i < nodes->count; i++) {
		json_t *status = node_status(r, nodes->items[i]);

		answered += status != NULL;
		if (value_flag(status, "healthy") &&
		    secrets_follow_address(r, value_str(status, "name"),
					   value_str(status, "address")) != 0)
			cli_note("Warning: the key directory keeps the old address of %s: %s",
				 value_str(status, "name"), r->err.text);
		recovery_key_save(r, nodes->items[i], status);
		healthy += value_flag(status, "healthy");
		if (status == NULL)
			status = json_pack("{s:o, s:b, s:o}", "address",
					   value_string(nodes->items[i]), "healthy", false,
					   "problem", value_string(r->err.text));
		add_row(&t, status);
		if (r->cli->set.json)
			doc_print_line(json_incref(status));
		json_array_append_new(statuses, status);
	}
	table_render(&t, &text);
	if (!r->cli->set.json && answered > 0)
		cli_print(&text, false);
	fflush(stdout);
	if (!r->cli->set.json) {
		DOC_EACH (status, statuses) {
			node_settings_note(status.at);
			note_fallback(status.at);
		}
		note_watchdogs(statuses);
	}
	if (answered == 0)
		return r->err.code;
	return healthy == nodes->count ? CLI_OK : CLI_FAILED;
}

int cmd_node_status(struct remote *r)
{
	pk_strs_auto_t nodes = PK_STRS_INIT;
	int rc = node_names(r, 0, &nodes);

	return rc == 0 ? show_statuses(r, &nodes) : rc;
}

int node_ask_and_print(struct remote *r, struct node_request q)
{
	struct pk_buf text = PK_BUF_INIT;
	int rc = node_ask(r, r->cli->args.items[0], q, &text);

	if (text.len > 0)
		cli_print(&text, text.data[text.len - 1] != '\n');
	return rc;
}

static void note_volumes(struct remote *r, const char *node)
{
	json_auto_t *answer = node_ask_json(r, node,
					    (struct node_request){ .target = "/v1/volumes" });

	if (answer == NULL)
		cli_note("The node's volumes could not be listed (%s): see paddock volume list.",
			 r->err.text);
	loss_note_ids(node, value_at(answer, "volumes"));
}

/* Returns owned, or NULL. The member is asked at the port of the node that has named it. */
static json_t *member_status(struct remote *r, const char *address, struct peer peer)
{
	snprintf(peer.host, sizeof(peer.host), "%s", address);
	return node_ask_peer_json(r, &peer, (struct node_request){ .target = "/v1/status" });
}

/* A reset leaves the machine among the store's members, where it counts as a failed one. */
static void note_store(struct remote *r, const char *node)
{
	json_auto_t *status = node_status(r, node), *others = json_array();
	struct peer peer;

	if (value_at(status, "store") == NULL || node_find(r, node, &peer) != 0)
		return;
	DOC_MEMBERS (value_at(status, "members"), number, member)
		if (json_is_string(member) &&
		    !value_is(status, "address", json_string_value(member)))
			json_array_append_new(others,
					      member_status(r, json_string_value(member), peer));
	if (value_count(status, "members") <= 1)
		cli_note("%s is the only control machine, so the reset erases the cluster's state.",
			 node);
	else if (!rollout_keeps_quorum(others, status))
		cli_note("Without %s, too few control machines are known to be healthy for a "
			 "majority. The store would stop, and need paddock cluster recover.",
			 node);
	else
		cli_note("%s counts as a failed control machine until it joins again, or is "
			 "replaced or removed.",
			 node);
}

int cmd_node_reset(struct remote *r)
{
	note_store(r, r->cli->args.items[0]);
	note_volumes(r, r->cli->args.items[0]);
	if (image_confirm(r, r->cli->args.items[0]) != 0)
		return r->err.code;
	return node_ask_and_print(r, (struct node_request){ .method = "POST",
							    .target = "/v1/reset",
							    .timeout_ms = NODE_TOOLS_MS });
}

int cmd_node_shutdown(struct remote *r)
{
	return node_ask_and_print(
		r, (struct node_request){ .method = "POST", .target = "/v1/shutdown" });
}

int cmd_node_support(struct remote *r)
{
	const struct node_request q = { .target = "/v1/support", .timeout_ms = NODE_TOOLS_MS };
	const char *path = r->cli->args.items[1];
	pk_buf_auto_t bundle = PK_BUF_INIT;
	struct stat old;

	if (lstat(path, &old) == 0 && !S_ISREG(old.st_mode))
		return pk_err_set(&r->err, PK_EINVAL, "%s is no plain file", path);
	if (node_ask(r, r->cli->args.items[0], q, &bundle) != 0 ||
	    pk_file_replace(path, pk_buf_bytes(&bundle), 0600, false, &r->err) != 0)
		return r->err.code;
	cli_say("%s is written; zless reads it", path);
	return 0;
}

int cmd_node_adopt(struct remote *r)
{
	pk_buf_auto_t seed = PK_BUF_INIT;

	r->tls = trust_code_tls(r->cli->set.code != NULL ? r->cli->set.code : "", &r->err);
	if (r->tls == NULL || image_read_seed(r, r->cli->args.items[1], &seed) != 0)
		return r->err.code;
	return node_ask_and_print(r, (struct node_request){ .method = "POST",
							    .target = "/v1/seed",
							    .body = pk_buf_bytes(&seed) });
}
