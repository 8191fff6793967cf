/*
 * container/images/certs.h - a registry's folder in certs.d, read as the Docker Engine reads it: each
 * *.crt is a certificate authority, and NAME.cert with NAME.key is a client's certificate.
 */
#ifndef PK_CONTAINER_CERTS_H
#define PK_CONTAINER_CERTS_H

#include "container/arena_text.h"

struct certs {
	const char *authorities;              /* PEM text, or NULL */
	const char *client_cert, *client_key; /* paths, or NULL */
};

/* Returns the host's own directory below `top`, or else `top` if that has certificate authorities
 * for all hosts. */
const char *certs_dir(struct pk_arena *a, const char *top, const char *host);
/* Reads the folder, which may be missing. */
PK_CHECKED int certs_read(struct pk_arena *a, const char *dir, struct certs *certs,
			  struct pk_err *err);

#endif
