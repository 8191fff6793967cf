/* paddock user add, list, show, rm, passwd, grant and revoke. The API is DC/OS's /acs/api/v1. */
#include "cli/security/user_io.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/security/password_io.h"
#include "cli/table.h"
#include "seed/trust_io.h"

#define PEM_BYTES_MAX 32768

/* ---- shared ---- */

int user_ask(struct remote *r, const char *method, const char *collection, const char *name,
	     const json_t *body, json_t **answer)
{
	bool is_forced = r->cli->set.force_user && strcmp(method, "GET") != 0;

	if (name != NULL && (*name == '\0' || strchr(name, '/') != NULL))
		return pk_err_set(&r->err, PK_EINVAL,
				  "'%s' is not a name: use letters, digits and ._@+-", name);
	int rc = remote_send(r, remote_gateway, (struct request){ .method = method, .json = body },
			     answer, "/acs/api/v1/%s%s%s%s", collection, name != NULL ? "/" : "",
			     name != NULL ? remote_encode(r, name) : "",
			     is_forced ? "?force=true" : "");
	if (r->status == 404 && strstr(pk_buf_str(&r->body), "ERR_UNKNOWN_") == NULL)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this cluster has no logins: make one with paddock up --secure or "
			"paddock cluster init");
	return rc;
}

json_t *user_words(const struct pk_strs *words, size_t first)
{
	json_t *list = json_array();

	for (size_t i = first; i < words->count; i++) {
		pk_strs_auto_t parts = pk_strs_split(words->items[i], ",");

		for (size_t k = 0; k < parts.count; k++)
			json_array_append_new(list, value_string(parts.items[k]));
	}
	return list;
}

void user_set_text(json_t *body, const char *member, const char *text)
{
	if (text != NULL)
		json_object_set_new(body, member, value_string(text));
}

int user_set_file(struct remote *r, json_t *body, const char *member, const char *path)
{
	pk_buf_auto_t raw = PK_BUF_INIT, text = PK_BUF_INIT;

	if (path == NULL)
		return 0;
	if (pk_file_read(path, PEM_BYTES_MAX, &raw, &r->err) != 0)
		return r->err.code;
	if (pk_text_decode(pk_buf_bytes(&raw), &text, &r->err) != 0)
		return pk_err_wrap(&r->err, "%s", path);
	if (strstr(pk_buf_str(&text), "PRIVATE KEY") != NULL)
		return pk_err_set(
			&r->err, PK_EINVAL,
			"%s holds a private key, which was not sent. This writes its public "
			"half: openssl pkey -in %s -pubout",
			path, path);
	if (text.len == 0)
		return pk_err_set(&r->err, PK_EINVAL, "%s is empty", path);
	user_set_text(body, member, pk_buf_str(&text));
	return 0;
}

int user_set_password(struct remote *r, json_t *body, const char *member, const char *file,
		      const char *what, bool repeat)
{
	pk_buf_auto_t password = PK_BUF_INIT;
	int rc = password_read(file, what, repeat, &password, &r->err);
	json_t *text = rc == 0 ? json_stringn((const char *)password.data, password.len) : NULL;

	if (rc == 0 && json_object_set_new(body, member, text) != 0)
		return pk_err_set(&r->err, PK_EINVAL, "the password is not UTF-8 text");
	return rc;
}

void user_add_roles(const json_t *roles, struct pk_buf *out)
{
	DOC_EACH (role, roles) {
		const char *text = json_is_string(role.at) ? json_string_value(role.at) : "";
		size_t len = strlen(text);

		if (len > 2 && strcmp(text + len - 2, ":/") == 0)
			len -= 2;
		pk_buf_printf(out, "%s%.*s", role.index > 0 ? "," : "", (int)len, text);
	}
}

int user_first_admin(const struct cli *cli, const struct cluster *c, struct net_loop *l,
		     int64_t timeout_ms, struct pk_buf *password, struct pk_err *err)
{
	struct remote r = remote_on(cli, l);
	json_auto_t *users = NULL,
		    *admin = json_pack("{ss}", "description", "The first administrator");

	free(r.authorization); /* $PADDOCK_LOGIN must not take the place of the certificate */
	r.authorization = NULL;
	r.timeout_ms = timeout_ms;
	remote_use_cluster(&r, c);
	int rc = user_ask(&r, "GET", "users?type=all", NULL, NULL, &users);
	if (rc == 0 && value_count(users, "array") == 0 &&
	    (rc = trust_random(TRUST_CODE_GROUPS, password, &r.err)) == 0) {
		user_set_text(admin, "password", pk_buf_str(password));
		rc = user_ask(&r, "PUT", "users", "admin", admin, NULL);
	}
	*err = r.err;
	remote_release(&r);
	return rc;
}

/* ---- showing ---- */

static const char *login_of(const json_t *user)
{
	if (value_flag(user, "is_service"))
		return "key";
	if (value_flag(user, "is_remote"))
		return "sso";
	return value_is(user, "provider_type", "certificate") ? "certificate" : "password";
}

