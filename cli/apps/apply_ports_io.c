/* Replaces the published ports of a Compose project that its user may not take. */
#include "cli/apps/app_io.h"
#include "cli/apps/apply_io.h"
#include "cli/compose/keys.h"

/* Sets *answer to the scheduler's owned answer. */
static int ask(struct remote *r, const char *id, const json_t *mappings, json_t **answer)
{
	pk_buf_auto_t query = PK_BUF_INIT;

	DOC_EACH (mapping, mappings)
		if (value_int(mapping.at, "servicePort") != 0)
			pk_buf_printf(&query, "%cport=%d", query.len == 0 ? '?' : '&',
				      (int)value_int(mapping.at, "servicePort"));
	if (query.len == 0)
		return 0;

	return app_read(r, "ports", id, pk_buf_str(&query), answer);
}

static void settle(struct apply *a, struct project *p, const json_t *member, json_t *mapping,
		   const json_t *refused)
{
	int port = (int)value_int(mapping, "servicePort");
	json_auto_t *number = json_sprintf("%d", port);
	const char *why = value_text(refused, json_string_value(number));

	if (why == NULL)
		return;
	const char *service = value_str(member, "service");
	const char *place = keys_place(release_keys_of(&a->release, member), "ports");

	json_object_set_new(mapping, "servicePort", json_integer(0));
	if (p->options->free_ports)
		project_note(p, place, "the port %d %s, so %s gets a free port and keeps it", port,
			     why, service);
	else
		project_problem(p, place,
				"the port %d %s: choose another port, or leave out --no-free-ports",
				port, why);
}

int apply_settle_ports(struct apply *a, struct project *p)
{
	DOC_MEMBERS (a->release.members, id, member) {
		json_t *mappings = value_at(member, "definition.container.portMappings");
		json_auto_t *answer = NULL;

		if (ask(a->remote, id, mappings, &answer) != 0)
			return a->remote->err.code;
		DOC_EACH (mapping, mappings)
			settle(a, p, member, mapping.at, value_at(answer, "refused"));
	}
	return 0;
}
