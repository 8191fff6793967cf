/* A round asks this node's daemons one after the other, and ends at the first problem. */
#include <stdio.h>
#include <sys/statvfs.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/version.h"
#include "node/disks_io.h"
#include "node/node_impl.h"
#include "seed/recommended.h"

#define ROUND_PAUSE_MS     900
#define ROUND_PAUSE_MAX_MS 10000
#define PAUSE_PER_ROUND    4
#define ANSWER_BYTES_MAX   (1u << 20)
#define FREE_BYTES_MIN     (16u << 20)

struct health {
	struct node *node;
	size_t next; /* in probes */
	bool busy;
	int64_t due_ms, begun_ms;
	struct net_stream *stream;
	struct net_timer *timeout;
	struct net_http_client *client;
	struct pk_buf answer;
};

/* A judge returns the problem, or NULL. */
static const char *judge_mode(struct node *n, const char *answer)
{
	n->store_mode = strstr(answer, "Mode: leader") != NULL     ? "leader"
			: strstr(answer, "Mode: follower") != NULL ? "follower"
								   : NULL;
	if (n->store_mode != NULL)
		return NULL;
	return *answer == '\0' ? "does not answer" : "has no quorum";
}

static const char *judge_members(struct node *n, const char *answer)
{
	json_t *members = members_of_config(answer);
	bool member = members_valid(members) && value_is(members, seed_text(n->seed, "number"),
							 seed_text(n->seed, "address"));

	if (member && config_learn(n, json_pack("{s:O}", "members", members)))
		LOG_INFO("node.members", "count=%zu", json_object_size(members));
	json_decref(members);
	return member ? NULL : "is no member of the ensemble";
}

static const char *judge_agent(struct node *n, const char *answer)
{
	json_t *metrics = json_loads(answer, 0, NULL);
	bool registered = json_number_value(json_object_get(metrics, "slave/registered")) > 0;

	(void)n;
	json_decref(metrics);
	return registered ? NULL : "is not registered with a master";
}

static const struct probe {
	enum daemon_id daemon;
	const char *port_key;
	uint16_t port_default; /* for a key that has none in the seed's table */
	const char *question;  /* a four-letter word, or a path */
	const char *(*judge)(struct node *n, const char *answer);
} probes[] = {
	{ DAEMON_STORE, "store.clientPort", 0, "srvr", judge_mode },
	{ DAEMON_STORE, "store.clientPort", 0, "conf", judge_members },
	{ DAEMON_MASTER, "master.port", 0, "/health", NULL },
	{ DAEMON_MARATHON, "marathon.http_port", 0, "/ping", NULL },
	{ DAEMON_AGENT, "agent.port", 0, "/metrics/snapshot", judge_agent },
	{ DAEMON_GATEWAY, "gateway.port", 0, "/health", NULL },
	{ DAEMON_DNS, "dns.httpport", 8123, "/health", NULL },
	{ DAEMON_LB, "lb.port", 9090, "/health", NULL },
};

static uint16_t port_of(const struct node *n, const char *key, uint16_t port_default)
{
	const char *chosen = seed_text(n->seed, key);

	return chosen != NULL ? (uint16_t)strtol(chosen, NULL, 10) : port_default;
}

static void list_daemon(const struct node *n, enum daemon_id id, const char *port_key,
			uint16_t port_default, json_t *list)
{
	if (node_runs(n, id))
		json_array_append_new(list, json_pack("{s:s, s:i}", "kind", pk_daemons[id].kind,
						      "port", port_of(n, port_key, port_default)));
}

void health_report(struct node *n, struct net_http_req *r)
{
	json_t *list = json_array();

	for (const struct probe *p = probes; p < probes + PK_COUNT(probes); p++)
		if (p == probes || p[-1].daemon != p->daemon)
			list_daemon(n, p->daemon, p->port_key, p->port_default, list);
	/* These are listed and not probed: tasks run without them, so a fault must not undo an update. */
	list_daemon(n, DAEMON_LOGS, "logs.port", 5053, list);
	list_daemon(n, DAEMON_SCOPE, "scope.http_port", 4040, list);
	list_daemon(n, DAEMON_NETWORK, "network.port", 5054, list);
	api_json(r, json_pack("{s:o, s:s, s:o, s:o}", "recommended", recommended_missing(n->seed),
			      "version", pk_version, "problem", value_string(n->problem), "daemons",
			      list));
}

/* `paddock cluster init` and `join` show this file as their progress. */
static void publish(struct node *n, const char *problem)
{
	struct pk_err err = PK_ERR_INIT;

	if (machine_write(&n->machine, PACKAGED_PROBLEM, pk_bytes_str(problem), READ_ALL, &err) !=
	    0)
		LOG_WARN("node.problem_not_written", "reason=\"%s\"", err.text);
}

/* On a secure node each probe costs two TLS handshakes, so a slow or busy machine is asked less often. */
static int64_t pause_ms(const struct health *h)
{
	int64_t wanted_ms = (net_now_ms(h->node->machine.loop) - h->begun_ms) * PAUSE_PER_ROUND;

	if (!authority_secure(h->node) || wanted_ms < ROUND_PAUSE_MS)
		return ROUND_PAUSE_MS;
	return wanted_ms < ROUND_PAUSE_MAX_MS ? wanted_ms : ROUND_PAUSE_MAX_MS;
}

static void end_round(struct health *h, const char *subject, const char *problem)
{
	struct node *n = h->node;
	char text[sizeof(n->problem)] = "";

	if (problem != NULL)
		snprintf(text, sizeof(text), "%s: %.400s", subject, problem);
	if (problem == NULL && *n->problem != '\0')
		LOG_INFO("node.healthy", "name=%s", seed_text(n->seed, "name"));
	else if (strcmp(text, n->problem) != 0)
		LOG_WARN("node.unhealthy", "problem=\"%s\"", text);
	if (strcmp(text, n->problem) != 0)
		publish(n, text);
	memcpy(n->problem, text, sizeof(text));
	h->busy = false;
	h->due_ms = net_now_ms(n->machine.loop) + pause_ms(h);
	update_observe(n);
}

