/* Leaves out mounts of the machine's devices that every container has already. */
#include "cli/compose/adapt.h"
#include "cli/compose/keys.h"

static bool is_standard(const json_t *volume)
{
	static const struct {
		const char *source, *target;
	} rows[] = {
		{ "/dev/full", "/dev/full" },
		{ "/dev/null", "/dev/null" },
		{ "/dev/random", "/dev/random" },
		{ "/dev/urandom", "/dev/urandom" },
		{ "/dev/zero", "/dev/zero" },
		/* Since Linux 5.6, /dev/random blocks only until the generator is seeded. Source: random(4). */
		{ "/dev/urandom", "/dev/random" },
	};

	for (size_t i = 0; i < PK_COUNT(rows); i++)
		if (value_is(volume, "hostPath", rows[i].source) &&
		    value_is(volume, "containerPath", rows[i].target))
			return true;
	return false;
}

void standard_devices_remove(const struct adapted_service *s)
{
	json_int_t removed = 0;

	for (size_t i = json_array_size(s->volumes); i-- > 0;) {
		const char *target = value_str(json_array_get(s->volumes, i), "containerPath");

		if (!is_standard(json_array_get(s->volumes, i)))
			continue;
		project_note(s->project,
			     keys_place(doc_find(value_at(s->keys, "volumes"), "target", target),
					"source"),
			     "this mount has no effect: the container has its own %s", target);
		json_array_remove(s->volumes, i);
		removed++;
	}
	if (removed == value_int(s->member, "host_uses") && s->release->machine == NULL)
		json_object_set_new(s->member, "pinned", json_false());
}
