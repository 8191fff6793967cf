/*
 * base/connect_limit.h - how long a client waits for a connection, when it has several servers to choose from.
 *
 * A short limit leaves a dead server quickly. An overloaded server, though, has paid for the TLS handshake by the
 * time that its client gives up, and the clients' new attempts then keep it overloaded. The limit therefore doubles
 * whenever all servers in a row have been too slow, up to four times the first limit.
 *
 *     struct pk_connect_limit p = { .first_ms = 2000 };
 */
#ifndef PK_BASE_CONNECT_LIMIT_H
#define PK_BASE_CONNECT_LIMIT_H

#include <stddef.h>
#include <stdint.h>

#define PK_CONNECT_LIMIT_FACTOR_MAX 4

struct pk_connect_limit {
	int64_t first_ms;
	int64_t began_ms;  /* of the last attempt */
	size_t slow_count; /* attempts in a row that have failed after first_ms or more */
};

/* Notes that an attempt begins, and returns its limit in ms. `server_count` is at least 1. */
static inline int64_t pk_connect_limit_begin(struct pk_connect_limit *p, int64_t now_ms,
					     size_t server_count)
{
	int64_t factor = 1;

	for (size_t k = p->slow_count / server_count; k > 0 && factor < PK_CONNECT_LIMIT_FACTOR_MAX;
	     k--)
		factor *= 2;
	p->began_ms = now_ms;
	return factor * p->first_ms;
}

/* Notes that the attempt has failed. A quick failure, such as a refused connection, is no sign of overload. */
static inline void pk_connect_limit_failed(struct pk_connect_limit *p, int64_t now_ms)
{
	p->slow_count = now_ms - p->began_ms >= p->first_ms ? p->slow_count + 1 : 0;
}

/* Returns to the first limit, after a server has answered. */
static inline void pk_connect_limit_reset(struct pk_connect_limit *p)
{
	p->slow_count = 0;
}

#endif
