#include "cli/apps/app_balancer_io.h"

#include "base/mem.h"

#define ANSWER_MS 2000

static bool has_balancer_labels(const json_t *definition)
{
	const char *key;
	json_t *value;

	json_object_foreach (value_at(definition, "labels"), key, value)
		if (pk_bytes_starts(pk_bytes_str(key), pk_bytes_str("HAPROXY_")))
			return true;
	return false;
}

void app_note_balancer_problems(struct remote *r, const json_t *definition)
{
	const struct request ask = { .target = "/balancer/v1/entries", .timeout_ms = ANSWER_MS };
	const struct peer *gateway = r->gateways.current.port != 0 ? &r->gateways.current
								   : r->gateways.all;
	const char *id = value_str(definition, "id");
	json_auto_t *answer = NULL;

	if (r->gateways.count == 0 || !has_balancer_labels(definition) ||
	    remote_ask(r, gateway, &ask, &answer) != 0)
		return;
	char *part = pk_asprintf("/%s port ", id + (*id == '/'));

	DOC_EACH (problem, value_at(answer, "problems")) {
		const char *sentence = json_string_value(problem.at);

		if (sentence != NULL &&
		    pk_bytes_starts(pk_bytes_str(strchrnul(sentence, '/')), pk_bytes_str(part)))
			cli_note("the balancer reports: %s", sentence);
	}
	free(part);
}
