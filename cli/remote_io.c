#include "cli/remote_io.h"

#include <ctype.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/encode.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/local/local_io.h"
#include "cli/tls_io.h"
#include "net/backoff.h"

#define ANSWER_BYTES_MAX  (1u << 30)
#define REFUSAL_BYTES_MAX 400
#define RETRY_LEAST_MS    25
#define RETRY_MOST_MS     100

/* ---- addresses ---- */

int peer_parse(struct peer *out, const char *text, int port_default, bool https, struct pk_err *err)
{
	const char *slashes = strstr(text, "//");
	const char *from = slashes != NULL ? slashes + 2 : text;
	pk_text_auto_t *authority = pk_strndup(from, strcspn(from, "/?#"));
	const char *at = strrchr(authority, '@');
	struct peer p = { .https = https };

	if (slashes != NULL && slashes != text)
		p.https = strncmp(text, "https:", 6) == 0;
	int rc = net_host_port_parse(at != NULL ? at + 1 : authority, port_default, p.host,
				     sizeof(p.host), &p.port, err);
	if (rc == 0)
		*out = p;
	return rc;
}

struct peer peer_local(uint16_t port)
{
	return (struct peer){ .host = "127.0.0.1", .port = port };
}

struct peer peer_below(const struct peer *gateway, const char *prefix, const char *name)
{
	pk_buf_auto_t encoded = PK_BUF_INIT;
	struct peer p = *gateway;

	pk_percent_encode(name, "", &encoded);
	snprintf(p.prefix, sizeof(p.prefix), "%s%s", prefix, pk_buf_str(&encoded));
	return p;
}

void peer_format(const struct peer *p, struct pk_buf *out)
{
	pk_buf_printf(out, strchr(p->host, ':') != NULL ? "[%s]:%u" : "%s:%u", p->host, p->port);
}

static bool peer_same(const struct peer *a, const struct peer *b)
{
	return a->port == b->port && a->https == b->https && strcmp(a->host, b->host) == 0 &&
	       strcmp(a->prefix, b->prefix) == 0;
}

/* ---- one exchange ---- */

struct exchange {
	bool done;
	unsigned status; /* 0: no answer, see failure */
	struct pk_err failure;
	struct pk_buf body;
	char *location, *deployment_id, *warning;
};

static void exchange_release(struct exchange *x)
{
	pk_buf_release(&x->body);
	free(x->location);
	free(x->deployment_id);
	free(x->warning);
	*x = (struct exchange){ 0 };
}

static char *copy_header(const struct net_http_answer *a, const char *name)
{
	const char *value = net_http_answer_header(a, name);

	return value != NULL ? pk_strdup(value) : NULL;
}

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct exchange *x = owner;

	x->done = true;
	if (a == NULL) {
		x->failure = *err;
		return;
	}
	x->status = a->status;
	x->location = copy_header(a, "Location");
	x->deployment_id = copy_header(a, "Marathon-Deployment-Id");
	x->warning = copy_header(a, "Warning");
	pk_buf_add_bytes(&x->body, a->body);
}

int remote_connect(struct remote *r, const struct peer *p, struct api_client *out)
{
	if (p->https && r->tls == NULL) {
		struct cli with_tls = *r->cli;

		with_tls.set.tls = true;
		if (cli_tls(&with_tls, &r->tls, &r->err) != 0)
			return r->err.code;
	}
	const struct api_client_opts opts = { .tls_context = p->https ? r->tls : NULL,
					      .tls_name = r->tls_name,
					      .prefix = p->prefix,
					      .authorization = r->authorization,
					      .body_bytes_max = ANSWER_BYTES_MAX };
	api_client_open_at(out, r->loop, p->host, p->port, &opts);
	return 0;
}

static const char *method_of(const struct request *q)
{
	if (q->method != NULL)
		return q->method;
	return q->json != NULL || q->form != NULL || q->bytes.len > 0 ? "POST" : "GET";
}

static void exchange_run(struct remote *r, const struct peer *p, const struct request *q,
			 struct exchange *x)
{
	static const struct net_http_call_ops ops = { .on_done = on_done };
	static const struct net_http_field form = { "Content-Type",
						    "application/x-www-form-urlencoded" };
	pk_buf_auto_t body = PK_BUF_INIT;

	/* After a prompt or long work, the loop's clock is behind, and the server may have closed the connection. */
	net_loop_turn(r->loop, false);
	if (!peer_same(p, &r->client_peer))
		api_client_close(&r->client);
	r->client_peer = *p;
	if (r->client.http == NULL && remote_connect(r, p, &r->client) != 0) {
		x->failure = r->err;
		return;
	}
	if (q->form != NULL)
		pk_buf_add_str(&body, q->form);
	else if (q->json != NULL)
		value_format(q->json, &body);
	else
		pk_buf_add_bytes(&body, q->bytes);
	struct net_http_ask ask = { .method = method_of(q),
				    .target = q->target,
				    .fields = &form,
				    .field_count = q->form != NULL,
				    .body = pk_buf_bytes(&body),
				    .timeout_ms = MAX(q->timeout_ms, r->timeout_ms) };
	api_client_call(&r->client, ask, q->media != NULL ? q->media : "application/json", &ops, x);
	while (!x->done)
		net_loop_turn(r->loop, true);
}

