/* Decides which user a provider's claims stand for, and which groups that user has. */
#include "iam/oidc.h"

#include <strings.h>

#include "api/value.h"
#include "base/utf8.h"

#define GROUPS_QUOTED_BYTES_MAX 120

/* A claim's name may hold dots, as a URL does, or be a path into an object, as "realm_access.roles". */
static json_t *find_claim(const json_t *claims, const char *name)
{
	json_t *whole = json_object_get(claims, name);

	return whole != NULL ? whole : value_at(claims, name);
}

static const char *user_claim(const json_t *provider)
{
	return value_text_or(provider, "user_claim", "email");
}

static json_t *claimed_groups(const json_t *provider, const json_t *claims)
{
	return find_claim(claims, value_text_or(provider, "groups_claim", "groups"));
}

static bool checks_address(const json_t *provider)
{
	return strcmp(user_claim(provider), "email") == 0 &&
	       !value_is(provider, "emails", "trusted");
}

/* Okta puts the address into the ID token, and email_verified only into the userinfo. */
static bool lacks_name(const json_t *provider, const json_t *claims)
{
	return find_claim(claims, user_claim(provider)) == NULL ||
	       (checks_address(provider) && value_at(claims, "email_verified") == NULL);
}

static bool lacks_groups(const json_t *provider, const json_t *claims)
{
	return value_count(provider, "groups") > 0 && claimed_groups(provider, claims) == NULL;
}

/* Above 200 groups, Entra ID names a place where they could be fetched. */
static bool has_too_many_groups(const json_t *provider, const json_t *claims)
{
	return lacks_groups(provider, claims) &&
	       claimed_groups(provider, value_at(claims, "_claim_names")) != NULL;
}

bool oidc_lacks_claims(const json_t *provider, const json_t *claims)
{
	return lacks_name(provider, claims) || lacks_groups(provider, claims);
}

int oidc_merge_userinfo(json_t *claims, json_t *userinfo, struct pk_err *err)
{
	if (!value_is(userinfo, "sub", value_str(claims, "sub")))
		return pk_err_set(err, PK_EAUTH, "the provider's userinfo is about another person");
	/* The flag speaks of the address that came with it. */
	if (value_at(claims, "email_verified") == NULL &&
	    value_at(userinfo, "email_verified") != NULL && value_at(userinfo, "email") != NULL)
		json_object_set(claims, "email", value_at(userinfo, "email"));
	json_object_update_missing(claims, userinfo);
	return 0;
}

/* ---- the user -------------------------------------------------------------------------------- */

/* Returns owned: those of the person's groups that are mapped, in the order of the mapping. */
static json_t *mapped_groups(const json_t *provider, const json_t *claims)
{
	const json_t *claimed = claimed_groups(provider, claims);
	json_t *list = json_array(), *ours;
	const char *theirs;

	json_object_foreach (value_at(provider, "groups"), theirs, ours)
		if (value_lists(claimed, theirs) ||
		    (json_is_string(claimed) && strcmp(json_string_value(claimed), theirs) == 0))
			json_array_append_new(list, json_string(theirs));
	return list;
}

bool oidc_explain_groups(const json_t *provider, const json_t *claims, struct pk_buf *out)
{
	json_auto_t *mapped = mapped_groups(provider, claims);
	struct pk_buf sent = PK_BUF_INIT;

	if (value_count(provider, "groups") == 0 || json_array_size(mapped) > 0)
		return false;
	if (has_too_many_groups(provider, claims)) {
		pk_buf_add_str(out, "The account has too many groups for a token: let the provider "
				    "send only those of this application.");
	} else if (lacks_groups(provider, claims)) {
		pk_buf_printf(out,
			      "The provider sent no claim '%.60s': check --groups-claim, and what "
			      "it puts into ID tokens.",
			      value_text_or(provider, "groups_claim", "groups"));
	} else {
		value_format(claimed_groups(provider, claims), &sent);
		for (size_t i = 0; i < sent.len; i++)
			if (sent.data[i] == '"')
				sent.data[i] = '\'';
		pk_buf_add_str(out, "No --map names one of the groups ");
		pk_utf8_add_line(out, pk_utf8_cut(pk_buf_bytes(&sent), GROUPS_QUOTED_BYTES_MAX));
		pk_buf_add_str(out, sent.len > GROUPS_QUOTED_BYTES_MAX ? "..." : ".");
	}
	pk_buf_release(&sent);
	return true;
}

static bool is_bound(const json_t *user, const char *provider_id, const char *subject)
{
	return value_is(user, "provider_id", provider_id) && value_is(user, "subject", subject);
}

const char *oidc_user_of_subject(const json_t *directory, const char *provider_id,
				 const char *subject)
{
	const char *name;
	json_t *user;

	json_object_foreach (value_at(directory, "users"), name, user)
		if (is_bound(user, provider_id, subject))
			return name;
	return NULL;
}

/* Returns the name of the claims' user, who may not exist; or NULL. The subject counts first, then the name, and then
 * an address in other capitals. Earlier versions could bind one subject to two users, and the name chooses between those. */
