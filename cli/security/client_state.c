#include "cli/security/client_state.h"

bool client_has_old_authority(const json_t *trust, const json_t *client)
{
	return !value_is(
		client, "authority",
		value_text_or(trust, "authorities.next", value_str(trust, "authorities.current")));
}

enum client_state client_state(const json_t *trust, const json_t *client, int64_t now_s)
{
	if (json_object_get(value_at(trust, "authorities.all"), value_str(client, "authority")) ==
	    NULL)
		return CLIENT_AUTHORITY_REPLACED;
	if (value_int(client, "expires") <= now_s)
		return CLIENT_EXPIRED;
	return client_has_old_authority(trust, client) ? CLIENT_OLD_AUTHORITY : CLIENT_VALID;
}
