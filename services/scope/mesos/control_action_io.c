#include "mesos/control_action_io.h"

#include "api/answer_io.h"
#include "base/mem.h"
#include "base/text.h"
#include "mesos/keys.h"
#include "trust/trust_io.h"

#define OWN_FIELDS_MAX 4
#define QUOTED_MAX     300 /* bytes of a server's refusal */

static void on_timer(void *owner)
{
	struct control_action *e = owner;

	e->on_timer(e);
}

void *control_action_new(struct mesos_cluster *c, size_t bytes, const struct subject *s,
			 struct control_call *call)
{
	char peer[NET_ADDR_TEXT_BYTES];

	if (c->control_action_count == CONTROL_ACTIONS_MAX) {
		control_refuse(call, 503,
			       "%d controls of tasks are under way. Close some terminals or "
			       "outputs, and try again.",
			       CONTROL_ACTIONS_MAX);
		return NULL;
	}
	struct control_action *e = pk_alloc(bytes);

	*e = (struct control_action){ .cluster = c,
				      .call = call,
				      .timer = net_timer_new(c->hub->loop, on_timer, e) };
	map_node_init(&e->task, TOPOLOGY_TASK, s->task != NULL ? s->task->id : "");
	if (s->task != NULL)
		map_node_copy_facts(&e->task, s->task);
	if (s->app != NULL) {
		e->app_id = pk_strdup(map_node_get(s->app, KEY_APP_ID));
		e->is_pod = app_is_pod(s->app);
	}
	if (trust_enforces(c->hub->trust)) {
		e->proof = pk_strdup(caller_proof(call->caller));
		e->peer = call->peer != NULL ? pk_strdup(net_addr_text(call->peer, peer)) : NULL;
	}
	LIST_INSERT_HEAD(&c->control_actions, e, link);
	c->control_action_count++;
	return e;
}

void control_action_end(struct control_action *e)
{
	LIST_REMOVE(e, link);
	e->cluster->control_action_count--;
	if (e->call != NULL)
		control_refuse(e->call, 503, "The app is stopping.");
	if (e->pipe != NULL)
		pipe_end(e->pipe);
	if (e->release != NULL)
		e->release(e);
	api_client_close(&e->client);
	net_timer_free(e->timer);
	map_node_release(&e->task);
	free(e->app_id);
	free(e->proof);
	free(e->peer);
	free(e);
}

void control_action_fail(struct control_action *e, unsigned status, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	if (e->call != NULL) {
		control_refuse(e->call, status, "%s", pk_buf_str(&text));
	} else if (e->pipe != NULL) {
		pk_buf_add_str(&text, "\r\n");
		pipe_write(e->pipe, pk_buf_bytes(&text));
	}
	e->call = NULL;
	pk_buf_release(&text);
	control_action_end(e);
}

void control_action_answer(struct control_action *e, json_t *value)
{
	control_answer(e->call, value);
	e->call = NULL;
	control_action_end(e);
}

/* ---- requests -------------------------------------------------------------------------------- */

static int open_client(struct control_action *e, enum control_action_server server,
		       struct pk_err *err)
{
	struct mesos_cluster *c = e->cluster;
	const struct api_client *master = master_events_client(c->master);
	const struct api_client_opts opts = mesos_client_opts(
		c, server == AT_AGENT ? TRUST_KIND_AGENT : TRUST_KIND_MASTER);
	struct pid agent;

	if (server == AT_SCHEDULER)
		return mesos_open_scheduler(c, &e->client, err);
	if (server == AT_MASTER && master == NULL)
		return pk_err_set(err, PK_EAGAIN, "no master leads");
	if (server == AT_MASTER)
		api_client_open_at(&e->client, c->hub->loop, master->host, master->port, &opts);
	else if (tasks_find_agent(&c->tasks, map_node_get(&e->task, KEY_AGENT_ID), &agent))
		api_client_open_at(&e->client, c->hub->loop, agent.host, agent.port, &opts);
	else
		return pk_err_set(err, PK_ENOENT, "the master has no address for it");
	return 0;
}

