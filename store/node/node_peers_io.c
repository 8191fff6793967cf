#include "store/node/node_impl.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "base/log.h"
#include "net/crypto/crypto.h"
#include "store/config/tls_io.h"
#include "store/node/members_io.h"
#include "store/node/peer_io.h"
#include "store/node/probe_io.h"
#include "store/server/server_reconnect.h"

#define PROBE_EVERY_MS 1000

/* ---- the server's callbacks ---- */

static bool send_to_peer(void *owner, uint64_t id, const char *address, enum server_message type,
			 struct pk_bytes bytes)
{
	return peering_peer_send(((struct node *)owner)->peering, id, address, type, bytes);
}

static void on_members(void *owner, const struct raft_member *members, size_t count)
{
	struct node *n = owner;
	struct pk_err err = PK_ERR_INIT;

	if (n->cfg->distributed && count > 0 &&
	    members_save(n->cfg->data_dir, members, count, &err) != 0)
		LOG_WARN("node.members",
			 "error=\"%s\" note=\"if this server's data is damaged, it asks those of "
			 "its server lines\"",
			 err.text);
	peering_members(n->peering, members, count);
}

static bool correct_list(void *owner, bool first, struct server_set *list)
{
	return peering_correct(((struct node *)owner)->peering, first, list);
}

static bool new_holders(void *owner, bool is_established, struct holders *out)
{
	return peering_new_holders(((struct node *)owner)->peering, is_established, out);
}

static bool is_holder(void *owner)
{
	return peering_is_holder(((struct node *)owner)->peering);
}

static bool begins_with_files(void *owner)
{
	return ((struct node *)owner)->zookeeper.files.state != ZOOKEEPER_FILES_NONE;
}

static void on_joined(void *owner)
{
	peering_joined(((struct node *)owner)->peering);
}

void node_peers_serve(struct server_owner *owner)
{
	owner->peer_send = send_to_peer;
	owner->members = on_members;
	owner->config = node_config_told;
	owner->correct = correct_list;
	owner->new_holders = new_holders;
	owner->is_holder = is_holder;
	owner->joined = on_joined;
	owner->begins_with_files = begins_with_files;
}

/* ---- the connections' callbacks ---- */

static bool is_leader(const struct node *n, uint64_t id)
{
	return n->raft != NULL && raft_node_leader(n->raft) == id;
}

static int on_peer_frame(void *owner, uint64_t from_id, uint8_t type, struct pk_bytes body,
			 struct pk_err *err)
{
	struct node *n = owner;

	if (type == 0 || type >= SERVER_MSG_TYPES)
		return pk_err_set(err, PK_EPROTO, "message type %u is not known", type);
	node_now(n);
	if (is_leader(n, from_id))
		node_leader_heard(n);
	return server_peer_recv(n->server, from_id, (enum server_message)type, body, err);
}

static void greeting_for(void *owner, uint64_t id, uint64_t life, struct peer_greeting *g)
{
	peering_greeting(((struct node *)owner)->peering, id, life, g);
}

static void on_greeted(void *owner, uint64_t id, const struct peer_greeting *g, bool is_dialled)
{
	struct node *n = owner;

	if (n->server != NULL)
		node_now(n);
	peering_greeted(n->peering, id, g, is_dialled, net_now_ms(n->loop));
}

static bool admits(void *owner, uint64_t id, uint64_t life)
{
	return peering_admits(((struct node *)owner)->peering, id, life);
}

/* A server that knows no members yet needs all that its lines name. */
static bool is_needed(void *owner, uint64_t peer_id)
{
	struct node *n = owner;
	struct raft_member members[RAFT_NODE_MEMBERS_MAX];
	size_t count = n->raft != NULL ? raft_node_members(n->raft, members, PK_COUNT(members)) : 0;

	for (size_t i = 0; i < count; i++)
		if (members[i].id == peer_id)
			return true;
	return count == 0;
}

static void on_peer_down(void *owner, uint64_t peer_id, bool is_expected)
{
	struct node *n = owner;

	peering_lost(n->peering, peer_id);
	if (n->stopping || n->server == NULL)
		return;
	node_now(n);
	if (is_leader(n, peer_id))
		node_leader_lost(n);
	if (is_expected)
		server_peer_will_return(n->server, peer_id);
	else
		server_peer_down(n->server, peer_id);
}

static void each_host(void *owner, trust_host_f *each, void *arg)
{
	places_hosts(((struct node *)owner)->places, each, arg);
}

/* ---- the callbacks of peering.h ---- */

static int save_file(void *owner, enum peering_file file, struct pk_bytes text, struct pk_err *err)
{
	const char *dir = ((struct node *)owner)->cfg->data_dir;

	return file == PEERING_IDENTITY ? identity_save(dir, text, err)
					: places_save(dir, text, err);
}

static void dial(void *owner, uint64_t id, const struct server_addr *addrs, size_t count)
{
	struct node *n = owner;

	if (count > 0)
		peers_add(n->peers, id, addrs, count);
	else
		peers_remove(n->peers, id);
}

static void redial(void *owner, uint64_t id)
{
	peers_redial(((struct node *)owner)->peers, id);
}

static const struct server_addr *reached(void *owner, uint64_t id)
{
	return peers_reached(((struct node *)owner)->peers, id);
}

static void greet(void *owner)
{
	peers_greet(((struct node *)owner)->peers);
}

