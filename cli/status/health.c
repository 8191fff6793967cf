#include "cli/status/health.h"

#include <inttypes.h>
#include <stdio.h>

#include "api/value.h"
#include "base/mem.h"
#include "base/ports.h"
#include "base/problems.h"
#include "net/sockets/addr.h"

const char *health_address(const struct server_health *s, char out[HEALTH_ADDRESS_BYTES])
{
	if (s->port == 0)
		snprintf(out, HEALTH_ADDRESS_BYTES, "%s", s->host);
	else
		snprintf(out, HEALTH_ADDRESS_BYTES,
			 strchr(s->host, ':') != NULL ? "[%s]:%u" : "%s:%u", s->host, s->port);
	return out;
}

struct pk_bytes health_value(const char *text, const char *key)
{
	size_t len = strlen(key);

	while (strncmp(text, key, len) != 0) {
		const char *end = strchr(text, '\n');

		if (end == NULL)
			return pk_bytes_str("");
		text = end + 1;
	}
	return pk_bytes(text + len, strcspn(text + len, "\n"));
}

/* Copies that value, and returns whether there is one. */
static bool value_of(const char *text, const char *key, char *out, size_t room)
{
	struct pk_bytes value = health_value(text, key);

	snprintf(out, room, "%.*s", (int)value.len, (const char *)value.data);
	return value.len > 0;
}

static int64_t number_of(const char *text, const char *key)
{
	char value[64];
	int64_t v;

	return value_of(text, key, value, sizeof(value)) && sscanf(value, "%" SCNd64, &v) == 1 ? v
											       : -1;
}

void health_read_rows(struct server_health *s, const char *text)
{
	const char *line = strstr(text, "\n" PROBLEMS_LINE);

	json_decref(s->rows);
	s->rows = line != NULL ? value_parse(pk_bytes_str(line + strlen("\n" PROBLEMS_LINE)),
					     &PK_ERR_INIT)
			       : NULL;
}

static uint64_t hex_of(const char *text, const char *key)
{
	char value[64];

	return value_of(text, key, value, sizeof(value)) ? strtoull(value, NULL, 16) : 0;
}

void health_read_srvr(struct server_health *s, const char *text)
{
	char value[96];

	value_of(text, "Waiting: ", s->problem, sizeof(s->problem));
	value_of(text, "Conflict: ", s->conflict, sizeof(s->conflict));
	value_of(text, "paddock.diskProblem=", s->disk_problem, sizeof(s->disk_problem));
	s->store_id = hex_of(text, "Store id: ");
	s->digest = hex_of(text, "Tree digest: ");
	if (value_of(text, "Zookeeper version: ", value, sizeof(value))) {
		value[strcspn(value, ",")] = '\0';
		snprintf(s->version, sizeof(s->version), "%s", value);
	}
	if (value_of(text, "Zxid: ", value, sizeof(value)))
		pk_ignore(sscanf(value, "%" SCNx64, (uint64_t *)&s->zxid), "0 otherwise");
	if (value_of(text, "Mode: ", value, sizeof(value)))
		snprintf(s->mode, sizeof(s->mode), "%.23s", value);
	s->serving = s->mode[0] != '\0' && strcmp(s->mode, "read-only") != 0;
	s->znodes = number_of(text, "Node count: ");
	s->connections = number_of(text, "Connections: ");
	s->outstanding = number_of(text, "Outstanding: ");
	if (s->mode[0] == '\0')
		snprintf(s->error, sizeof(s->error), "%.*s", (int)strcspn(text, "\n"), text);
}

void health_read_mntr(struct server_health *s, const char *text)
{
	char value[64];

	s->ephemerals = number_of(text, "zk_ephemerals_count\t");
	s->watches = number_of(text, "zk_watch_count\t");
	s->data_bytes = number_of(text, "zk_approximate_data_size\t");
	s->uptime_ms = number_of(text, "zk_uptime\t");
	s->fds = number_of(text, "zk_open_file_descriptor_count\t");
	s->sessions = number_of(text, "zk_global_sessions\t");
	s->followers_synced = number_of(text, "zk_synced_followers\t");
	s->by_address = number_of(text, "zk_paddock_peers_by_address\t");
	int64_t voters = number_of(text, "zk_quorum_size\t");
	s->voters = voters > 0 ? voters : s->voters;
	s->writes_refused = number_of(text, "zk_paddock_writes_refused\t");
	s->room_bytes = number_of(text, "zk_paddock_room_bytes\t");
	s->latency_avg_ms = -1;
	if (value_of(text, "zk_avg_latency\t", value, sizeof(value)))
		s->latency_avg_ms = strtod(value, NULL);
}

