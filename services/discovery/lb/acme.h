/*
 * discovery/lb/acme.h - when a balancer orders a certificate. A core.
 *
 * All balancers see the same secrets. These names are below CERTIFICATES_DIRECTORY:
 *
 *     acme/account-key   the key of the ACME account. Its thumbprint lets every balancer answer every challenge
 *     acme/hosts/HOST    the certificate with its chain and key
 *     acme/orders/HOST   {"format": 1, "replaces": S, "attempts": N, "next_ms": MS}
 *
 * A balancer writes the order's record before it asks the server. The write fails if another balancer came first,
 * so the record is both a lock and the whole cluster's back-off. `replaces` is the end of the certificate that the
 * attempts were to replace, or 0. Times count from 1970.
 */
#ifndef PK_DISCOVERY_ACME_H
#define PK_DISCOVERY_ACME_H

#include "api/certificate_secrets.h"
#include "api/value.h"

#define ACME_ACCOUNT_KEY  CERTIFICATES_ACME "account-key"
#define ACME_HOSTS        CERTIFICATES_ACME "hosts/"
#define ACME_ORDERS       CERTIFICATES_ACME "orders/"
#define ACME_PAUSE_MAX_MS (INT64_C(12) * 3600 * 1000)

struct validity { /* zero: there is no usable certificate */
	int64_t not_before_s, not_after_s;
};

/* Returns whether a challenge by HTTP can prove this host: it is a DNS name with a dot, in lower case. */
bool acme_host_is_valid(const char *host);
/* Returns whether to order now: the certificate is missing or in the last third of its life, and the pause after
 * the last attempt is over. `order` is the host's record, or NULL. */
bool acme_is_due(struct validity certificate, const json_t *order, int64_t now_ms);
/* Returns the record of the next attempt, owned. The pause begins with `retry_ms`, and doubles. */
json_t *acme_next_order(struct validity certificate, const json_t *order, int64_t now_ms,
			int64_t retry_ms);
/* Returns the part of the client's output that tells why it failed, as one line, owned. */
char *acme_failure(const char *output);

#endif
