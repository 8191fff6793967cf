#include "cli/local/daemons_io.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/system/program_path.h"
#include "base/text.h"
#include "cli/local/cluster_make_io.h"
#include "cli/local/cluster_secure_io.h"
#include "cli/local/local_io.h"
#include "cli/local/up_map_io.h"
#include "cli/local/up_network_io.h"
#include "cli/tasks/task_io.h"
#include "seed/machine_flags.h"

#define POLL_MS             10
#define FLAGS_BYTES_MAX     (1u << 20)
#define DYING_MS            1000
#define RESET_MS            15000
#define RESOLVER_PORT       53 /* resolv.conf can name no other */
#define PORT_TRIES          3
#define PORT_SEARCH         5000
/* The gateway chooses first, and must leave the other daemons their ports. */
#define GATEWAY_PORT_OFFSET 550

int daemons_add(struct cluster *c, enum daemon_id kind, size_t count, struct pk_err *err)
{
	const char *const needed[] = { pk_daemons[kind].program, daemon_kinds[kind].helper };
	size_t have = daemons_count(c, kind);

	if (have >= count)
		return 0;
	for (size_t i = 0; i < PK_COUNT(needed) && needed[i] != NULL; i++) {
		pk_text_auto_t *path = NULL;

		if (pk_program_find(needed[i], &path, err) != 0)
			return PK_ENOENT;
	}
	if (c->daemon_count + count - have > CLUSTER_DAEMONS_MAX)
		return pk_err_set(err, PK_ELIMIT, "more than %d daemons", CLUSTER_DAEMONS_MAX);
	if (c->block == 0)
		c->block = c->servers[0].ports[CLUSTER_CLIENT_PORT];
	for (; have < count; c->daemon_count++)
		c->servers[cluster_total(c)] = (struct cluster_server){ .kind = &daemon_kinds[kind],
									.id = (int)++have };
	if (kind == DAEMON_AGENT)
		daemons_share_machine(c);
	return 0;
}

/* ---- ports ---- */

static bool port_available(const struct cluster *c, int port)
{
	for (size_t i = 0; i < cluster_total(c); i++) {
		for (size_t k = 0; k < CLUSTER_PORTS; k++) {
			if (c->servers[i].ports[k] == port)
				return false;
		}
	}
	return port <= UINT16_MAX && cluster_port_free((uint16_t)port);
}

/* Returns a free port for a daemon, or 0 if there is none. */
static uint16_t port_choose(const struct cluster *c, const struct daemon_kind *kind, uint16_t usual)
{
	int first = kind == &daemon_kinds[DAEMON_GATEWAY] ? GATEWAY_PORT_OFFSET
							  : DAEMON_PORT_OFFSET;

	if (usual == 0)
		usual = pk_daemon_port(kind->daemon)->usual;
	if (c->block == DAEMON_USUAL_BLOCK && port_available(c, usual))
		return usual;
	for (int step = first; step < PORT_SEARCH; step++) {
		if (port_available(c, c->block + step))
			return (uint16_t)(c->block + step);
	}
	return 0;
}

/* Daemons find each other through the store, so one whose port is taken just gets another. */
static int ports_settle(const struct cluster *c, struct cluster_server *s, struct pk_err *err)
{
	for (size_t k = 0; k < CLUSTER_PORTS && s->kind->ports[k].name != NULL; k++) {
		uint16_t old = s->ports[k];

		if (up_network_is_dns(s) && k != DAEMON_HTTP_PORT) {
			s->ports[k] = RESOLVER_PORT;
			continue;
		}
		if (old != 0 && cluster_port_free(old))
			continue;
		s->ports[k] = port_choose(c, s->kind, s->kind->ports[k].usual);
		if (s->ports[k] == 0)
			return pk_err_set(err, PK_EEXIST, "no port is free");
		if (old != 0)
			cli_note("port %u is taken: %s.%d moves to %u", old,
				 s->kind->daemon->service, s->id, s->ports[k]);
	}
	return 0;
}

/* ---- command lines ---- */

/* Takes flag. */
static void flags_set(struct pk_strs *flags, char *flag)
{
	size_t name_len = strcspn(flag, "=");

	for (size_t i = 0; i < flags->count; i++) {
		if (strncmp(flags->items[i], flag, name_len + 1) == 0) {
			free(flags->items[i]);
			flags->items[i] = flag;
			return;
		}
	}
	pk_strs_add(flags, pk_bytes_str(flag));
	free(flag);
}

