/*
 * Moves of providers that must stay on one agent (marathon/providers.h). The first move chooses the target, and begins
 * the others, whose records name it as `first`. They stop their apps together, and fail together.
 */
#include "marathon/providers.h"
#include "marathon/relocation/relocation.h"

static const char *first_of(const struct relocation *r)
{
	return value_text_or(r->record, "first", value_str(r->move, "id"));
}

static bool is_linked(const struct relocation *r, const struct relocation *other)
{
	return other != r && strcmp(first_of(r), first_of(other)) == 0;
}

bool relocation_linked_lag(const struct marathon *m, const struct relocation *r)
{
	RELOCATIONS_EACH_RUNNING(other, m)
	{
		if (is_linked(r, other) &&
		    (r->state == RELOCATION_STARTING
			     ? other->state < RELOCATION_STARTING
			     : other->state < RELOCATION_STOPPING && !other->may_stop))
			return true;
	}
	return false;
}

static void fail_with(struct marathon *m, struct relocation *r, const char *app, const char *why)
{
	char *cause = pk_asprintf("The volumes of %s must move with it, and cannot: %.500s", app,
				  why);

	if (r->state == RELOCATION_STARTING)
		relocation_return(m, r, cause);
	else
		relocation_end(m, r, "%s", cause);
	free(cause);
}

static void begin_others(struct marathon *m, struct relocation *r, const struct instance *source)
{
	for (const struct instance *i = NULL;
	     (i = providers_next_linked(m, source->service, i)) != NULL;) {
		if (value_is(r->move, "toAgentId", instance_agent(i)) ||
		    relocations_spare(m, i->uuid.text))
			continue;
		if (relocation_obstacle(i) != NULL) {
			fail_with(m, r, i->service->id, relocation_obstacle(i));
			return;
		}
		struct relocation *other = relocation_begin(m, i, value_str(r->move, "toAgentId"),
							    value_int(r->move, "startSeconds"));

		json_object_set_new(other->record, "first", json_string(first_of(r)));
		record_relocation(m, other->record);
	}
}

void relocation_linked_step(struct marathon *m, struct relocation *r)
{
	const struct instance *source = relocation_instance(m, r, "source");
	const struct relocation *other;

	TAILQ_FOREACH (other, &m->relocations, next) {
		if ((other->state == RELOCATION_FAILED || relocation_returns(other)) &&
		    is_linked(r, other)) {
			fail_with(m, r, value_str(other->move, "appId"),
				  value_text_or(other->record, "cause",
						value_str(other->move, "message")));
			return;
		}
	}
	if (source != NULL && r->state == RELOCATION_COPYING)
		begin_others(m, r, source);
}
