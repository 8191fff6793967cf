#include "migrate/clusters/machine_settings.h"

/* Returns owned. */
static json_t *counterparts_of(const json_t *sources, const json_t *target)
{
	json_t *alike = json_array(), *source;
	size_t i;

	json_array_foreach (sources, i, source)
		if (value_is(source, "role", value_str(target, "role")))
			json_array_append(alike, source);
	if (json_array_size(alike) == 0)
		json_array_foreach (sources, i, source)
			json_array_append(alike, source);
	return alike;
}

static bool is_common(const json_t *machines, const char *key, const json_t *value)
{
	const json_t *machine;
	size_t i;

	json_array_foreach (machines, i, machine)
		if (!json_equal(json_object_get(value_at(machine, "settings"), key), value))
			return false;
	return true;
}

static bool names_machine(const json_t *machines, const char *value)
{
	struct pk_strs words = pk_strs_split(value, " ,;:/@=\""),
		       ipv6_words = pk_strs_split(value, " ,[]");
	const json_t *machine;
	bool names = false;
	size_t i;

	json_array_foreach (machines, i, machine)
		names |= pk_strs_has(&words, value_str(machine, "address")) ||
			 pk_strs_has(&ipv6_words, value_str(machine, "address")) ||
			 pk_strs_has(&words, value_str(machine, "name"));
	pk_strs_release(&words);
	pk_strs_release(&ipv6_words);
	return names;
}

static void note_keys(struct pk_strs *notes, const json_t *target, const char *words,
		      json_t *settings)
{
	struct pk_buf keys = PK_BUF_INIT;

	for (void *at = json_object_iter(settings); at != NULL;
	     at = json_object_iter_next(settings, at))
		pk_buf_printf(&keys, "%s%s", keys.len > 0 ? ", " : "", json_object_iter_key(at));
	if (keys.len > 0)
		pk_strs_printf(notes, "%s %s: %s.", value_str(target, "name"), words,
			       pk_buf_str(&keys));
	pk_buf_release(&keys);
}

json_t *mig_machine_settings_lacking(const json_t *sources, const json_t *target,
				     struct pk_strs *notes)
{
	json_t *own = value_at(target, "settings"), *lacking = json_object(), *value;
	json_auto_t *alike = counterparts_of(sources, target), *special = json_object(),
		    *extra = json_copy(own);
	const json_t *source;
	const char *key;
	size_t i;

	json_array_foreach (alike, i, source) {
		json_object_foreach (value_at(source, "settings"), key, value) {
			json_object_del(extra, key);
			/* floating_io.h moves the floating address. */
			if (!json_is_string(value) ||
			    json_equal(value, json_object_get(own, key)) ||
			    strncmp(key, "floating.", strlen("floating.")) == 0)
				continue;
			json_object_set(
				is_common(alike, key, value) &&
						!names_machine(sources, json_string_value(value))
					? lacking
					: special,
				key, value);
		}
	}
	note_keys(notes, target,
		  "differs from the source in these settings, which `zk-migrate run` can copy "
		  "before phase 1",
		  lacking);
	note_keys(notes, target,
		  "differs in these settings, which concern single machines of the source and are "
		  "not copied",
		  special);
	note_keys(notes, target, "keeps these settings, which the source does not have", extra);
	return lacking;
}
