/*
 * net/cert_time.h - how long a certificate is valid.
 */
#ifndef PK_NET_CERT_TIME_H
#define PK_NET_CERT_TIME_H

#include "net/stream.h"

struct net_validity {
	int64_t from_s, until_s; /* since 1970 */
};

/* Returns the validity of the peer's verified certificate; both are 0 without one. */
struct net_validity net_stream_peer_validity(const struct net_stream *s);
/* Returns the validity of the certificate that a context shows; both are 0 without one, and for NULL. */
struct net_validity net_tls_validity(const struct net_tls *t);

#endif
