/*
 * trust/cluster.h - the public files of a security directory: cluster.json and revoked. Pure.
 */
#ifndef PK_TRUST_CLUSTER_H
#define PK_TRUST_CLUSTER_H

#include "base/err.h"
#include "base/ports.h"
#include "trust/kind.h"

#define TRUST_GATEWAYS_MAX   16
#define TRUST_NAME_BYTES     256
#define TRUST_STORE_PORT     USUAL_PORT_STORE
#define TRUST_STORE_TLS_PORT USUAL_PORT_STORE_TLS
#define TRUST_REVOKED_MAX    100000

/* A running cluster is closed in the order accept, prefer, enforce. All its daemons must have reached one
 * mode before the first goes on to the next. */
enum trust_mode {
	TRUST_MODE_ENFORCE, /* only TLS; certificates and logins are required */
	TRUST_MODE_PREFER,  /* serve TLS and plain, dial TLS, require nothing */
	TRUST_MODE_ACCEPT,  /* serve TLS and plain, dial plain, require nothing */
};
const char *trust_mode_name(enum trust_mode mode);
bool trust_mode_parse(const char *name, enum trust_mode *out);

struct trust_cluster {
	char cluster_id[TRUST_NAME_BYTES];
	char node[TRUST_NAME_BYTES]; /* the name of this machine */
	enum trust_mode mode;
	char gateways[TRUST_GATEWAYS_MAX][TRUST_NAME_BYTES]; /* "10.0.0.1:9443" */
	size_t gateway_count;
	/* A store server that an address lists with port 2181 is dialled at this port with TLS. Any other
	 * port is dialled as it is written. 0 is written as TRUST_STORE_TLS_PORT. */
	uint16_t store_tls_port;
	/* The addresses of the control machines. If there are any, they take the place of the hosts in a
	 * daemon's lists of stores and schedulers, so that it follows new members without a restart. */
	char controls[TRUST_GATEWAYS_MAX][TRUST_NAME_BYTES];
	size_t control_count;
};

/* Reads cluster.json. PK_EINVAL, also for a later format; *out is unchanged then. */
PK_CHECKED int trust_cluster_parse(struct pk_bytes text, struct trust_cluster *out,
				   struct pk_err *err);
void trust_cluster_write(const struct trust_cluster *c, struct pk_buf *out);

struct trust_revoked {                    /* zero is the empty set */
	char (*ids)[TRUST_NODE_ID_BYTES]; /* owned, sorted */
	size_t count;
};
/* Reads one node id on each line, skipping empty lines and those that begin with #. PK_EINVAL, PK_ELIMIT. */
PK_CHECKED int trust_revoked_parse(struct pk_bytes text, struct trust_revoked *out,
				   struct pk_err *err);
bool trust_revoked_has(const struct trust_revoked *r, const char *node_id);
void trust_revoked_release(struct trust_revoked *r);

#endif
