/*
 * discovery/lb/certificates_io.h - follows the secrets of api/certificate_secrets.h, and keeps HAProxy's files equal
 * to them. While no gateway answers, the saved copy stays in force. A balancer without any gateway has only
 * the secrets that it has written itself.
 */
#ifndef PK_DISCOVERY_CERTIFICATES_IO_H
#define PK_DISCOVERY_CERTIFICATES_IO_H

#include "discovery/lb/certificate_set_io.h"
#include "discovery/lb/lb_config.h"
#include "trust/trust_io.h"

#define CERTIFICATES_POLL_MS 2000

struct certificates;

/* Loads the saved copy, which blocks. Borrows `cfg` and `trust` for life; `trust` may be NULL. `changed` is called
 * when there is a new set. Returns owned, or NULL with PK_EINVAL for a malformed --gateway. */
struct certificates *certificates_open(struct net_loop *l, const struct lb_config *cfg,
				       struct trust *trust, net_call_f *changed, void *owner,
				       struct pk_err *err);
void certificates_close(struct certificates *c); /* only when the loop has ended; NULL is allowed */

/* Returns the set whose files are written. It is borrowed until `changed` is called. */
const struct certificate_set *certificates_set(const struct certificates *c);
/* Returns why the set may be behind the cluster's secrets, or NULL if it is current. */
const char *certificates_obstacle(const struct certificates *c);

/* Gets 0, PK_ESTATE if another write came first, or another code. */
typedef void certificates_done_f(void *owner, const struct pk_err *result);
/* Creates a secret, or replaces the revision that the set has. Call it only while there is no obstacle; there is
 * one from then on, until the set shows the outcome. */
void certificates_put(struct certificates *c, const char *name, struct pk_bytes value,
		      certificates_done_f *done, void *owner);

#endif