static const char *find_name(const json_t *directory, const char *provider_id, const json_t *claims)
{
	const json_t *provider = directory_find(directory, "providers", provider_id);
	const char *claimed = json_string_value(find_claim(claims, user_claim(provider)));
	const char *subject = value_str(claims, "sub");
	const char *name = oidc_user_of_subject(directory, provider_id, subject);
	json_t *user = directory_find(directory, "users", claimed);

	if (name != NULL && !is_bound(user, provider_id, subject))
		return name;
	if (user != NULL || claimed == NULL || strchr(claimed, '@') == NULL)
		return claimed;
	json_object_foreach (value_at(directory, "users"), name, user)
		if (strcasecmp(name, claimed) == 0 && value_is(user, "provider_id", provider_id))
			return name;
	return claimed;
}

bool oidc_needs_userinfo(const json_t *directory, const char *provider_id, const json_t *claims)
{
	const json_t *provider = directory_find(directory, "providers", provider_id);
	const json_t *user = directory_find(directory, "users",
					    find_name(directory, provider_id, claims));

	if (lacks_name(provider, claims) && !is_bound(user, provider_id, value_str(claims, "sub")))
		return true;
	return lacks_groups(provider, claims) &&
	       (user == NULL || value_count(user, "provider_groups") > 0);
}

static bool is_unverified(const json_t *provider, const json_t *claims)
{
	if (!checks_address(provider))
		return false;
	if (value_at(claims, "email_verified") == NULL)
		return value_is(provider, "emails", "verified");
	return !json_is_true(value_at(claims, "email_verified")) &&
	       !value_is(claims, "email_verified", "true");
}

static int read_name(const json_t *directory, const char *provider_id, const json_t *claims,
		     struct auth_identity *id, struct pk_err *err)
{
	const json_t *provider = directory_find(directory, "providers", provider_id);
	const char *claim = user_claim(provider), *name = find_name(directory, provider_id, claims);

	if (name == NULL)
		return pk_err_set(
			err, PK_EAUTH,
			"the provider sent no claim '%.100s': an admin must set user_claim or "
			"scopes",
			claim);
	if (is_unverified(provider, claims) &&
	    oidc_user_of_subject(directory, provider_id, value_str(claims, "sub")) == NULL)
		return pk_err_set(err, PK_EAUTH,
				  "the provider has not verified your e-mail address. If people "
				  "cannot choose their address there, an admin can run: paddock "
				  "user sso set %s --emails trusted",
				  provider_id);
	if (!identity_set(id, pk_bytes_str(name), pk_bytes_str(IDENTITY_NO_SESSION)))
		return pk_err_set(
			err, PK_EAUTH,
			"'%.140s' cannot name a user: an admin must set another user_claim", name);
	return 0;
}

static int refuse_without_group(const json_t *provider, const char *provider_id, const char *name,
				const json_t *claims, struct pk_err *err)
{
	const char *quote = strchr(name, '\'') != NULL ? "\"" : "";
	struct pk_buf why = PK_BUF_INIT;

	if (oidc_explain_groups(provider, claims, &why))
		pk_buf_add_u8(&why, ' ');
	if (has_too_many_groups(provider, claims))
		pk_err_set(err, PK_EAUTH, "%s", pk_buf_str(&why));
	else
		pk_err_set(err, PK_EAUTH,
			   "%s is in no group that this cluster knows. %sAn admin can run: paddock "
			   "user add %s%s%s --sso %s --role ROLE",
			   name, pk_buf_str(&why), quote, name, quote, provider_id);
	pk_buf_release(&why);
	return PK_EAUTH;
}

static json_t *create_user(json_t *draft, const char *provider_id, const char *name,
			   struct pk_err *err)
{
	if (value_count(draft, "users") >= USERS_MAX) {
		pk_err_set(err, PK_EAUTH, "the cluster has %d users, which is its limit",
			   USERS_MAX);
		return NULL;
	}
	json_t *user = json_pack("{ss}", "provider_id", provider_id);

	directory_end_logins(draft, user);
	json_object_set_new(value_at(draft, "users"), name, user);
	return user;
}

int oidc_admit(json_t *draft, const char *provider_id, const json_t *claims,
	       struct auth_identity *id, struct pk_err *err)
{
	const json_t *provider = directory_find(draft, "providers", provider_id);
	const char *subject = value_str(claims, "sub");

	if (provider == NULL)
		return pk_err_set(err, PK_EAUTH, "the provider has been removed");
	if (read_name(draft, provider_id, claims, id, err) != 0)
		return PK_EAUTH;
	json_auto_t *groups = mapped_groups(provider, claims);
	json_t *user = directory_find(draft, "users", id->user);

	if (user == NULL ? json_array_size(groups) == 0
			 : value_count(user, "provider_groups") > 0 &&
				   has_too_many_groups(provider, claims))
		return refuse_without_group(provider, provider_id, id->user, claims, err);
	if (user == NULL && (user = create_user(draft, provider_id, id->user, err)) == NULL)
		return PK_EAUTH;
	if (!value_is(user, "provider_id", provider_id))
		return pk_err_set(err, PK_EAUTH, "the user %s logs in in another way", id->user);
	if (strcmp(value_text_or(user, "subject", subject), subject) != 0)
		return pk_err_set(err, PK_EAUTH,
				  "the name %s belongs to another account at the provider. If it "
				  "is yours, an admin can give it to your subject with paddock "
				  "user bind. Your subject is %.200s",
				  id->user, subject);
	if (value_at(user, "subject") != NULL &&
	    json_equal(value_at(user, "provider_groups"), groups))
		return 0;
	json_object_set_new(user, "subject", json_string(subject));
	json_object_set(user, "provider_groups", groups);
	return 1;
}
