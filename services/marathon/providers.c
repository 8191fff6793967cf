#include "marathon/providers.h"

#include "marathon/slots.h"

void providers_read_spec(struct spec *s, const json_t *definition)
{
	s->sharing.is_provider = s->resident && !s->pod &&
				 value_at(definition, "labels." SHARED_VOLUMES_LABEL) != NULL;
	s->sharing.link = json_incref(value_at(definition, "labels." VOLUME_LINK_LABEL));
	s->sharing.uses = shared_volumes_of(definition);
	if (s->sharing.uses != NULL) /* a replacement could start beside a task that has returned */
		s->inactive_after_ms = s->expunge_after_ms = -1;
	if (!s->sharing.is_provider ||
	    value_at(definition, "labels." SLOTS_RESTORING_LABEL) != NULL)
		return;
	json_t *volume;
	size_t k;

	s->sharing.provides = json_object();
	json_array_foreach (value_at(definition, "container.volumes"), k, volume)
		if (value_at(volume, "persistent") != NULL)
			value_set_add(s->sharing.provides, value_str(volume, "containerPath"));
}

/* Returns the provider's instance whose task may still run and is not being stopped, or NULL. */
static const struct instance *instance_of(struct marathon *m, const char *id)
{
	const struct service *s = service_find(m, id);
	const struct instance *i = s != NULL ? slots_holder(s, 0) : NULL;

	return i != NULL && i->spec->sharing.provides != NULL && i->goal == GOAL_RUN &&
			       (i->phase == PHASE_RUNNING || i->phase == PHASE_UNREACHABLE)
		       ? i
		       : NULL;
}

json_t *providers_find_volume(void *owner, const char *path, const char *use)
{
	const char *colon = strchr(use, ':');

	if (colon == NULL || *use != '/')
		return NULL;
	char *id = pk_strndup(use, (size_t)(colon - use)), *group = id_parent(id);
	const struct instance *i = id_is_below(path, group) ? instance_of(owner, id) : NULL;

	free(id);
	free(group);
	if (i == NULL || i->phase != PHASE_RUNNING ||
	    json_object_get(i->spec->sharing.provides, colon + 1) == NULL)
		return NULL;
	return json_pack("{so ss}", "id", value_string(instance_volume_id(i, colon + 1).text),
			 "agentId", instance_agent(i));
}

static const char *first_missing(const struct marathon *m, const struct spec *spec,
				 const char *agent_id)
{
	const struct shared_volume_user user = { providers_find_volume, (void *)m, spec->id };

	return shared_volumes_missing(&user, spec->sharing.uses, agent_id);
}

bool providers_admit(const struct marathon *m, const struct spec *spec, const char *agent_id)
{
	return first_missing(m, spec, agent_id) == NULL;
}

/* ---- the group ---- */

static bool uses(const struct spec *spec, const struct service *provider)
{
	const char *use;
	json_t *app;

	json_object_foreach (spec != NULL ? spec->sharing.uses : NULL, use, app)
		if (strcmp(json_string_value(app), provider->id) == 0)
			return true;
	return false;
}

struct service *providers_next_user(struct marathon *m, const struct service *provider,
				    struct service *last)
{
	do
		last = service_beside(m, provider->id, last);
	while (last != NULL && !uses(last->wanted, provider));
	return last;
}

struct instance *providers_next_linked(struct marathon *m, const struct service *provider,
				       const struct instance *last)
{
	const json_t *link = provider->wanted != NULL ? provider->wanted->sharing.link : NULL;
	struct service *s = last != NULL ? last->service : NULL;

	while (link != NULL && (s = service_beside(m, provider->id, s)) != NULL)
		if (s->wanted != NULL && json_equal(s->wanted->sharing.link, link) &&
		    !slots_is_open(s, 0))
			return slots_holder(s, 0);
	return NULL;
}

struct room {
	double cpus, mem;
};

