#include "store/node_impl.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "base/log.h"
#include "net/crypto.h"
#include "store/members_io.h"
#include "store/peer_io.h"
#include "store/places.h"
#include "store/server_reconnect.h"
#include "store/tls_io.h"

#define TELL_AGAIN_MS 600000
/* How long to wait for voters that may be on their way, before a cluster begins without them. */
#define PATIENCE_MS   10000

/*
 * A server that was away while the members changed, or fetched an old state, hears from servers that its log does not
 * name, or names under another address: a leader, or one that asks for its vote. It answers where
 * they say they are, or would never hear of the change, nor they of its vote.
 */
static void know_who_is_answered(struct node *n, uint64_t id, const char *address)
{
	bool leads = raft_node_leader(n->raft) == id;

	if (raft_node_role(n->raft) == RAFT_NODE_LEADER || peers_connected(n->peers, id) ||
	    (leads && n->leader_id == id && strcmp(n->leader_address, address) == 0))
		return;
	if (leads) {
		n->leader_id = id;
		snprintf(n->leader_address, sizeof(n->leader_address), "%s", address);
	}
	if (!peers_knows(n->peers, id))
		LOG_INFO("peer.says", "id=%" PRIu64 " address=%s", pk_server_number(id), address);
	places_heard(n->places, id, address);
	node_know(n, id);
}

bool node_peer_send(void *owner, uint64_t peer_id, const char *address, enum server_message type,
		    struct pk_bytes bytes)
{
	struct node *n = owner;

	if (address != NULL && n->peers != NULL && n->raft != NULL)
		know_who_is_answered(n, peer_id, address);
	return n->peers != NULL && peers_send(n->peers, peer_id, (uint8_t)type, bytes);
}

void node_members_told(void *owner, const struct raft_member *members, size_t count)
{
	struct node *n = owner;
	struct pk_err err = PK_ERR_INIT;

	n->leader_id = 0; /* looked at again */
	if (n->cfg->distributed && count > 0 &&
	    members_save(n->cfg->data_dir, members, count, &err) != 0)
		LOG_WARN("node.members",
			 "error=\"%s\" note=\"if this server's data is damaged, it asks those of "
			 "its "
			 "server lines\"",
			 err.text);
	if (n->peers == NULL)
		return;
	places_members(n->places, members, count);
	node_know_all(n, members, count);
}

static int on_peer_frame(void *owner, uint64_t from_id, uint8_t type, struct pk_bytes body,
			 struct pk_err *err)
{
	struct node *n = owner;

	if (type == 0 || type >= SERVER_MSG_TYPES)
		return pk_err_set(err, PK_EPROTO, "message type %u is not known", type);
	if (n->server == NULL) /* nobody is there to hear it: Raft sends again */
		return 0;
	node_now(n);
	return server_peer_recv(n->server, from_id, (enum server_message)type, body, err);
}

/* db.autocreate=false: only where a person left the file initialize may a cluster begin. */
struct bootstrap_list node_list(const struct node *n)
{
	return n->cfg->db_autocreate || n->cfg->has_initialize ? n->list
							       : (struct bootstrap_list){ 0 };
}

static struct bootstrap_answer on_welcome(void *owner, uint64_t peer_id, uint64_t peer_life)
{
	struct node *n = owner;
	struct bootstrap_list list = node_list(n);

	return bootstrap_answer(&n->bootstrap, n->raft, n->joining, &list, peer_id, peer_life);
}

static void on_welcomed(void *owner, uint64_t peer_id, const struct bootstrap_answer *answer)
{
	struct node *n = owner;

	if (n->stopping || (n->raft != NULL && !n->joining))
		return;
	int rc = bootstrap_peer(&n->bootstrap, peer_id, answer);
	if (n->raft != NULL) /* it only wants to know who has data */
		return;
	if (rc == PK_ENOENT)
		LOG_WARN("node.members",
			 "peer=%" PRIu64 " note=\"it holds nothing and has no file initialize "
			 "(db.autocreate=false): it does not count for a new cluster\"",
			 pk_server_number(peer_id));
	else if (rc != 0)
		LOG_ERROR(
			"node.members", "peer=%" PRIu64 " note=\"%s\"", pk_server_number(peer_id),
			answer->list.numbers != 0
				? "its server lines have other numbers or roles than ours: a new "
				  "cluster begins only among servers that agree on them"
				: "it is of an older version, and its server lines are not written "
				  "as ours: a new cluster begins with it only if they are the "
				  "same, "
				  "letter by letter");
	if (n->healed == NULL)
		node_probe_step(n);
}

static void on_peer_down(void *owner, uint64_t peer_id, bool is_expected)
{
	struct node *n = owner;

	if (n->stopping || n->server == NULL)
		return;
	node_now(n);
	if (is_expected)
		server_peer_will_return(n->server, peer_id);
	else
		server_peer_down(n->server, peer_id);
}

/*
 * A server's own line need not say where others reach it: it may be 0.0.0.0, its name may mean the
 * loopback address here (Debian's /etc/hosts does that), or an address that a router keeps for it.
 */
