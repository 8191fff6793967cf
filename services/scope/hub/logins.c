#include "hub/logins.h"

#include <strings.h>

#include "api/json_tree.h"
#include "base/mem.h"
#include "base/text.h"

#define ROLES "viewer, operator, admin or probe"

static const struct role {
	const char *name;
	unsigned rights;
} roles[] = {
	{ "viewer", RIGHTS_VIEWER },
	{ "operator", RIGHTS_OPERATOR },
	{ "admin", RIGHTS_ADMIN },
	{ "probe", 0 },
};

/* Adds the caller of the next credential. Returns false if there is no such role. */
static bool add_caller(struct hub_logins *l, const char *principal, const char *role)
{
	for (const struct role *r = roles; role != NULL && r < roles + PK_COUNT(roles); r++) {
		if (strcasecmp(r->name, role) != 0)
			continue;
		struct caller *c = caller_new_user(principal, NULL);

		if (r->rights != 0)
			caller_grant(c, r->rights, "/");
		l->callers = pk_realloc(l->callers, (l->count + 1) * sizeof(*l->callers));
		l->callers[l->count++] = c;
		return true;
	}
	return false;
}

static int parse_json(struct hub_logins *l, struct pk_bytes text, struct pk_err *err)
{
	if (credentials_parse(&l->credentials, text, err) != 0)
		return err->code;
	json_auto_t *tree = json_tree_parse_file(text, err);
	json_t *member = json_object_get(tree, "credentials"),
	       *list = member != NULL ? member : tree;

	for (size_t i = 0; i < l->credentials.count; i++) {
		const json_t *entry = json_is_array(list) ? json_array_get(list, i) : list;

		if (!add_caller(l, l->credentials.all[i].principal,
				json_string_value(json_object_get(entry, "role"))))
			return pk_err_set(err, PK_EINVAL, "entry %zu: \"role\" must be " ROLES,
					  i + 1);
	}
	return 0;
}

/* Adds the line's caller, and appends the line without its role. */
static bool split_line(struct hub_logins *l, char *line, struct pk_buf *without_roles)
{
	char *rest = NULL, *words[4];

	for (size_t i = 0; i < PK_COUNT(words); i++)
		words[i] = strtok_r(i == 0 ? line : NULL, " \t\r", &rest);
	if (words[0] == NULL || words[0][0] == '#')
		return true;
	if ((words[3] != NULL && words[3][0] != '#') || !add_caller(l, words[0], words[2]))
		return false;
	pk_buf_printf(without_roles, "%s %s", words[0], words[1]);
	return true;
}

static int parse_lines(struct hub_logins *l, struct pk_bytes text, struct pk_err *err)
{
	char *copy = pk_strndup((const char *)text.data, text.len), *rest = copy, *line;
	struct pk_buf without_roles = PK_BUF_INIT;
	int rc = 0;

	for (size_t number = 1; rc == 0 && (line = strsep(&rest, "\n")) != NULL; number++) {
		if (!split_line(l, line, &without_roles))
			rc = pk_err_set(
				err, PK_EINVAL,
				"line %zu: expected NAME PASSWORD ROLE, where the role is " ROLES,
				number);
		pk_buf_add_u8(&without_roles, '\n');
	}
	if (rc == 0)
		rc = credentials_parse(&l->credentials, pk_buf_bytes(&without_roles), err);
	if (rc == 0 && l->credentials.count != l->count)
		rc = pk_err_set(err, PK_EINVAL,
				"a name begins with a character that is not allowed");
	pk_buf_release(&without_roles);
	free(copy);
	return rc;
}

int hub_logins_parse(struct hub_logins *l, struct pk_bytes text, struct pk_err *err)
{
	if (pk_text_unmark(&text, err) != 0)
		return err->code;
	struct pk_bytes bare = pk_text_trim(text);

	if (bare.len == 0)
		return pk_err_set(err, PK_EINVAL, "it names no login");
	return bare.data[0] == '{' || bare.data[0] == '[' ? parse_json(l, text, err)
							  : parse_lines(l, text, err);
}

int hub_logins_add_admin(struct hub_logins *l, const char *login, struct pk_err *err)
{
	struct pk_bytes line = pk_text_line(pk_bytes_str(login));
	char *user = pk_strndup((const char *)line.data, line.len), *colon = strchr(user, ':');
	int rc = 0;

	if (colon != NULL)
		*colon = '\0';
	if (colon == NULL || colon == user || colon[1] == '\0')
		rc = pk_err_set(err, PK_EINVAL, "it must be USER:PASSWORD, or file://PATH");
	else if (credentials_find(&l->credentials, pk_bytes_str(user)) != NULL)
		rc = pk_err_set(err, PK_EINVAL, "its user is in the file of --credentials too");
	else if (add_caller(l, user, "admin"))
		credentials_add(&l->credentials,
				&(struct credential){ .principal = user, .secret = colon + 1 });
	free(user);
	return rc;
}

const struct caller *hub_logins_find(const struct hub_logins *l, const char *principal)
{
	const struct credential *c = credentials_find(&l->credentials, pk_bytes_str(principal));

	return c != NULL ? l->callers[c - l->credentials.all] : &caller_nobody;
}

void hub_logins_release(struct hub_logins *l)
{
	for (size_t i = 0; i < l->count; i++)
		caller_unref(l->callers[i]);
	free(l->callers);
	credentials_release(&l->credentials);
	*l = (struct hub_logins){ 0 };
}
