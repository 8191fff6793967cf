#include "iam/directory.h"

#include "api/caller.h"
#include "api/value.h"
#include "auth/policy.h"
#include "iam/rights.h"

#define CLUSTER_KEYS_KEPT 64

bool member_set_add(json_t *object, const char *member, const char *item)
{
	if (value_lists(json_object_get(object, member), item))
		return false;
	json_array_append_new(value_ensure(object, member, json_array()), value_string(item));
	return true;
}

bool member_set_remove(json_t *object, const char *member, const char *item)
{
	json_t *set = json_object_get(object, member), *one;
	size_t i;

	json_array_foreach (set, i, one) {
		if (strcmp(json_string_value(one), item) != 0)
			continue;
		json_array_remove(set, i);
		if (json_array_size(set) == 0)
			json_object_del(object, member);
		return true;
	}
	return false;
}

json_t *directory_find(const json_t *directory, const char *table, const char *name)
{
	return json_object_get(json_object_get(directory, table), name);
}

/* ---- revisions and keys ---------------------------------------------------------------------- */

static json_t *directory_new(void)
{
	return json_pack("{si s{} s{s{ss s{s[s]}}} s{s{ss}} s{}}", "format", DIRECTORY_FORMAT,
			 "users", "groups", "superusers", "description", "Admins of the cluster",
			 "permissions", "dcos:superuser", "full", "acls", "dcos:superuser",
			 "description", "Everything", "providers");
}

json_t *directory_draft(const json_t *directory, int64_t now_ms)
{
	json_t *draft = directory != NULL ? json_deep_copy(directory) : directory_new();
	int64_t next = value_int(directory, "revision") + 1;

	json_object_set_new(draft, "revision", json_integer(now_ms > next ? now_ms : next));
	return draft;
}

void directory_end_logins(const json_t *draft, json_t *user)
{
	json_object_set_new(user, "stamp", json_integer(value_int(draft, "revision")));
	json_object_del(user, "ended");
}

void directory_end_session(json_t *draft, const struct auth_identity *id, int64_t expiry_s,
			   int64_t now_s)
{
	json_t *user = directory_find(draft, "users", id->user), *expiry;
	const char *session;
	void *next;

	if (user == NULL || value_int(user, "stamp") != id->stamp)
		return;
	json_t *ended = value_ensure(user, "ended", json_object());

	json_object_foreach_safe (ended, next, session, expiry)
		if (json_integer_value(expiry) < now_s)
			json_object_del(ended, session);
	json_object_set_new(ended, id->session, json_integer(expiry_s));
	if (json_object_size(ended) > SESSIONS_MAX)
		directory_end_logins(draft, user);
}

/* Gateways learn of a new cluster key one after the other. The old ids are kept, so that the last gateway does
 * not take its own old key for a new one. */
bool directory_needs_key(const json_t *directory, const char *cluster_key_id)
{
	return !value_lists(value_at(directory, "cluster_keys"), cluster_key_id);
}

void directory_set_key(json_t *draft, const struct signing_key *key, const char *cluster_key_id)
{
	const char *name;
	json_t *user;

	json_object_set_new(draft, "key",
			    json_pack("{ss ss ss}", "id", key->id, "private", key->private_pem,
				      "public", key->public_pem));
	member_set_add(draft, "cluster_keys", cluster_key_id);
	if (value_count(draft, "cluster_keys") > CLUSTER_KEYS_KEPT)
		json_array_remove(value_at(draft, "cluster_keys"), 0);
	json_object_foreach (value_at(draft, "users"), name, user)
		directory_end_logins(draft, user);
}

/* ---- the policy ------------------------------------------------------------------------------ */

json_t *directory_groups_of(const json_t *directory, const json_t *user)
{
	const json_t *provider = directory_find(directory, "providers",
						value_str(user, "provider_id"));
	json_t *groups = json_array(), *name;
	size_t i;

	json_array_extend(groups, value_at(user, "groups"));
	json_array_foreach (value_at(user, "provider_groups"), i, name) {
		json_t *ours = json_object_get(value_at(provider, "groups"),
					       json_string_value(name));

		if (ours != NULL && !value_lists(groups, json_string_value(ours)))
			json_array_append(groups, ours);
	}
	return groups;
}

static void add_grant(json_t *grants, const struct path_rights *more)
{
	json_int_t held = json_integer_value(json_object_get(grants, more->path));

	json_object_set_new(grants, more->path, json_integer(held | more->rights));
}

