/* Judges `ipv4_address` and `ipv6_address`, which the cluster cannot honour. */
#include <ctype.h>

#include "cli/compose/service.h"

#define CURE "remove the key, and call the service by its name"

static bool mentions(const json_t *value, const char *address)
{
	const char *text = json_string_value(value);

	for (const char *at = text; at != NULL && (at = strstr(at, address)) != NULL; at++)
		if ((at == text || !isdigit((unsigned char)at[-1])) &&
		    !isdigit((unsigned char)at[strlen(address)]))
			return true;
	DOC_MEMBERS (value, key, member)
		if (mentions(member, address))
			return true;
	DOC_EACH (item, value)
		if (mentions(item.at, address))
			return true;
	return false;
}

static void judge(const struct release *r, struct project *p, const char *network,
		  const json_t *attachment, const char *key)
{
	const char *address = value_str(attachment, key), *place = keys_place(attachment, key),
		   *path;
	json_t *member;

	if (*address == '\0')
		return;
	json_object_foreach (r->members, path, member) {
		if (!mentions(value_at(member, "definition"), address))
			continue;
		project_problem(p, place, "the cluster assigns addresses, but %s names %s: " CURE,
				value_str(member, "service"), address);
		return;
	}
	if (service_network_is_external(json_object_get(value_at(r->model, "networks"), network)))
		project_problem(p, place, "the cluster assigns addresses: " CURE);
	else
		project_note(p, place,
			     "this key has no effect: the service's name has another address, "
			     "which never changes");
}

void fixed_addresses_judge(const struct release *r, struct project *p)
{
	DOC_MEMBERS (value_at(r->model, "services"), name, service) {
		DOC_MEMBERS (value_at(service, "networks"), network, attachment) {
			judge(r, p, network, attachment, "ipv4_address");
			judge(r, p, network, attachment, "ipv6_address");
		}
	}
}