static int listen_at(struct node *n, const struct server_addr *me, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	bool every = cfg->peer_listen_all || server_host_is_any(me->host), together = true;

	for (size_t i = 0; i < cfg->servers.count; i++)
		together = together && server_spec_is_loopback(&cfg->servers.all[i]);
	if (cfg->peers_by_loopback_names || (together && !cfg->peer_listen_all))
		return peers_listen(n->peers, me->host, me->peer_port, false, err);
	if (!every && peers_listen(n->peers, me->host, me->peer_port, true, err) == 0)
		return 0;
	if (!every)
		LOG_INFO("peer.listen",
			 "host=%s port=%u text=\"%s\" note=\"listening on every address\"",
			 me->host, me->peer_port, err->text);
	return peers_listen(n->peers, NULL, me->peer_port, false, err);
}

int node_peers_start(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	struct peers_owner po = { .owner = n,
				  .recv = on_peer_frame,
				  .welcome = on_welcome,
				  .welcomed = on_welcomed,
				  .about = node_about,
				  .told = node_told,
				  .down = on_peer_down };
	if (cfg->peer_security == STORE_PEERS_ADDRESSES)
		po.hosts = node_each_host;
	uint32_t chance;
	int rc = pk_random_secret(&chance, sizeof(chance), err);

	if (rc != 0)
		return rc;
	n->life = peer_life(chance);
	n->places = places_new(node_id(cfg), &cfg->servers);
	if (cfg->peers_by_loopback_names)
		places_share_machine(n->places);
	rc = n->trust != NULL ? tls_for_secure_peers(cfg, n->trust, &n->peer_tls_server,
						     &n->peer_tls_client, err)
			      : tls_for_peers(cfg, &n->peer_tls_server, &n->peer_tls_client, err);
	if (rc != 0)
		return rc;
	struct peers_config pc = { .cluster_id = node_cluster_id(cfg),
				   .server_id = node_id(cfg),
				   .life = n->life,
				   .loopback_names = cfg->peers_by_loopback_names,
				   .tls_server = n->peer_tls_server,
				   .tls_client = n->peer_tls_client,
				   .how = cfg->peer_security,
				   .check_names = cfg->peer_security == STORE_PEERS_CERT &&
						  cfg->peer_ssl_host_check &&
						  cfg->peer_ssl_dialler_check,
				   .connect_timeout_ms = cfg->peer_connect_timeout_ms };
	n->peers = peers_new(n->loop, &pc, &po);
	if (!cfg->distributed || cfg->peer_security == STORE_PEERS_NONE)
		return 0;
	for (size_t i = 0; rc == 0 && i < cfg->me.addr_count; i++)
		rc = listen_at(n, &cfg->me.addrs[i], err);
	return rc;
}

int node_list_members(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	struct pk_buf text = PK_BUF_INIT;
	uint8_t hash[NET_DIGEST_BYTES_MAX];
	int rc = 0;

	if (!cfg->distributed) {
		n->members[0] = (struct raft_member){ .id = node_id(cfg), .role = RAFT_NODE_VOTER };
		memcpy(n->members[0].address, NODE_ALONE, sizeof(NODE_ALONE));
		n->member_count = 1;
		return 0;
	}
	for (size_t i = 0; rc == 0 && i < cfg->servers.count; i++) {
		const struct server_spec *s = &cfg->servers.all[i];
		struct raft_member *m = &n->members[n->member_count++];

		pk_buf_clear(&text);
		server_spec_format(s, &text);
		if (text.len >= sizeof(m->address))
			rc = pk_err_set(err, PK_ELIMIT,
					"server.%" PRId64
					": its addresses take more than %zu bytes",
					server_number(s->id), sizeof(m->address) - 1);
		else
			snprintf(m->address, sizeof(m->address), "%s", pk_buf_str(&text));
		m->id = (uint64_t)s->id;
		m->role = s->observer ? RAFT_NODE_STANDBY : RAFT_NODE_VOTER;
	}
	if (rc == 0 && server_set_find(&cfg->servers, (int64_t)node_id(cfg)) == NULL)
		rc = pk_err_set(err, PK_EINVAL, "no server.%" PRIu64 " line for the id in myid",
				pk_server_number(node_id(cfg)));
	pk_buf_clear(&text);
	server_set_format(&cfg->servers, &text);
	if (rc == 0 && net_digest("SHA256", pk_buf_bytes(&text), hash, err) > 0)
		n->list = (struct bootstrap_list){ .numbers = bootstrap_numbers(n->members,
										n->member_count),
						   .text = pk_get_le64(hash) };
	pk_buf_release(&text);
	return rc;
}

/*
 * A server that lost its data asks the members that it last knew, if they are on record
 * (members_io.h), because the server lines may predate a reconfig. The lines still decide where a
 * server is, including this one.
 */
