#include "documents/backup_route_io.h"

#include "api/answer_io.h"
#include "api/value.h"
#include "base/mem.h"
#include "documents/documents_impl.h"

struct backup_route {
	struct documents *documents;
	struct router router;
	struct net_http_req *waiting; /* one at a time, since each holds all documents in memory */
};

static void finish(struct backup_route *b, const struct pk_err *result)
{
	int code = result->code;
	unsigned status = code == 0                                   ? 204
			  : code == PK_EINVAL || code == PK_EFOREIGN  ? 400
			  : code == PK_ETIMEDOUT || code == PK_EAGAIN ? 503
								      : 500;

	answer_text(b->waiting, status, code == 0 ? "" : result->text);
	b->waiting = NULL;
}

static bool begin(struct backup_route *b, const struct request *q)
{
	if (b->waiting != NULL) {
		request_refuse(q, 503, "Another backup or restore is under way.");
		return false;
	}
	b->waiting = q->http;
	return true;
}

static void on_synced(void *route, const struct pk_err *result)
{
	struct backup_route *b = route;
	struct pk_err err = *result;
	struct pk_buf body = PK_BUF_INIT;
	json_auto_t *dump = err.code == 0 ? documents_dump(b->documents, &err) : NULL;

	if (dump == NULL) {
		finish(b, &err);
		return;
	}
	value_format(dump, &body);
	answer_field(b->waiting, "Cache-Control", "no-store");
	net_http_reply_buf(b->waiting, 200, MEDIA_JSON, &body);
	b->waiting = NULL;
}

static void post_dump(void *route, const struct request *q)
{
	struct backup_route *b = route;

	if (begin(b, q))
		documents_sync(b->documents, on_synced, b);
}

static void on_loaded(void *route, const struct pk_err *result)
{
	finish(route, result);
}

static void post_load(void *route, const struct request *q)
{
	struct backup_route *b = route;
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *dump = value_parse(net_http_body(q->http), &err);

	if (dump == NULL)
		request_refuse(q, 400, err.text);
	else if (begin(b, q))
		documents_load(b->documents, dump, on_loaded, b);
}

static const struct route routes[] = {
	{ BACKUP_ROUTE_PREFIX "/dump", "POST", REALM_READWRITE, 0, post_dump, .need = NEED_ADMIN,
	  .help = "Returns users, secrets and settings in the clear, for paddock backup." },
	{ BACKUP_ROUTE_PREFIX "/load", "POST", REALM_READWRITE, 0, post_load, .need = NEED_ADMIN,
	  .help = "Writes the documents of a dump, for paddock restore." },
};

struct backup_route *backup_route_open(struct documents *d)
{
	struct backup_route *b = pk_alloc(sizeof(*b));

	b->documents = d;
	b->router = (struct router){ .loop = d->loop,
				     .owner = b,
				     .title = "Paddock backup",
				     .routes.tables[0] = { routes, PK_COUNT(routes) } };
	router_init(&b->router);
	return b;
}

void backup_route_close(struct backup_route *b)
{
	if (b == NULL)
		return;
	documents_forget(b->documents, b);
	router_release(&b->router);
	free(b);
}

struct router *backup_route_router(struct backup_route *b)
{
	return &b->router;
}
