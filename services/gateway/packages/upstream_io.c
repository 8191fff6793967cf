/* An operation's requests to the leading scheduler and master. */
#include "packages/operation_io.h"

#include <strings.h>

#include "api/answer_io.h"
#include "base/encode.h"
#include "base/utf8.h"

#define RETRY_MS          250
#define ANSWER_MS         120000
#define INLINE_BYTES_MAX  (128u << 10) /* a longer answer is parsed on a pool thread */
#define REFUSAL_BYTES_MAX 400

/* Packages name no role, and their users can do nothing about it. */
#define USUAL_WARNING "/role: is missing"

struct upstream {
	struct operation *op; /* NULL: it was freed while a thread parses */
	step_f *next;
	enum packages_peer peer;
	const char *method;
	char *target;
	struct pk_buf request, text;
	bool changes, on_thread;
	int64_t until_ms;
	struct api_client client;
	json_t *answer;
};

void upstream_free(struct upstream *u)
{
	if (u == NULL)
		return;
	api_client_close(&u->client);
	u->op = NULL;
	if (u->on_thread)
		return;
	free(u->target);
	pk_buf_release(&u->request);
	pk_buf_release(&u->text);
	json_decref(u->answer);
	free(u);
}

static const char *name_of(const struct upstream *u)
{
	return u->peer == PACKAGES_MASTER ? "master" : "scheduler";
}

static void parse_answer(void *owner)
{
	struct upstream *u = owner;
	struct pk_buf line = PK_BUF_INIT;

	u->answer = u->text.len > 0 ? value_parse(pk_buf_bytes(&u->text), NULL) : NULL;
	if (u->answer != NULL || u->text.len == 0)
		return;
	pk_utf8_add_line(&line, pk_utf8_cut(pk_buf_bytes(&u->text), REFUSAL_BYTES_MAX));
	u->answer = json_pack("{so}", "message", value_string(pk_buf_str(&line)));
	pk_buf_release(&line);
}

static void deliver(void *owner)
{
	struct upstream *u = owner;
	struct operation *op = u->op;

	u->on_thread = false;
	if (op != NULL) {
		json_decref(op->answer);
		op->answer = json_incref(u->answer);
		op->upstream = NULL;
		operation_later(op, 0, u->next);
	}
	upstream_free(u);
}

static void attempt(struct operation *op);

static void retry(struct upstream *u, const char *why)
{
	if (net_now_ms(u->op->all->loop) < u->until_ms)
		operation_later(u->op, RETRY_MS, attempt);
	else
		operation_fail(
			u->op, 503, "ServiceUnavailable",
			"the leading %s cannot be reached: %s. paddock status shows the daemons",
			name_of(u), why);
}

/* The scheduler's field is: 299 - "first", 299 - "second". Only a dry run's are kept, as the change repeats them. */
static void keep_warnings(struct upstream *u, const char *field)
{
	for (const char *at = field; at != NULL && (at = strchr(at, '"')) != NULL;) {
		int len = (int)strcspn(++at, "\"");
		int index = *at == '(' ? (int)strcspn(at, "/\"") : 0;

		if (strncmp(at + index, USUAL_WARNING, strlen(USUAL_WARNING)) != 0)
			operation_warn(u->op, "the app's %.*s", len - index, at + index);
		at += len + (at[len] != '\0');
	}
}

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct upstream *u = owner;

	if (a == NULL && u->changes && err->code != PK_EIO) {
		operation_fail(u->op, 503, "ServiceUnavailable",
			       "the %s did not answer, and may have made the change: %s",
			       name_of(u), err->text);
	} else if (a == NULL) {
		retry(u, err->text);
	} else if (a->status == 307 ||
		   (a->status == 503 &&
		    (!u->changes || net_http_answer_header(a, PROXY_UNSERVED) != NULL))) {
		retry(u, "it does not lead");
	} else {
		if (!u->changes && a->status == 200)
			keep_warnings(u, net_http_answer_header(a, "Warning"));
		u->op->status = a->status;
		pk_buf_add_bytes(&u->text, a->body);
		u->on_thread = u->text.len > INLINE_BYTES_MAX;
		if (u->on_thread) {
			net_work_run(u->op->all->loop, parse_answer, deliver, u);
			return;
		}
		parse_answer(u);
		deliver(u);
	}
}