/* Adds a line "--name=value". It may also be written without the dashes, with a blank for the sign,
 * and with quotes. */
static void flags_add_line(struct pk_strs *flags, const char *line)
{
	const char *name = line + strspn(line, "-");
	int name_len = (int)strcspn(name, "= \t");
	const char *rest = name + name_len;
	struct pk_bytes value = pk_text_unquote(pk_bytes_str(rest + strspn(rest, "= \t")));

	flags_set(flags, pk_asprintf("--%.*s%s%.*s", name_len, name, *rest != '\0' ? "=" : "",
				     (int)value.len, (const char *)value.data));
}

static int flags_add_own(const struct cluster *c, size_t i, struct pk_strs *flags,
			 struct pk_err *err)
{
	pk_text_auto_t *path = cluster_server_path(c, i, "flags");
	pk_buf_auto_t raw = PK_BUF_INIT, text = PK_BUF_INIT;
	int rc = pk_file_read(path, FLAGS_BYTES_MAX, &raw, err);

	if (rc == 0 && pk_text_decode(pk_buf_bytes(&raw), &text, err) != 0)
		rc = pk_err_wrap(err, "%s", path);
	pk_strs_auto_t lines = pk_strs_split(pk_buf_str(&text), "\r\n");
	for (size_t k = 0; rc == 0 && k < lines.count; k++)
		if (lines.items[k][0] != '#')
			flags_add_line(flags, lines.items[k]);
	return rc == PK_ENOENT ? 0 : rc;
}

bool daemons_share_folders(const struct cluster *c)
{
	return geteuid() == 0 && !cluster_is_secure(c);
}

static void change_mode(const char *path, mode_t add, mode_t remove)
{
	struct stat st;

	if (stat(path, &st) == 0)
		pk_ignore(chmod(path, (st.st_mode & ALLPERMS & ~remove) | add),
			  "paddock up names a closed directory");
}

/* Lets other users pass through to their tasks' sandboxes, without listing the folders. The agent's flags may hold secrets. */
static void open_way_to_sandboxes(const struct cluster *c, size_t i, const char *directory)
{
	pk_text_auto_t *flags = cluster_server_path(c, i, "flags");

	change_mode(flags, 0, S_IRWXO);
	change_mode(directory, S_IXOTH, 0);
	change_mode(c->dir, S_IXOTH, 0);
}

static int spawn(struct cluster *c, size_t i, const char *program, const char *extra,
		 struct remote *r)
{
	const struct cluster_server *s = &c->servers[i];
	json_auto_t *defaults = machine_flags(s->kind->daemon);
	pk_strs_auto_t words = PK_STRS_INIT;

	pk_strs_add(&words, pk_bytes_str(program));
	s->kind->flags(c, i, &words);
	if (cluster_is_secure(c)) {
		pk_text_auto_t *dir = cluster_secure_dir(c, i);

		flags_set(&words, pk_asprintf("--security_dir=%s/%s", c->dir, dir));
	}
	DOC_MEMBERS (defaults, name, value)
		flags_set(&words, pk_asprintf("--%s=%s", name, json_string_value(value)));
	int rc = flags_add_own(c, i, &words, &r->err);
	for (size_t k = 0; k < CLUSTER_PORTS && s->kind->ports[k].name != NULL; k++)
		flags_set(&words, pk_asprintf("--%s=%u", s->kind->ports[k].flag, s->ports[k]));
	if (extra != NULL)
		flags_set(&words, pk_strdup(extra));
	return rc == 0 ? cluster_spawn(c, i, &words, r->loop, &r->err) : rc;
}

/* Starts daemon i. `extra` is one more flag, or NULL. */
static int daemon_start(struct cluster *c, size_t i, const char *extra, struct remote *r)
{
	struct cluster_server *s = &c->servers[i];
	pk_text_auto_t *folder = cluster_server_path(c, i, "");
	pk_text_auto_t *program = NULL;
	int rc = pk_program_find(s->kind->daemon->program, &program, &r->err);

	if (rc == 0)
		rc = pk_dir_make(folder, FILE_DIR_MODE, &r->err);
	if (rc == 0 && s->kind == &daemon_kinds[DAEMON_AGENT] && daemons_share_folders(c))
		open_way_to_sandboxes(c, i, folder);
	/* The cluster is saved at once, so that no process runs unrecorded. */
	if (rc != 0 || ports_settle(c, s, &r->err) != 0 ||
	    cluster_secure_update(c, i, &r->err) != 0 || spawn(c, i, program, extra, r) != 0 ||
	    cluster_save(c, &r->err) != 0)
		return pk_err_wrap(&r->err, "%s.%d", s->kind->daemon->service, s->id);
	return 0;
}

