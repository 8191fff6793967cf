/* The routes below /acls: DC/OS's permission strings. Permissions are stored with the user or group that has them. */
#include "iam/calls_impl.h"

#include <strings.h>

#include "iam/rights.h"

#define RESOURCE_BYTES 384

static const char *const holder_tables[] = { "users", "groups" };
static const struct body_member members[] = { DESCRIPTION_MEMBER, { 0 } };

/* Reads the path's resource, whose slashes are still "%2F" after one decoding. Returns false after a refusal. */
static bool read_resource(struct iam_call *c, const char *action, char out[RESOURCE_BYTES],
			  struct path_rights *rights)
{
	struct pk_err err = PK_ERR_INIT;
	const char *at = c->names[0];
	size_t len = 0;

	for (; *at != '\0' && len + 1 < RESOURCE_BYTES; len++) {
		bool is_slash = strncasecmp(at, "%2F", 3) == 0;

		out[len] = (char)(is_slash ? '/' : *at);
		at += is_slash ? 3 : 1;
	}
	out[len] = '\0';
	if (*at != '\0')
		return call_refuse(c, 400, ERR_INVALID, "A resource has at most %d bytes.",
				   RESOURCE_BYTES - 1);
	return permission_parse(out, action != NULL ? action : "full", rights, &err) == 0 ||
	       call_refuse(c, 400, "ERR_INVALID_RESOURCE_ID", "%s.", err.text);
}

static json_t *find_acl(struct iam_call *c, char resource[RESOURCE_BYTES])
{
	struct path_rights rights;

	return read_resource(c, NULL, resource, &rights) ? call_find(c, "acls", resource) : NULL;
}

static json_t *actions_of(const json_t *holder, const char *resource)
{
	return json_object_get(value_at(holder, "permissions"), resource);
}

/* ---- reading --------------------------------------------------------------------------------- */

static json_t *acl_show(const json_t *directory, const char *resource, const char *url_member)
{
	return json_pack("{ss ss so}", "rid", resource, "description",
			 value_str(directory_find(directory, "acls", resource), "description"),
			 url_member, call_url("acls", resource));
}

static json_t *actions_show(const json_t *directory, const char *resource, const char *table,
			    const char *name)
{
	json_auto_t *url = call_url_below("acls", resource, table, name);
	json_t *list = json_array(), *action;
	size_t i;

	json_array_foreach (actions_of(directory_find(directory, table, name), resource), i, action)
		json_array_append_new(
			list, json_pack("{ss ss++}", "name", json_string_value(action), "url",
					json_string_value(url), "/", json_string_value(action)));
	return list;
}

void permissions_show(const json_t *directory, const char *table, const char *name,
		      const char *member, json_t *out)
{
	const char *resource;
	json_t *actions;

	json_object_foreach (value_at(directory_find(directory, table, name), "permissions"),
			     resource, actions) {
		json_t *entry = acl_show(directory, resource, "aclurl");

		json_object_set_new(entry, "actions",
				    actions_show(directory, resource, table, name));
		if (member != NULL)
			json_object_update_new(
				entry, json_pack("{ss so}", "gid", name, "membershipurl",
						 call_url_below(table, name, "users", member)));
		json_array_append_new(out, entry);
	}
}

void acls_list(struct iam_call *c)
{
	json_t *list = json_array(), *acl;
	const char *resource;

	json_object_foreach (value_at(c->directory, "acls"), resource, acl)
		json_array_append_new(list, acl_show(c->directory, resource, "url"));
	call_list(c, list);
}

void acls_get(struct iam_call *c)
{
	char resource[RESOURCE_BYTES];

	if (find_acl(c, resource) != NULL)
		c->answer = acl_show(c->directory, resource, "url");
}

static json_t *holders_show(const json_t *directory, const char *resource, const char *table,
			    const char *id_member, const char *url_member)
{
	json_t *list = json_array(), *holder;
	const char *name;

	json_object_foreach (value_at(directory, table), name, holder)
		if (actions_of(holder, resource) != NULL)
			json_array_append_new(
				list, json_pack("{ss so so}", id_member, name, url_member,
						call_url(table, name), "actions",
						actions_show(directory, resource, table, name)));
	return list;
}

void acls_permissions(struct iam_call *c)
{
	char resource[RESOURCE_BYTES];

	if (find_acl(c, resource) != NULL)
		c->answer = json_pack(
			"{so so}", "users",
			holders_show(c->directory, resource, "users", "uid", "userurl"), "groups",
			holders_show(c->directory, resource, "groups", "gid", "groupurl"));
}

