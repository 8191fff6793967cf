#include "universe/package.h"

#include "base/base64.h"

#define TEMPLATE "marathon.v2AppMustacheTemplate"

static const struct member {
	const char *path;
	json_type type;
	const char *form;
} members[] = {
	{ "description", JSON_STRING, "a string" },
	{ "releaseVersion", JSON_INTEGER, "a whole number" },
	{ "tags", JSON_ARRAY, "a list" },
	{ "config", JSON_OBJECT, "an object" },
	{ "resource", JSON_OBJECT, "an object" },
	{ "marathon", JSON_OBJECT, "an object" },
	{ TEMPLATE, JSON_STRING, "a string" },
	{ "upgradesFrom", JSON_ARRAY, "a list" },
	{ "downgradesTo", JSON_ARRAY, "a list" },
};

static int check_word(const json_t *package, const char *member, struct pk_err *err)
{
	const char *text = value_str(package, member);
	size_t len = 0;

	while ((uint8_t)text[len] > ' ')
		len++;
	if (len > 0 && len <= PACKAGE_NAME_BYTES_MAX && text[len] == '\0')
		return 0;
	return pk_err_set(err, PK_EINVAL, "\"%s\" must be a string of 1 to %d bytes without blanks",
			  member, PACKAGE_NAME_BYTES_MAX);
}

static bool is_deeper(json_t *value, unsigned levels)
{
	const char *name;
	json_t *item;
	size_t i;

	if (levels == 0)
		return json_is_array(value) || json_is_object(value);
	json_array_foreach (value, i, item)
		if (is_deeper(item, levels - 1))
			return true;
	json_object_foreach (value, name, item)
		if (is_deeper(item, levels - 1))
			return true;
	return false;
}

int package_check(const json_t *package, struct pk_err *err)
{
	if (check_word(package, "name", err) != 0 || check_word(package, "version", err) != 0)
		return PK_EINVAL;
	if (is_deeper((json_t *)package, PACKAGE_DEPTH_MAX))
		return pk_err_set(err, PK_EINVAL, "it is nested deeper than %d levels",
				  PACKAGE_DEPTH_MAX);
	for (const struct member *m = members; m < members + PK_COUNT(members); m++) {
		const json_t *value = value_at(package, m->path);

		if (value != NULL && json_typeof(value) != m->type)
			return pk_err_set(err, PK_EINVAL, "\"%s\" must be %s", m->path, m->form);
	}
	return 0;
}

bool package_has_template(const json_t *package)
{
	return *value_str(package, TEMPLATE) != '\0';
}

int package_template(const json_t *package, struct pk_buf *out, struct pk_err *err)
{
	if (!package_has_template(package))
		return pk_err_set(err, PK_ENOENT, "the package has no app to run");
	if (pk_base64_decode_any(pk_bytes_str(value_str(package, TEMPLATE)), out, NULL) != 0)
		return pk_err_set(err, PK_EINVAL, "its template is not base64");
	return 0;
}

static bool lists_version(const json_t *versions, const json_t *package)
{
	return value_lists(versions, "*") || value_lists(versions, value_str(package, "version"));
}

bool package_may_change(const json_t *from, const json_t *to)
{
	const json_t *upgrades = value_at(to, "upgradesFrom"),
		     *downgrades = value_at(from, "downgradesTo");

	return value_is(from, "version", value_str(to, "version")) ||
	       (upgrades == NULL && downgrades == NULL) || lists_version(upgrades, from) ||
	       lists_version(downgrades, to);
}
