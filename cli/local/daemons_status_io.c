/*
 * The state of a local cluster's daemons, for up and status.
 */
#include <stdio.h>

#include "cli/local/daemons_io.h"
#include "cli/table.h"

#define PROBE_MS 3000

static bool is_set(const json_t *value)
{
	return json_is_true(value) || json_number_value(value) != 0 ||
	       json_string_length(value) > 0;
}

enum daemon_state daemon_probe(struct remote *r, const struct cluster_server *s)
{
	struct peer peer = remote_local_peer(r, s->ports[DAEMON_HTTP_PORT]);
	int64_t timeout_ms = r->timeout_ms;
	json_auto_t *answer = NULL;

	if (!proc_alive(&s->proc))
		return DAEMON_DOWN;
	if (s->kind->probe == NULL)
		return DAEMON_ACTIVE;
	r->timeout_ms = PROBE_MS;
	int rc = remote_ask(r, &peer, &(struct request){ .target = s->kind->probe }, &answer);
	bool proven = rc == 0 &&
		      (s->kind->proof == NULL || is_set(value_at(answer, s->kind->proof)));

	r->timeout_ms = timeout_ms;
	if (r->status == 0)
		return DAEMON_SILENT;
	return proven ? DAEMON_ACTIVE : DAEMON_INACTIVE;
}

static json_t *daemon_status(const struct cluster_server *s, enum daemon_state state)
{
	const char *const words[] = { [DAEMON_DOWN] = "down",
				      [DAEMON_SILENT] = "silent",
				      [DAEMON_INACTIVE] = s->kind->inactive,
				      [DAEMON_ACTIVE] = s->kind->active };
	json_t *o = json_pack("{s:s, s:i, s:s, s:o, s:s}", "kind", s->kind->daemon->service, "id",
			      s->id, "state", words[state], "pid",
			      state != DAEMON_DOWN ? json_integer(s->proc.pid) : json_null(),
			      "host", "127.0.0.1");

	json_object_set_new(o, "port", json_null()); /* the probe listens nowhere */
	for (size_t k = 0; k < CLUSTER_PORTS && s->kind->ports[k].name != NULL; k++)
		json_object_set_new(o, s->kind->ports[k].name, json_integer(s->ports[k]));
	return o;
}

json_t *daemons_status(struct remote *r, const struct cluster *c, bool *well)
{
	json_t *list = json_array();

	*well = true;
	remote_use_security(r, c);
	for (size_t i = c->count; i < cluster_total(c); i++) {
		enum daemon_state state = daemon_probe(r, &c->servers[i]);

		if (c->servers[i].proc.pid != 0 && (state == DAEMON_DOWN || state == DAEMON_SILENT))
			*well = false;
		json_t *row = daemon_status(&c->servers[i], state);
		if (r->is_local_tls)
			json_object_set_new(row, "tls", json_true());
		json_array_append_new(list, row);
	}
	return list;
}

void daemons_status_print(const json_t *status)
{
	struct table t = table_new("daemon address is pid");

	DOC_EACH (d, status) {
		table_cell(&t, "%s.%.0f", value_str(d.at, "kind"), value_real(d.at, "id"));
		if (value_at(d.at, "port") != NULL)
			table_cell(&t, "%s://%s:%.0f", value_flag(d.at, "tls") ? "https" : "http",
				   value_str(d.at, "host"), value_real(d.at, "port"));
		else
			table_text(&t, "");
		table_text(&t, value_str(d.at, "state"));
		if (value_real(d.at, "pid") > 0)
			table_cell(&t, "%.0f", value_real(d.at, "pid"));
		else
			table_text(&t, "");
	}
	putchar('\n');
	table_print(&t, "");
	if (doc_find(status, "state", "down") != NULL)
		puts("\npaddock up starts those that are down; paddock logs NAME shows why they "
		     "ended");
}

void daemons_describe(const struct cluster *c, struct pk_buf *out)
{
	for (size_t k = DAEMON_FIRST_KIND; k < DAEMON_KINDS; k++) {
		size_t running = 0;

		for (size_t i = c->count; i < cluster_total(c); i++)
			running += c->servers[i].kind == &daemon_kinds[k] &&
				   proc_alive(&c->servers[i].proc);
		if (running == 0)
			continue;
		pk_buf_add_str(out, out->len > 0 ? ", " : "");
		if (k == DAEMON_MASTER || k == DAEMON_AGENT)
			pk_buf_printf(out, "%zu ", running);
		pk_buf_printf(out, "%s%s", pk_daemons[k].service,
			      k != DAEMON_DNS ? plural(running) : "");
	}
}