static void list_actions(struct iam_call *c, const char *table)
{
	char resource[RESOURCE_BYTES];

	if (find_acl(c, resource) != NULL && call_find(c, table, c->names[1]) != NULL)
		call_list(c, actions_show(c->directory, resource, table, c->names[1]));
}

static void say_allowed(struct iam_call *c, const char *table)
{
	char resource[RESOURCE_BYTES];
	struct path_rights asked;

	if (!read_resource(c, c->names[2], resource, &asked) ||
	    call_find(c, table, c->names[1]) == NULL)
		return;
	json_auto_t *grants = directory_grants(c->directory,
					       directory_find(c->directory, table, c->names[1]));
	struct caller *holder = caller_new_user(c->names[1], NULL);
	const char *path;
	json_t *rights;

	json_object_foreach (grants, path, rights)
		caller_grant(holder, (unsigned)json_integer_value(rights), path);
	c->answer = json_pack("{sb}", "allowed", caller_may(holder, asked.rights, asked.path));
	caller_unref(holder);
}

/* ---- changes --------------------------------------------------------------------------------- */

void acls_put(struct iam_call *c)
{
	char resource[RESOURCE_BYTES];
	struct path_rights rights;

	if (call_read_body(c, members) && read_resource(c, NULL, resource, &rights))
		call_create(c, "acls", resource);
}

void acls_patch(struct iam_call *c)
{
	char resource[RESOURCE_BYTES];
	json_t *acl = call_read_body(c, members) ? find_acl(c, resource) : NULL;

	if (acl != NULL)
		call_copy(c, acl, "description");
}

void acls_delete(struct iam_call *c)
{
	char resource[RESOURCE_BYTES];
	const char *name;
	json_t *holder;

	if (find_acl(c, resource) == NULL)
		return;
	json_object_del(value_at(c->directory, "acls"), resource);
	for (size_t i = 0; i < PK_COUNT(holder_tables); i++)
		json_object_foreach (value_at(c->directory, holder_tables[i]), name, holder)
			json_object_del(value_at(holder, "permissions"), resource);
}

/* DC/OS wants the resource to be created first. Here a grant does that too. */
static void grant(struct iam_call *c, const char *table)
{
	char resource[RESOURCE_BYTES];
	struct path_rights rights;

	c->body = NULL;
	if (!read_resource(c, c->names[2], resource, &rights))
		return;
	json_t *holder = call_find(c, table, c->names[1]);

	if (holder == NULL || (directory_find(c->directory, "acls", resource) == NULL &&
			       call_create(c, "acls", resource) == NULL))
		return;
	c->status = 204;
	if (!member_set_add(value_ensure(holder, "permissions", json_object()), resource,
			    c->names[2]))
		call_refuse(c, 409, "ERR_PERMISSION_EXISTS", "'%s' has that permission already.",
			    c->names[1]);
	else if (value_count(holder, "permissions") > HOLDER_ITEMS_MAX)
		call_refuse(c, 409, "ERR_LIMIT", "A user or a group has at most %d permissions.",
			    HOLDER_ITEMS_MAX);
}

static void revoke_actions(struct iam_call *c, const char *table)
{
	char resource[RESOURCE_BYTES];
	json_t *holder = find_acl(c, resource) != NULL ? call_find(c, table, c->names[1]) : NULL;
	json_t *permissions = value_at(holder, "permissions");

	if (holder == NULL)
		return;
	if (c->names[2] != NULL ? !member_set_remove(permissions, resource, c->names[2])
				: json_object_del(permissions, resource) != 0)
		call_refuse(c, 404, "ERR_UNKNOWN_PERMISSION",
			    "'%s' was not granted that permission.", c->names[1]);
}

void acls_user_actions(struct iam_call *c)
{
	list_actions(c, "users");
}

void acls_group_actions(struct iam_call *c)
{
	list_actions(c, "groups");
}

void acls_user_allowed(struct iam_call *c)
{
	say_allowed(c, "users");
}

void acls_group_allowed(struct iam_call *c)
{
	say_allowed(c, "groups");
}

void acls_user_grant(struct iam_call *c)
{
	grant(c, "users");
}

void acls_group_grant(struct iam_call *c)
{
	grant(c, "groups");
}

void acls_user_revoke(struct iam_call *c)
{
	revoke_actions(c, "users");
}

void acls_group_revoke(struct iam_call *c)
{
	revoke_actions(c, "groups");
}