/* Its number, and who the members are: lines as /zookeeper/config has them. */
void health_read_conf(struct health *h, struct server_health *s, const char *text)
{
	const char *first = strstr(text, "\nserver.");

	s->id = number_of(text, "serverId=");
	if (first != NULL && h->members.count == 0)
		pk_ignore(server_set_parse(&h->members, pk_bytes_str(first + 1), NULL),
			  "then nobody told");
}

/* Servers begin the ids of their sessions with the low byte of their number.
 * Source: Apache ZooKeeper 3.8.0, SessionTrackerImpl.initializeNextSessionId. */
void health_read_session(const struct health *h, struct server_health *s, int64_t session_id)
{
	int64_t number = -1;
	size_t fit = 0;

	for (size_t i = 0; i < h->members.count; i++) {
		int64_t one = server_number(h->members.all[i].id);

		if ((one & 0xff) == (int64_t)((uint64_t)session_id >> 56)) {
			number = one;
			fit++;
		}
	}
	if (s->id < 0 && session_id != 0 && fit == 1)
		s->id = number;
}

static bool is_member(const struct health *h, int64_t number)
{
	return number >= 0 &&
	       server_set_find(&h->members, (int64_t)pk_server_id((uint64_t)number)) != NULL;
}

void health_merge(struct health *h)
{
	size_t kept = 0;

	for (size_t i = 0; i < h->count; i++) {
		const struct server_health *s = &h->servers[i];
		bool twin = false;

		for (size_t j = 0; j < kept && is_member(h, s->id); j++)
			twin = twin || h->servers[j].id == s->id;
		if (!twin)
			h->servers[kept++] = *s;
		else
			json_decref(s->rows);
	}
	for (size_t i = kept; i < h->count; i++)
		h->servers[i].rows = NULL;
	h->count = kept;
}

/* ---- the verdict ---- */

struct tally {
	size_t serving, voters, behind, absent, silent;
	size_t all, unplaced; /* all members, and those without a known client address */
	bool followed;        /* a server follows somebody */
	const char *reason;   /* of the first that does not serve */
};

static void find_leader(struct health *h)
{
	h->leader = -1;
	for (size_t i = 0; i < h->count; i++) {
		const struct server_health *s = &h->servers[i];
		bool leads = strcmp(s->mode, "leader") == 0 || strcmp(s->mode, "standalone") == 0;

		/* after an election the old leader may not know it yet: the higher epoch leads */
		if (leads && (h->leader < 0 || s->zxid > h->servers[h->leader].zxid))
			h->leader = (int)i;
	}
}

static void set_lag(struct health *h)
{
	for (size_t i = 0; i < h->count; i++) {
		struct server_health *s = &h->servers[i];

		s->lag = -1;
		if (h->leader < 0 || !s->serving)
			continue;
		int64_t lead = h->servers[h->leader].zxid;
		/* the words were not said at one moment: a follower may seem ahead */
		if (lead >> 32 == s->zxid >> 32)
			s->lag = lead > s->zxid ? lead - s->zxid : 0;
	}
}

static struct tally count(const struct health *h)
{
	struct tally t = { .voters = server_set_voters(&h->members) };
	size_t seen = 0, told = 0;

	for (size_t i = 0; i < h->count; i++) {
		const struct server_health *s = &h->servers[i];

		t.serving += s->serving;
		seen += strcmp(s->mode, "observer") != 0;
		told = (size_t)s->voters > told ? (size_t)s->voters : told;
		t.behind += s->lag > HEALTH_LAG_MAX;
		t.followed = t.followed || (s->serving && (int)i != h->leader);
		t.absent += !s->serving && !s->found;
		t.silent += !s->serving && s->found && s->port != 0;
		t.unplaced += s->found && s->port == 0;
		if (!s->serving && t.reason == NULL)
			t.reason = s->error;
	}
	if (t.voters == 0)
		t.voters = told > seen ? told : seen;
	if (h->members.count == 0 && told > h->count)
		t.unplaced = told - h->count;
	t.all = h->members.count > told ? h->members.count : told;
	t.all = h->count > t.all ? h->count : t.all;
	return t;
}

