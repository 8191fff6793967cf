/*
 * kubernetes/kubeconfig.h - the server and the login that a context of a kubeconfig file names. Pure.
 */
#ifndef PK_KUBERNETES_KUBECONFIG_H
#define PK_KUBERNETES_KUBECONFIG_H

#include "api/value.h"

#define KUBECONFIG_BYTES_MAX (4u << 20)

struct kube_pem { /* at most one member is set */
	const char *file, *base64;
};

struct kube_access { /* borrows from the document; a text that is not given is NULL */
	const char *server, *tls_name;
	bool skips_verification;
	struct kube_pem authority, certificate, key;
	const char *token, *token_file;
};

/* `context` may be NULL for the current one. PK_EINVAL says what is missing, or which way to log in we lack. */
PK_CHECKED int kubeconfig_read(const json_t *document, const char *context, struct kube_access *out,
			       struct pk_err *err);

#endif