bool control_action_connect(struct control_action *e, enum control_action_server server)
{
	static const char *const names[] = { "The master", "The agent", "The scheduler" };
	struct pk_err err = PK_ERR_INIT;

	api_client_close(&e->client);
	e->server = names[server];
	if (open_client(e, server, &err) == 0)
		return true;
	control_action_fail(e, 503, "%s cannot be reached: %s.", e->server, err.text);
	return false;
}

struct net_http_call *control_action_call(struct control_action *e, struct net_http_ask ask,
					  const char *media, const struct net_http_call_ops *ops)
{
	struct net_http_field fields[OWN_FIELDS_MAX + 2];
	size_t count = 0;

	PK_ASSERT(ask.field_count <= OWN_FIELDS_MAX);
	for (; count < ask.field_count; count++)
		fields[count] = ask.fields[count];
	if (e->proof != NULL)
		fields[count++] = (struct net_http_field){ CALLER_FIELD, e->proof };
	if (e->peer != NULL)
		fields[count++] = (struct net_http_field){ CALLER_PEER_FIELD, e->peer };
	ask.fields = fields;
	ask.field_count = count;
	return api_client_call(&e->client, ask, media, ops, e);
}

void control_action_post(struct control_action *e, const char *target, json_t *body,
			 const struct net_http_call_ops *ops)
{
	struct pk_buf text = PK_BUF_INIT;

	value_format(body, &text);
	control_action_call(e,
			    (struct net_http_ask){ .method = "POST",
						   .target = target,
						   .body = pk_buf_bytes(&text) },
			    MEDIA_JSON, ops);
	pk_buf_release(&text);
	json_decref(body);
}

/* A 401 concerns the app's own login, and must not make the user's browser ask for a password. */
static unsigned status_for(unsigned status)
{
	return status == 400 || status == 403 || status == 404 || status == 409 ? status : 503;
}

bool control_action_succeeded(struct control_action *e, const struct net_http_answer *a,
			      const struct pk_err *err)
{
	if (a == NULL) {
		control_action_fail(e, 503, "%s does not answer: %s.", e->server, err->text);
		return false;
	}
	if (a->status >= 200 && a->status < 300)
		return true;
	json_auto_t *body = value_parse(a->body, NULL);
	struct pk_bytes words = value_text(body, "message") != NULL
					? pk_bytes_str(value_str(body, "message"))
					: pk_text_trim(a->body);

	if (a->status == 401 && e->proof == NULL)
		words = pk_bytes_str("the app needs a login for it, from --master_credentials");
	control_action_fail(e, status_for(a->status), "%s refused with status %u%s%.*s", e->server,
			    a->status, words.len > 0 ? ": " : ".",
			    words.len < QUOTED_MAX ? (int)words.len : QUOTED_MAX,
			    words.len > 0 ? (const char *)words.data : "");
	return false;
}

/* ---- the task -------------------------------------------------------------------------------- */

bool control_action_task_is_alive(const struct control_action *e)
{
	return report_find(e->cluster->tasks.nodes, e->task.id) != NULL;
}

char *control_action_sandbox_path(const struct control_action *e, const char *below)
{
	const char *task = map_node_get(&e->task, KEY_TASK_ID);
	const char *executor = map_node_get(&e->task, KEY_EXECUTOR_ID);
	bool is_nested = map_node_get(&e->task, KEY_PARENT_CONTAINER_ID) != NULL;

	return pk_asprintf("/frameworks/%s/executors/%s/runs/latest%s%s/%s",
			   map_node_get(&e->task, KEY_FRAMEWORK_ID),
			   executor != NULL ? executor : task, is_nested ? "/tasks/" : "",
			   is_nested ? task : "", below);
}
