#include "migrate/checks/interruptions.h"

#define MIB (1024.0 * 1024.0)

static void add_volume(const json_t *volume, struct pk_strs *out)
{
	const char *owner = value_str(volume, "owner"), *host = value_str(volume, "host");
	char *size = value_at(volume, "used_bytes") != NULL
			     ? pk_asprintf("%.1f MiB of data",
					   value_real(volume, "used_bytes") / MIB)
			     : pk_asprintf("%.0f MiB reserved", value_real(volume, "size_mb"));

	if (value_text(volume, "scheduler") != NULL)
		pk_strs_printf(out, "%s, while its volume moves from %s (%s)", owner, host, size);
	else
		pk_strs_printf(out, "%s, whose framework cannot move its volume from %s (%s)",
			       owner, host, size);
	free(size);
}

static bool has_volume(const json_t *app, const char *kind)
{
	const json_t *volume;
	size_t i;

	json_array_foreach (value_at(app, "container.volumes"), i, volume)
		if (value_at(volume, kind) != NULL)
			return true;
	return false;
}

static bool is_tied_to_machines(const json_t *app)
{
	const json_t *constraint;
	size_t i;

	json_array_foreach (value_at(app, "constraints"), i, constraint)
		if ((value_lists(constraint, "hostname") || value_lists(constraint, "@hostname") ||
		     value_lists(constraint, "name")) &&
		    (value_lists(constraint, "IS") || value_lists(constraint, "CLUSTER") ||
		     value_lists(constraint, "LIKE")))
			return true;
	return false;
}

static const char *host_of(json_t *constraint)
{
	const char *field, *test, *host;
	const char *field_key = value_at(constraint, "attribute") != NULL ? "attribute"
									  : "fieldName";

	if (json_unpack(constraint, "[sss]", &field, &test, &host) != 0 &&
	    json_unpack(constraint, "{ss ss ss}", field_key, &field, "operator", &test, "value",
			&host) != 0)
		return NULL;
	bool is_exact = strcmp(test, "IS") == 0 || strcmp(test, "EQ") == 0 ||
			strcmp(test, "CLUSTER") == 0;

	return is_exact && strcmp(field + (*field == '@'), "hostname") == 0 ? host : NULL;
}

const char *mig_required_host(const json_t *definition)
{
	static const char *const lists[] = { "constraints", "scheduling.placement.constraints",
					     "run.placement.constraints" };
	json_t *constraint;
	size_t i;

	for (size_t k = 0; k < PK_COUNT(lists); k++)
		json_array_foreach (value_at(definition, lists[k]), i, constraint)
			if (host_of(constraint) != NULL)
				return host_of(constraint);
	return NULL;
}

static const char *reason_of(const json_t *app)
{
	if (value_int(app, "instances") == 0)
		return NULL;
	if (is_tied_to_machines(app))
		return "unless its constraint on the machine's name admits the target";
	if (has_volume(app, "external"))
		return "while its external volume is mounted on another agent";
	if (value_int(app, "instances") == 1 && !has_volume(app, "persistent") &&
	    value_real(app, "upgradeStrategy.maximumOverCapacity") <= 0)
		return "because its maximumOverCapacity allows no second instance";
	return NULL;
}

void mig_interruptions(const struct mig_mesos *mesos, const json_t *apps, struct pk_strs *out)
{
	const char *framework;
	json_t *item;
	size_t i;

	json_array_foreach (mesos->volumes, i, item)
		if (value_int(item, "side") == MIG_SOURCE)
			add_volume(item, out);
	json_array_foreach (apps, i, item)
		if (reason_of(item) != NULL)
			pk_strs_printf(out, "%s, %s", value_str(item, "id"), reason_of(item));
	json_object_foreach (mesos->killed_frameworks, framework, item)
		pk_strs_printf(out, "the tasks of the framework %s that still run then", framework);
}
