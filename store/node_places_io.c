/*
 * Where a running server finds the others, and where it says that they are: store/places.h decides, this
 * file keeps its text in <dataDir>/places and tells the connections.
 */
#include "store/node_impl.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "store/client_io.h"
#include "store/members_io.h"
#include "store/peer_io.h"
#include "store/places.h"

#define EXPLAIN_MS 15000 /* for the others to come, who want the same */

static void places_keep(struct node *n)
{
	struct pk_buf text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	places_format(n->places, &text);
	if (places_save(n->cfg->data_dir, pk_buf_bytes(&text), &err) != 0)
		LOG_WARN("node.places",
			 "error=\"%s\" note=\"after a restart the server lines count, also where a "
			 "reconfig has moved a server since\"",
			 err.text);
	pk_buf_release(&text);
}

void node_open_listed_port(struct node *n)
{
	if (n->clients != NULL && !n->stopping && n->cfg->reconfig_enabled &&
	    n->cfg->client_port_effective != 0)
		clients_follow_list(n->clients,
				    n->listed_port != n->cfg->client_port_effective ? n->listed_port
										    : 0,
				    n->port_moved);
}

/* `mine` is this server's line in /zookeeper/config, or NULL. The key clientPort always holds, because Paddock's
 * daemons and local tools rely on it. */
static void own_line_is(struct node *n, const struct server_spec *mine)
{
	const struct store_config *cfg = n->cfg;

	if (n->listed && mine == NULL)
		LOG_WARN("members.removed",
			 "note=\"this server was removed from the cluster, and stops serving: stop "
			 "it, or add it again with paddock zk reconfig --add\"");
	n->listed = mine != NULL;
	if (mine == NULL)
		return;
	bool was_own = n->port_moved || n->listed_port == cfg->client_port_effective;
	n->listed_port = mine->has_client ? mine->client_port : 0;
	n->port_moved = was_own && cfg->client_port == 0 && n->trust == NULL &&
			n->listed_port != 0 && n->listed_port != cfg->client_port_effective;
	node_open_listed_port(n);
}

static void list_is(struct node *n, struct pk_bytes text, bool at_start)
{
	struct server_set list = SERVER_SET_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (server_set_parse(&list, text, &err) != 0)
		LOG_ERROR("node.places", "error=\"/zookeeper/config: %s\"", err.text);
	else if (places_list(n->places, &list, at_start))
		places_keep(n);
	if (list.count > 0)
		own_line_is(n, server_set_find(&list, (int64_t)node_id(n->cfg)));
	server_set_release(&list);
}

void node_places_open(struct node *n, const struct raft_member *members, size_t count, bool alone)
{
	struct pk_buf config = PK_BUF_INIT, text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	/* A server that is new knows nothing, whatever an emptied folder still has. */
	bool known = count > 0 || n->healed != NULL || n->joining;
	if (count > 0)
		places_kept(n->places, members, count, alone);
	int rc = known ? places_load(n->cfg->data_dir, &text, &err) : PK_ENOENT;
	if (rc == 0)
		rc = places_settled(n->places, pk_buf_bytes(&text), &err);
	if (rc != 0 && rc != PK_ENOENT)
		LOG_WARN("node.places", "error=\"%s\" note=\"the server lines count\"", err.text);
	if (n->server != NULL)
		tree_config_text(server_tree(n->server), &config);
	if (config.len > 0)
		list_is(n, pk_buf_bytes(&config), true);
	else if (alone)
		places_keep(n); /* soon the log does not say it any more */
	pk_buf_release(&config);
	pk_buf_release(&text);
}

void node_know(struct node *n, uint64_t id)
{
	struct server_addr addrs[PLACE_ADDRS_MAX];
	size_t count = places_dial(n->places, id, addrs);

	/* Without server lines it hears nobody, so it need not speak either. */
	if (count > 0 && id != node_id(n->cfg) && n->cfg->distributed)
		peers_add(n->peers, id, addrs, count);
}

void node_know_all(struct node *n, const struct raft_member *members, size_t count)
{
	const struct server_set *lines = &n->cfg->servers;
	uint64_t ids[RAFT_NODE_MEMBERS_MAX + SERVERS_MAX];
	size_t known = 0;

	for (size_t i = 0; i < count; i++)
		ids[known++] = members[i].id;
	for (size_t i = 0; places_wants(n->places) && i < lines->count; i++)
		ids[known++] = (uint64_t)lines->all[i].id;
	for (size_t i = 0; i < known; i++)
		node_know(n, ids[i]);
	if (n->raft != NULL && count > 0)
		peers_keep(n->peers, ids, known);
}

