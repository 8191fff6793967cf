#include "documents/key_route_io.h"

#include "api/answer_io.h"
#include "api/value.h"
#include "base/mem.h"
#include "documents/documents_impl.h"

struct key_request {
	LIST_ENTRY(key_request) next;
	struct documents *documents;
	struct request q;
};

struct key_route {
	struct documents *documents;
	struct router router;
	LIST_HEAD(, key_request) requests;
};

static void answer_use(const struct key_request *r, const struct keyring *keyring)
{
	json_auto_t *use = documents_key_use(r->documents);
	struct pk_buf text = PK_BUF_INIT;
	json_int_t stale = 0;

	for (size_t i = 1; i < keyring_count(keyring); i++)
		stale += json_integer_value(json_object_get(use, keyring_id(keyring, i)));
	json_auto_t *body = json_pack("{ss sI sO}", "current", keyring_id(keyring, 0), "stale",
				      stale, "documents", use);
	value_format(body, &text);
	answer_body(r->q.http, 200, MEDIA_JSON, &text);
}

static void on_synced(void *owner, const struct pk_err *result)
{
	struct key_request *r = owner;
	const struct keyring *keyring = documents_keyring(r->documents);

	if (result->code != 0)
		request_refuse(&r->q, 503, result->text);
	else if (keyring == NULL)
		request_refuse(&r->q, 404, "This gateway has no keys.\n");
	else
		answer_use(r, keyring);
	LIST_REMOVE(r, next);
	free(r);
}

static void get_keys(void *owner, const struct request *q)
{
	struct key_route *k = owner;
	struct key_request *r = pk_alloc(sizeof(*r));

	*r = (struct key_request){ .documents = k->documents, .q = *q };
	LIST_INSERT_HEAD(&k->requests, r, next);
	documents_sync(k->documents, on_synced, r);
}

static const struct route routes[] = {
	{ KEY_ROUTE_PATH, "GET", REALM_READONLY, 0, get_keys, .need = NEED_ADMIN,
	  .help = "Counts the stored documents that each cluster key protects." },
};

struct key_route *key_route_open(struct documents *d)
{
	struct key_route *k = pk_alloc(sizeof(*k));

	k->documents = d;
	k->router = (struct router){ .loop = d->loop,
				     .owner = k,
				     .title = "Paddock keys",
				     .routes.tables[0] = { routes, PK_COUNT(routes) } };
	router_init(&k->router);
	return k;
}

void key_route_close(struct key_route *k)
{
	if (k == NULL)
		return;
	for (struct key_request *r = LIST_FIRST(&k->requests), *next; r != NULL; r = next) {
		next = LIST_NEXT(r, next);
		documents_forget(k->documents, r);
		free(r);
	}
	router_release(&k->router);
	free(k);
}

struct router *key_route_router(struct key_route *k)
{
	return &k->router;
}
