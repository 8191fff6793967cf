/* Delivers batches by HTTP, one request at a time, so that the lines of a source arrive in their order. */
#include <sys/param.h>

#include "base/mem.h"
#include "logs/outbox_io.h"
#include "logs/verdict.h"
#include "net/http_client.h"

#define ANSWER_MS        60000
#define ANSWER_BYTES_MAX (8u << 20)

struct bulk {
	struct outbox *outbox;
	struct net_http_client *client;
	size_t sent_count;  /* records of the request that is under way; 0: there is none */
	size_t records_max; /* of a request; lower for the rest of a batch that was too large */
};

static void resume(void *sender);

static void on_answer(void *sender, const struct net_http_answer *a, const struct pk_err *err)
{
	struct bulk *s = sender;
	struct outbox *o = s->outbox;
	size_t sent = s->sent_count;

	s->sent_count = 0;
	if (a == NULL) {
		outbox_note_failure(o, err->text);
		return;
	}
	struct verdict v = verdict_apply(o->receiver->format.kind, a->status, a->body,
					 STAILQ_FIRST(&o->batches), sent);

	if (v.is_too_large)
		s->records_max = sent / 2;
	if (v.accepted > 0)
		outbox_note_success(o, v.accepted);
	if (v.rejected > 0)
		outbox_note_rejection(o, v.rejected, v.reason);
	if (v.must_wait)
		outbox_note_failure(o, v.reason);
	else
		resume(s);
}

static void post(struct bulk *s, const struct batch *b)
{
	static const struct net_http_call_ops ops = { .on_done = on_answer };
	const struct receiver *r = s->outbox->receiver;
	const struct net_http_field fields[] = {
		{ "Content-Type",
		  r->format.kind == FORMAT_SPLUNK ? "application/json" : "application/x-ndjson" },
		{ "Authorization", r->authorization },
	};

	s->sent_count = MIN(b->count, s->records_max);
	net_http_call(s->client,
		      &(struct net_http_ask){ .method = "POST",
					      .target = r->target,
					      .fields = fields,
					      .field_count = r->authorization != NULL ? 2 : 1,
					      .body = batch_front(b, s->sent_count),
					      .timeout_ms = ANSWER_MS },
		      &ops, s);
}

static void resume(void *sender)
{
	struct bulk *s = sender;
	const struct batch *b;

	while (s->sent_count == 0 && (b = STAILQ_FIRST(&s->outbox->batches)) != NULL) {
		if (b->count > 0) {
			post(s, b);
		} else {
			outbox_confirm_oldest(s->outbox);
			s->records_max = SIZE_MAX;
		}
	}
}

static void *create(struct outbox *o)
{
	struct bulk *s = pk_alloc(sizeof(*s));

	s->outbox = o;
	s->records_max = SIZE_MAX;
	s->client = net_http_client_new(
		o->loop, &(struct net_http_client_opts){ .host = o->receiver->host,
							 .port = o->receiver->port,
							 .tls = o->tls,
							 .conns_max = 1,
							 .body_bytes_max = ANSWER_BYTES_MAX });
	return s;
}

static void destroy(void *sender)
{
	net_http_client_free(((struct bulk *)sender)->client);
	free(sender);
}

const struct sender_ops bulk_sender = { create, resume, destroy };
