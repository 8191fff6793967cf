/* paddock user sso: the OpenID Connect providers of single sign-on. */
#include "base/mem.h"
#include "cli/security/user_io.h"
#include "cli/table.h"

#define PROVIDERS     "auth/oidc/providers"
#define CALLBACK_PATH "/acs/api/v1/auth/oidc/callback"

static void add_row(struct table *t, const char *name, const json_t *provider)
{
	struct pk_buf mapping = PK_BUF_INIT;

	DOC_MEMBERS (value_at(provider, "groups"), theirs, ours)
		pk_buf_printf(&mapping, "%s%s=%s", mapping.len > 0 ? "," : "", theirs,
			      json_is_string(ours) ? json_string_value(ours) : "");
	table_text(t, name);
	table_members(t, provider, "issuer client_id");
	table_take(t, &mapping);
}

static int list(struct remote *r)
{
	json_auto_t *names = NULL, *providers = json_object();

	if (user_ask(r, "GET", PROVIDERS, NULL, NULL, &names) != 0)
		return r->err.code;
	DOC_KEYS (names, name) {
		json_t *provider = NULL;

		if (user_ask(r, "GET", PROVIDERS, name, NULL, &provider) != 0)
			return r->err.code;
		json_object_set_new(providers, name, provider);
	}
	if (r->cli->set.json) {
		doc_print(providers);
		return CLI_OK;
	}
	struct table t = table_new("provider issuer client groups");

	DOC_MEMBERS (providers, name, item)
		add_row(&t, name, item);
	table_print(&t, "There is no provider.");
	return CLI_OK;
}

/* A provider's group may have "=" in its name, as LDAP's do. Ours never have. */
static int read_mapping(struct remote *r, json_t *body)
{
	const struct pk_strs *pairs = &r->cli->set.sso_groups;

	for (size_t i = 0; i < pairs->count; i++) {
		const char *pair = pairs->items[i], *sign = strrchr(pair, '=');
		json_t *mapping = value_ensure(body, "groups", json_object());

		if (sign == pair || (sign != NULL && sign[1] == '\0'))
			return pk_err_set(&r->err, PK_EINVAL,
					  "--map %s: write THEIR_GROUP=OUR_GROUP", pair);
		size_t len = sign != NULL ? (size_t)(sign - pair) : strlen(pair);

		if (json_object_getn(mapping, pair, len) != NULL ||
		    json_object_setn_new(mapping, pair, len,
					 value_string(sign != NULL ? sign + 1 : pair)) != 0)
			return pk_err_set(&r->err, PK_EINVAL,
					  "--map %s: that group is mapped twice, or is not UTF-8",
					  pair);
	}
	return 0;
}

static int read_settings(struct remote *r, json_t *body)
{
	const struct cli_settings *set = &r->cli->set;

	user_set_text(body, "description", set->description);
	user_set_text(body, "issuer", set->sso_issuer);
	user_set_text(body, "client_id", set->sso_client);
	user_set_text(body, "base_url", set->sso_base_url);
	user_set_text(body, "scopes", set->sso_scopes);
	user_set_text(body, "user_claim", set->sso_user_claim);
	user_set_text(body, "groups_claim", set->sso_groups_claim);
	user_set_text(body, "emails", set->sso_emails);
	user_set_text(body, "proxy", set->gateway_proxy);
	if (read_mapping(r, body) != 0 || user_set_file(r, body, "ca_certs", set->sso_ca) != 0)
		return r->err.code;
	return set->sso_secret == NULL ? 0
				       : user_set_password(r, body, "client_secret",
							   set->sso_secret, "Client secret", false);
}

static int say_saved(struct remote *r, const char *name)
{
	json_auto_t *provider = NULL;
	pk_buf_auto_t base = PK_BUF_INIT;

	if (user_ask(r, "GET", PROVIDERS, name, NULL, &provider) != 0)
		return r->err.code;
	if (r->cli->set.json) {
		doc_print(provider);
		return CLI_OK;
	}
	pk_buf_add_str(&base, value_text_or(provider, "base_url", "https://"));
	if (value_at(provider, "base_url") == NULL)
		peer_format(&r->gateways.current, &base);
	else if (base.len > 0 && base.data[base.len - 1] == '/')
		base.len--;
	cli_say("%s is saved, and its issuer answers. Register this redirect URI there:", name);
	cli_say("  %s" CALLBACK_PATH, pk_buf_str(&base));
	if (value_count(provider, "groups") == 0)
		cli_note("no group is mapped, so only users that you add with --sso %s can log in",
			 name);
	return CLI_OK;
}

static int remove_provider(struct remote *r, const char *name)
{
	if (user_ask(r, "DELETE", PROVIDERS, name, NULL, NULL) != 0)
		return r->err.code;
	if (r->cli->set.json)
		doc_print_line(json_pack("{so}", "provider_id", value_string(name)));
	else
		cli_say("%s is removed, with its users", name);
	return CLI_OK;
}

int cmd_user_sso(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	const char *verb = args->count > 0 ? args->items[0] : "list";
	const char *name = args->count > 1 ? args->items[1] : NULL;
	bool lists = strcmp(verb, "list") == 0, adds = strcmp(verb, "add") == 0;
	bool saves = adds || strcmp(verb, "set") == 0;
	json_auto_t *body = json_object();

	if (!lists && !saves && strcmp(verb, "rm") != 0)
		return pk_err_set(&r->err, PK_EINVAL, "'%s' is none of list, add, set and rm",
				  verb);
	if (lists != (name == NULL))
		return pk_err_set(&r->err, PK_EINVAL, "%s %s", verb,
				  lists ? "takes no name" : "needs the provider's name");
	if (read_settings(r, body) != 0)
		return r->err.code;
	if (saves != (json_object_size(body) > 0) ||
	    (adds && (value_at(body, "issuer") == NULL || value_at(body, "client_id") == NULL)))
		return pk_err_set(&r->err, PK_EINVAL, "%s %s", verb,
				  adds    ? "needs --issuer and --client-id"
				  : saves ? "needs a setting to change"
					  : "takes no settings");
	if (!saves)
		return lists ? list(r) : remove_provider(r, name);
	if (user_ask(r, adds ? "PUT" : "PATCH", PROVIDERS, name, body, NULL) != 0)
		return r->err.code;
	return say_saved(r, name);
}