bool health_sees_majority(const struct health *h)
{
	size_t serving = 0;

	for (size_t i = 0; i < h->count; i++)
		serving += h->servers[i].serving && strcmp(h->servers[i].mode, "observer") != 0;
	return serving > count(h).voters / 2;
}

void health_set_alone(struct server_health *s)
{
	s->serving = false;
	s->mode[0] = '\0';
	snprintf(s->error, sizeof(s->error),
		 "it accepts connections, but opens no session: is a majority of the servers up?");
}

/* Returns how many voters are in step according to the leader, or -1 if no leader says. A server
 * that only others named, and that does not answer us, may still be well. */
static int64_t voters_in_step(const struct health *h)
{
	int64_t followers = h->leader >= 0 ? h->servers[h->leader].followers_synced : -1;

	return followers >= 0 ? followers + 1 : -1;
}

/* Returns the server whose disk keeps the cluster from writing, or NULL if it writes. The leader
 * refuses for all, though its own disk may have room: the one with least room is full. */
static const struct server_health *full_server(const struct health *h)
{
	const struct server_health *full = h->leader >= 0 ? &h->servers[h->leader] : NULL;

	if (full == NULL || full->writes_refused != 1)
		return NULL;
	for (size_t i = 0; i < h->count; i++) {
		const struct server_health *s = &h->servers[i];

		if (s->serving && s->room_bytes >= 0 && s->room_bytes < full->room_bytes)
			full = s;
	}
	return full;
}

/* Servers that serve nobody do not say how many they are. */
static void why_down(struct health *h, const struct tally *t)
{
	const char *reason = t->reason != NULL ? t->reason : "";
	const char *semicolon = t->reason != NULL ? "; " : "";
	bool told = h->members.count > 0 || t->all > h->count;
	size_t answering = 0;

	for (size_t i = 0; i < h->count; i++)
		answering += h->servers[i].answers || h->servers[i].serving;
	if (h->serving == 0 && h->named && !told)
		snprintf(h->why, sizeof(h->why),
			 "nobody leads: no server that was asked serves%s%s", semicolon, reason);
	else
		snprintf(h->why, sizeof(h->why), "nobody leads: %zu of %zu servers answer%s%s",
			 answering, t->all, semicolon, reason);
}

/* Only mntr tells of a full disk, and a server refuses that word unless its whitelist has it. */
static void why_ok(struct health *h, const struct tally *t)
{
	const char *caveat = h->leader >= 0 && h->servers[h->leader].watches < 0
				     ? "; disk space is not checked, because mntr got no answer: "
				       "see 4lw.commands.whitelist"
				     : "";

	if (t->all == 1)
		snprintf(h->why, sizeof(h->why), "the only server serves%s", caveat);
	else
		snprintf(h->why, sizeof(h->why), "all %zu serve; %zu may fail%s", t->all,
			 t->voters > 0 ? (t->voters - 1) / 2 : 0, caveat);
}

/* Puts the cause before the verdict's sentence. If all was well, the text `if_well` replaces that sentence. */
static void blame(struct health *h, const char *cause, const char *if_well)
{
	pk_text_auto_t *rest = h->verdict == HEALTH_OK ? pk_strdup(if_well)
						       : pk_asprintf("; %s", h->why);

	snprintf(h->why, sizeof(h->why), "%s%s", cause, rest);
	if (h->verdict == HEALTH_OK)
		h->verdict = HEALTH_DEGRADED;
}

/* A disk that is slow or hangs explains the rest, so it is named first. */
static void blame_disk(struct health *h)
{
	for (const struct server_health *s = h->servers; s < h->servers + h->count; s++) {
		if (s->disk_problem[0] == '\0')
			continue;
		pk_text_auto_t *cause = pk_asprintf("%s:%u %.*s", s->host, s->port,
						    (int)strcspn(s->disk_problem, ":"),
						    s->disk_problem);

		blame(h, cause, "; writes may wait for it");
		return;
	}
}

