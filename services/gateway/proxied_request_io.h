/*
 * gateway/proxied_request_io.h - one request on its way through gateway/forward_io.h, and the two heads that
 * are written for it.
 */
#ifndef PK_GATEWAY_PROXIED_REQUEST_IO_H
#define PK_GATEWAY_PROXIED_REQUEST_IO_H

#include "gateway/forward_io.h"
#include "gateway/pool_io.h"

enum proxied_request_state { LOCATING, RESTING, CONNECTING, SENT, ANSWERING, TUNNEL };

struct proxied_request {
	LIST_ENTRY(proxied_request) all, waiting; /* the second while it is LOCATING */
	struct forwarder *forwarder;
	struct request q;
	const struct forward_plan *plan;
	enum proxied_request_state state;
	unsigned failures;
	int64_t since_ms, give_up_ms;
	struct net_timer *timer; /* NULL until it is needed */

	/* These belong to the present attempt. */
	struct link *link;
	char *prefix; /* encoded */
	char *base;   /* or NULL */
	const char *rest;
	const char *authorization; /* as in struct destination; or NULL */
	bool avoid_loopback, refuses_redirects;
	bool heard; /* the server has sent something */

	struct pk_buf body; /* framed; all that has come, while `replayable` */
	bool replayable;
	bool body_ended;
};

/* Returns whether the request asks for a WebSocket. No other change of protocol is passed on. */
bool proxied_request_wants_websocket(const struct proxied_request *p);
/* Appends the head of the request for the server. `secure` is that of struct forwarder_config. */
void proxied_request_write_request(const struct proxied_request *p, bool secure,
				   struct pk_buf *out);
/* Adds the server's fields to the coming reply. `isolated` as forwarder_config.is_isolated says. */
void proxied_request_copy_answer(const struct proxied_request *p, const struct http_head *answer,
				 bool isolated);

#endif
