#include "probe/plugin.h"

#include <ctype.h>
#include <strings.h>

#include "base/mem.h"
#include "report/decode.h"

bool plugin_id_is_valid(const char *id)
{
	size_t len = strlen(id);

	for (size_t i = 0; i < len; i++)
		if (!isalnum((unsigned char)id[i]) &&
		    (i == 0 || i == len - 1 || !strchr("-_.", id[i])))
			return false;
	return len > 0 && len <= PLUGIN_ID_BYTES_MAX;
}

static struct report *decode(const char *id, struct pk_bytes body, struct pk_err *err)
{
	char *prefix = pk_asprintf("%s~", id);
	struct report *r = report_decode(REPORT_JSON, body, prefix, err);

	free(prefix);
	return r;
}

static bool has_interface(const Wire__Plugin *plugin, const char *name)
{
	for (size_t i = 0; i < plugin->n_interfaces; i++)
		if (strcmp(plugin->interfaces[i], name) == 0)
			return true;
	return false;
}

static int check_entry(const char *id, const struct plugins *listed, struct pk_err *err)
{
	if (listed->count != 1)
		return pk_err_set(err, PK_EINVAL,
				  "the report's Plugins must have exactly one entry, and has %zu",
				  listed->count);
	const Wire__Plugin *entry = listed->all[0];

	if (strcmp(entry->id, id) != 0)
		return pk_err_set(err, PK_EINVAL,
				  "the report has the id '%.80s', but the socket's name says '%s'",
				  entry->id, id);
	if (strcmp(entry->api_version, PLUGIN_API_VERSION) != 0)
		return pk_err_set(err, PK_EINVAL,
				  "api_version must be \"" PLUGIN_API_VERSION "\", not \"%.20s\"",
				  entry->api_version);
	if (!has_interface(entry, "reporter"))
		return pk_err_set(err, PK_EINVAL, "interfaces must include \"reporter\"");
	return 0;
}

struct report *plugin_read_report(const char *id, struct pk_bytes body, bool with_controls,
				  struct pk_err *err)
{
	struct report *r = decode(id, body, err);

	if (r == NULL || check_entry(id, report_plugins(r), err) != 0) {
		report_free(r);
		return NULL;
	}
	if (!with_controls || !has_interface(report_plugins(r)->all[0], "controller"))
		for (struct map_node *n = NULL; (n = report_next(r, n)) != NULL;)
			map_node_clear(n, FACTS_CONTROLS, "");
	return r;
}

/* Weave Scope reads a member in any case of letters, and plugins rely on that. */
static json_t *member_of(json_t *object, const char *name)
{
	const char *key;
	json_t *value;

	json_object_foreach (object, key, value)
		if (strcasecmp(key, name) == 0 && !json_is_null(value))
			return value;
	return NULL;
}

json_t *plugin_read_answer(const char *id, struct pk_bytes body, struct report **shortcut,
			   struct pk_err *err)
{
	/* A plugin cannot open a pipe, so an answer that names one must not reach the app. */
	static const char *const texts[] = { "error", "removedNode" };
	json_auto_t *given = body.len > 0 ? value_parse(body, err) : json_object();

	*shortcut = NULL;
	if (!json_is_object(given)) {
		if (given != NULL)
			pk_err_set(err, PK_EINVAL, "it is not a JSON object");
		return NULL;
	}
	json_t *answer = json_object(), *report = member_of(given, "ShortcutReport");

	for (size_t i = 0; i < PK_COUNT(texts); i++)
		if (json_string_length(member_of(given, texts[i])) > 0)
			json_object_set(answer, texts[i], member_of(given, texts[i]));
	if (json_is_string(member_of(given, "value")) || json_is_number(member_of(given, "value")))
		json_object_set(answer, "value", member_of(given, "value"));
	if (report != NULL) {
		struct pk_buf text = PK_BUF_INIT;

		/* A damaged shortcut is dropped: the control has run, and the next report follows at once. */
		value_format(report, &text);
		*shortcut = decode(id, pk_buf_bytes(&text), &PK_ERR_INIT);
		pk_buf_release(&text);
	}
	return answer;
}
