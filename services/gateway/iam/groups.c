/* The routes below /groups. A user lists its groups; a group does not list its members. */
#include "iam/calls_impl.h"

#include "iam/rights.h"

json_t *group_show(const json_t *directory, const char *name)
{
	const json_t *group = directory_find(directory, "groups", name);
	json_t *roles = value_at(group, "roles");

	return json_pack("{ss ss so ss so}", "gid", name, "description",
			 value_str(group, "description"), "url", call_url("groups", name),
			 "provider_type", "internal", "roles",
			 roles != NULL ? json_deep_copy(roles) : json_array());
}

void groups_list(struct iam_call *c)
{
	json_t *list = json_array(), *group;
	const char *name;

	json_object_foreach (value_at(c->directory, "groups"), name, group)
		json_array_append_new(list, group_show(c->directory, name));
	call_list(c, list);
}

void groups_get(struct iam_call *c)
{
	if (call_find(c, "groups", c->names[0]) != NULL)
		c->answer = group_show(c->directory, c->names[0]);
}

void groups_permissions(struct iam_call *c)
{
	if (call_find(c, "groups", c->names[0]) == NULL)
		return;
	call_list(c, json_array());
	permissions_show(c->directory, "groups", c->names[0], NULL, value_at(c->answer, "array"));
}

void groups_put(struct iam_call *c)
{
	static const struct body_member members[] = { DESCRIPTION_MEMBER,
						      { "roles", BODY_LIST, ROLE_BYTES },
						      { 0 } };
	json_t *group = call_read_body(c, members) ? call_create(c, "groups", c->names[0]) : NULL;

	if (group != NULL)
		call_change_roles(c, group);
}

void groups_patch(struct iam_call *c)
{
	static const struct body_member members[] = { DESCRIPTION_MEMBER,
						      { "add_roles", BODY_LIST, ROLE_BYTES },
						      { "remove_roles", BODY_LIST, ROLE_BYTES },
						      { 0 } };

	if (!call_may_patch(c) || !call_read_body(c, members))
		return;
	json_t *group = call_find(c, "groups", c->names[0]);

	if (group != NULL && call_change_roles(c, group))
		call_copy(c, group, "description");
}

static void unmap(json_t *mapping, const char *group)
{
	const char *theirs;
	json_t *ours;
	void *next;

	json_object_foreach_safe (mapping, next, theirs, ours)
		if (strcmp(json_string_value(ours), group) == 0)
			json_object_del(mapping, theirs);
}

void groups_delete(struct iam_call *c)
{
	const char *name;
	json_t *entry;

	if (call_find(c, "groups", c->names[0]) == NULL)
		return;
	json_object_del(value_at(c->directory, "groups"), c->names[0]);
	json_object_foreach (value_at(c->directory, "users"), name, entry)
		member_set_remove(entry, "groups", c->names[0]);
	json_object_foreach (value_at(c->directory, "providers"), name, entry)
		unmap(value_at(entry, "groups"), c->names[0]);
}

static json_t *find_member(struct iam_call *c)
{
	return call_find(c, "groups", c->names[0]) != NULL ? call_find(c, "users", c->names[1])
							   : NULL;
}

void groups_join(struct iam_call *c)
{
	json_t *user = find_member(c);

	if (user != NULL && !member_set_add(user, "groups", c->names[0]))
		call_refuse(c, 409, "ERR_USER_IN_GROUP", "'%s' is in the group '%s' already.",
			    c->names[1], c->names[0]);
}

void groups_leave(struct iam_call *c)
{
	json_t *user = find_member(c);

	if (user != NULL && !member_set_remove(user, "groups", c->names[0]))
		call_refuse(c, 404, "ERR_USER_NOT_IN_GROUP",
			    "'%s' was not added to the group '%s' here.", c->names[1], c->names[0]);
}
