/* The routes below /users. */
#include "iam/calls_impl.h"

#include "iam/oidc.h"
#include "iam/rights.h"

#define KEY_BYTES_MAX 8192

static const char *const logins[] = { "password", "public_key", "provider_id" };

json_t *user_show(const json_t *directory, const char *name)
{
	const json_t *user = directory_find(directory, "users", name);
	const char *provider = value_text(user, "provider_id");
	json_t *roles = value_at(user, "roles");

	return json_pack(
		"{ss ss so sb sb ss ss ss* sO* ss* so so}", "uid", name, "description",
		value_str(user, "description"), "url", call_url("users", name), "is_remote",
		provider != NULL, "is_service", value_at(user, "public_key") != NULL,
		"provider_type", provider != NULL ? "oidc" : "internal", "provider_id",
		provider != NULL ? provider : "", "public_key", value_text(user, "public_key"),
		"tokens_without_exp", value_at(user, "tokens_without_exp"), "subject",
		value_text(user, "subject"), "roles",
		roles != NULL ? json_deep_copy(roles) : json_array(), "groups",
		directory_groups_of(directory, user));
}

/* Lists the users of the query's type; with `group`, only its members, in the form of memberships. */
static void list_users(struct iam_call *c, const char *group)
{
	bool all = c->type != NULL && strcmp(c->type, "all") == 0;
	bool services = c->type != NULL && strcmp(c->type, "service") == 0;
	const char *name;
	json_t *user;

	if (c->type != NULL && !all && !services) {
		call_refuse(c, 400, ERR_INVALID, "The type is service or all, or is left out.");
		return;
	}
	json_t *list = json_array();

	json_object_foreach (value_at(c->directory, "users"), name, user) {
		json_auto_t *shown = user_show(c->directory, name);

		if (!all && value_flag(shown, "is_service") != services)
			continue;
		if (group == NULL)
			json_array_append(list, shown);
		else if (value_lists(value_at(shown, "groups"), group))
			json_array_append_new(
				list, json_pack("{so sO}", "membershipurl",
						call_url_below("groups", group, "users", name),
						"user", shown));
	}
	call_list(c, list);
}

void users_list(struct iam_call *c)
{
	list_users(c, NULL);
}

void groups_members(struct iam_call *c)
{
	if (call_find(c, "groups", c->names[0]) != NULL)
		list_users(c, c->names[0]);
}

/* Answers with the user, the roles that it has by its groups, and its permissions. */
static void show_whole(struct iam_call *c, const char *name)
{
	json_t *by_group = json_object(), *permissions = json_array(), *item;
	size_t i;

	c->answer = user_show(c->directory, name);
	permissions_show(c->directory, "users", name, NULL, permissions);
	json_array_foreach (value_at(c->answer, "groups"), i, item) {
		const char *group = json_string_value(item);
		json_t *roles = value_at(directory_find(c->directory, "groups", group), "roles");

		if (roles != NULL)
			json_object_set_new(by_group, group, json_deep_copy(roles));
		permissions_show(c->directory, "groups", group, name, permissions);
	}
	json_object_set_new(c->answer, "group_roles", by_group);
	json_object_set_new(c->answer, "permissions", permissions);
}

void users_get(struct iam_call *c)
{
	if (call_find(c, "users", c->names[0]) != NULL)
		show_whole(c, c->names[0]);
}

void users_whoami(struct iam_call *c)
{
	if (c->caller->kind == CALLER_DAEMON)
		c->answer = json_pack(
			"{ss ss ss so}", "uid", c->caller->name, "description",
			"A certificate of the cluster", "provider_type", "certificate", "roles",
			call_is_admin(c) ? json_pack("[s]", "admin:/") : json_array());
	else if (call_find(c, "users", c->caller->name) != NULL)
		show_whole(c, c->caller->name);
}

void users_groups(struct iam_call *c)
{
	const json_t *user = call_find(c, "users", c->names[0]);
	json_t *name;
	size_t i;

	if (user == NULL)
		return;
	json_auto_t *groups = directory_groups_of(c->directory, user);
	json_t *list = json_array();

	json_array_foreach (groups, i, name)
		json_array_append_new(list,
				      json_pack("{so so}", "membershipurl",
						call_url_below("groups", json_string_value(name),
							       "users", c->names[0]),
						"group",
						group_show(c->directory, json_string_value(name))));
	call_list(c, list);
}