static bool send_frame(void *owner, uint64_t id, uint8_t type, struct pk_bytes body)
{
	return peers_send(((struct node *)owner)->peers, id, type, body);
}

/* ---- starting ---- */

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

static int listen_for_peers(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	int rc = 0;

	if (cfg->peer_security == STORE_PEERS_NONE)
		return 0;
	for (size_t i = 0; cfg->distributed && rc == 0 && i < cfg->me.addr_count; i++)
		rc = listen_at(n, &cfg->me.addrs[i], err);
	if (cfg->distributed || cfg->servers.count != 1)
		return rc;
	/* A server that runs alone answers at its line, so that new servers which list it found no second store. */
	const struct server_spec *line = &cfg->servers.all[0];
	struct pk_err why = PK_ERR_INIT;
	if ((n->peer_tls_server != NULL ||
	     (server_spec_is_loopback(line) && !cfg->peer_listen_all)) &&
	    listen_at(n, &line->addrs[0], &why) != 0)
		LOG_INFO("peer.listen",
			 "text=\"%s\" note=\"a server that runs alone needs no peer port\"",
			 why.text);
	return 0;
}

static int open_connections(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	const struct peers_owner po = { .owner = n,
					.recv = on_peer_frame,
					.greeting = greeting_for,
					.greeted = on_greeted,
					.admits = admits,
					.down = on_peer_down,
					.is_needed = is_needed,
					.hosts = cfg->peer_security == STORE_PEERS_ADDRESSES
							 ? each_host
							 : NULL };
	int rc = n->trust != NULL
			 ? tls_for_secure_peers(cfg, n->trust, &n->peer_tls_server,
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
	return listen_for_peers(n, err);
}

static int open_peering(struct node *n, const struct raft_recover *log, uint64_t random_id,
			struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	const struct peering_owner owner = { .owner = n,
					     .save = save_file,
					     .mark_joining = node_mark_joining,
					     .step = node_step,
					     .dial = dial,
					     .redial = redial,
					     .reached = reached,
					     .greet = greet,
					     .send = send_frame,
					     .fatal = node_fatal,
					     .note = node_note };
	struct pk_buf identity = PK_BUF_INIT;
	int rc = identity_load(cfg->data_dir, &identity, err);

	if (rc != 0 && rc != PK_ENOENT && rc != PK_ECORRUPT)
		return rc;
	*err = PK_ERR_INIT;
	const struct peering_config pc = {
		.admission = { .me = node_id(cfg),
			       .life = n->life,
			       .random_id = random_id,
			       .now_ms = net_now_ms(n->loop),
			       .listed = n->members,
			       .listed_count = n->member_count,
			       .may_found = !cfg->distributed || cfg->db_autocreate ||
					    cfg->has_initialize,
			       .members = log != NULL ? log->members : NULL,
			       .member_count = log != NULL ? log->member_count : 0,
			       .term = n->loaded.term,
			       .is_joining = node_has_joining_mark(n),
			       .is_damaged = n->damage.code != 0,
			       .files = n->zookeeper.files,
			       .files_problem = n->zookeeper.problem.text },
		.identity_text = rc != PK_ENOENT ? pk_buf_str(&identity) : NULL,
		.places = n->places,
		.server = n->server,
		.is_alone = !cfg->distributed,
		.config_path = cfg->path,
		.is_managed = n->trust != NULL,
	};
	n->peering = peering_new(&pc, &owner);
	pk_buf_release(&identity);
	return 0;
}

int node_peers_start(struct node *n, const struct raft_recover *log, struct pk_err *err)
{
	uint64_t random[2];
	int rc = pk_random_secret(random, sizeof(random), err);

	if (rc != 0)
		return rc;
	n->life = peer_life((uint32_t)random[0]);
	rc = open_connections(n, err);
	return rc != 0 ? rc : open_peering(n, log, random[1] | 1, err);
}

int node_list_members(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	struct pk_buf text = PK_BUF_INIT;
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

/* ---- listed servers that do not greet ---- */

static void on_found_serving(void *owner, uint64_t id, bool is_serving)
{
	admission_found_serving(peering_admission(((struct node *)owner)->peering), id, is_serving);
}

/* Servers on one machine differ in their ports, so this server's port says nothing about theirs. */
static void probe(struct node *n, const struct server_spec *line)
{
	uint16_t port = line->has_client ? line->client_port
			: n->cfg->peers_by_loopback_names || server_spec_is_loopback(line)
				? 0
				: (uint16_t)n->cfg->client_port_effective;

	if (port == 0)
		return;
	if (n->probes == NULL)
		n->probes = probes_new(n->loop, on_found_serving, n);
	probes_ask(n->probes, (uint64_t)line->id, line->addrs[0].host, port);
}

void node_peers_tick(struct node *n)
{
	const struct server_set *lines = &n->cfg->servers;
	int64_t now_ms = net_now_ms(n->loop);

	peers_tick(n->peers);
	peering_tick(n->peering, now_ms);
	if (n->probe_at_ms == 0) /* Most servers have greeted by then. */
		n->probe_at_ms = now_ms + PROBE_EVERY_MS;
	if (n->raft != NULL || now_ms < n->probe_at_ms)
		return;
	n->probe_at_ms = now_ms + PROBE_EVERY_MS;
	for (size_t i = 0; i < lines->count; i++)
		if (admission_awaits_greeting(peering_admission(n->peering),
					      (uint64_t)lines->all[i].id))
			probe(n, &lines->all[i]);
}
