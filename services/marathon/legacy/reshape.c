/* Small steps from a decoded message to the form of the API. All of them accept NULL. */
#include "legacy/reader.h"

json_t *reshape_take(json_t *object, const char *member)
{
	json_t *v = json_incref(json_object_get(object, member));

	json_object_del(object, member);
	return v;
}

void reshape_rename(json_t *object, const char *from, const char *to)
{
	json_object_set_new(object, to, reshape_take(object, from));
}

void reshape_pairs(json_t *object, const char *member)
{
	json_auto_t *pairs = reshape_take(object, member);
	json_t *map = pairs != NULL ? json_object() : NULL, *pair;
	size_t k;

	json_array_foreach (pairs, k, pair)
		json_object_set_new(map, value_str(pair, "key"),
				    json_string(value_str(pair, "value")));
	json_object_set_new(object, member, map);
}

void reshape_networks(json_t *object)
{
	json_t *network;
	size_t k;

	json_array_foreach (value_at(object, "networks"), k, network) {
		const char *mode = value_is(network, "mode", "BRIDGE")      ? "container/bridge"
				   : value_is(network, "mode", "CONTAINER") ? "container"
									    : "host";

		json_object_set_new(network, "mode", json_string(mode));
		reshape_pairs(network, "labels");
	}
}

json_t *reshape_path(const char *safe_id, size_t len)
{
	char *path = pk_asprintf("/%.*s", (int)len, safe_id);

	for (char *c = path; (c = strchr(c, '_')) != NULL;)
		*c = '/';
	json_t *v = value_string(path);
	free(path);
	return v;
}
