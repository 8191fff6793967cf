/* The settings for Vault, and which group may use which path. */
#include "secrets/vault.h"

#include "api/secret_name.h"
#include "api/value.h"
#include "base/mem.h"
#include "base/proxy.h"
#include "base/utf8.h"

#define REFRESH_S_MAX 86400

/* Returns whether every segment is a name, so that no server can read the path as another one. */
static bool path_is_plain(const char *path)
{
	for (const char *at = path;; at++) {
		size_t len = strcspn(at, "/");

		if (len <= strspn(at, "."))
			return false;
		for (const char *end = at + len; at < end;) {
			size_t step = pk_utf8_char(pk_bytes(at, (size_t)(end - at)), NULL);

			if (step == 0 || (uint8_t)*at < ' ' || *at == '\x7f' || *at == '\\')
				return false;
			at += step;
		}
		if (*at == '\0')
			return at - path <= SECRET_NAME_BYTES_MAX;
	}
}

int vault_reference_parse(struct vault_reference *out, const char *text, struct pk_err *err)
{
	const char *mark = strchr(text, '#');
	char *path = pk_strndup(text, strcspn(text, "#"));

	if (!path_is_plain(path) || strchr(path, '/') == NULL ||
	    (mark != NULL && mark[1] == '\0')) {
		free(path);
		return pk_err_set(err, PK_EINVAL,
				  "a secret in Vault is named vault/MOUNT/PATH or "
				  "vault/MOUNT/PATH#FIELD");
	}
	*out = (struct vault_reference){ path, mark != NULL ? pk_strdup(mark + 1) : NULL };
	return 0;
}

void vault_reference_release(struct vault_reference *r)
{
	free(r->path);
	free(r->field);
	*r = (struct vault_reference){ 0 };
}

/* ---- rules ---- */

/* Returns the number of segments that are a star, or -1 if a star is part of a name. */
static int count_stars(const char *path)
{
	int count = 0;

	for (const char *at = strchr(path, '*'); at != NULL; at = strchr(at + 1, '*'), count++)
		if ((at > path && at[-1] != '/') || (at[1] != '/' && at[1] != '\0'))
			return -1;
	return count;
}

static char *without_outer_slashes(const char *path)
{
	const char *start = path + strspn(path, "/");
	size_t len = strlen(start);

	while (len > 0 && start[len - 1] == '/')
		len--;
	return pk_strndup(start, len);
}

static json_t *read_rule(const json_t *in, struct pk_err *err)
{
	char *path = without_outer_slashes(value_str(in, "path"));
	char *group = without_outer_slashes(value_str(in, "group"));
	int stars = count_stars(path), group_stars = count_stars(group);
	json_t *rule = NULL;

	if (!path_is_plain(path) || *value_str(in, "group") == '\0' ||
	    (*group != '\0' && !path_is_plain(group)))
		pk_err_set(err, PK_EINVAL,
			   "a rule needs a path of Vault and a group, such as secret/shop=/shop");
	else if (stars < 0 || stars > 1 || group_stars < 0 || group_stars > stars)
		pk_err_set(err, PK_EINVAL,
			   "in the rule for '%.100s', one * may stand for a whole segment of the "
			   "path, and then also of the group",
			   path);
	else
		rule = json_pack("{ss so}", "path", path, "group", json_sprintf("/%s", group));
	free(path);
	free(group);
	return rule;
}

static json_t *read_rules(const json_t *in, struct pk_err *err)
{
	json_auto_t *rules = json_array();
	json_t *item;
	size_t k;

	if (in == NULL)
		return json_pack("[{ss ss}]", "path", "secret/*", "group", "/*");
	if (json_array_size(in) == 0 || json_array_size(in) > VAULT_RULES_MAX) {
		pk_err_set(err, PK_EINVAL, "allow must be a list of 1 to %d rules",
			   VAULT_RULES_MAX);
		return NULL;
	}
	json_array_foreach (in, k, item)
		if (json_array_append_new(rules, read_rule(item, err)) != 0)
			return NULL;
	return json_incref(rules);
}

