/*
 * trust/client.h - the certificate of an application that uses the store. Pure.
 *
 * It has the subject "CN=NAME,OU=clients,O=paddock" and the one DNS name ID.client.paddock. It names no kind,
 * so only the store's client and metrics ports accept it. Its id is revoked in the same list as a node's.
 */
#ifndef PK_TRUST_CLIENT_H
#define PK_TRUST_CLIENT_H

#include "base/err.h"
#include "trust/kind.h"

#define TRUST_CLIENT_SUFFIX     ".client.paddock"
#define TRUST_CLIENT_UNIT       "clients"
#define TRUST_CLIENT_NAME_BYTES 64 /* the longest common name of X.509 */

PK_CHECKED int trust_client_name_check(const char *name, struct pk_err *err); /* PK_EINVAL */
/* Returns whether a certificate with these DNS names is an application's, and writes its id if so. */
bool trust_client_of_names(const char *names, char id[TRUST_NODE_ID_BYTES]);
/* Returns whether a subject (RFC 2253) has the form that only the cluster's authority may use. */
bool trust_subject_is_reserved(const char *subject);

#endif
