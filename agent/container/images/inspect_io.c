#include "container/images/inspect.h"

#include "container/containerizer_impl.h"

#define STALL_MS  10000 /* a person waits for the answer */
#define NS_PER_MS 1000000

bool inspect_write_input(const struct containerizer *z, const char *name, struct pk_buf *out)
{
	if (!z->setup.mesos || !z->setup.images)
		return false;
	Ct__Pull pull = *z->setup.pull;

	pull.name = name;
	pull.stall_ms = STALL_MS;
	message_encode(&pull, out);
	return true;
}

static json_t *describe_check(const json_t *check)
{
	json_t *test = value_at(check, "Test"), *word;
	size_t i;

	json_array_foreach (test, i, word)
		if (!json_is_string(word))
			return NULL;
	if (json_array_size(test) < 2) /* ["NONE"] removes the check of a base image */
		return NULL;
	return json_pack("{sO sI sI sI}", "test", test, "interval",
			 (json_int_t)(value_int(check, "Interval") / NS_PER_MS), "timeout",
			 (json_int_t)(value_int(check, "Timeout") / NS_PER_MS), "start_period",
			 (json_int_t)(value_int(check, "StartPeriod") / NS_PER_MS));
}

static json_t *keys_of(json_t *object)
{
	json_t *keys = json_array(), *ignored;
	const char *key;

	json_object_foreach (object, key, ignored)
		json_array_append_new(keys, json_string(key));
	return keys;
}

json_t *inspect_describe(const json_t *file, const char *pinned)
{
	return json_pack("{ss* so so ss so*}", "pinned", pinned, "volumes",
			 keys_of(value_at(file, "config.Volumes")), "ports",
			 keys_of(value_at(file, "config.ExposedPorts")), "workingDir",
			 value_str(file, "config.WorkingDir"), "healthcheck",
			 describe_check(value_at(file, "config.Healthcheck")));
}