/* Returns owned: the group to which the rule gives the path, or NULL. */
static json_t *apply_rule(const json_t *rule, const char *path)
{
	const char *pattern = value_str(rule, "path"), *group = value_str(rule, "group");
	const char *star = strchr(pattern, '*'), *group_star = strchr(group, '*');
	size_t before = star != NULL ? (size_t)(star - pattern) : 0;

	if (strncmp(path, pattern, before) != 0)
		return NULL;
	const char *name = path + before;
	int len = star != NULL ? (int)strcspn(name, "/") : 0;
	const char *rest = star != NULL ? star + 1 : pattern;

	if ((star != NULL && name[len] != '/') ||
	    !secret_path_is_below(name + len, rest, strlen(rest)))
		return NULL;
	if (group_star == NULL)
		return json_string(group);
	return json_sprintf("%.*s%.*s%s", (int)(group_star - group), group, len, name,
			    group_star + 1);
}

json_t *vault_groups(const json_t *settings, const char *path)
{
	json_t *groups = json_array(), *rule;
	size_t k;

	json_array_foreach (value_at(settings, "allow"), k, rule)
		json_array_append_new(groups, apply_rule(rule, path));
	return groups;
}

int vault_check_user(const json_t *settings, const char *path, const char *user, struct pk_err *err)
{
	json_auto_t *groups = vault_groups(settings, path);
	json_t *group;
	size_t k;

	json_array_foreach (groups, k, group)
		if (secret_path_is_below(user, json_string_value(group), json_string_length(group)))
			return 0;
	return pk_err_set(err, PK_EAUTH,
			  "no rule gives this path of Vault to %.200s (an admin adds one with "
			  "paddock secret vault set --allow)",
			  user);
}

/* ---- settings ---- */

static bool is_word(const char *text)
{
	for (const char *at = text; *at != '\0'; at++)
		if (*at <= ' ' || *at >= '\x7f')
			return false;
	return *text != '\0';
}

static const char *unknown_member(const json_t *in)
{
	json_auto_t *known = json_pack("[sssssssss]", "format", "address", "ca", "token", "approle",
				       "allow", "refresh_s", "namespace", "proxy");
	const char *name;
	json_t *member;

	json_object_foreach ((json_t *)in, name, member)
		if (!value_lists(known, name))
			return name;
	return NULL;
}

static const char *settings_fault(const json_t *in)
{
	const json_t *approle = value_at(in, "approle"), *refresh = value_at(in, "refresh_s");
	struct pk_url url;

	if (!pk_url_parse(value_str(in, "address"), &url) || !(url.http || url.https) ||
	    url.login.len > 0 || url.path[strspn(url.path, "/")] != '\0')
		return "the address must look like https://vault.example.com:8200";
	if (value_at(in, "ca") != NULL && (!url.https || *value_str(in, "ca") == '\0'))
		return "a certificate authority is PEM text, and needs an address with https://";
	if ((approle != NULL) == (value_at(in, "token") != NULL))
		return "give either a token or an AppRole";
	if (approle == NULL && !is_word(value_str(in, "token")))
		return "a token is one word";
	if (approle != NULL &&
	    (!is_word(value_str(approle, "role_id")) || !is_word(value_str(approle, "secret_id")) ||
	     !path_is_plain(value_text_or(approle, "mount", "approle"))))
		return "an AppRole needs a role id and a secret id, each one word";
	if (refresh != NULL &&
	    (json_integer_value(refresh) < 1 || json_integer_value(refresh) > REFRESH_S_MAX))
		return "the refresh interval is a whole number of seconds, from 1 to 86400";
	return NULL;
}

static const char *route_fault(const json_t *in)
{
	struct pk_url url;

	if (value_at(in, "namespace") != NULL && !is_word(value_str(in, "namespace")))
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
	const char *unknown = unknown_member(in), *fault = settings_fault(in);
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
		rules = read_rules(value_at(in, "allow"), err);
	if (rules == NULL)
		return NULL;
	json_t *settings = json_deep_copy(in);
	json_object_update_new(settings,
			       json_pack("{si so}", "format", VAULT_FORMAT, "allow", rules));
	if (value_at(settings, "refresh_s") == NULL)
		json_object_set_new(settings, "refresh_s", json_integer(VAULT_REFRESH_S_DEFAULT));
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