static const char *disk_problem(const struct node *n)
{
	struct statvfs disk;

	if (statvfs(machine_path(&n->machine, MACHINE_STATE_DIR).text, &disk) != 0 ||
	    (disk.f_flag & ST_RDONLY))
		return "cannot be written";
	return disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN ? "is full" : NULL;
}

static void ask_next(struct health *h);

static void end_probe(struct health *h, const char *problem)
{
	const struct probe *probe = &probes[h->next++];

	pk_buf_clear(&h->answer);
	if (problem != NULL)
		end_round(h, pk_daemons[probe->daemon].service, problem);
	else
		ask_next(h);
}

static void judge_answer(struct health *h)
{
	const struct probe *probe = &probes[h->next];

	end_probe(h, probe->judge != NULL ? probe->judge(h->node, pk_buf_str(&h->answer)) : NULL);
}

static void give_up(void *owner)
{
	struct health *h = owner;

	pk_buf_clear(&h->answer);
	net_stream_close(h->stream, "no usable answer");
}

static void on_word_bytes(void *owner, struct pk_bytes in)
{
	struct health *h = owner;

	pk_buf_add_bytes(&h->answer, in);
	if (h->answer.len > ANSWER_BYTES_MAX)
		give_up(h);
}

static void on_word_closed(void *owner, const char *reason)
{
	struct health *h = owner;

	(void)reason;
	h->stream = NULL;
	net_timer_stop(h->timeout);
	judge_answer(h);
}

static void on_http_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct health *h = owner;
	unsigned status = err == NULL ? a->status : 0;

	if (status == 200)
		pk_buf_add_bytes(&h->answer, a->body);
	net_http_client_free(h->client);
	h->client = NULL;
	if (status == 200)
		judge_answer(h);
	else if (status == 401 || status == 403) /* it runs, and tells no more without a login */
		end_probe(h, NULL);
	else
		end_probe(h, status == 0 ? "does not answer" : "is not ready");
}

static void ask(struct health *h, const struct probe *probe)
{
	static const struct net_stream_ops word_ops = { .on_bytes = on_word_bytes,
							.on_close = on_word_closed };
	static const struct net_http_call_ops http_ops = { .on_done = on_http_done };
	struct net_loop *loop = h->node->machine.loop;
	const char *host = node_local_ip(h->node);
	struct net_tls *tls = authority_client_tls(
		h->node, trust_kind_parse(pk_daemons[probe->daemon].kind));
	uint16_t port = port_of(h->node,
				tls != NULL && probe->daemon == DAEMON_STORE
					? "store.secureClientPort"
					: probe->port_key,
				probe->port_default);

	if (*probe->question == '/') {
		struct net_http_ask request = { .target = probe->question,
						.timeout_ms = NODE_PROBE_MS };

		h->client = net_http_client_new(
			loop,
			&(struct net_http_client_opts){ .host = host, .port = port, .tls = tls });
		net_http_call(h->client, &request, &http_ops, h);
		return;
	}
	h->stream = net_connect(
		loop, &(struct net_connect_opts){ .host = host, .port = port, .tls = tls },
		&word_ops, h);
	net_stream_write(h->stream, pk_bytes_str(probe->question));
	net_timer_start(h->timeout, NODE_PROBE_MS, 0);
}

static void ask_next(struct health *h)
{
	struct pk_err why;

	while (h->next < PK_COUNT(probes) && !node_runs(h->node, probes[h->next].daemon))
		h->next++;
	const char *service = h->next < PK_COUNT(probes)
				      ? pk_daemons[probes[h->next].daemon].service
				      : NULL;
	if (service != NULL && disks_problem(&h->node->machine, h->node->seed, service, &why))
		end_round(h, service, why.text);
	else if (service != NULL)
		ask(h, &probes[h->next]);
	else if (authority_problem(h->node) != NULL)
		end_round(h, "certificates", authority_problem(h->node));
	else
		end_round(h, h->node->machine.packaged ? "/var/lib/paddock" : "data partition",
			  disk_problem(h->node));
}

void health_tick(struct health *h)
{
	const struct node *n = h->node;

	if (h->busy || net_now_ms(n->machine.loop) < h->due_ms)
		return;
	h->busy = true;
	h->begun_ms = net_now_ms(n->machine.loop);
	h->next = 0;
	if (authority_is_removed(n))
		end_round(h, PACKAGED_REMOVED, "the cluster has removed this machine");
	else if (*n->ports.problem != '\0')
		end_round(h, "ports.allow", n->ports.problem);
	else if (!n->roles_started && authority_problem(n) != NULL)
		end_round(h, "certificates", authority_problem(n));
	else if (!n->roles_started || join_pending(n))
		end_round(h, "joining",
			  n->contact_err.code != 0 ? n->contact_err.text : "under way");
	else
		ask_next(h);
}

struct health *health_new(struct node *n)
{
	struct health *h = pk_alloc(sizeof(*h));

	h->node = n;
	h->timeout = net_timer_new(n->machine.loop, give_up, h);
	snprintf(n->problem, sizeof(n->problem), "starting");
	publish(n, n->problem);
	return h;
}

/* Only when the loop has ended, which closes the stream without a callback. */
void health_free(struct health *h)
{
	if (h == NULL)
		return;
	net_timer_free(h->timeout);
	net_http_client_free(h->client);
	pk_buf_release(&h->answer);
	free(h);
}
