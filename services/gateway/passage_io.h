/*
 * gateway/passage_io.h - one request on its way through gateway/forward_io.h, and the two heads that
 * are written for it.
 */
#ifndef PK_GATEWAY_PASSAGE_IO_H
#define PK_GATEWAY_PASSAGE_IO_H

#include "gateway/forward_io.h"
#include "gateway/pool_io.h"

enum passage_state { LOCATING, RESTING, CONNECTING, SENT, ANSWERING, TUNNEL };

struct passage {
	LIST_ENTRY(passage) all, waiting; /* the second while it is LOCATING */
	struct forwarder *forwarder;
	struct request q;
	const struct forward_plan *plan;
	enum passage_state state;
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
bool passage_wants_websocket(const struct passage *p);
/* Appends the head of the request for the server. `secure` is that of struct forwarder_config. */
void passage_write_request(const struct passage *p, bool secure, struct pk_buf *out);
/* Adds the server's fields to the coming reply. `isolated` as forwarder_config.is_isolated says. */
void passage_copy_answer(const struct passage *p, const struct http_head *answer, bool isolated);

#endif
