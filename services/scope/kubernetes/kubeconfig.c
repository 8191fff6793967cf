#include "kubernetes/kubeconfig.h"

/* Returns the member `kind` of the entry with that name in the list `kinds`. */
static const json_t *entry_named(const json_t *document, const char *kinds, const char *kind,
				 const char *name)
{
	const json_t *entry;
	size_t i;

	json_array_foreach (value_at(document, kinds), i, entry)
		if (value_is(entry, "name", name))
			return value_at(entry, kind);
	return NULL;
}

static const char *text_unless_empty(const json_t *object, const char *member)
{
	return *value_str(object, member) != '\0' ? value_str(object, member) : NULL;
}

static struct kube_pem pem_at(const json_t *object, const char *file, const char *data)
{
	const char *base64 = text_unless_empty(object, data);

	return (struct kube_pem){ base64 == NULL ? text_unless_empty(object, file) : NULL, base64 };
}

static int refuse_unsupported(const json_t *cluster, const json_t *user, struct pk_err *err)
{
	static const char *const logins[] = { "exec", "auth-provider", "username", "as" };

	if (value_at(cluster, "proxy-url") != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "proxy-url is not supported: run kubectl proxy, and give its URL "
				  "to --kubernetes");
	for (size_t i = 0; i < PK_COUNT(logins); i++)
		if (value_at(user, logins[i]) != NULL)
			return pk_err_set(err, PK_EINVAL,
					  "the user logs in by '%s', which is not supported: use a "
					  "token or a client "
					  "certificate, or run kubectl proxy and give its URL to "
					  "--kubernetes",
					  logins[i]);
	return 0;
}

int kubeconfig_read(const json_t *document, const char *context, struct kube_access *out,
		    struct pk_err *err)
{
	const char *name = context != NULL ? context
					   : text_unless_empty(document, "current-context");

	if (name == NULL)
		return pk_err_set(err, PK_EINVAL,
				  "it has no current-context: name one with --kubernetes_context");
	const json_t *chosen = entry_named(document, "contexts", "context", name);
	if (chosen == NULL)
		return pk_err_set(err, PK_EINVAL, "it has no context '%s'", name);
	const json_t *cluster = entry_named(document, "clusters", "cluster",
					    value_str(chosen, "cluster"));
	const json_t *user = entry_named(document, "users", "user", value_str(chosen, "user"));
	if (text_unless_empty(cluster, "server") == NULL)
		return pk_err_set(err, PK_EINVAL, "it has no server for the cluster '%s'",
				  value_str(chosen, "cluster"));
	if (user == NULL && *value_str(chosen, "user") != '\0')
		return pk_err_set(err, PK_EINVAL, "it has no user '%s'", value_str(chosen, "user"));
	*out = (struct kube_access){
		.server = value_text(cluster, "server"),
		.tls_name = text_unless_empty(cluster, "tls-server-name"),
		.skips_verification = value_flag(cluster, "insecure-skip-tls-verify"),
		.authority = pem_at(cluster, "certificate-authority", "certificate-authority-data"),
		.certificate = pem_at(user, "client-certificate", "client-certificate-data"),
		.key = pem_at(user, "client-key", "client-key-data"),
		.token = text_unless_empty(user, "token"),
		.token_file = text_unless_empty(user, "tokenFile"),
	};
	return refuse_unsupported(cluster, user, err);
}