/* Instances that are on the agent have their room already. */
static struct room room_of_users(struct marathon *m, const struct service *provider,
				 const char *agent_id)
{
	struct room sum = { 0 };
	const struct instance *i;

	for (struct service *s = NULL; (s = providers_next_user(m, provider, s)) != NULL;) {
		int count = s->wanted->instances;

		TAILQ_FOREACH (i, &s->instances, next)
			count -= count > 0 && strcmp(instance_agent(i), agent_id) == 0;
		sum.cpus += count * s->wanted->cpus;
		sum.mem += count * s->wanted->mem;
	}
	return sum;
}

unsigned providers_judge_offer(struct marathon *m, const struct demand *d, const struct bid *b)
{
	if (!d->spec->sharing.is_provider)
		return 0;
	const struct instance *linked = d->is_move ? NULL
						   : providers_next_linked(m, d->service, NULL);
	struct room need = room_of_users(m, d->service, b->offer->agent_id->value);

	if (linked != NULL)
		return value_is(b->place, "@id", instance_agent(linked))
			       ? 0
			       : 1u << REFUSAL_RESERVATION;
	return (pool_left(b->pool, NULL, "cpus") < need.cpus + d->spec->cpus ? 1u << REFUSAL_CPUS
									     : 0) |
	       (pool_left(b->pool, NULL, "mem") < need.mem + d->spec->mem ? 1u << REFUSAL_MEM : 0);
}

/* ---- converging ---- */

static bool has_lost_provider(struct marathon *m, const struct instance *user)
{
	const char *use;
	json_t *app;

	json_object_foreach (user->spec->sharing.uses, use, app) {
		const struct instance *i = instance_of(m, json_string_value(app));

		if (i == NULL || strcmp(instance_agent(i), instance_agent(user)) != 0)
			return true;
	}
	return false;
}

static void stop_unprovided(struct marathon *m, struct service *s)
{
	struct instance *i;

	TAILQ_FOREACH (i, &s->instances, next)
		if (has_lost_provider(m, i))
			stop_instance(m, i, false);
}

void providers_review(struct marathon *m, struct service *s)
{
	const struct instance *own = TAILQ_FIRST(&s->instances);

	stop_unprovided(m, s);
	if (!(own != NULL && own->spec->sharing.is_provider) &&
	    !(s->active != NULL && s->active->sharing.is_provider))
		return;
	for (struct service *other = NULL; (other = service_beside(m, s->id, other)) != NULL;) {
		stop_unprovided(m, other);
		m->offers_stale |= other->demand != NULL && uses(other->demand->spec, s);
	}
}

/* ---- words ---- */

static bool explain_user(struct marathon *m, const struct spec *spec, struct pk_buf *out)
{
	const char *use = first_missing(m, spec, NULL);
	const char *id = json_string_value(
		use != NULL ? json_object_get(spec->sharing.uses, use)
			    : json_object_iter_value(json_object_iter(spec->sharing.uses)));

	if (use != NULL) {
		pk_buf_printf(out,
			      "It waits for the shared volume %.300s, which no running task "
			      "provides: see `paddock app show %.200s`",
			      use, id);
		return true;
	}
	const struct instance *i = instance_of(m, id);
	const char *machine = value_text_or(i->place, "name", instance_host(i));

	use = first_missing(m, spec, instance_agent(i));
	if (use != NULL)
		pk_buf_printf(out,
			      "Its volumes are on several machines: `paddock volume move %.*s --to "
			      "%s` brings them together",
			      (int)strcspn(use, ":"), use, machine);
	else
		pk_buf_printf(out, "It can run only on %s, which has the volumes of %s. ", machine,
			      id);
	return use != NULL;
}

bool providers_explain(const struct marathon *m, const struct demand *d, struct pk_buf *out)
{
	struct marathon *searched = (struct marathon *)m; /* the tree's functions take no const */

	if (d->spec->sharing.uses != NULL)
		return explain_user(searched, d->spec, out);
	if (d->spec->sharing.is_provider &&
	    d->refused[REFUSAL_CPUS] + d->refused[REFUSAL_MEM] > 0) {
		struct room need = room_of_users(searched, d->service, "");

		pk_buf_printf(out,
			      "The services that share its volumes need %g cpus and %g MiB more on "
			      "the same machine. ",
			      need.cpus, need.mem);
	}
	return false;
}