void users_permissions(struct iam_call *c)
{
	const json_t *user = call_find(c, "users", c->names[0]);
	json_t *name;
	size_t i;

	if (user == NULL)
		return;
	json_auto_t *groups = directory_groups_of(c->directory, user);

	c->answer = json_pack("{s[] s[]}", "direct", "groups");
	permissions_show(c->directory, "users", c->names[0], NULL, value_at(c->answer, "direct"));
	json_array_foreach (groups, i, name)
		permissions_show(c->directory, "groups", json_string_value(name), c->names[0],
				 value_at(c->answer, "groups"));
}

/* ---- changes --------------------------------------------------------------------------------- */

static bool has(const struct iam_call *c, const char *member)
{
	return *value_str(c->body, member) != '\0';
}

static size_t count_characters(const char *text)
{
	size_t count = 0;

	for (; *text != '\0'; text++)
		count += ((uint8_t)*text & 0xc0) != 0x80;
	return count;
}

static bool set_password(struct iam_call *c, json_t *user)
{
	if (count_characters(value_str(c->body, "password")) < PASSWORD_CHARS_MIN)
		return call_refuse(c, 400, ERR_INVALID, "A password has at least %d characters.",
				   PASSWORD_CHARS_MIN);
	json_object_set_new(user, "password_hash", json_string(c->password_hash));
	directory_end_logins(c->directory, user);
	return true;
}

static bool set_public_key(struct iam_call *c, json_t *user)
{
	if (c->key_fault != NULL)
		return call_refuse(c, 400, "ERR_INVALID_PUBLIC_KEY", "%s", c->key_fault);
	call_copy(c, user, "public_key");
	directory_end_logins(c->directory, user);
	return true;
}

static bool set_provider(struct iam_call *c, json_t *user)
{
	call_copy(c, user, "provider_id");
	directory_end_logins(c->directory, user);
	return call_find(c, "providers", value_str(c->body, "provider_id")) != NULL;
}

/* An empty subject frees the user for the next account that logs in with its name. */
static bool bind_subject(struct iam_call *c, json_t *user)
{
	const char *provider = value_text(user, "provider_id"),
		   *subject = value_text(c->body, "subject");

	if (subject == NULL)
		return true;
	if (provider == NULL)
		return call_refuse(c, 400, ERR_INVALID,
				   "Only a user of single sign-on has a subject.");
	const char *holder = oidc_user_of_subject(c->directory, provider, subject);

	if (holder != NULL && strcmp(holder, c->names[0]) != 0)
		return call_refuse(c, 409, ERR_INVALID, "That subject belongs to the user '%s'.",
				   holder);
	call_copy(c, user, "subject");
	json_object_del(user, "provider_groups");
	directory_end_logins(c->directory, user);
	return true;
}

/* Taking the exception back also ends the logins that such tokens have gained. */
static bool change_exp_rule(struct iam_call *c, json_t *user)
{
	const json_t *allowed = value_at(c->body, "tokens_without_exp");

	if (json_is_false(allowed) && json_object_del(user, "tokens_without_exp") == 0)
		directory_end_logins(c->directory, user);
	if (!json_is_true(allowed))
		return true;
	if (value_at(user, "public_key") == NULL)
		return call_refuse(c, 400, ERR_INVALID,
				   "'%s' is not a service account, so it signs no tokens.",
				   c->names[0]);
	json_object_set_new(user, "tokens_without_exp", json_true());
	return true;
}

static bool change_groups(struct iam_call *c, json_t *user, const char *member)
{
	bool removes = strcmp(member, "remove_groups") == 0;
	json_t *item;
	size_t i;

	json_array_foreach (value_at(c->body, member), i, item) {
		const char *group = json_string_value(item);

		if (call_find(c, "groups", group) == NULL)
			return false;
		if (!removes)
			member_set_add(user, "groups", group);
		else if (!member_set_remove(user, "groups", group))
			return call_refuse(c, 409, ERR_INVALID,
					   "'%s' was not added to the group '%s' here.",
					   c->names[0], group);
	}
	return true;
}

static bool check_login_kind(struct iam_call *c)
{
	size_t count = 0;

	for (size_t i = 0; i < PK_COUNT(logins); i++)
		count += has(c, logins[i]);
	if (count != 1)
		return call_refuse(
			c, 400, ERR_INVALID,
			"Give exactly one of password, public_key (a service account) and "
			"provider_id (single sign-on).");
	return !has(c, "provider_type") ||
	       value_is(c->body, "provider_type", has(c, "provider_id") ? "oidc" : "internal") ||
	       call_refuse(c, 400, ERR_INVALID,
			   "provider_type is oidc with a provider_id, and otherwise internal.");
}