void node_places_joined(struct node *n)
{
	if (places_joined(n->places))
		places_keep(n);
}

void node_config_told(void *owner, struct pk_bytes text)
{
	struct node *n = owner;
	struct raft_member all[RAFT_NODE_MEMBERS_MAX];

	if (n->peers == NULL)
		return;
	list_is(n, text, false);
	if (n->raft != NULL)
		node_know_all(n, all, raft_node_members(n->raft, all, PK_COUNT(all)));
}

static void look(struct node *n, uint64_t id)
{
	places_reached(n->places, id, peers_reached(n->peers, id));
}

bool node_config_correct(void *owner, bool first, struct server_set *list)
{
	struct node *n = owner;

	for (size_t i = 0; i < list->count; i++)
		look(n, (uint64_t)list->all[i].id);
	return places_correct(n->places, first, list);
}

void node_about(void *owner, uint64_t peer_id, struct peer_about *about)
{
	struct node *n = owner;

	struct bootstrap_list list = node_list(n);
	struct bootstrap_answer a = bootstrap_answer(&n->bootstrap, n->raft, n->joining, &list,
						     peer_id, 0);

	look(n, peer_id);
	about->numbers = a.list.numbers;
	about->waits_for = a.waits_for;
	places_about(n->places, peer_id, about);
}

void node_each_host(void *owner, trust_host_f *each, void *arg)
{
	const struct node *n = owner;

	places_hosts(n->places, each, arg);
}

void node_told(void *owner, uint64_t peer_id, const struct peer_about *about)
{
	struct node *n = owner;

	places_told(n->places, peer_id, about);
	if (peers_knows(n->peers, peer_id))
		node_know(n, peer_id);
}

/* Logs a warning if the server lines name other members than the membership has. */
static void explain_lines(struct node *n)
{
	struct server_set list = SERVER_SET_INIT;
	struct pk_buf config = PK_BUF_INIT, text = PK_BUF_INIT;

	tree_config_text(server_tree(n->server), &config);
	if (server_set_parse(&list, pk_buf_bytes(&config), NULL) == 0 && list.count > 0 &&
	    places_explain(n->places, &list, &text))
		LOG_WARN("members.lines", "%s", pk_buf_str(&text));
	server_set_release(&list);
	pk_buf_release(&config);
	pk_buf_release(&text);
}

static const char alone[] = "this server's data is that of a cluster, and there are no server "
			    "lines for the others: write "
			    "them back. Then take the others out with paddock zk reconfig "
			    "--remove; or, if they are lost "
			    "for good, see paddock-store recover";
static const char outside[] =
	"this server is no member yet: take it in with paddock zk reconfig --add, by one that is";
static const char too_few[] = "nobody leads: a majority of these voters must be connected to each "
			      "other. If others are in "
			      "force now, this server was taken out";

/* Why this server does not serve. */
static void explain_waiting(struct node *n)
{
	struct raft_member all[RAFT_NODE_MEMBERS_MAX];
	size_t count = raft_node_members(n->raft, all, PK_COUNT(all)), connected = 0;
	struct pk_buf voters = PK_BUF_INIT;

	for (size_t i = 0; i < count; i++) {
		if (all[i].role != RAFT_NODE_VOTER)
			continue;
		pk_buf_printf(&voters, "%s%" PRIu64, voters.len > 0 ? "," : "",
			      pk_server_number(all[i].id));
		connected += all[i].id == node_id(n->cfg) || peers_connected(n->peers, all[i].id);
	}
	LOG_WARN("members.waiting", "voters=%s connected=%zu note=\"%s\"", pk_buf_str(&voters),
		 connected,
		 count == 0            ? outside
		 : n->cfg->distributed ? too_few
				       : alone);
	pk_buf_release(&voters);
}

/* Once each, when it is clear that it stays so. */
void node_places_tick(struct node *n)
{
	int64_t now_ms = net_now_ms(n->loop);
	bool serving = server_serving(n->server);
	struct tree_reconfig under_way;

	if (n->explained || n->stopping || n->raft == NULL)
		return;
	if (n->explain_ms == 0)
		n->explain_ms = now_ms + EXPLAIN_MS;
	if (now_ms < n->explain_ms)
		return;
	if (serving && n->cfg->distributed &&
	    !tree_reconfig_pending(server_tree(n->server), &under_way)) {
		n->explained = true;
		explain_lines(n);
	} else if (!serving && !n->told_waiting) {
		n->told_waiting = true;
		explain_waiting(n);
	}
}
