#include "framework/rest_io.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/opt.h"

#define NAMED_BODY_BYTES_MAX 65536 /* a longer body is not parsed twice for the audit line */

void rest_say(struct net_http_req *r, unsigned status, const char *text)
{
	struct rest_reply reply = { 0 };

	rest_error(&reply, status, "%s", text);
	net_http_reply_buf(r, status, MEDIA_JSON, &reply.body);
	rest_reply_release(&reply);
}

void rest_refuse(const struct request *q, unsigned status, const char *text)
{
	char *own = NULL;

	if (status == 404)
		own = pk_asprintf("There is no route %.200s: see /help.", q->path);
	else if (status == 405)
		own = pk_asprintf("%s is not allowed on %s: see /help.", q->method, q->route->path);
	if (status == 401)
		answer_text(q->http, status, text);
	else
		rest_say(q->http, status, own != NULL ? own : text);
	free(own);
}

static bool is_leader(void *leadership)
{
	return leadership_is_held(leadership);
}

static const char *leader_address(void *leadership)
{
	return leadership_leader(leadership);
}

struct leader_source rest_leader_source(struct leadership *leadership, const char *self,
					struct net_tls *tls)
{
	return (struct leader_source){ is_leader, leader_address, leadership, self, tls };
}

static bool add_param(void *query, const char *name, const char *value)
{
	json_array_append_new(value_ensure(query, name, json_array()),
			      value_string(value != NULL ? value : "true"));
	return true;
}

json_t *rest_query(const struct net_http_req *r)
{
	json_t *query = json_object();

	net_http_query_each(r, add_param, query);
	return query;
}

static void add_fields(struct net_http_req *r, struct pk_buf *fields)
{
	struct pk_strs lines = pk_strs_split(pk_buf_str(fields), "\n");

	for (size_t k = 0; k < lines.count; k++) {
		char *value = lines.items[k];
		const char *name = strsep(&value, ":");

		answer_field(r, name, value + strlen(" "));
	}
	pk_strs_release(&lines);
}

static void send_reply(void *request, struct pk_bytes data, bool durable)
{
	struct rest_reply reply;

	memcpy(&reply, data.data, sizeof(reply));
	if (reply.content_type == NULL && reply.body.len > 0)
		reply.content_type = MEDIA_JSON;
	if (durable) {
		add_fields(request, &reply.fields);
		answer_body(request, reply.status, reply.content_type, &reply.body);
	} else {
		rest_say(request, 503,
			 "The leader changed. Check whether the request took effect before you "
			 "repeat it.");
	}
	rest_reply_release(&reply);
}

/* A POST to a collection names its app or job only in the body. */
static void note_subject(const struct request *q)
{
	struct pk_bytes body = net_http_body(q->http);

	if (body.len == 0 || body.len > NAMED_BODY_BYTES_MAX || strchr(q->route->path, '{') != NULL)
		return;
	json_auto_t *v = value_parse(body, NULL);
	const char *id = value_text_or(v, "id", value_text(v, "name"));
	if (id != NULL)
		request_audit_note(q, "id", id);
}

bool rest_serve(struct leadership *leadership, const struct request *q, rest_f *handler,
		void *owner)
{
	note_subject(q);
	return rest_repeat(leadership, q, handler, owner);
}

bool rest_repeat(struct leadership *leadership, const struct request *q, rest_f *handler,
		 void *owner)
{
	struct net_http_req *r = q->http;
	json_auto_t *query = rest_query(r);
	char ip[NET_ADDR_TEXT_BYTES];
	struct rest_reply reply = { 0 };
	struct rest_request request = {
		.method = q->method,
		.path = net_http_path(r),
		.query = query,
		.body = net_http_body(r),
		.client_ip = net_addr_ip_text(q->peer, ip),
		.caller = q->caller,
		.trace = q->trace,
		.age_us = request_age_us(q),
		.wants_text = net_http_header_lists(r, "Accept", "text/plain") &&
			      !net_http_header_lists(r, "Accept", MEDIA_JSON),
	};

	handler(owner, &request, &reply);
	if (reply.status == REST_LATER) {
		rest_reply_release(&reply);
		return false;
	}
	if (reply.status == 403 && strcmp(q->method, "GET") == 0) /* the router records changes */
		request_audit_refusal(q, q->principal, q->method, reply.status);
	if (reply.status == 200 && strcmp(q->route->path, "/metrics/prometheus") == 0)
		router_metrics(q->router, &reply.body);
	LOG_DEBUG("api.request", "method=%s target=%s client=%s status=%u", request.method,
		  net_http_target(r), ip, reply.status);
	/* Reads wait too: nobody acts on a state that the next leader will not find. */
	leadership_after(leadership, send_reply, r, pk_bytes(&reply, sizeof(reply)));
	return true;
}
