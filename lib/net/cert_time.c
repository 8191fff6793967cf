#include "net/cert_time.h"

#include <openssl/x509.h>
#include <time.h>

#include "net/tls_impl.h"

static int64_t seconds_of(const ASN1_TIME *time)
{
	struct tm parts;

	return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

static struct net_validity validity_of(const X509 *cert)
{
	if (cert == NULL)
		return (struct net_validity){ 0 };
	return (struct net_validity){ seconds_of(X509_get0_notBefore(cert)),
				      seconds_of(X509_get0_notAfter(cert)) };
}

struct net_validity net_tls_validity(const struct net_tls *t)
{
	const SSL_CTX *ctx = t == NULL ? NULL : t->base != NULL ? t->base->ctx : t->ctx;

	return validity_of(ctx != NULL ? SSL_CTX_get0_certificate(ctx) : NULL);
}

struct net_validity net_stream_peer_validity(const struct net_stream *s)
{
	struct net_validity validity = { 0 };
	struct pk_buf der = PK_BUF_INIT;

	if (!net_stream_peer_cert(s, &der))
		return validity;
	const unsigned char *at = der.data;
	X509 *cert = d2i_X509(NULL, &at, (long)der.len);
	validity = validity_of(cert);
	X509_free(cert);
	pk_buf_release(&der);
	return validity;
}