void daemon_reset_agent(struct cluster *c, size_t i, struct remote *r)
{
	struct cluster_server *s = &c->servers[i];

	if (daemon_start(c, i, "--recover=cleanup", r) == 0)
		local_await(r->loop, &s->ended, RESET_MS);
	pk_ignore(cluster_stop(c, i, 1, 0), "gone either way");
	net_proc_free(s->child); /* the cluster may outlive the loop */
	s->child = NULL;
}

void daemons_stop_kind(struct cluster *c, enum daemon_id kind)
{
	for (size_t i = c->count; i < cluster_total(c); i++) {
		if (c->servers[i].kind == &daemon_kinds[kind])
			pk_ignore(cluster_stop(c, i, 1, LOCAL_KILL_AFTER_MS), "gone either way");
	}
}

/* A process that was killed a moment ago holds its sockets until its last thread has gone. */
static bool port_is_lost(const struct cluster_server *s, struct net_loop *l)
{
	for (int waited_ms = 0; waited_ms < DYING_MS; waited_ms += POLL_MS) {
		if (cluster_port_free(s->ports[DAEMON_HTTP_PORT]))
			return false;
		local_pause(l, POLL_MS);
	}
	return true;
}

/* ---- up ---- */

/* The name server of the containers listens on the bridge, so it waits for paddock-net. */
static bool can_start(const struct cluster *c, const struct cluster_server *s)
{
	for (size_t i = c->count; up_network_is_dns(s) && i < cluster_total(c); i++) {
		if (c->servers[i].kind == &daemon_kinds[DAEMON_NETWORK])
			return proc_alive(&c->servers[i].proc);
	}
	return true;
}

/* Returns PK_EAGAIN, and says what is missing, while the daemons of the kind are not ready. */
static int kind_check(const struct cluster *c, const struct daemon_kind *kind, struct remote *r)
{
	size_t count = 0, active = 0;

	for (size_t i = c->count; i < cluster_total(c); i++) {
		const struct cluster_server *s = &c->servers[i];

		if (s->kind != kind || !can_start(c, s))
			continue;
		enum daemon_state state = daemon_probe(r, s);
		if (state == DAEMON_DOWN)
			return pk_err_set(&r->err, PK_EIO, "%s.%d ended", kind->daemon->service,
					  s->id);
		if (state == DAEMON_SILENT || (state == DAEMON_INACTIVE && !kind->elected))
			return pk_err_set(&r->err, PK_EAGAIN, "%s.%d is still %s",
					  kind->daemon->service, s->id,
					  state == DAEMON_SILENT ? "silent" : kind->inactive);
		count++;
		active += state == DAEMON_ACTIVE;
	}
	if (count > 0 && active == 0)
		return pk_err_set(&r->err, PK_EAGAIN, "no %s is %s", kind->daemon->service,
				  kind->active);
	return 0;
}

