/*
 * seed/certificates.h - the files of the keys ca.NAME: certificates in PEM, or one in DER.
 */
#ifndef PK_SEED_CERTIFICATES_H
#define PK_SEED_CERTIFICATES_H

#include "base/bytes.h"

/* Appends the file's certificates as plain PEM, without the text around them. Returns false if the file
 * has none, a damaged one, or a private key; `out` may have grown then. */
bool certificates_to_pem(struct pk_bytes file, struct pk_buf *out);

#endif
