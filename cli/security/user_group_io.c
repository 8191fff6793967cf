/* paddock user group: groups of users, which hold roles for all their members. */
#include "cli/security/user_io.h"
#include "cli/table.h"

static int list(struct remote *r)
{
	json_auto_t *groups = NULL, *users = NULL;

	if (user_ask(r, "GET", "groups", NULL, NULL, &groups) != 0 ||
	    user_ask(r, "GET", "users?type=all", NULL, NULL, &users) != 0)
		return r->err.code;
	DOC_EACH (group, value_at(groups, "array")) {
		json_t *members = value_ensure(group.at, "members", json_array());

		DOC_EACH (user, value_at(users, "array"))
			if (value_lists(value_at(user.at, "groups"), value_str(group.at, "gid")))
				json_array_append(members, value_at(user.at, "uid"));
	}
	if (r->cli->set.json) {
		doc_print(value_at(groups, "array"));
		return CLI_OK;
	}
	struct table t = table_new("group roles members description");

	DOC_EACH (group, value_at(groups, "array")) {
		struct pk_buf roles = PK_BUF_INIT, members = PK_BUF_INIT;

		user_add_roles(value_at(group.at, "roles"), &roles);
		doc_join(value_at(group.at, "members"), &members);
		table_text(&t, value_str(group.at, "gid"));
		table_take(&t, &roles);
		table_take(&t, &members);
		table_text(&t, value_str(group.at, "description"));
	}
	table_print(&t, "There are no groups of users.");
	return CLI_OK;
}

static const struct verb {
	const char *name, *method, *roles_member, *done;
} verbs[] = {
	{ "add", "PUT", "roles", "is added" },
	{ "grant", "PATCH", "add_roles", "has those roles now" },
	{ "revoke", "PATCH", "remove_roles", "no longer has those roles" },
	{ "rm", "DELETE", NULL, "is removed" },
};

static int change(struct remote *r, const struct verb *verb, json_t *roles)
{
	const struct cli *c = r->cli;
	json_auto_t *body = NULL;

	if (c->args.count < 2)
		return pk_err_set(&r->err, PK_EINVAL, "name the group: paddock user group %s NAME",
				  verb->name);
	if (verb->roles_member == NULL &&
	    (json_array_size(roles) > 0 || c->set.description != NULL))
		return pk_err_set(&r->err, PK_EINVAL, "rm takes only the name of one group");
	if (strcmp(verb->method, "PATCH") == 0 && json_array_size(roles) == 0)
		return pk_err_set(&r->err, PK_EINVAL, "name a role, such as operator:/shop");
	if (verb->roles_member != NULL) {
		body = json_pack("{sO}", verb->roles_member, roles);
		user_set_text(body, "description", c->set.description);
	}
	if (user_ask(r, verb->method, "groups", c->args.items[1], body, NULL) != 0)
		return r->err.code;
	if (c->set.json)
		doc_print_line(json_pack("{so}", "gid", value_string(c->args.items[1])));
	else
		cli_say("the group %s %s", c->args.items[1], verb->done);
	return CLI_OK;
}

int cmd_user_group(struct remote *r)
{
	const struct cli *c = r->cli;
	const char *verb = c->args.count > 0 ? c->args.items[0] : "list";
	json_auto_t *roles = user_words(&c->args, 2), *more = user_words(&c->set.user_roles, 0);

	json_array_extend(roles, more);
	for (size_t i = 0; i < PK_COUNT(verbs); i++)
		if (strcmp(verb, verbs[i].name) == 0)
			return change(r, &verbs[i], roles);
	if (strcmp(verb, "list") != 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "'%s' is none of list, add, rm, grant and revoke", verb);
	if (c->args.count > 1 || json_array_size(roles) > 0 || c->set.description != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "list takes no name, role or description");
	return list(r);
}