static int kind_wait(const struct cluster *c, const struct daemon_kind *kind, struct remote *r,
		     int64_t timeout_ms)
{
	int64_t end_us = net_now_fresh_us() + timeout_ms * 1000;
	int rc;

	while ((rc = kind_check(c, kind, r)) == PK_EAGAIN && net_now_fresh_us() < end_us) {
		cli_progress("%s", r->err.text);
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
	if (rc != PK_EAGAIN)
		return rc;
	r->err.code = PK_ETIMEDOUT;
	return pk_err_wrap(&r->err, "after %d s", (int)(timeout_ms / 1000));
}

static int kind_start(struct cluster *c, enum daemon_id id, struct remote *r, size_t *started)
{
	const struct daemon_kind *kind = &daemon_kinds[id];
	int rc = 0;

	for (size_t i = c->count; rc == 0 && i < cluster_total(c); i++) {
		if (c->servers[i].kind != kind || proc_alive(&c->servers[i].proc) ||
		    !can_start(c, &c->servers[i]))
			continue;
		/* An agent cannot keep its identity at another port. */
		if (port_is_lost(&c->servers[i], r->loop) && id == DAEMON_AGENT)
			daemon_reset_agent(c, i, r);
		rc = daemon_start(c, i, NULL, r);
		*started += rc == 0;
	}
	return rc;
}

int daemons_up_kind(struct cluster *c, enum daemon_id id, struct remote *r, int64_t timeout_ms,
		    size_t *started)
{
	for (int tries = 1;; tries++) {
		int rc = kind_start(c, id, r, started);

		if (rc == 0)
			rc = kind_wait(c, &daemon_kinds[id], r, timeout_ms);
		if (rc == PK_EIO)
			local_pause(r->loop, POLL_MS); /* the loop learns how the child ended */
		if (rc != PK_EIO || tries == PORT_TRIES || !local_port_was_taken(c))
			return rc;
	}
}

/* The master would wait ten minutes for the former identity of an agent that was reset or copied. */
static void retire_replaced_agents(const struct cluster *c, struct remote *r)
{
	json_auto_t *agents = NULL, *active = json_object();

	remote_use_cluster(r, c);
	pk_ignore(agent_list(r, &agents), "then the master's timeout does it");
	DOC_EACH (agent, agents) {
		if (value_flag(agent.at, "active") &&
		    value_text(agent.at, "attributes.name") != NULL)
			value_set_add(active, agent_name(agent.at));
	}
	DOC_EACH (agent, agents) {
		if (strcmp(agent_state(agent.at), "disconnected") != 0 ||
		    json_object_get(active, agent_name(agent.at)) == NULL)
			continue;
		json_t *id = json_pack("{s:{s:s}}", "agent_id", "value", value_str(agent.at, "id"));
		pk_ignore(remote_master_call(r, "MARK_AGENT_GONE", id, NULL), "the same");
	}
}

/* The scheduler is given the gateway's port, and the gateway the forwarder's, before those start. */
static int settle_late_ports(struct cluster *c, struct remote *r)
{
	int rc = 0;

	for (size_t i = c->count; rc == 0 && i < cluster_total(c); i++) {
		struct cluster_server *s = &c->servers[i];

		if (s->kind < &daemon_kinds[DAEMON_GATEWAY] || proc_alive(&s->proc))
			continue;
		pk_ignore(port_is_lost(s, r->loop), "then it gets another one");
		rc = ports_settle(c, s, &r->err);
	}
	return rc;
}

/* The first gateway of a secure cluster makes an RSA key, which takes as long as the start of all other daemons.
 * Its flags name their ports. */
static int start_gateway_first(struct cluster *c, struct remote *r, size_t *started)
{
	int rc = 0;

	up_map_plan(c, r);
	for (size_t i = c->count; rc == 0 && i < cluster_total(c); i++) {
		if (c->servers[i].ports[DAEMON_HTTP_PORT] == 0)
			rc = ports_settle(c, &c->servers[i], &r->err);
	}
	return rc == 0 ? kind_start(c, DAEMON_GATEWAY, r, started) : rc;
}

int daemons_up(struct cluster *c, struct remote *r, int64_t timeout_ms, size_t *started)
{
	bool gateway_first = cluster_is_secure(c) && daemons_port(c, DAEMON_GATEWAY) == 0;
	int rc = settle_late_ports(c, r);

	remote_use_security(r, c);
	if (rc == 0 && gateway_first)
		rc = start_gateway_first(c, r, started);
	uint16_t dns_port = daemons_port(c, DAEMON_DNS), lb_port = daemons_port(c, DAEMON_LB);

	/* These keep trying until they reach each other, so none has to wait for another to start. */
	for (enum daemon_id k = DAEMON_FIRST_KIND; rc == 0 && k <= DAEMON_LB; k++)
		rc = kind_start(c, k, r, started);
	for (enum daemon_id k = DAEMON_FIRST_KIND; rc == 0 && k < DAEMON_KINDS; k++) {
		if (k == DAEMON_SCOPE)
			up_map_start(c, r, timeout_ms, started);
		else if (k == DAEMON_NETWORK)
			rc = up_network_start(c, r, r->cli->set.overlay, timeout_ms, started);
		else if (k != DAEMON_PROBE)
			rc = daemons_up_kind(c, k, r, timeout_ms, started);
		if (rc == 0 && k == DAEMON_AGENT)
			retire_replaced_agents(c, r);
		/* Another program may have taken one of the ports that the gateway was told. */
		if (k == DAEMON_LB && gateway_first &&
		    (daemons_port(c, DAEMON_DNS) != dns_port ||
		     daemons_port(c, DAEMON_LB) != lb_port))
			daemons_stop_kind(c, DAEMON_GATEWAY);
	}
	return rc;
}
