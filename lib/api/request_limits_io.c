#include "api/request_limits_io.h"

#include "api/router_impl.h"
#include "base/mem.h"
#include "net/http_body.h"

#define SHARES 4

bool request_is_large(const struct net_http_req *r)
{
	return net_http_announced_bytes(r) < 0 || net_http_announced_bytes(r) > REQUEST_SMALL_BYTES;
}

bool router_head_if_large(void *router, struct net_http_req *r)
{
	return !request_is_large(r) || router_head(router, r);
}

static size_t body_bytes_max(const struct request *q)
{
	size_t most = q->route->daemons == NULL && q->router->body_bytes_max > 0
			      ? q->router->body_bytes_max
			      : SIZE_MAX;
	bool is_modest = !method_is_change(q->method) ||
			 (q->caller != NULL && q->caller->kind == CALLER_NOBODY);

	return is_modest && most > REQUEST_MODEST_BYTES_MAX ? REQUEST_MODEST_BYTES_MAX : most;
}

void exchange_gather(struct exchange *x)
{
	int64_t announced = net_http_announced_bytes(x->q.http);
	size_t most = body_bytes_max(&x->q);

	x->awaits_body = false;
	if (announced < 0 || (uint64_t)announced <= most) {
		net_http_gather(x->q.http, most);
		return;
	}
	char *text = pk_asprintf("The body is too large: it may have %zu MiB at most.", most >> 20);

	request_refuse(&x->q, 413, text);
	free(text);
}

size_t streams_of_one_user(size_t places)
{
	return (places + SHARES - 1) / SHARES;
}

bool request_take_stream(const struct request *q, size_t places)
{
	const struct caller *user = q->exchange->q.caller;
	const struct exchange *x;
	size_t own = 0, all = 0;

	if (user == NULL || user->kind != CALLER_USER)
		return true;
	LIST_FOREACH (x, &q->router->access.authenticator->exchanges, link) {
		if (!x->is_user_stream || x->q.router != q->router)
			continue;
		all++;
		own += strcmp(x->q.caller->name, user->name) == 0;
	}
	if (own < streams_of_one_user(places) && all < places - places / SHARES) {
		q->exchange->is_user_stream = true;
		return true;
	}
	char *text = pk_asprintf(
		"Too many streams are open here: %zu of yours, and %zu of all users. Close some.",
		own, all);

	request_refuse(q, 503, text);
	free(text);
	return false;
}