/* These are the fields that the gateway's forwarder would send for the same client. */
static size_t name_caller(const struct operation *op, char *peer, struct net_http_field *fields)
{
	const char *login = net_http_header(op->q.http, "Authorization");
	bool secure = op->all->cfg.secure;
	size_t count = 0;

	if (secure) {
		fields[count++] = (struct net_http_field){ CALLER_FIELD,
							   caller_proof(op->q.caller) };
		fields[count++] = (struct net_http_field){ CALLER_PEER_FIELD,
							   net_addr_text(op->q.peer, peer) };
	}
	/* Until the cluster enforces its logins, the daemons may have passwords of their own. */
	if (login != NULL && op->q.caller == NULL &&
	    (!secure || strncasecmp(login, "Basic ", strlen("Basic ")) == 0))
		fields[count++] = (struct net_http_field){ "Authorization", login };
	return count;
}

static void attempt(struct operation *op)
{
	static const struct net_http_call_ops ops = { .on_done = on_done };
	const struct packages_config *cfg = &op->all->cfg;
	struct upstream *u = op->upstream;
	struct net_http_field fields[3];
	char peer[NET_ADDR_TEXT_BYTES];

	api_client_close(&u->client);
	if (!cfg->dial(cfg->owner, u->peer, &u->client)) {
		retry(u, "nobody leads");
		return;
	}
	const struct pk_trace outer = pk_trace_enter(op->q.trace);
	api_client_call(&u->client,
			(struct net_http_ask){ .method = u->method,
					       .target = u->target,
					       .fields = fields,
					       .field_count = name_caller(op, peer, fields),
					       .body = pk_buf_bytes(&u->request),
					       .timeout_ms = ANSWER_MS },
			MEDIA_JSON, &ops, u);
	pk_trace_enter(outer);
}

static void ask(struct operation *op, struct upstream asked, const char *target, const json_t *body)
{
	struct upstream *u = op->upstream = pk_memdup(&asked, sizeof(asked));

	u->op = op;
	u->target = pk_strdup(target);
	u->until_ms = net_now_ms(op->all->loop) + op->all->cfg.leader_wait_ms;
	if (body != NULL)
		value_format(body, &u->request);
	operation_later(op, 0, attempt);
}

void operation_ask_scheduler(struct operation *op, const char *method, const char *target,
			     const json_t *body, step_f *next)
{
	bool changes = strcmp(method, "GET") != 0 && strstr(target, "dryRun=true") == NULL;

	ask(op,
	    (struct upstream){ .peer = PACKAGES_SCHEDULER,
			       .method = method,
			       .changes = changes,
			       .next = next },
	    target, body);
}

void operation_ask_master(struct operation *op, const json_t *call, step_f *next)
{
	bool changes = strncmp(value_str(call, "type"), "GET_", 4) != 0;

	ask(op,
	    (struct upstream){
		    .peer = PACKAGES_MASTER, .method = "POST", .changes = changes, .next = next },
	    "/api/v1", call);
}

void operation_ask_master_for(struct operation *op, const char *type, step_f *next)
{
	json_auto_t *call = json_pack("{ss}", "type", type);

	operation_ask_master(op, call, next);
}

void operation_get_from_master(struct operation *op, const char *target, step_f *next)
{
	ask(op, (struct upstream){ .peer = PACKAGES_MASTER, .method = "GET", .next = next }, target,
	    NULL);
}

char *operation_target(const char *before, const char *id, const char *after)
{
	struct pk_buf encoded = PK_BUF_INIT;

	pk_percent_encode(id, PK_PERCENT_UNRESERVED "/", &encoded);
	char *target = pk_asprintf("%s%s%s", before, pk_buf_str(&encoded), after);
	pk_buf_release(&encoded);
	return target;
}
