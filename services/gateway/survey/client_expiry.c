#include "survey/client_expiry.h"

#include <sys/param.h>

#include "base/encode.h"
#include "survey/daemon_list.h"

#define DAY_S        INT64_C(86400)
#define NOTICE_MAX_S (30 * DAY_S)
#define NOTICE_PART  6

/* Returns owned: for each name, the certificate of a trusted authority that lasts longest. */
static json_t *last_certificates(const json_t *trust)
{
	json_t *last = json_object(), *client;
	const char *id;

	json_object_foreach (value_at(trust, "clients"), id, client) {
		const char *name = value_str(client, "name");

		if (json_object_get(value_at(trust, "authorities.all"),
				    value_str(client, "authority")) != NULL &&
		    value_int(client, "expires") >
			    value_int(json_object_get(last, name), "expires"))
			json_object_set(last, name, client);
	}
	return last;
}

void client_expiry_judge(json_t *daemon_list, const json_t *trust, int64_t now_s)
{
	json_auto_t *last = last_certificates(trust);
	char text[PK_TIME_TEXT_BYTES];
	const char *name;
	json_t *client;

	json_object_foreach (last, name, client) {
		int64_t until_s = value_int(client, "expires"),
			life_s = until_s - MAX(value_int(client, "issued"), 0);

		if (until_s - now_s <= MAX(MIN(life_s / NOTICE_PART, NOTICE_MAX_S), DAY_S))
			daemon_list_problem(
				daemon_list,
				"The certificate of the client %s %s at %s: renew it with paddock "
				"client add %s --out DIR, or end it with paddock client revoke %s.",
				name, until_s > now_s ? "expires" : "has expired",
				pk_time_text(until_s * 1000, text), name, name);
	}
}