void users_put(struct iam_call *c)
{
	static const struct body_member members[] = {
		DESCRIPTION_MEMBER,
		{ "password", BODY_TEXT, LOGIN_PASSWORD_BYTES_MAX },
		{ "public_key", BODY_TEXT, KEY_BYTES_MAX },
		{ "tokens_without_exp", BODY_FLAG, 0 },
		{ "provider_id", BODY_TEXT, USER_NAME_BYTES },
		{ "provider_type", BODY_TEXT, USER_NAME_BYTES },
		{ "subject", BODY_TEXT, SUBJECT_BYTES_MAX },
		{ "roles", BODY_LIST, ROLE_BYTES },
		{ "groups", BODY_LIST, USER_NAME_BYTES },
		{ 0 },
	};
	bool is_first = value_count(c->directory, "users") == 0;

	if (!call_read_body(c, members) || !check_login_kind(c))
		return;
	json_t *user = call_create(c, "users", c->names[0]);

	if (user == NULL || !call_change_roles(c, user) || !change_groups(c, user, "groups"))
		return;
	if (is_first && strcmp(c->names[0], "admin") == 0 && value_at(c->body, "roles") == NULL)
		member_set_add(user, "roles", "admin:/");
	bool has_login = has(c, "password")     ? set_password(c, user)
			 : has(c, "public_key") ? set_public_key(c, user)
						: set_provider(c, user);

	if (has_login && change_exp_rule(c, user))
		bind_subject(c, user);
}

/* The shell checks current_password. Without it, a stolen token would be enough to take the account. */
static bool may_patch(struct iam_call *c)
{
	if (call_is_admin(c) || c->caller->kind != CALLER_USER ||
	    strcmp(c->caller->name, c->names[0]) != 0 || value_at(c->body, "password") == NULL)
		return call_may_patch(c);
	return (has(c, "current_password") && json_object_size(c->body) == 2) ||
	       call_refuse(
		       c, 403, NULL,
		       "To change your own password, send password and current_password alone.");
}

static bool change_login(struct iam_call *c, json_t *user)
{
	if (value_at(c->body, "password") != NULL && value_at(user, "password_hash") == NULL)
		return call_refuse(
			c, 400, ERR_INVALID, "'%s' logs in %s, and has no password.", c->names[0],
			value_at(user, "public_key") != NULL ? "with a key" : "by single sign-on");
	if (value_at(c->body, "public_key") != NULL && value_at(user, "public_key") == NULL)
		return call_refuse(c, 400, ERR_INVALID, "'%s' is not a service account.",
				   c->names[0]);
	if (value_at(c->body, "password") != NULL)
		return set_password(c, user);
	if (value_at(c->body, "current_password") != NULL)
		return call_refuse(c, 400, ERR_INVALID, "current_password needs a new password.");
	return value_at(c->body, "public_key") == NULL || set_public_key(c, user);
}

void users_patch(struct iam_call *c)
{
	static const struct body_member members[] = {
		DESCRIPTION_MEMBER,
		{ "password", BODY_TEXT, LOGIN_PASSWORD_BYTES_MAX },
		{ "current_password", BODY_TEXT, LOGIN_PASSWORD_BYTES_MAX },
		{ "public_key", BODY_TEXT, KEY_BYTES_MAX },
		{ "tokens_without_exp", BODY_FLAG, 0 },
		{ "subject", BODY_TEXT, SUBJECT_BYTES_MAX },
		{ "add_roles", BODY_LIST, ROLE_BYTES },
		{ "remove_roles", BODY_LIST, ROLE_BYTES },
		{ "add_groups", BODY_LIST, USER_NAME_BYTES },
		{ "remove_groups", BODY_LIST, USER_NAME_BYTES },
		{ 0 },
	};

	if (!may_patch(c) || !call_read_body(c, members))
		return;
	json_t *user = call_find(c, "users", c->names[0]);

	if (user != NULL && change_login(c, user) && change_exp_rule(c, user) &&
	    bind_subject(c, user) && call_change_roles(c, user) &&
	    change_groups(c, user, "remove_groups") && change_groups(c, user, "add_groups"))
		call_copy(c, user, "description");
}

void users_delete(struct iam_call *c)
{
	if (call_find(c, "users", c->names[0]) != NULL)
		json_object_del(value_at(c->directory, "users"), c->names[0]);
}