/* Servers that reach each other report their conflicts themselves. This finds those that do not. */
static bool differ(struct health *h, const struct server_health *a, const struct server_health *b)
{
	char one[HEALTH_ADDRESS_BYTES], other[HEALTH_ADDRESS_BYTES];
	bool are_two_stores = a->store_id != 0 && b->store_id != 0 && a->store_id != b->store_id;

	if (!a->serving || !b->serving ||
	    (!are_two_stores &&
	     (a->zxid != b->zxid || a->digest == 0 || b->digest == 0 || a->digest == b->digest)))
		return false;
	snprintf(h->conflict, sizeof(h->conflict),
		 "%s and %s serve different %s. The first has store %016" PRIx64 " with %" PRId64
		 " znodes at zxid %#" PRIx64 ", and the second has store %016" PRIx64
		 " with %" PRId64 " znodes at zxid %#" PRIx64
		 ". No client may have both addresses. If they should be one store, give them the "
		 "same server lines, and let them reach each other.",
		 health_address(a, one), health_address(b, other),
		 are_two_stores ? "stores" : "trees", a->store_id, a->znodes, (uint64_t)a->zxid,
		 b->store_id, b->znodes, (uint64_t)b->zxid);
	return true;
}

bool health_compare(struct health *h)
{
	const struct server_health *end = h->servers + h->count, *teller = NULL;
	char where[HEALTH_ADDRESS_BYTES];

	h->conflict[0] = '\0';
	for (const struct server_health *s = h->servers; s < end; s++)
		if (s->conflict[0] != '\0' && (teller == NULL || (teller->serving && !s->serving)))
			teller = s;
	if (teller != NULL) {
		snprintf(h->conflict, sizeof(h->conflict), "%s %s", health_address(teller, where),
			 teller->conflict);
		return true;
	}
	for (const struct server_health *a = h->servers; a < end; a++)
		for (const struct server_health *b = a + 1; b < end; b++)
			if (differ(h, a, b))
				return true;
	return false;
}

void health_judge(struct health *h)
{
	find_leader(h);
	set_lag(h);
	struct tally t = count(h);
	h->serving = t.serving;
	int64_t in_step = voters_in_step(h);
	const struct server_health *full = full_server(h);
	bool vouched = in_step >= (int64_t)t.voters;
	bool unseen = (t.silent > 0 || t.unplaced > 0) && !vouched;
	/* who follows has a leader: it may be one that does not answer us */
	bool led = h->leader >= 0 || (t.followed && (unseen || t.absent > 0));

	h->verdict = HEALTH_DEGRADED;
	if (!led) {
		h->verdict = HEALTH_DOWN;
		why_down(h, &t);
	} else if (full != NULL) {
		snprintf(h->why, sizeof(h->why),
			 "it refuses creates and sets: the disk of %.100s:%u is nearly full: make "
			 "room there, or delete nodes",
			 full->host, full->port);
	} else if (unseen && in_step >= 0) {
		snprintf(h->why, sizeof(h->why),
			 "it serves, with %" PRId64 " of %zu voters, says the leader", in_step,
			 t.voters);
	} else if (t.absent > 0 || (unseen && t.silent > 0)) {
		snprintf(h->why, sizeof(h->why), "it serves, with %zu of %zu servers", h->serving,
			 t.all);
	} else if (t.behind > 0) {
		snprintf(h->why, sizeof(h->why), "it serves, with %zu far behind", t.behind);
	} else if (unseen) {
		h->verdict = HEALTH_OK;
		snprintf(h->why, sizeof(h->why),
			 "it serves; of %zu servers %zu did not say where clients find them: name "
			 "them with --server",
			 t.all, t.unplaced);
	} else {
		h->verdict = HEALTH_OK;
		why_ok(h, &t);
	}
	blame_disk(h);
	if (health_compare(h))
		blame(h, "its servers do not agree", "");
}

int health_parse_servers(struct health *h, const char *text, struct pk_err *err)
{
	size_t len = strcspn(text, "/"); /* a path behind the servers is not of interest */

	h->count = 0;
	h->named = true;
	for (const char *at = text; at < text + len;) {
		size_t n = strcspn(at, ",/");
		pk_text_auto_t *one = pk_strndup(at, n);

		if (h->count == HEALTH_SERVERS_MAX)
			return pk_err_set(err, PK_EINVAL, "more than %d servers",
					  HEALTH_SERVERS_MAX);
		struct server_health *s = &h->servers[h->count++];
		int rc = net_host_port_parse(one, USUAL_PORT_STORE, s->host, HEALTH_HOST_BYTES,
					     &s->port, err);

		if (rc != 0)
			return rc;
		at += n;
		at += *at == ',';
	}
	return h->count > 0 ? 0 : pk_err_set(err, PK_EINVAL, "no server in \"%s\"", text);
}

void health_release(struct health *h)
{
	server_set_release(&h->members);
	for (size_t i = 0; i < h->count; i++) {
		json_decref(h->servers[i].rows);
		h->servers[i].rows = NULL;
	}
}
