/*
 * trust/kind.h - what the holder of a certificate is. Pure.
 *
 * A certificate has the subject "CN=KIND,O=paddock" and the DNS names KIND.paddock and NODEID.id.paddock.
 * The names decide; the subject is for the store's ACLs, which compare subjects.
 */
#ifndef PK_TRUST_KIND_H
#define PK_TRUST_KIND_H

#include "base/bytes.h"

/* Each kind is one bit, so that an `unsigned kinds` is a set: TRUST_KIND_MASTER | TRUST_KIND_AGENT. */
enum trust_kind {
	TRUST_KIND_NONE = 0, /* no certificate of this cluster */
	TRUST_KIND_STORE = 1 << 0,
	TRUST_KIND_MASTER = 1 << 1,
	TRUST_KIND_AGENT = 1 << 2,
	TRUST_KIND_SCHEDULER = 1 << 3,
	TRUST_KIND_DNS = 1 << 4,
	TRUST_KIND_LB = 1 << 5,
	TRUST_KIND_GATEWAY = 1 << 6,
	TRUST_KIND_NODE = 1 << 7,    /* paddock-node of a worker */
	TRUST_KIND_CONTROL = 1 << 8, /* paddock-node of a control machine; also has node.paddock */
	TRUST_KIND_ADMIN = 1 << 9,   /* a person's admin.pem */
	TRUST_KIND_SCOPE = 1 << 10,  /* the app of the map */
	TRUST_KIND_NET = 1 << 11,    /* paddock-net */
};
#define TRUST_KIND_COUNT 12
#define TRUST_KINDS_ALL  ((1u << TRUST_KIND_COUNT) - 1)

#define TRUST_NODE_ID_BYTES 33 /* 1 to 32 lowercase letters and digits, and a NUL */
#define TRUST_SUBJECT_BYTES 32

struct trust_peer {
	enum trust_kind kind;
	char node_id[TRUST_NODE_ID_BYTES]; /* "": the certificate names no node */
};

const char *trust_kind_name(enum trust_kind kind);  /* "master"; "none" */
enum trust_kind trust_kind_parse(const char *name); /* TRUST_KIND_NONE for an unknown name */
/* Writes "CN=master,O=paddock", the id of an x509 ACL in the store. Returns `text`. */
const char *trust_kind_subject(enum trust_kind kind, char text[TRUST_SUBJECT_BYTES]);
/* Appends the names of a set: "master or agent". */
void trust_kinds_text(unsigned kinds, struct pk_buf *out);

bool trust_node_id_is_valid(struct pk_bytes id);
/* Returns the holder of a certificate with these DNS names, which are separated by spaces. Names of two
 * kinds or of two nodes give TRUST_KIND_NONE. */
struct trust_peer trust_peer_of_names(const char *names);

#endif
