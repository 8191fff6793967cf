#include "seed/recommended.h"

#include "base/mem.h"

#define ROWS_OF_0_2 15

static const struct row {
	const char *key, *value, *service, *benefit;
} rows[] = {
#define RECOMMENDED(...) { __VA_ARGS__ },
#include "seed/recommended.tbl"
#undef RECOMMENDED
	{ 0 },
};

size_t recommended_count(void)
{
	return PK_COUNT(rows) - 1;
}

int recommended_add(json_t *seed, size_t count, struct pk_err *err)
{
	for (size_t i = 0; i < count && i < recommended_count(); i++)
		if (json_object_get(seed, rows[i].key) == NULL &&
		    seed_set(seed, rows[i].key, rows[i].value, SEED_NEW, err) != 0)
			return err->code;
	return 0;
}

static int inherit(json_t *seed, const json_t *from, const char *key, struct pk_err *err)
{
	const char *value = json_string_value(json_object_get(from, key));

	return value != NULL && json_object_get(seed, key) == NULL
		       ? seed_set(seed, key, value, SEED_NEW, err)
		       : 0;
}

int recommended_inherit(json_t *seed, const json_t *from, struct pk_err *err)
{
	static const char *const same_everywhere[] = { "network.overlay_range",
						       "network.overlay_prefix",
						       "network.overlay_port" };
	int rc = 0;

	for (const struct row *r = rows; rc == 0 && r->key != NULL; r++)
		rc = inherit(seed, from, r->key, err);
	for (size_t i = 0; rc == 0 && i < PK_COUNT(same_everywhere); i++)
		rc = inherit(seed, from, same_everywhere[i], err);
	return rc;
}

bool recommended_since_0_2(const json_t *seed)
{
	for (size_t i = 0; i < ROWS_OF_0_2; i++)
		if (json_object_get(seed, rows[i].key) == NULL)
			return false;
	return true;
}

json_t *recommended_missing(const json_t *seed)
{
	json_t *missing = json_object();

	for (const struct row *r = rows; r->key != NULL; r++) {
		if (json_object_get(seed, r->key) != NULL || !seed_runs(seed, r->service))
			continue;
		char *setting = pk_asprintf("%s=%s", r->key, r->value);
		json_object_set_new(missing, setting, json_string(r->benefit));
		free(setting);
	}
	return missing;
}