void node_list_last_known(struct node *n, const char *file)
{
	struct raft_member known[RAFT_NODE_MEMBERS_MAX], all[RAFT_NODE_MEMBERS_MAX];
	size_t known_count, count = 0;
	struct pk_err err = PK_ERR_INIT;
	bool mine = false;

	int rc = members_load(n->cfg->data_dir, file, known, &known_count, &err);
	if (rc != 0) {
		if (rc != PK_ENOENT)
			LOG_INFO("node.members", "text=\"%s\" note=\"the server lines count\"",
				 err.text);
		return;
	}
	for (size_t i = 0; i < known_count; i++) {
		struct raft_member *m = &all[count++];

		*m = known[i];
		mine |= m->id == node_id(n->cfg);
		for (size_t k = 0; k < n->member_count; k++)
			if (n->members[k].id == m->id)
				memcpy(m->address, n->members[k].address, sizeof(m->address));
	}
	for (size_t k = 0; !mine && k < n->member_count && count < PK_COUNT(all); k++)
		if (n->members[k].id == node_id(n->cfg)) {
			mine = true;
			all[count++] = n->members[k];
		}
	if (!mine)
		return;
	memcpy(n->members, all, count * sizeof(all[0]));
	n->member_count = count;
}

/* A server that lost its data has no vote until it has caught up, which needs a leader: the others
 * must be a majority without it. */
bool node_others_suffice(const struct node *n)
{
	size_t voters = 0, others = 0;

	for (size_t i = 0; i < n->member_count; i++) {
		bool voter = n->members[i].role == RAFT_NODE_VOTER;

		voters += voter;
		others += voter && n->members[i].id != node_id(n->cfg);
	}
	return others > voters / 2;
}

void node_know_members(struct node *n)
{
	places_members(n->places, n->members, n->member_count);
	for (size_t i = 0; i < n->member_count; i++)
		node_know(n, n->members[i].id);
}

const char *node_address(struct node *n)
{
	for (size_t i = 0; i < n->member_count; i++)
		if (n->members[i].id == node_id(n->cfg)) {
			if (n->cfg->distributed)
				places_mine(n->places, n->members[i].address);
			return n->members[i].address;
		}
	PK_ASSERT(false);
	return NULL;
}

static const char others_began[] =
	"that server is new in the server lines, and has data of another cluster, which may have "
	"begun while this server was away. This one keeps its data and does not serve, lest there "
	"be two clusters. To go on with it, stop that server, move all in its dataDir but myid to "
	"another directory (it is the only copy of what was written there), and start it again";
static const char others_might[] =
	"the server lines name more new servers than members that this one's data knows, and "
	"they could be a cluster without it: it goes on once so many of them are connected and "
	"wait for its data. Start them with the same server lines and nothing in dataDir but "
	"myid; or take their lines out, and take them in with paddock zk reconfig --add";
static const char there_is_a_cluster[] =
	"there is a cluster; before this server joins it, so many of the others must have told "
	"their term: start those that are down; if they are lost for good, see paddock-store "
	"recover";
static const char nobody_yet[] =
	"this server holds nothing, and waits for one that does or for a majority as new as itself";

static void tell_awaited(const struct node *n)
{
	const struct bootstrap *b = &n->bootstrap;
	uint64_t stranger = bootstrap_stranger(b);

	if (stranger != 0)
		LOG_ERROR("node.ask", "peer=%" PRIu64 " note=\"%s\"", pk_server_number(stranger),
			  others_began);
	else if (b->member_count > 0)
		LOG_WARN("node.ask", "waiting=%zu needed=%zu note=\"%s\"", bootstrap_waiting(b),
			 b->waiting_needed, others_might);
	else if (b->data)
		LOG_WARN("node.ask", "terms=%zu needed=%zu note=\"%s\"", bootstrap_terms_known(b),
			 bootstrap_terms_needed(b), there_is_a_cluster);
	else
		LOG_INFO("node.ask", "new=%zu voters=%zu note=\"%s\"", bootstrap_fresh(b),
			 b->voter_count, nobody_yet);
}

void node_asks_tick(struct node *n)
{
	int64_t now_ms = net_now_ms(n->loop);

	if (n->patient_ms == 0)
		n->patient_ms = now_ms + PATIENCE_MS;
	if (n->bootstrap.patient && now_ms >= n->patient_ms) {
		bootstrap_be_patient(&n->bootstrap, false);
		node_probe_step(n);
	}
	if (n->tell_ms == 0)
		n->tell_ms = now_ms + NODE_ASK_TELL_MS;
	if (now_ms < n->tell_ms)
		return;
	/* Logs what is awaited: at once when something has changed, otherwise at intervals. */
	const struct bootstrap *b = &n->bootstrap;
	uint64_t told = 1 + bootstrap_fresh(b) + 100 * bootstrap_terms_known(b) +
			10000 * bootstrap_waiting(b) + (bootstrap_stranger(b) != 0 ? 1000000 : 0);
	if (told != n->told || now_ms >= n->told_ms + TELL_AGAIN_MS) {
		tell_awaited(n);
		n->told = told;
		n->told_ms = now_ms;
	}
	n->tell_ms = now_ms + NODE_ASK_TELL_MS;
}
