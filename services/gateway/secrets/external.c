#include "secrets/external.h"

#include "api/secret_name.h"
#include "api/value.h"
#include "base/mem.h"
#include "base/utf8.h"

#define REFRESH_S_MAX 86400

bool external_path_is_plain(const char *path)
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

bool external_reference_parse(struct external_reference *out, const char *text)
{
	const char *mark = strchr(text, '#');
	char *path = pk_strndup(text, strcspn(text, "#"));

	if (!external_path_is_plain(path) || (mark != NULL && mark[1] == '\0')) {
		free(path);
		return false;
	}
	*out = (struct external_reference){ path, mark != NULL ? pk_strdup(mark + 1) : NULL };
	return true;
}

void external_reference_release(struct external_reference *r)
{
	free(r->path);
	free(r->field);
	*r = (struct external_reference){ 0 };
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

	if (!external_path_is_plain(path) || *value_str(in, "group") == '\0' ||
	    (*group != '\0' && !external_path_is_plain(group)))
		pk_err_set(err, PK_EINVAL,
			   "a rule needs a path and a group, such as secret/shop=/shop");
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

json_t *external_rules_read(const json_t *in, const char *usual_path, struct pk_err *err)
{
	json_auto_t *rules = json_array();
	json_t *item;
	size_t k;

	if (in == NULL)
		return json_pack("[{ss ss}]", "path", usual_path, "group", "/*");
	if (json_array_size(in) == 0 || json_array_size(in) > EXTERNAL_RULES_MAX) {
		pk_err_set(err, PK_EINVAL, "allow must be a list of 1 to %d rules",
			   EXTERNAL_RULES_MAX);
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

json_t *external_groups(const json_t *settings, const char *path)
{
	json_t *groups = json_array(), *rule;
	size_t k;

	json_array_foreach (value_at(settings, "allow"), k, rule)
		json_array_append_new(groups, apply_rule(rule, path));
	return groups;
}

bool external_rules_allow(const json_t *settings, const char *path, const char *user)
{
	json_auto_t *groups = external_groups(settings, path);
	json_t *group;
	size_t k;

	json_array_foreach (groups, k, group)
		if (secret_path_is_below(user, json_string_value(group), json_string_length(group)))
			return true;
	return false;
}

/* ---- settings ---- */

bool external_is_word(const char *text)
{
	for (const char *at = text; *at != '\0'; at++)
		if (*at <= ' ' || *at >= '\x7f')
			return false;
	return *text != '\0';
}

const char *external_unknown_member(const json_t *in, const char *const *known)
{
	const char *name;
	json_t *member;

	json_object_foreach ((json_t *)in, name, member) {
		const char *const *one = known;

		while (*one != NULL && strcmp(*one, name) != 0)
			one++;
		if (*one == NULL)
			return name;
	}
	return NULL;
}

const char *external_refresh_fault(const json_t *in)
{
	const json_t *refresh = value_at(in, "refresh_s");

	if (refresh == NULL ||
	    (json_integer_value(refresh) >= 1 && json_integer_value(refresh) <= REFRESH_S_MAX))
		return NULL;
	return "the refresh interval is a whole number of seconds, from 1 to 86400";
}