int remote_refused(struct remote *r, unsigned status, struct pk_bytes body)
{
	json_auto_t *doc = json_loadb((const char *)body.data, body.len, 0, NULL);
	pk_buf_auto_t said = PK_BUF_INIT;
	int code = status == 401 || status == 403 ? PK_EAUTH
		   : status == 404                ? PK_ENOENT
		   : status == 503                ? PK_ETIMEDOUT
						  : PK_ESTATE;

	if (*value_str(doc, "message") != '\0')
		body = pk_bytes_str(value_str(doc, "message"));
	else if (*value_str(doc, "description") != '\0') /* DC/OS's form */
		body = pk_bytes_str(value_str(doc, "description"));
	else if (*value_str(doc, "error") != '\0') /* the map's form */
		body = pk_bytes_str(value_str(doc, "error"));
	pk_utf8_add_line(&said, pk_utf8_cut(pk_text_trim(body), REFUSAL_BYTES_MAX));
	if (status == 401 && r->has_saved_token)
		pk_err_set(&r->err, code,
			   "the saved login has expired or was withdrawn: run paddock login");
	else if (status == 401)
		pk_err_set(&r->err, code, "%s: give --login USER:PASSWORD, or set PADDOCK_LOGIN",
			   r->authorization != NULL ? "the login was refused"
						    : "a login is needed");
	else
		pk_err_set(&r->err, code, "%s (HTTP %u)",
			   said.len > 0    ? pk_buf_str(&said)
			   : status == 403 ? "not permitted"
			   : status == 404 ? "not found"
					   : "refused",
			   status);
	return code;
}

/* Prints the quoted texts of a field such as: 299 - "first", 299 - "second" */
static void print_warnings(char *field)
{
	while (strsep(&field, "\"") != NULL && field != NULL)
		cli_note("warning: %s", strsep(&field, "\""));
}

/* Releases x. The JSON of a refusal is handed out too: it may have details. */
static int exchange_end(struct remote *r, struct exchange *x, json_t **answer)
{
	int rc = 0;

	print_warnings(x->warning);
	r->status = x->status;
	snprintf(r->deployment_id, sizeof(r->deployment_id), "%s",
		 x->deployment_id != NULL ? x->deployment_id : "");
	if (x->status == 0)
		rc = pk_err_set(&r->err, PK_ETIMEDOUT, "%s", x->failure.text);
	else if (x->status >= 300)
		rc = remote_refused(r, x->status, pk_buf_bytes(&x->body));
	if (answer != NULL)
		*answer = json_loadb(pk_buf_str(&x->body), x->body.len, JSON_ALLOW_NUL, NULL);
	pk_buf_release(&r->body);
	r->body = x->body;
	x->body = PK_BUF_INIT;
	exchange_release(x);
	return rc;
}

int remote_ask(struct remote *r, const struct peer *p, const struct request *q, json_t **answer)
{
	struct exchange x = { 0 };

	exchange_run(r, p, q, &x);
	return exchange_end(r, &x, answer);
}

/* ---- targets ---- */

const char *remote_encode(struct remote *r, const char *text)
{
	pk_buf_auto_t encoded = PK_BUF_INIT;

	pk_percent_encode(text, PK_PERCENT_UNRESERVED "/", &encoded);
	pk_strs_add(&r->encoded, pk_bytes_str(pk_buf_str(&encoded)));
	return r->encoded.items[r->encoded.count - 1];
}

/* Sends to `p` if `server` is NULL. */
static int PK_PRINTF(6, 0)
	send_formatted(struct remote *r, remote_server_f *server, const struct peer *p,
		       struct request q, json_t **answer, const char *fmt, va_list ap)
{
	pk_buf_auto_t target = PK_BUF_INIT;

	PK_ASSERT(server != NULL || p != NULL);
	pk_buf_vprintf(&target, fmt, ap);
	pk_strs_release(&r->encoded);
	q.target = pk_buf_str(&target);

	return server != NULL ? server(r, &q, answer) : remote_ask(r, p, &q, answer);
}

int remote_send(struct remote *r, remote_server_f *server, struct request q, json_t **answer,
		const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	int rc = send_formatted(r, server, NULL, q, answer, fmt, ap);
	va_end(ap);
	return rc;
}

int remote_send_to(struct remote *r, const struct peer *p, struct request q, json_t **answer,
		   const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	int rc = send_formatted(r, NULL, p, q, answer, fmt, ap);
	va_end(ap);
	return rc;
}

/* ---- any of several ---- */