/* A role or a string of a later version cannot be read, and grants nothing. */
static void add_grants(json_t *grants, const json_t *holder)
{
	struct path_rights more;
	json_t *item, *actions;
	const char *resource;
	size_t i;

	json_array_foreach (value_at(holder, "roles"), i, item)
		if (role_parse(json_string_value(item), &more, NULL) == 0)
			add_grant(grants, &more);
	json_object_foreach (value_at(holder, "permissions"), resource, actions)
		json_array_foreach (actions, i, item)
			if (permission_parse(resource, json_string_value(item), &more, NULL) == 0)
				add_grant(grants, &more);
}

json_t *directory_grants(const json_t *directory, const json_t *holder)
{
	json_auto_t *groups = directory_groups_of(directory, holder);
	json_t *grants = json_object(), *name;
	size_t i;

	add_grants(grants, holder);
	json_array_foreach (groups, i, name)
		add_grants(grants, directory_find(directory, "groups", json_string_value(name)));
	return grants;
}

static json_t *user_policy(const json_t *directory, const json_t *user)
{
	json_t *entry = json_pack("{sI so so}", "stamp", (json_int_t)value_int(user, "stamp"),
				  "grants", directory_grants(directory, user), "groups",
				  directory_groups_of(directory, user));
	const char *session;
	json_t *expiry;

	json_object_foreach (value_at(user, "ended"), session, expiry)
		member_set_add(entry, "ended", session);
	return entry;
}

json_t *directory_policy(const json_t *directory)
{
	json_t *users = json_object(), *user;
	const char *name;

	json_object_foreach (value_at(directory, "users"), name, user)
		json_object_set_new(users, name, user_policy(directory, user));
	return json_pack("{si sI s{ss} so}", "format", POLICY_FORMAT, "revision",
			 (json_int_t)value_int(directory, "revision"), "keys",
			 value_str(directory, "key.id"), value_str(directory, "key.public"),
			 "users", users);
}

bool directory_has_admin(const json_t *directory)
{
	const char *name;
	json_t *user;

	json_object_foreach (value_at(directory, "users"), name, user) {
		json_auto_t *grants = directory_grants(directory, user);

		if (value_at(user, "public_key") == NULL &&
		    (value_int(grants, "/") & RIGHT_ADMINISTER) != 0)
			return true;
	}
	return false;
}

/* ---- invariants ------------------------------------------------------------------------------ */

static void check_holder(const json_t *directory, const char *name, const json_t *holder)
{
	struct path_rights rights;
	json_t *item, *actions;
	const char *resource;
	size_t i;

	PK_ASSERT(identity_name_is_valid(pk_bytes_str(name)));
	PK_ASSERT(value_count(holder, "roles") <= HOLDER_ITEMS_MAX);
	json_array_foreach (value_at(holder, "roles"), i, item)
		PK_ASSERT(role_parse(json_string_value(item), &rights, NULL) == 0);
	json_array_foreach (value_at(holder, "groups"), i, item)
		PK_ASSERT(directory_find(directory, "groups", json_string_value(item)) != NULL);
	json_object_foreach (value_at(holder, "permissions"), resource, actions) {
		PK_ASSERT(directory_find(directory, "acls", resource) != NULL);
		json_array_foreach (actions, i, item)
			PK_ASSERT(permission_parse(resource, json_string_value(item), &rights,
						   NULL) == 0);
	}
}

static void check_user(const json_t *directory, const json_t *user)
{
	const char *provider = value_text(user, "provider_id");
	int logins = (value_at(user, "password_hash") != NULL) +
		     (value_at(user, "public_key") != NULL) + (provider != NULL);

	PK_ASSERT(logins == 1 && value_at(user, "password") == NULL);
	PK_ASSERT(provider == NULL || directory_find(directory, "providers", provider) != NULL);
	PK_ASSERT(value_int(user, "stamp") > 0 &&
		  value_int(user, "stamp") <= value_int(directory, "revision"));
}

void directory_check(const json_t *directory)
{
	const char *name, *theirs;
	json_t *item, *ours;

	PK_ASSERT(value_count(directory, "users") <= USERS_MAX);
	json_object_foreach (value_at(directory, "users"), name, item) {
		check_holder(directory, name, item);
		check_user(directory, item);
	}
	json_object_foreach (value_at(directory, "groups"), name, item)
		check_holder(directory, name, item);
	json_object_foreach (value_at(directory, "providers"), name, item)
		json_object_foreach (value_at(item, "groups"), theirs, ours)
			PK_ASSERT(directory_find(directory, "groups", json_string_value(ours)) !=
				  NULL);
}
