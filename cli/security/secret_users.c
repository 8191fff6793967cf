#include "cli/security/secret_users.h"

#include "api/secret_name.h"

static bool names(const char *source, const char *name)
{
	return source != NULL && strcmp(secret_source_name(source), name) == 0;
}

static bool is_url_of(const char *text, const char *name)
{
	return secret_source_is_url(text) && names(text, name);
}

static bool is_in(json_t *environment, const json_t *declared, const char *name)
{
	const char *variable;
	json_t *value;

	json_object_foreach (environment, variable, value)
		if (names(value_text(json_object_get(declared, value_str(value, "secret")),
				     "source"),
			  name))
			return true;
	return false;
}

enum secret_use secret_use_of(const json_t *definition, const char *name)
{
	const json_t *holder = value_at(definition, "run") != NULL ? value_at(definition, "run")
								   : definition;
	json_t *declared = value_at(holder, "secrets"), *secret;
	bool in_environment = is_in(value_at(holder, "env"), declared, name) ||
			      is_in(value_at(holder, "environment"), declared, name);
	const char *alias;

	DOC_EACH (container, value_at(holder, "containers"))
		in_environment |= is_in(value_at(container.at, "environment"), declared, name);
	DOC_EACH (variable, value_at(holder, "environmentVariables"))
		in_environment |= is_url_of(value_text(variable.at, "value"), name);
	if (in_environment)
		return SECRET_IN_ENVIRONMENT;
	json_object_foreach (declared, alias, secret)
		if (names(value_text(secret, "source"), name))
			return SECRET_DECLARED;
	return SECRET_UNUSED;
}
