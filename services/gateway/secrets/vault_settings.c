/* The settings for Vault, and the names of its secrets. */
#include "secrets/vault.h"

#include "api/value.h"
#include "base/proxy.h"

int vault_reference_parse(struct external_reference *out, const char *text, struct pk_err *err)
{
	if (text[strcspn(text, "/#")] == '/' && external_reference_parse(out, text))
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "a secret in Vault is named vault/MOUNT/PATH or vault/MOUNT/PATH#FIELD");
}

int vault_check_user(const json_t *settings, const char *path, const char *user, struct pk_err *err)
{
	if (external_rules_allow(settings, path, user))
		return 0;
	return pk_err_set(err, PK_EAUTH,
			  "no rule gives this path of Vault to %.200s (an admin adds one with "
			  "paddock secret vault set --allow)",
			  user);
}

static const char *settings_fault(const json_t *in)
{
	const json_t *approle = value_at(in, "approle");
	struct pk_url url;

	if (!pk_url_parse(value_str(in, "address"), &url) || !(url.http || url.https) ||
	    url.login.len > 0 || url.path[strspn(url.path, "/")] != '\0')
		return "the address must look like https://vault.example.com:8200";
	if (value_at(in, "ca") != NULL && (!url.https || *value_str(in, "ca") == '\0'))
		return "a certificate authority is PEM text, and needs an address with https://";
	if ((approle != NULL) == (value_at(in, "token") != NULL))
		return "give either a token or an AppRole";
	if (approle == NULL && !external_is_word(value_str(in, "token")))
		return "a token is one word";
	if (approle != NULL &&
	    (!external_is_word(value_str(approle, "role_id")) ||
	     !external_is_word(value_str(approle, "secret_id")) ||
	     !external_path_is_plain(value_text_or(approle, "mount", "approle"))))
		return "an AppRole needs a role id and a secret id, each one word";
	return external_refresh_fault(in);
}

static const char *route_fault(const json_t *in)
{
	struct pk_url url;

	if (value_at(in, "namespace") != NULL && !external_is_word(value_str(in, "namespace")))
		return "a namespace is one word, such as admin or admin/shop";
	if (value_at(in, "proxy") == NULL)
		return NULL;
	if (!pk_proxy_is_valid(value_str(in, "proxy")))
		return "a proxy is written " PK_PROXY_FORM;
	return pk_url_parse(value_str(in, "address"), &url) && url.https
		       ? NULL
		       : "a proxy needs an address with https://";
}

json_t *vault_settings_read(const json_t *in, struct pk_err *err)
{
	static const char *const known[] = { "format", "address",   "ca",        "token", "approle",
					     "allow",  "refresh_s", "namespace", "proxy", NULL };
	const char *unknown = external_unknown_member(in, known), *fault = settings_fault(in);
	json_t *rules = NULL;

	if (value_int(in, "format") > VAULT_FORMAT)
		pk_err_set(err, PK_EFOREIGN,
			   "the settings for Vault have format %lld, and this version reads %d",
			   (long long)value_int(in, "format"), VAULT_FORMAT);
	else if (unknown != NULL)
		pk_err_set(err, PK_EINVAL, "the settings for Vault have no member '%.60s'",
			   unknown);
	else if (fault != NULL || (fault = route_fault(in)) != NULL)
		pk_err_set(err, PK_EINVAL, "%s", fault);
	else
		rules = external_rules_read(value_at(in, "allow"), "secret/*", err);
	if (rules == NULL)
		return NULL;
	json_t *settings = json_deep_copy(in);
	json_object_update_new(settings,
			       json_pack("{si so}", "format", VAULT_FORMAT, "allow", rules));
	if (value_at(settings, "refresh_s") == NULL)
		json_object_set_new(settings, "refresh_s",
				    json_integer(EXTERNAL_REFRESH_S_DEFAULT));
	return settings;
}

json_t *vault_settings_view(const json_t *settings)
{
	return json_pack("{sO ss sb sO sO ss* ss*}", "address", value_at(settings, "address"),
			 "login", value_at(settings, "approle") != NULL ? "approle" : "token",
			 "own_ca", value_at(settings, "ca") != NULL, "allow",
			 value_at(settings, "allow"), "refresh_s", value_at(settings, "refresh_s"),
			 "namespace", value_text(settings, "namespace"), "proxy",
			 pk_proxy_without_login(value_text(settings, "proxy")));
}
