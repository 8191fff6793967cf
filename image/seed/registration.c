#include "seed/registration.h"

#include <stdlib.h>

/* The number identifies a machine whose new address has reached only one of the two lists. */
static bool is_registered(json_t *machines, const char *number, const char *address)
{
	json_t *machine;
	const char *id;

	json_object_foreach (machines, id, machine)
		if (!value_is(machine, "role", "worker") &&
		    (value_is(machine, "address", address) ||
		     value_int(machine, "number") == strtoll(number, NULL, 10)))
			return true;
	return false;
}

json_t *registration_missing(json_t *members, json_t *machines)
{
	json_t *missing = json_object(), *address;
	const char *number;

	json_object_foreach (members, number, address)
		if (json_is_string(address) &&
		    !is_registered(machines, number, json_string_value(address)))
			json_object_set(missing, number, address);
	return missing;
}
