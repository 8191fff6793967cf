#include "marathon/volume_sets.h"

#include "framework/project_volumes.h"
#include "marathon/kept.h"
#include "marathon/slots.h"

void volume_sets_read_spec(struct spec *s, const json_t *definition)
{
	s->set.is_named = value_at(definition, "labels." VOLUME_SET_LABEL) != NULL;
	s->set.of_project = s->set.is_named ||
			    value_at(definition, "labels.PADDOCK_PROJECT") != NULL;
	s->set.can_change = s->set.is_named ||
			    value_at(definition, "labels.PADDOCK_PROJECT_EDITION") != NULL;
	if (s->resident && !s->pod)
		s->set.id = pk_asprintf("%.*s:%s", (int)(strrchr(s->id, '/') - s->id), s->id,
					volume_set_of(definition));
}

static bool is_same(const struct spec *a, const struct spec *b)
{
	return a->set.id != NULL && b->set.id != NULL && strcmp(a->set.id, b->set.id) == 0;
}

static bool wants(const struct spec *spec, const struct spec *held)
{
	return spec != NULL && spec->set.of_project && !spec->kept && is_same(spec, held);
}

static bool is_later(const struct spec *a, const struct spec *b)
{
	return a->configured_at != b->configured_at ? a->configured_at > b->configured_at
						    : strcmp(a->id, b->id) > 0;
}

const struct service *volume_sets_successor(const struct marathon *m, const struct spec *spec)
{
	struct marathon *searched = (struct marathon *)m; /* the tree's functions take no const */
	const struct service *found = NULL;

	if (spec->set.id == NULL || !(spec->set.of_project || spec->kept))
		return NULL;
	const struct spec *latest = service_wanted(searched, spec->id);

	for (struct service *s = NULL; (s = service_beside(searched, spec->id, s)) != NULL;) {
		if (wants(s->wanted, spec) &&
		    (!wants(latest, spec) || is_later(s->wanted, latest))) {
			latest = s->wanted;
			found = s;
		}
	}
	return found;
}

bool volume_sets_cover(const struct spec *spec, const struct instance *i)
{
	const struct spec *owner = i->service->wanted;

	return wants(spec, i->spec) && owner != NULL && (owner->set.of_project || owner->kept) &&
	       i->goal != GOAL_REMOVE && !i->volume.aside;
}

struct instance *volume_sets_source(struct marathon *m, const struct spec *spec)
{
	struct instance *i, *lowest = NULL;

	for (struct service *s = NULL;
	     wants(spec, spec) && (s = service_beside(m, spec->id, s)) != NULL;)
		TAILQ_FOREACH (i, &s->instances, next)
			if (volume_sets_cover(spec, i) &&
			    (lowest == NULL || i->volume.slot < lowest->volume.slot))
				lowest = i;
	return lowest;
}

void volume_sets_review(struct marathon *m, struct service *s)
{
	struct instance *i;

	if (s->wanted == NULL || s->wanted != s->active)
		return;
	if (volume_sets_successor(m, s->wanted) != NULL) {
		if (s->wanted->kept && s->change == NULL && TAILQ_EMPTY(&s->instances))
			service_want(m, s, NULL);
		return;
	}
	const struct instance *source = volume_sets_source(m, s->wanted);

	if (source == NULL)
		return;
	TAILQ_FOREACH (i, &source->service->instances, next)
		if (volume_sets_cover(s->wanted, i))
			stop_instance(m, i, false);
}

/* ---- drafts ---- */

bool volume_sets_pass_on(const struct marathon *m, const struct deployment *draft,
			 const struct spec *held)
{
	for (size_t k = 0; k < draft->change_count; k++)
		if (wants(draft->changes[k].to, held))
			return true;
	return volume_sets_successor(m, held) != NULL;
}

/* `disks` has those of the definition, by their names. */
static void add_held(json_t *definition, json_t *disks, const struct spec *to,
		     const struct instance *i)
{
	if (!(to->set.can_change || i->spec->set.can_change) || i->goal == GOAL_REMOVE ||
	    i->volume.aside)
		return;
	json_auto_t *held = kept_made_disks(i);
	const char *name;
	json_t *disk;

	json_object_foreach (held, name, disk)
		if (json_object_get(disks, name) == NULL)
			json_array_append_new(value_at(definition, "container.volumes"),
					      json_pack("{ss ss sO}", "containerPath", name, "mode",
							"RW", "persistent", disk));
	json_object_update_missing(disks, held);
}

static void complete(struct marathon *m, struct change *c, int64_t version)
{
	json_auto_t *definition = spec_definition(c->to), *disks = kept_disks(c->to);
	const struct instance *i = volume_sets_source(m, c->to);
	const struct spec times = { .version = version,
				    .configured_at = c->to->configured_at,
				    .scaled_at = version };
	size_t count = json_object_size(disks);

	if (i != NULL)
		add_held(definition, disks, c->to, i);
	for (i = kept_first_holder(service_find(m, c->id)); i != NULL; i = TAILQ_NEXT(i, next))
		add_held(definition, disks, c->to, i);
	if (json_object_size(disks) == count)
		return;
	spec_unref(m, c->to); /* this frees a spec that the draft has made with the same version */
	c->to = spec_new(m, definition, &times);
}

static void check(struct marathon *m, const struct spec *to, struct faults *f)
{
	const struct service *s = service_find(m, to->id);
	const struct instance *own = s != NULL ? slots_holder(s, 0) : NULL,
			      *source = volume_sets_source(m, to);

	if (to->sharing.is_provider && (to->instances > 1 || to->autoscale != NULL))
		faults_add(f, "/instances",
			   "%s holds shared volumes, so it has at most one instance: scale the "
			   "services that use them",
			   to->id);
	if (source != NULL && own != NULL && !is_same(own->spec, to))
		faults_add(f, "",
			   "%s has other volumes by now, and cannot also take those of %s: apply "
			   "that version's file instead",
			   to->id, source->service->id);
	else if (source != NULL && !kept_volumes_suit(source, to))
		faults_add(
			f, "",
			"%s needs the role '%s' and the types of the volumes that it takes from %s",
			to->id, source->spec->role, source->service->id);
}

void volume_sets_complete(struct marathon *m, struct deployment *draft, struct faults *f)
{
	for (struct change *c = draft->changes; c < draft->changes + draft->change_count; c++) {
		const struct service *deleted = c->to == NULL ? service_find(m, c->id) : NULL;
		const struct instance *held = deleted != NULL ? slots_holder(deleted, 0) : NULL;

		if (held != NULL && volume_sets_pass_on(m, draft, held->spec))
			faults_add(f, "",
				   "the volumes of %s would be destroyed, although another app is "
				   "to take them: add ?keepVolumes=true",
				   c->id);
		if (c->to == NULL || c->to == c->from || c->to->set.id == NULL || c->to->kept)
			continue;
		complete(m, c, draft->version);
		check(m, c->to, f);
	}
}
