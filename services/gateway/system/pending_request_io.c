#include "system/pending_request_io.h"

#include <stdarg.h>
#include <strings.h>

#include "api/answer_io.h"
#include "api/value.h"
#include "base/encode.h"
#include "base/mem.h"
#include "mesosproto/libprocess.h"
#include "system/health.h"

#define ANSWER_BYTES_MAX (32u << 20)
#define REASON_BYTES_MAX 300

static void on_timer(void *owner)
{
	struct pending_request *e = owner;

	e->next(e);
}

struct pending_request *pending_request_new(struct system *s, const struct request *q,
					    size_t state_bytes, void (*release)(void *state))
{
	if (s->pending_request_count == PENDING_REQUESTS_MAX) {
		request_refuse(
			q, 503,
			"Too many logs are being followed. Close some, or use another gateway.\n");
		return NULL;
	}
	struct pending_request *e = pk_alloc(sizeof(*e));

	*e = (struct pending_request){ .system = s,
				       .q = *q,
				       .state = state_bytes > 0 ? pk_alloc(state_bytes) : NULL,
				       .release = release,
				       .timer = net_timer_new(s->loop, on_timer, e) };
	LIST_INSERT_HEAD(&s->pending_requests, e, link);
	s->pending_request_count++;
	return e;
}

void pending_request_free(struct pending_request *e)
{
	LIST_REMOVE(e, link);
	e->system->pending_request_count--;
	if (e->release != NULL)
		e->release(e->state);
	api_client_close(&e->client);
	net_timer_free(e->timer);
	pk_buf_release(&e->body);
	json_decref(e->nodes);
	json_decref(e->daemon_list);
	free(e->agent_name);
	free(e->state);
	free(e);
}

/* ---- answers --------------------------------------------------------------------------------- */

void pending_request_answer(struct pending_request *e, json_t *value, const char *absent)
{
	struct pk_buf body = PK_BUF_INIT;

	if (value == NULL) {
		pending_request_refuse(e, 404, "%s", absent);
		return;
	}
	value_format(value, &body);
	json_decref(value);
	answer_body(e->q.http, 200, MEDIA_JSON, &body);
	pending_request_free(e);
}

void pending_request_refuse(struct pending_request *e, unsigned status, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	if (e->is_streaming) {
		net_http_abort(e->q.http, pk_buf_str(&text));
	} else {
		pk_buf_add_str(&text, "\n");
		request_refuse(&e->q, status, pk_buf_str(&text));
	}
	pk_buf_release(&text);
	pending_request_free(e);
}

bool pending_request_succeeded(struct pending_request *e, const char *absent)
{
	bool is_callers_fault = e->status == 400 || e->status == 401 || e->status == 403;

	if (e->status == 200)
		return true;
	if (e->status == 404)
		pending_request_refuse(e, 404, "%s", absent);
	else
		pending_request_refuse(
			e, is_callers_fault ? e->status : PENDING_REQUEST_UNREACHABLE,
			"The %s at %s %s: %.*s", trust_kind_name(e->server), e->client.host,
			e->status == PENDING_REQUEST_UNREACHABLE ? "does not answer" : "refuses",
			REASON_BYTES_MAX,
			e->body.len > 0 ? pk_buf_str(&e->body) : "your role does not allow it");
	return false;
}

char *pending_request_variable(const struct pending_request *e, size_t index)
{
	return pk_strndup((const char *)e->q.values[index].data, e->q.values[index].len);
}

/* ---- waiting --------------------------------------------------------------------------------- */

void pending_request_wait(struct pending_request *e, int64_t ms, pending_request_step_f *next)
{
	e->next = next;
	net_timer_start(e->timer, ms, 0);
}

void pending_request_survey(struct pending_request *e, pending_request_step_f *next)
{
	const struct system_config *cfg = &e->system->cfg;
	struct pk_err err = PK_ERR_INIT;

	e->next = next;
	e->awaits_daemon_list = true;
	if (cfg->survey(cfg->owner, &err) != 0)
		pending_request_refuse(e, 503, "%s", err.text);
}

void system_on_daemon_list(struct system *s, const json_t *daemon_list)
{
	json_auto_t *copy = NULL, *nodes = NULL;
	struct pending_request *e;

	LIST_FOREACH (e, &s->pending_requests, link) {
		if (!e->awaits_daemon_list)
			continue;
		if (copy == NULL) {
			copy = json_copy(
				(json_t *)(uintptr_t)daemon_list); /* jansson copies no constant */
			nodes = health_nodes_of(copy);
		}
		e->awaits_daemon_list = false;
		e->daemon_list = json_incref(copy);
		e->nodes = json_incref(nodes);
		pending_request_wait(e, 0, e->next);
	}
}

