/* Tells a client beforehand which service ports its user may not take. */
#include "admission/gate.h"
#include "marathon/api/api.h"
#include "marathon/definition/entrances.h"

void api_ports(struct api_call *c)
{
	const json_t *asked = json_object_get(c->request->query, "port");
	const struct gate *gate = c->request->gate;

	if (!api_may(c, RIGHT_SERVICE_READ, c->id))
		return;
	if (gate != NULL && gate->policy_is_unknown) {
		c->reply->status = REST_LATER;
		return;
	}
	json_auto_t *answer = json_pack("{s{}}", "refused");

	for (size_t k = 0; k < json_array_size(asked); k++) {
		const char *number = json_string_value(json_array_get(asked, k));
		char *end;
		long port = strtol(number, &end, 10);

		if (*end != '\0' || port < 1 || port > UINT16_MAX) {
			rest_error(c->reply, 400, "port must be a number from 1 to 65535.");
			return;
		}
		const char *why = gate != NULL ? entrances_refuse_port(c->m, gate, c->id, port)
					       : NULL;

		if (why != NULL)
			json_object_set_new(value_at(answer, "refused"), number, json_string(why));
	}
	value_write(c->j, NULL, answer);
}
