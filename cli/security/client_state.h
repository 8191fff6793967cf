/*
 * cli/security/client_state.h - how a certificate of paddock client add stands in the trust document. Pure.
 */
#ifndef PK_CLI_CLIENT_STATE_H
#define PK_CLI_CLIENT_STATE_H

#include "api/value.h"

enum client_state {
	CLIENT_VALID,
	CLIENT_OLD_AUTHORITY, /* it works until the rotation that is under way goes on */
	CLIENT_EXPIRED,
	CLIENT_AUTHORITY_REPLACED,
};

/* `client` is a member of the document's `clients`, and `now_s` the time since 1970. */
enum client_state client_state(const json_t *trust, const json_t *client, int64_t now_s);
bool client_has_old_authority(const json_t *trust, const json_t *client);

#endif
