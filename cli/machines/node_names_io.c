#include "cli/machines/node_names_io.h"

#include <stdio.h>
#include <strings.h>

#include "base/mem.h"
#include "cli/machines/node_io.h"
#include "cli/security/cluster_keys_io.h"
#include "seed/form.h"
#include "seed/trust_io.h"

/* The nodes of `paddock image try` are reached through ports of this machine. */
static int follow_forward(struct remote *r, const json_t *index, struct peer *peer)
{
	const char *forward = json_string_value(
		json_object_get(value_at(index, "forwards"), peer->host));

	if (forward == NULL || peer->port != TRUST_API_PORT)
		return 0;
	return peer_parse(peer, forward, TRUST_API_PORT, true, &r->err);
}

/* Returns the JSON that a node answers, owned; or NULL. */
static json_t *ask(struct remote *r, const json_t *index, const char *address, uint16_t port,
		   const char *target)
{
	struct peer peer = { .port = port, .https = true };

	snprintf(peer.host, sizeof(peer.host), "%s", address);
	if (follow_forward(r, index, &peer) != 0)
		return NULL;
	return node_ask_peer_json(r, &peer, (struct node_request){ .target = target });
}

static bool take_if_named(const json_t *node, struct peer *peer)
{
	if (strcasecmp(value_str(node, "name"), peer->host) != 0 ||
	    value_text(node, "address") == NULL)
		return false;
	snprintf(peer->host, sizeof(peer->host), "%s", value_text(node, "address"));
	return true;
}

/* A control node of a secure cluster lists all machines. In an open cluster each node knows only itself. */
static void ask_cluster(struct remote *r, const json_t *index, struct peer *peer)
{
	pk_strs_auto_t known = PK_STRS_INIT;
	bool done = secrets_nodes(r, false, &known) != 0 || pk_strs_has(&known, peer->host);

	for (size_t i = 0; !done && i < known.count; i++) {
		json_auto_t *status = ask(r, index, known.items[i], peer->port, "/v1/status");
		json_auto_t *list = NULL;

		done = take_if_named(status, peer);
		if (done || value_at(status, "store") == NULL ||
		    strcmp(value_text_or(status, "security.mode", "off"), "off") == 0)
			continue;
		list = ask(r, index, known.items[i], peer->port, "/v1/machines");
		DOC_MEMBERS (value_at(list, "machines"), id, machine)
			done = done || take_if_named(machine, peer);
		done |= list != NULL;
	}
}

int node_find(struct remote *r, const char *node, struct peer *out)
{
	if (peer_parse(out, node, TRUST_API_PORT, true, &r->err) != 0)
		return r->err.code;
	json_auto_t *index = secrets_index(r);
	const char *seeded = json_string_value(
		json_object_get(value_at(index, "names"), out->host));

	if (seeded != NULL)
		snprintf(out->host, sizeof(out->host), "%s", seeded);
	else if (form_check(FORM_NAME, out->host) == NULL && strcmp(out->host, "localhost") != 0)
		ask_cluster(r, index, out);
	r->err = PK_ERR_INIT;
	return follow_forward(r, index, out);
}
