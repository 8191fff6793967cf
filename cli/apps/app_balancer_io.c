#include "cli/apps/app_balancer_io.h"

#include "base/mem.h"
#include "cli/local/local_io.h"

#define ANSWER_MS 2000
#define LOOKS_MAX 20 /* A balancer opens a port a moment after the task has become healthy. */
#define LOOK_MS   250

static bool has_balancer_labels(const json_t *definition)
{
	DOC_KEYS (value_at(definition, "labels"), key)
		if (pk_bytes_starts(pk_bytes_str(key), pk_bytes_str("HAPROXY_")))
			return true;
	return false;
}

/* Returns owned: {entries, problems}, or NULL if the app is not for the balancer or none answers. */
static json_t *ask_balancer(struct remote *r, const json_t *definition)
{
	const struct request ask = { .target = "/balancer/v1/entries", .timeout_ms = ANSWER_MS };
	const struct peer *gateway = r->gateways.current.port != 0 ? &r->gateways.current
								   : r->gateways.all;
	json_auto_t *answer = NULL;

	if (r->gateways.count == 0 || !has_balancer_labels(definition) ||
	    remote_ask(r, gateway, &ask, &answer) != 0)
		return NULL;
	return json_incref(answer);
}

static bool is_about(const json_t *problem, const json_t *definition)
{
	const char *id = value_str(definition, "id"), *sentence = json_string_value(problem);
	pk_text_auto_t *part = pk_asprintf("/%s port ", id + (*id == '/'));

	return sentence != NULL &&
	       pk_bytes_starts(pk_bytes_str(strchrnul(sentence, '/')), pk_bytes_str(part));
}

void app_note_balancer_problems(struct remote *r, const json_t *definition)
{
	json_auto_t *answer = ask_balancer(r, definition);

	DOC_EACH (problem, value_at(answer, "problems"))
		if (is_about(problem.at, definition))
			cli_note("the balancer reports: %s", json_string_value(problem.at));
}

int app_check_balancer_ports(struct remote *r, const json_t *definition)
{
	for (int looks = 0; looks < LOOKS_MAX; looks++) {
		json_auto_t *answer = ask_balancer(r, definition);

		DOC_EACH (problem, value_at(answer, "problems"))
			if (is_about(problem.at, definition) &&
			    strstr(json_string_value(problem.at), "cannot bind") != NULL)
				return pk_err_set(&r->err, PK_EEXIST,
						  "the balancer cannot open a port: stop the "
						  "program that has it, or choose another. %s",
						  json_string_value(problem.at));
		if (answer == NULL || doc_find(value_at(answer, "entries"), "app",
					       value_str(definition, "id")) != NULL)
			break;
		local_pause(r->loop, LOOK_MS);
	}
	return 0;
}
