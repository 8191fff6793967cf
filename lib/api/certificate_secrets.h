/*
 * api/certificate_secrets.h - the secrets that load balancers may read, and the gateway's two routes for them.
 *
 *     GET ROUTE?after=N    {"fingerprint": N, "secrets": {NAME: {"data": BASE64, "revision": N}}}
 *     PUT ROUTE            {"name": NAME, "data": BASE64, "revision": N}
 *
 * A NAME lacks the directory. The answer has no "secrets" while the fingerprint is still `after`, and no "data" for
 * a secret that is too large. A write names the revision that it replaces, or 0 for a new secret, and gets 409
 * if another write came first.
 */
#ifndef PK_API_CERTIFICATE_SECRETS_H
#define PK_API_CERTIFICATE_SECRETS_H

#define CERTIFICATES_ROUTE     "/secrets/v1/certificates"
#define CERTIFICATES_DIRECTORY "certificates/"
#define CERTIFICATES_ACME      "acme/" /* a balancer may write only the names that begin so */
#define CERTIFICATES_MAX       4000
#define CERTIFICATE_BYTES_MAX  32768

#endif