static bool exchange_is_final(const struct exchange *x, const struct request *q)
{
	if (x->status == 0)
		return x->failure.code != PK_EIO && strcmp(method_of(q), "GET") != 0;
	return x->status != 307 && x->status != 503;
}

/* Asks p->current and the server that it points to. Returns whether the first is alive. */
static bool ask_current(struct remote *r, struct peers *p, const struct request *q,
			struct exchange *x)
{
	exchange_release(x);
	exchange_run(r, &p->current, q, x);
	if (x->status != 307 || x->location == NULL || p->current.prefix[0] != '\0' ||
	    peer_parse(&p->current, x->location, p->current.port, p->current.https, NULL) != 0)
		return x->status != 0;
	exchange_release(x);
	exchange_run(r, &p->current, q, x);
	return true;
}

int remote_ask_any(struct remote *r, struct peers *p, const struct request *q, json_t **answer)
{
	int64_t end_us = net_now_fresh_us() + r->timeout_ms * 1000;
	struct exchange x = { 0 };
	struct pk_backoff backoff = { .least_ms = RETRY_LEAST_MS, .most_ms = RETRY_MOST_MS };
	bool final = false;

	if (p->current.port != 0) {
		ask_current(r, p, q, &x);
		final = exchange_is_final(&x, q);
	}
	while (!final) {
		bool alive = false;

		for (size_t i = 0; !final && i < p->count; i++) {
			p->current = p->all[i];
			alive = ask_current(r, p, q, &x) || alive;
			final = exchange_is_final(&x, q);
		}
		if (final || !alive || net_now_fresh_us() >= end_us)
			break;
		local_pause(r->loop, net_backoff_next(&backoff));
	}
	int rc = exchange_end(r, &x, answer);
	if (rc != PK_ETIMEDOUT)
		return rc;
	if (p == &r->gateways || (r->status == 0 && p->current.prefix[0] != '\0'))
		return r->status != 0 ? rc : pk_err_wrap(&r->err, "no gateway answers");
	return pk_err_wrap(&r->err, "no leading %s answers", p->what);
}

json_t *remote_v1_call(const char *type, json_t *fields)
{
	json_t *call = json_pack("{s:s}", "type", type);
	char *member = pk_strdup(type);

	for (char *c = member; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	if (fields != NULL)
		json_object_set_new(call, member, fields);
	free(member);
	return call;
}

int remote_agent_call(struct remote *r, const struct peer *agent, const char *type, json_t *fields,
		      json_t **answer)
{
	json_auto_t *call = remote_v1_call(type, fields);
	int rc = remote_ask(r, agent, &(struct request){ .target = "/api/v1", .json = call },
			    answer);

	return rc == PK_ETIMEDOUT ? pk_err_wrap(&r->err, "the agent does not answer") : rc;
}

/* ---- a command ---- */

void remote_login(struct remote *r, const char *user, const char *password)
{
	pk_text_auto_t *both = pk_asprintf("%s:%s", user, password);

	api_client_close(&r->client); /* it has the earlier login */
	free(r->authorization);
	r->authorization = pk_basic_authorization(pk_bytes_str(both));
}

struct remote remote_on(const struct cli *c, struct net_loop *l)
{
	const char *login = cli_login(c);
	struct remote r = { .cli = c,
			    .loop = l,
			    .timeout_ms = c->set.timeout_ms,
			    .masters.what = "master",
			    .schedulers.what = "scheduler",
			    .gateways.what = "gateway" };

	if (login != NULL && strchr(login, ':') != NULL)
		r.authorization = pk_basic_authorization(pk_bytes_str(login));
	else if (login != NULL)
		r.authorization = pk_asprintf("Bearer %s", login);
	return r;
}

void remote_release(struct remote *r)
{
	api_client_close(&r->client);
	net_loop_turn(r->loop, false); /* its streams close */
	net_tls_free(r->tls);
	free(r->authorization);
	free(r->zk_url);
	context_release(&r->context);
	pk_strs_release(&r->encoded);
	pk_buf_release(&r->body);
}

static int exit_status_of(int code)
{
	if (code == PK_ETIMEDOUT)
		return CLI_NO_ANSWER;
	if (code == PK_EAUTH || code == PK_EFOREIGN)
		return CLI_DENIED;
	return code == PK_EINVAL ? CLI_USAGE : CLI_FAILED;
}

int remote_run(const struct cli *c, cli_remote_f *command)
{
	struct pk_err err = PK_ERR_INIT;
	struct net_loop *l = net_loop_new(&err);

	if (l == NULL)
		return cli_fail(c, CLI_FAILED, "%s", err.text);
	struct remote r = remote_on(c, l);
	int status = command(&r);
	if (status < 0) {
		cli_note("%s: %s", c->command, r.err.text);
		status = exit_status_of(status);
	}
	remote_release(&r);
	net_loop_free(l);
	return status;
}
