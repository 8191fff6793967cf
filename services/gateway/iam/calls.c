#include "iam/calls_impl.h"

#include "base/encode.h"
#include "base/mem.h"
#include "base/mutant.h"
#include "iam/rights.h"

const struct iam_route iam_routes[] = {
#define CALL(method, path, handler, need, help)                                                    \
	{ #method, IAM_PREFIX path, handler, NEED_##need, help },
#include "iam/calls.tbl"
};
const size_t iam_route_count = PK_COUNT(iam_routes);

static const struct table_kind {
	const char *table, *noun, *unknown, *exists;
	size_t count_max;
} table_kinds[] = {
	{ "users", "user", "ERR_UNKNOWN_USER_ID", "ERR_USER_EXISTS", USERS_MAX },
	{ "groups", "group", "ERR_UNKNOWN_GROUP_ID", "ERR_GROUP_EXISTS", GROUPS_MAX },
	{ "acls", "resource", "ERR_UNKNOWN_RESOURCE_ID", "ERR_ACL_EXISTS", ACLS_MAX },
	{ "providers", "provider", "ERR_UNKNOWN_PROVIDER_ID", "ERR_PROVIDER_EXISTS",
	  PROVIDERS_MAX },
};

/* ---- answers --------------------------------------------------------------------------------- */

json_t *iam_error(unsigned status, const char *code, const char *description)
{
	static const struct {
		unsigned status;
		const char *title;
	} titles[] = { { 400, "Bad Request" },        { 401, "Unauthorized" },
		       { 403, "Forbidden" },          { 404, "Not Found" },
		       { 405, "Method Not Allowed" }, { 409, "Conflict" },
		       { 429, "Too Many Requests" },  { 503, "Service Unavailable" } };
	const char *title = "Error";

	for (size_t i = 0; i < PK_COUNT(titles); i++)
		if (titles[i].status == status)
			title = titles[i].title;
	return json_pack("{ss so ss?}", "title", title, "description", value_string(description),
			 "code", code);
}

bool call_refuse(struct iam_call *c, unsigned status, const char *code, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	json_decref(c->answer);
	c->answer = iam_error(status, code, pk_buf_str(&text));
	c->status = status;
	pk_buf_release(&text);
	return false;
}

void call_list(struct iam_call *c, json_t *array)
{
	c->answer = json_pack("{so}", "array", array);
}

json_t *call_url_below(const char *table, const char *name, const char *below, const char *member)
{
	struct pk_buf url = PK_BUF_INIT;

	pk_buf_printf(&url, IAM_PREFIX "/%s/", table);
	for (const char *at = name; *at != '\0'; at++)
		pk_buf_printf(&url, "%.*s", *at == '/' ? 5 : 1, *at == '/' ? "%252F" : at);
	if (below != NULL)
		pk_buf_printf(&url, "/%s/%s", below, member);
	json_t *text = value_string(pk_buf_str(&url));

	pk_buf_release(&url);
	return text;
}

json_t *call_url(const char *table, const char *name)
{
	return call_url_below(table, name, NULL, NULL);
}

/* ---- bodies ---------------------------------------------------------------------------------- */

static bool is_text(const json_t *v, size_t bytes_max)
{
	return json_is_string(v) && json_string_length(v) <= bytes_max &&
	       strlen(json_string_value(v)) == json_string_length(v);
}

static bool fits(const struct body_member *m, json_t *v)
{
	bool ok = m->type == BODY_TEXT   ? is_text(v, m->bytes_max)
		  : m->type == BODY_LIST ? json_is_array(v)
					 : json_is_object(v);
	const char *key;
	json_t *item;
	size_t i;

	json_array_foreach (v, i, item)
		ok = ok && is_text(item, m->bytes_max);
	json_object_foreach (v, key, item)
		ok = ok && strlen(key) <= m->bytes_max && is_text(item, m->bytes_max);
	return ok && json_array_size(v) + json_object_size(v) <= HOLDER_ITEMS_MAX;
}

static bool refuse_member(struct iam_call *c, const char *key, const struct body_member *members)
{
	struct pk_buf known = PK_BUF_INIT;

	for (const struct body_member *m = members; m->name != NULL; m++)
		pk_buf_printf(&known, "%s%s", m == members ? "" : ", ", m->name);
	call_refuse(c, 400, ERR_INVALID, "The member '%.100s' is unknown. The body may have: %s.",
		    key, pk_buf_str(&known));
	pk_buf_release(&known);
	return false;
}

bool call_read_body(struct iam_call *c, const struct body_member *members)
{
	static const char *const forms[] = { "a string", "an array of strings, each",
					     "an object of strings, each" };
	const char *key;
	json_t *v;

	if (c->body != NULL && !json_is_object(c->body))
		return call_refuse(c, 400, ERR_INVALID, "The body must be a JSON object.");
	json_object_foreach ((json_t *)(uintptr_t)c->body, key, v) {
		const struct body_member *m = members;

		while (m->name != NULL && strcmp(m->name, key) != 0)
			m++;
		if (m->name == NULL)
			return refuse_member(c, key, members);
		if (m->type == BODY_FLAG && !json_is_null(v) && !json_is_boolean(v))
			return call_refuse(c, 400, ERR_INVALID, "'%s' must be true or false.", key);
		if (m->type != BODY_FLAG && !json_is_null(v) && !fits(m, v))
			return call_refuse(c, 400, ERR_INVALID,
					   "'%s' must be %s of at most %zu bytes.", key,
					   forms[m->type], m->bytes_max);
	}
	return true;
}

void call_copy(const struct iam_call *c, json_t *to, const char *member)
{
	if (value_is(c->body, member, ""))
		json_object_del(to, member);
	else if (value_at(c->body, member) != NULL)
		json_object_set_new(to, member, json_deep_copy(value_at(c->body, member)));
}

/* ---- entries --------------------------------------------------------------------------------- */

static const struct table_kind *kind_of(const char *table)
{
	const struct table_kind *kind = table_kinds;

	while (strcmp(kind->table, table) != 0)
		kind++;
	return kind;
}

json_t *call_find(struct iam_call *c, const char *table, const char *name)
{
	json_t *entry = directory_find(c->directory, table, name);

	if (entry == NULL)
		call_refuse(c, 404, kind_of(table)->unknown, "There is no %s '%.300s'.",
			    kind_of(table)->noun, name);
	return entry;
}

json_t *call_create(struct iam_call *c, const char *table, const char *name)
{
	const struct table_kind *kind = kind_of(table);

	if (strcmp(table, "acls") != 0 && !identity_name_is_valid(pk_bytes_str(name))) {
		call_refuse(c, 400, ERR_INVALID,
			    "'%.140s' cannot name a %s: use up to %d letters, digits and ._@+-",
			    name, kind->noun, USER_NAME_BYTES - 1);
	} else if (directory_find(c->directory, table, name) != NULL) {
		call_refuse(c, 409, kind->exists, "The %s '%s' exists already.", kind->noun, name);
	} else if (value_count(c->directory, table) >= kind->count_max) {
		call_refuse(c, 409, "ERR_LIMIT", "A cluster has at most %zu %ss: remove one first.",
			    kind->count_max, kind->noun);
	} else {
		json_t *entry = json_object();

		json_object_set_new(value_at(c->directory, table), name, entry);
		call_copy(c, entry, "description");
		c->status = 201;
		return entry;
	}
	return NULL;
}

/* ---- roles ----------------------------------------------------------------------------------- */

bool call_is_admin(const struct iam_call *c)
{
	return caller_may(c->caller, RIGHT_ADMINISTER, "/");
}

bool call_may_patch(struct iam_call *c)
{
	size_t roles = (size_t)(value_at(c->body, "add_roles") != NULL) +
		       (size_t)(value_at(c->body, "remove_roles") != NULL);

	return call_is_admin(c) ||
	       (roles > 0 && roles == json_object_size(c->body) &&
		caller_may_within(c->caller, RIGHT_ADMINISTER, "/")) ||
	       call_refuse(c, 403, NULL, "This change needs an admin of the cluster.");
}

static bool change_role(struct iam_call *c, json_t *holder, const char *text, bool add)
{
	struct pk_err err = PK_ERR_INIT;
	struct path_rights role;

	if (role_parse(text, &role, &err) != 0)
		return call_refuse(c, 400, ERR_INVALID, "%s.", err.text);
	if (!caller_may(c->caller, RIGHT_ADMINISTER, role.path) && !MUTANT(iam_roles_anywhere))
		return call_refuse(c, 403, NULL, "Only an admin of %s may change roles there.",
				   role.path);
	char *canonical = role_format(&role);
	bool ok = true;

	if (add)
		member_set_add(holder, "roles", canonical);
	else if (!member_set_remove(holder, "roles", canonical))
		ok = call_refuse(
			c, 409, ERR_INVALID,
			"'%s' was not granted the role %s. A role that comes from a group, or "
			"from a path above, must be revoked there.",
			c->names[0], canonical);
	free(canonical);
	return ok;
}

bool call_change_roles(struct iam_call *c, json_t *holder)
{
	static const char *const members[] = { "remove_roles", "roles", "add_roles" };
	json_t *role;
	size_t i;

	for (size_t m = 0; m < PK_COUNT(members); m++)
		json_array_foreach (value_at(c->body, members[m]), i, role)
			if (!change_role(c, holder, json_string_value(role), m > 0))
				return false;
	return value_count(holder, "roles") <= HOLDER_ITEMS_MAX ||
	       call_refuse(c, 409, "ERR_LIMIT", "A user or a group has at most %d roles.",
			   HOLDER_ITEMS_MAX);
}

/* ---- a call ---------------------------------------------------------------------------------- */

json_t *iam_call_run(const struct iam_route *route, struct iam_call *c, const json_t *directory,
		     int64_t now_ms)
{
	bool reads = strcmp(route->method, "GET") == 0;
	json_auto_t *draft = reads ? NULL : directory_draft(directory, now_ms);

	json_decref(c->answer);
	c->answer = NULL;
	c->status = reads ? 200 : 204;
	c->directory = reads ? (json_t *)(uintptr_t)directory : draft;
	route->handle(c);
	c->directory = NULL;
	if (reads || c->status >= 400)
		return NULL;
	if (!c->force && !directory_has_admin(draft) && directory_has_admin(directory)) {
		call_refuse(
			c, 409, "ERR_LAST_ADMIN",
			"No person would be an admin of the cluster after this. Make another user "
			"an admin first, or insist with --force (?force=true).");
		return NULL;
	}
	return json_incref(draft);
}
