#include "cli/compose/denial.h"

#include "base/mem.h"
#include "cli/compose/keys.h"

#define REMOVE "remove this, if the service can do without it"

/* Returns whether the sentence has `lead`, and then the whole of `word`. */
static bool says(const char *sentence, const char *lead, const char *word)
{
	pk_text_auto_t *phrase = pk_asprintf("%s %s", lead, word);
	bool found = false;

	for (const char *at = sentence; !found && (at = strstr(at, phrase)) != NULL; at++) {
		const char *end = at + strlen(phrase);

		found = strchr(" ", end[*end != '\0' && strchr(".,:", *end) != NULL]) != NULL;
	}
	return found && *word != '\0';
}

/* Returns the key of a service that the sentence is about, or NULL. */
static const char *denied_key(const char *sentence)
{
	static const struct {
		const char *phrase, *key;
	} rows[] = {
		{ "parameter ulimit", "ulimits" },
		{ "parameter security-opt", "security_opt" },
		{ "parameter network", "network_mode" },
		{ "parameter volume", "volumes" },
		{ "volume driver", "volumes" },
		{ "privileged container", "privileged" },
		{ "limit above mem", "mem_reservation" },
	};

	for (const struct compose_key *key = compose_service_keys; key->name != NULL; key++)
		if (key->parameter != NULL && says(sentence, "parameter", key->parameter))
			return key->name;
	for (size_t i = 0; i < PK_COUNT(rows); i++)
		if (says(sentence, "", rows[i].phrase))
			return rows[i].key;
	return NULL;
}

static struct denial locate_in_service(const json_t *member, const json_t *keys,
				       const char *sentence)
{
	const char *key = denied_key(sentence);

	DOC_EACH (port, value_at(keys, "ports"))
		if (says(sentence, "service port", value_str(port.at, "published")))
			return (struct denial){ keys_place(port.at, "published"),
						.cure = "choose another port" };
	DOC_EACH (mount, value_at(keys, "volumes"))
		if (says(sentence, "path", value_str(mount.at, "source")))
			return (struct denial){
				keys_place(mount.at, "source"),
				.cure = "remove this mount, or use a named volume"
			};
	if (strstr(sentence, "_BIND_ADDR") != NULL)
		return (struct denial){ keys_place(keys, "ports"),
					.cure = "leave out the address" };
	if (key != NULL && value_at(keys, key) != NULL)
		return (struct denial){ keys_place(keys, key), .cure = REMOVE };
	return (struct denial){ .place = value_str(member, "place") };
}

struct denial denial_locate(const struct release *r, const char *sentence)
{
	pk_text_auto_t *spaced = pk_asprintf(" %s", sentence);
	struct denial found = { 0 };

	DOC_MEMBERS (r->members, path, member)
		if (says(spaced, "", path) || says(spaced, "", value_str(member, "definition.id")))
			found = locate_in_service(member, release_keys_of(r, member), spaced);
	return found;
}