int cmd_user_list(struct remote *r)
{
	json_auto_t *answer = NULL;

	if (user_ask(r, "GET", "users?type=all", NULL, NULL, &answer) != 0)
		return r->err.code;
	if (r->cli->set.json) {
		doc_print(value_at(answer, "array"));
		return CLI_OK;
	}
	struct table t = table_new("user login roles groups description");

	DOC_EACH (user, value_at(answer, "array")) {
		struct pk_buf roles = PK_BUF_INIT, groups = PK_BUF_INIT;

		user_add_roles(value_at(user.at, "roles"), &roles);
		doc_join(value_at(user.at, "groups"), &groups);
		table_text(&t, value_str(user.at, "uid"));
		table_text(&t, login_of(user.at));
		table_take(&t, &roles);
		table_take(&t, &groups);
		table_text(&t, value_str(user.at, "description"));
	}
	table_print(&t, "There are no users.");
	return CLI_OK;
}

static void say_line(const char *label, struct pk_buf *text, const char *group)
{
	if (text->len > 0)
		cli_say("%-12s %s%s%s", label, pk_buf_str(text),
			group != NULL ? "  by the group " : "", group != NULL ? group : "");
	pk_buf_release(text);
}

static void say_user(const json_t *user)
{
	struct pk_buf text = PK_BUF_INIT;

	cli_say("%-12s %s", "user", value_str(user, "uid"));
	pk_buf_add_str(&text, value_str(user, "description"));
	say_line("description", &text, NULL);
	cli_say("%-12s %s%s%s", "login", login_of(user),
		value_flag(user, "is_remote") ? " at " : "", value_str(user, "provider_id"));
	if (value_flag(user, "tokens_without_exp"))
		cli_say("%-12s may lack the claim exp", "its tokens");
	doc_join(value_at(user, "groups"), &text);
	say_line("groups", &text, NULL);
	user_add_roles(value_at(user, "roles"), &text);
	say_line("roles", &text, NULL);
	DOC_MEMBERS (value_at(user, "group_roles"), group, roles) {
		user_add_roles(roles, &text);
		say_line("roles", &text, group);
	}
	DOC_EACH (permission, value_at(user, "permissions")) {
		pk_buf_add_str(&text, value_str(permission.at, "rid"));
		DOC_EACH (action, value_at(permission.at, "actions"))
			pk_buf_printf(&text, " %s", value_str(action.at, "name"));
		say_line("permission", &text, value_text(permission.at, "gid"));
	}
	if (value_count(user, "roles") + value_count(user, "group_roles") +
		    value_count(user, "permissions") ==
	    0)
		cli_say("%-12s none, so this user may do nothing", "roles");
}

static int show(struct remote *r, const json_t *user)
{
	if (r->cli->set.json)
		doc_print(user);
	else
		say_user(user);
	return CLI_OK;
}

int cmd_user_show(struct remote *r)
{
	const char *name = r->cli->args.count > 0 ? r->cli->args.items[0] : NULL;
	json_auto_t *user = NULL;

	if (user_ask(r, "GET", name != NULL ? "users" : "auth/whoami", name, NULL, &user) != 0)
		return r->err.code;
	return show(r, user);
}

/* ---- changing ---- */

/* Prints the result of a change as a sentence, or with --json as the user's name. */
static int say_done(const struct remote *r, const char *name, const char *what)
{
	if (r->cli->set.json)
		doc_print_line(json_pack("{so}", "uid", value_string(name)));
	else
		cli_say("%s %s", name, what);
	return CLI_OK;
}

/* Fills in how the new user logs in. If no option says so, `made` gets a new password. */
static int choose_login(struct remote *r, json_t *body, struct pk_buf *made)
{
	const struct cli_settings *set = &r->cli->set;
	int ways = (set->first_password != NULL) + (set->public_key != NULL) +
		   (set->user_provider != NULL);

	if (ways > 1)
		return pk_err_set(&r->err, PK_EINVAL,
				  "give only one of --password-file, --public-key and --sso");
	user_set_text(body, "provider_id", set->user_provider);
	user_set_text(body, "subject", set->user_subject);
	if (set->first_password != NULL)
		return user_set_password(r, body, "password", set->first_password, "Password",
					 false);
	if (ways > 0)
		return user_set_file(r, body, "public_key", set->public_key);
	int rc = trust_random(TRUST_CODE_GROUPS, made, &r->err);

	user_set_text(body, "password", pk_buf_str(made));
	return rc;
}