/* ---- calls ----------------------------------------------------------------------------------- */

void pending_request_dial(struct pending_request *e, enum trust_kind kind, const char *host,
			  uint16_t port)
{
	const struct system_config *cfg = &e->system->cfg;

	api_client_close(&e->client);
	e->server = kind;
	api_client_open_at(&e->client, e->system->loop, host, port,
			   &(struct api_client_opts){ .tls_context = cfg->tls_for(cfg->owner, kind),
						      .body_bytes_max = ANSWER_BYTES_MAX });
}

bool pending_request_dial_master(struct pending_request *e)
{
	const struct system_config *cfg = &e->system->cfg;
	uint16_t port;
	const char *host = cfg->master(cfg->owner, &port);

	if (host == NULL)
		pending_request_refuse(e, 503,
				       "No master leads. paddock status shows the daemons.");
	else
		pending_request_dial(e, TRUST_KIND_MASTER, host, port);
	return host != NULL;
}

size_t pending_request_caller_fields(const struct system *s, const struct request *q,
				     char peer[NET_ADDR_TEXT_BYTES],
				     struct net_http_field fields[PENDING_REQUEST_FIELDS_MAX])
{
	const char *login = net_http_header(q->http, "Authorization");
	bool secure = s->cfg.trust != NULL;
	size_t count = 0;

	if (secure) {
		fields[count++] = (struct net_http_field){ CALLER_FIELD, caller_proof(q->caller) };
		fields[count++] = (struct net_http_field){ CALLER_PEER_FIELD,
							   net_addr_text(q->peer, peer) };
	}
	/* Until the cluster enforces its logins, the daemons may have passwords of their own. */
	if (login != NULL && q->caller == NULL &&
	    strncasecmp(login, "Basic ", strlen("Basic ")) == 0)
		fields[count++] = (struct net_http_field){ "Authorization", login };
	return count;
}

static void on_answer(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct pending_request *e = owner;

	e->status = a != NULL ? a->status : PENDING_REQUEST_UNREACHABLE;
	e->body.len = 0;
	pk_buf_add_bytes(&e->body, a != NULL ? a->body : pk_bytes_str(err->text));
	pending_request_wait(e, 0, e->next);
}

static void send_call(struct pending_request *e, const char *target, json_t *call, bool as_caller)
{
	static const struct net_http_call_ops ops = { .on_done = on_answer };
	struct net_http_field fields[PENDING_REQUEST_FIELDS_MAX];
	struct pk_buf body = PK_BUF_INIT;
	char peer[NET_ADDR_TEXT_BYTES];

	if (call != NULL)
		value_format(call, &body);
	api_client_call(&e->client,
			(struct net_http_ask){
				.method = call != NULL ? "POST" : "GET",
				.target = target,
				.fields = fields,
				.field_count = as_caller ? pending_request_caller_fields(
								   e->system, &e->q, peer, fields)
							 : 0,
				.body = pk_buf_bytes(&body) },
			MEDIA_JSON, &ops, e);
	pk_buf_release(&body);
	json_decref(call);
}

void pending_request_ask(struct pending_request *e, const char *target, json_t *call,
			 pending_request_step_f *next)
{
	e->next = next;
	send_call(e, target, call, e->server != TRUST_KIND_NODE);
}

json_t *pending_request_json(const struct pending_request *e)
{
	return value_parse(pk_buf_bytes(&e->body), &PK_ERR_INIT);
}

static void on_agent_found(struct pending_request *e)
{
	static const char absent[] = "No agent has this id. dcos node list shows them.";
	struct pid pid;

	if (!pending_request_succeeded(e, absent))
		return;
	json_auto_t *answer = pending_request_json(e);
	const json_t *agent = json_array_get(value_at(answer, "slaves"), 0);
	if (pid_parse(&pid, pk_bytes_str(value_str(agent, "pid")), NULL) != 0) {
		pending_request_refuse(e, 404, "%s", absent);
		return;
	}
	e->agent_name = pk_strdup(value_str(agent, "hostname"));
	pending_request_dial(e, TRUST_KIND_AGENT, pid.host, pid.port);
	e->after_dial(e);
}

/* As for the prefix /agent, the gateway itself asks for the address: a user of one group may not list agents. */
void pending_request_dial_agent(struct pending_request *e, const char *id,
				pending_request_step_f *next)
{
	struct pk_buf target = PK_BUF_INIT;

	if (!pending_request_dial_master(e))
		return;
	pk_buf_add_str(&target, "/slaves?slave_id=");
	pk_percent_encode(id, PK_PERCENT_UNRESERVED, &target);
	e->after_dial = next;
	e->next = on_agent_found;
	send_call(e, pk_buf_str(&target), NULL, e->q.caller == NULL);
	pk_buf_release(&target);
}
