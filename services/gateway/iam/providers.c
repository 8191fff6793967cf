/* The routes of OpenID providers, and the list of all ways to log in. */
#include "iam/calls_impl.h"

#include "base/proxy.h"
#include "iam/oidc.h"

#define URL_BYTES_MAX   1024
#define CERTS_BYTES_MAX 32768

static const struct body_member members[] = {
	DESCRIPTION_MEMBER,
	{ "issuer", BODY_TEXT, URL_BYTES_MAX },
	{ "client_id", BODY_TEXT, URL_BYTES_MAX },
	{ "client_secret", BODY_TEXT, URL_BYTES_MAX },
	{ "base_url", BODY_TEXT, URL_BYTES_MAX },
	{ "ca_certs", BODY_TEXT, CERTS_BYTES_MAX },
	{ "scopes", BODY_TEXT, URL_BYTES_MAX },
	{ "user_claim", BODY_TEXT, URL_BYTES_MAX },
	{ "groups_claim", BODY_TEXT, URL_BYTES_MAX },
	{ "emails", BODY_TEXT, URL_BYTES_MAX },
	{ "proxy", BODY_TEXT, URL_BYTES_MAX },
	{ "groups", BODY_MAP, URL_BYTES_MAX },
	{ 0 },
};

static json_t *login_method(const char *type, const char *method, const char *description,
			    json_t *url)
{
	return json_pack("{ss ss ss s{so}}", "authentication-type", type, "client-method", method,
			 "description", description, "config", "start_flow_url", url);
}

void logins_list(struct iam_call *c)
{
	const char *name;
	json_t *provider;

	c->answer = json_pack(
		"{so so}", "dcos-users",
		login_method("dcos-uid-password", "dcos-usercredential-post-receive-authtoken",
			     "A user's name and password", json_string(IAM_PREFIX "/auth/login")),
		"dcos-services",
		login_method("dcos-uid-servicekey", "dcos-servicecredential-post-receive-authtoken",
			     "A service account's name and key",
			     json_string(IAM_PREFIX "/auth/login")));
	json_object_foreach (value_at(c->directory, "providers"), name, provider)
		json_object_set_new(
			c->answer, name,
			login_method("oidc-authorization-code-flow", "browser-prompt-authtoken",
				     value_text_or(provider, "description", name),
				     json_sprintf(IAM_PREFIX
						  "/auth/login?oidc-provider=%s&target=%s",
						  name, OIDC_SHOW_TOKEN)));
}

void providers_list(struct iam_call *c)
{
	const char *name;
	json_t *provider;

	c->answer = json_object();
	json_object_foreach (value_at(c->directory, "providers"), name, provider)
		json_object_set_new(c->answer, name,
				    json_string(value_text_or(provider, "description", name)));
}

void providers_get(struct iam_call *c)
{
	const json_t *provider = call_find(c, "providers", c->names[0]);

	if (provider == NULL)
		return;
	c->answer = json_deep_copy(provider);
	json_object_del(c->answer, "client_secret");
	if (value_at(provider, "proxy") != NULL)
		json_object_set_new(
			c->answer, "proxy",
			json_string(pk_proxy_without_login(value_str(provider, "proxy"))));
}

static void apply(struct iam_call *c, json_t *provider)
{
	struct pk_err err = PK_ERR_INIT;
	const char *theirs;
	json_t *ours;

	for (const struct body_member *m = members; m->name != NULL; m++)
		call_copy(c, provider, m->name);
	if (oidc_check_provider(provider, &err) != 0) {
		call_refuse(c, 400, ERR_INVALID, "%s.", err.text);
		return;
	}
	json_object_foreach (value_at(provider, "groups"), theirs, ours)
		if (call_find(c, "groups", json_string_value(ours)) == NULL)
			return;
}

void providers_put(struct iam_call *c)
{
	const char *name = c->names[0];

	if (strcmp(name, "dcos-users") == 0 || strcmp(name, "dcos-services") == 0 ||
	    strchr(name, '+') != NULL) {
		call_refuse(c, 400, ERR_INVALID, "'%.140s' cannot name a provider: choose another.",
			    name);
		return;
	}
	json_t *provider = call_read_body(c, members) ? call_create(c, "providers", name) : NULL;

	if (provider != NULL)
		apply(c, provider);
}

void providers_patch(struct iam_call *c)
{
	json_t *provider = call_read_body(c, members) ? call_find(c, "providers", c->names[0])
						      : NULL;

	if (provider == NULL)
		return;
	/* A user is bound to a subject, which means something only at that issuer. */
	if (value_at(c->body, "issuer") != NULL &&
	    !value_is(c->body, "issuer", value_str(provider, "issuer")))
		call_refuse(c, 400, ERR_INVALID, "The issuer cannot change: add another provider.");
	else
		apply(c, provider);
}

void providers_delete(struct iam_call *c)
{
	json_t *users = value_at(c->directory, "users"), *user;
	const char *name;
	void *next;

	if (call_find(c, "providers", c->names[0]) == NULL)
		return;
	json_object_del(value_at(c->directory, "providers"), c->names[0]);
	json_object_foreach_safe (users, next, name, user)
		if (value_is(user, "provider_id", c->names[0]))
			json_object_del(users, name);
}