int cmd_user_add(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *name = r->cli->args.items[0];
	json_auto_t *body = json_pack("{so}", "groups", user_words(&set->user_groups, 0));
	pk_buf_auto_t made = PK_BUF_INIT;

	if (set->user_roles.count > 0)
		json_object_set_new(body, "roles", user_words(&set->user_roles, 0));
	if (set->tokens_without_exp)
		json_object_set_new(body, "tokens_without_exp", json_true());
	user_set_text(body, "description", set->description);
	int rc = choose_login(r, body, &made);
	if (rc != 0 || (rc = user_ask(r, "PUT", "users", name, body, NULL)) != 0)
		return rc;
	const char *password = made.len > 0 ? pk_buf_str(&made) : NULL;

	if (set->json)
		doc_print_line(
			json_pack("{so ss*}", "uid", value_string(name), "password", password));
	else if (password != NULL)
		cli_say("%s is added, with the password %s   (it is not shown again)", name,
			password);
	else
		cli_say("%s is added", name);
	if (value_count(body, "roles") + value_count(body, "groups") == 0)
		cli_note("no role was given: paddock user grant %s operator:/GROUP adds one", name);
	return CLI_OK;
}

int cmd_user_bind(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	json_auto_t *body = json_object();

	user_set_text(body, "subject", args->count > 1 ? args->items[1] : "");
	if (user_ask(r, "PATCH", "users", args->items[0], body, NULL) != 0)
		return r->err.code;
	return say_done(r, args->items[0],
			args->count > 1 ? "is bound to that account, and its logins have ended"
					: "goes to the next account that logs in with this name");
}

int cmd_user_rm(struct remote *r)
{
	const char *name = r->cli->args.items[0];
	json_auto_t *user = NULL;

	if (user_ask(r, "GET", "users", name, NULL, &user) != 0 ||
	    user_ask(r, "DELETE", "users", name, NULL, NULL) != 0)
		return r->err.code;
	if (value_flag(user, "is_remote"))
		cli_note("a member of a mapped group comes back at the next login: remove them at "
			 "the "
			 "provider %s too",
			 value_str(user, "provider_id"));
	return say_done(r, name, "is removed, and its logins have ended");
}

static int read_new_login(struct remote *r, json_t *body, const char *name, bool is_own)
{
	const struct cli_settings *set = &r->cli->set;

	if (set->public_key != NULL &&
	    (set->password_file != NULL || set->current_password != NULL))
		return pk_err_set(&r->err, PK_EINVAL, "give a password or --public-key, not both");
	if (set->public_key != NULL)
		return user_set_file(r, body, "public_key", set->public_key);
	if (is_own && set->current_password == NULL && set->password_file != NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "to change your own password, give --current-password-file too");
	if ((is_own || set->current_password != NULL) &&
	    user_set_password(r, body, "current_password", set->current_password,
			      "Current password", false) != 0)
		return r->err.code;
	pk_text_auto_t *what = pk_asprintf("New password of %s", name);

	return user_set_password(r, body, "password", set->password_file, what, true);
}

int cmd_user_passwd(struct remote *r)
{
	json_auto_t *me = NULL, *body = json_object();

	if (user_ask(r, "GET", "auth/whoami", NULL, NULL, &me) != 0)
		return r->err.code;
	if (r->cli->args.count == 0 && value_is(me, "provider_type", "certificate"))
		return pk_err_set(
			&r->err, PK_EINVAL,
			"you use a certificate: name the user, as in paddock user passwd admin");
	const char *name = r->cli->args.count > 0 ? r->cli->args.items[0] : value_str(me, "uid");
	bool is_own = value_is(me, "uid", name);

	if (read_new_login(r, body, name, is_own) != 0 ||
	    user_ask(r, "PATCH", "users", name, body, NULL) != 0)
		return r->err.code;
	if (is_own && r->has_saved_token)
		cli_note("run paddock login to go on");
	return say_done(r, name,
			r->cli->set.public_key != NULL
				? "has a new key, and its earlier logins have ended"
				: "has a new password, and its earlier logins have ended");
}

static int change_rights(struct remote *r, bool grants)
{
	const struct cli *c = r->cli;
	json_auto_t *roles = user_words(&c->args, 1), *more = user_words(&c->set.user_roles, 0);
	json_auto_t *body = json_object(), *user = NULL;

	json_array_extend(roles, more);
	if (json_array_size(roles) > 0)
		json_object_set(body, grants ? "add_roles" : "remove_roles", roles);
	if (c->set.user_groups.count > 0)
		json_object_set_new(body, grants ? "add_groups" : "remove_groups",
				    user_words(&c->set.user_groups, 0));
	if (c->set.tokens_without_exp)
		json_object_set_new(body, "tokens_without_exp", json_boolean(grants));
	if (json_object_size(body) == 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "name a role such as operator:/shop, or give --group GROUP");
	if (user_ask(r, "PATCH", "users", c->args.items[0], body, NULL) != 0)
		return r->err.code;
	/* The admin of a group may change roles there, but may not see all that a user has. */
	if (user_ask(r, "GET", "users", c->args.items[0], NULL, &user) != 0)
		return say_done(r, c->args.items[0], "is changed");
	return show(r, user);
}

int cmd_user_grant(struct remote *r)
{
	return change_rights(r, true);
}

int cmd_user_revoke(struct remote *r)
{
	return change_rights(r, false);
}
