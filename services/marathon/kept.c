#include "marathon/kept.h"

#include "marathon/network.h"
#include "marathon/slots.h"
#include "marathon/volume_sets.h"

void kept_read_labels(struct spec *s, const json_t *labels)
{
	s->kept = value_at(labels, KEPT_LABEL) != NULL ||
		  (s->instances == 0 && value_at(labels, KEPT_PACKAGE_LABEL) != NULL);
	if (value_text(labels, KEPT_SOURCE_LABEL) == NULL)
		return;
	char *group = id_parent(s->id);

	s->volumes_from = id_resolve(group, value_text(labels, KEPT_SOURCE_LABEL));
	free(group);
}

static bool has_volumes(const struct instance *i)
{
	return i->spec->resident && i->goal != GOAL_REMOVE;
}

const struct instance *kept_first_holder(const struct service *s)
{
	const struct instance *i = s != NULL ? TAILQ_FIRST(&s->instances) : NULL;

	while (i != NULL && !has_volumes(i))
		i = TAILQ_NEXT(i, next);
	return i;
}

/* ---- the definition of a kept service ---- */

static void drop_labels(json_t *labels, const char *prefix)
{
	const char *name;
	json_t *value;
	void *next;

	json_object_foreach_safe (labels, next, name, value) {
		if (strncmp(name, prefix, strlen(prefix)) == 0)
			json_object_del(labels, name);
	}
}

static void drop_port_labels(const json_t *ports)
{
	for (size_t k = 0; k < json_array_size(ports); k++) {
		json_object_clear(value_at(json_array_get(ports, k), "labels"));
		json_object_del(json_array_get(ports, k), "publish");
	}
}

/* Returns owned. The definition claims no host name, VIP or external volume, which a successor may need. */
static json_t *kept_definition(const struct spec *deleted)
{
	json_t *definition = spec_definition(deleted), *container;
	const char *member;
	size_t k;
	json_t *labels = value_ensure(definition, "labels", json_object());
	json_t *volumes = value_at(definition, "container.volumes");

	definition_set_instances(definition, 0);
	json_array_clear(value_at(definition, "dependencies"));
	json_object_del(definition, "autoscale");
	json_object_del(definition, "rollout");
	json_object_del(json_array_get(value_at(definition, "networks"), 0), "aliases");
	drop_labels(labels, "HAPROXY_");
	drop_labels(labels, "DCOS_SERVICE_");
	json_object_del(labels, KEPT_SOURCE_LABEL);
	json_object_set_new(labels, KEPT_LABEL, json_string("true"));
	drop_port_labels(app_service_ports(definition, &member));
	json_array_foreach (value_at(definition, "containers"), k, container)
		drop_port_labels(value_at(container, "endpoints"));
	for (k = json_array_size(volumes); k-- > 0;)
		if (value_at(json_array_get(volumes, k), "external") != NULL)
			json_array_remove(volumes, k);
	return definition;
}

void kept_add_removal(struct marathon *m, struct deployment *draft, struct spec *from, bool keep)
{
	int64_t version = draft->version;

	if (!keep || kept_first_holder(service_find(m, from->id)) == NULL) {
		deploy_add(draft, from->id, from, NULL);
	} else if (!from->kept) {
		json_auto_t *definition = kept_definition(from);
		struct spec *to = spec_new(m, definition,
					   &(struct spec){ .version = version,
							   .configured_at = version,
							   .scaled_at = version });

		deploy_add(draft, from->id, from, to);
		spec_unref(m, to);
	} else {
		deploy_add(draft, from->id, from, from);
	}
}

bool kept_stands_for(const struct spec *from, const struct spec *to)
{
	if (!to->kept)
		return false;
	json_auto_t *expected = kept_definition(from), *definition = spec_definition(to);

	return json_equal(expected, definition);
}

/* ---- checks of a new version ---- */

json_t *kept_disks(const struct spec *spec)
{
	json_auto_t *workload = spec_workload(spec);
	json_t *disks = json_object(), *volume;
	size_t k;

	json_array_foreach (value_at(workload, "persistent"), k, volume)
		json_object_set(disks, value_text(volume, "containerPath"),
				value_at(volume, "persistent"));
	return disks;
}

json_t *kept_made_disks(const struct instance *i)
{
	json_t *disks = kept_disks(i->spec), *volume;
	const char *name;

	json_object_foreach (value_at(i->origin, "volumes"), name, volume)
		if (value_flag(volume, "added"))
			json_object_del(disks, name);
	return disks;
}

bool kept_volumes_suit(const struct instance *i, const struct spec *to)
{
	const struct spec *from = i->spec;

	if (from == to)
		return true;
	json_auto_t *made = kept_made_disks(i), *wanted = kept_disks(to);
	const char *name;
	json_t *disk;

	json_object_foreach (made, name, disk) {
		if (!value_is(json_object_get(wanted, name), "type", value_str(disk, "type")))
			return false;
	}
	json_object_foreach (wanted, name, disk) {
		if (json_object_get(made, name) == NULL &&
		    !((from->set.can_change || to->set.can_change) &&
		      value_is(disk, "type", "root")))
			return false;
	}
	return strcmp(from->role, to->role) == 0;
}

static void check_volumes(const struct instance *holder, const struct spec *to, struct faults *f)
{
	const struct spec *from = holder->spec;
	json_auto_t *made = kept_made_disks(holder), *wanted = kept_disks(to);
	const char *name;
	json_t *disk;

	if (!kept_volumes_suit(holder, to)) {
		faults_add(f, "",
			   "%s has reservations, so the role '%s' and the names and types of its "
			   "persistent volumes must stay: paddock volume export and import copy "
			   "the data to another app",
			   from->id, from->role);
		return;
	}
	json_object_foreach (made, name, disk) {
		double size = value_real(json_object_get(wanted, name), "size");

		if (size < value_real(disk, "size"))
			faults_warn(
				f, "/container/volumes",
				"the volume '%.70s' of %s does not shrink: only new instances get "
				"the smaller size",
				name, from->id);
		else if (size > value_real(disk, "size") && !value_is(disk, "type", "root"))
			faults_add(f, "/container/volumes",
				   "the volume '%.70s' of %s cannot grow, because only the type "
				   "root can: paddock volume export and import copy the data",
				   name, from->id);
	}
}

static void check_source(struct marathon *m, const struct deployment *draft, const struct spec *to,
			 struct faults *f)
{
	const struct instance *holder = kept_first_holder(service_find(m, to->volumes_from));
	const struct spec *source = service_wanted(m, to->volumes_from);
	const char *path = "/labels/" KEPT_SOURCE_LABEL;
	bool has_own = kept_first_holder(service_find(m, to->id)) != NULL;

	for (size_t k = 0; k < draft->change_count; k++)
		if (strcmp(draft->changes[k].id, to->volumes_from) == 0)
			source = draft->changes[k].to;
	if (holder == NULL && !has_own)
		faults_warn(f, path, "%s has no volumes, so %s starts with empty ones",
			    to->volumes_from, to->id);
	else if (holder == NULL)
		return;
	else if (has_own)
		faults_warn(f, path,
			    "%s has volumes already, so only further instances take those of %s",
			    to->id, to->volumes_from);
	else if (source == NULL)
		faults_add(f, path, "the volumes of %s would be destroyed: add ?keepVolumes=true",
			   to->volumes_from);
	else if (!source->kept)
		faults_add(f, path, "%s still uses its volumes: run paddock app rm --keep-volumes",
			   to->volumes_from);
	else
		check_volumes(holder, to, f);
}

void kept_check(struct marathon *m, struct deployment *draft, bool undoes, struct faults *f)
{
	volume_sets_complete(m, draft, f);
	for (size_t k = 0; k < draft->change_count; k++) {
		const struct spec *to = draft->changes[k].to;

		if (to == NULL || to == draft->changes[k].from)
			continue;
		const struct instance *holder = kept_first_holder(service_find(m, to->id));
		const struct spec *from = draft->changes[k].from;
		bool needs_none = !to->resident &&
				  (undoes || (from != NULL && !from->resident) ||
				   (holder != NULL &&
				    (holder->spec->set.can_change ||
				     volume_sets_pass_on(m, draft, holder->spec))));

		if (to->kept && to->instances > 0)
			faults_add(f, "/instances",
				   "%s was removed, and only its volumes are kept: deploy its "
				   "definition again, without the label " KEPT_LABEL,
				   to->id);
		if (holder != NULL && !to->kept && !needs_none)
			check_volumes(holder, to, f);
		if (to->volumes_from != NULL && !draft->restore)
			check_source(m, draft, to, f);
	}
}

/* ---- a new owner ---- */

static bool may_take(const struct spec *spec, const struct instance *i)
{
	const struct spec *source = i->service->wanted;

	if (volume_sets_cover(spec, i))
		return true;
	return source != NULL && source->kept && spec->volumes_from != NULL &&
	       strcmp(spec->volumes_from, source->id) == 0 && has_volumes(i) && !i->volume.aside &&
	       kept_volumes_suit(i, spec);
}

static const struct service *source_of(struct marathon *m, const struct spec *spec)
{
	const struct instance *of_set = volume_sets_source(m, spec);

	if (of_set != NULL)
		return volume_sets_successor(m, spec) == NULL ? of_set->service : NULL;
	return spec->volumes_from != NULL ? service_find(m, spec->volumes_from) : NULL;
}

/* Returns the instance of the source that the demand takes next, and sets *slot to its new slot; or returns NULL. */
static struct instance *next_coming(struct marathon *m, const struct demand *d, int *slot)
{
	const struct service *source = source_of(m, d->spec);
	struct instance *i, *lowest = NULL;

	if (source == NULL)
		return NULL;
	TAILQ_FOREACH (i, &source->instances, next) {
		if (!may_take(d->spec, i))
			continue;
		*slot = i->volume.slot;
		if (volume_is_needed(i->volume, d->spec->instances) &&
		    slots_holder(d->service, *slot) == NULL)
			return i;
		if (!i->abandoned && (lowest == NULL || *slot < lowest->volume.slot))
			lowest = i;
	}
	for (*slot = 0; slots_holder(d->service, *slot) != NULL;)
		++*slot;
	return lowest != NULL && *slot < d->spec->instances &&
			       !(d->spec->numbered && lowest->number >= 0)
		       ? lowest
		       : NULL;
}

bool kept_is_coming(struct marathon *m, const struct demand *d)
{
	return next_coming(m, d, &(int){ 0 }) != NULL;
}

bool kept_is_undeleting(const struct instance *i)
{
	return value_flag(json_object_iter_value(json_object_iter(value_at(i->origin, "volumes"))),
			  "deleted");
}

void kept_assign(struct marathon *m, struct instance *i, struct spec *spec, json_t *place,
		 json_t *volumes)
{
	json_auto_t *disks = kept_disks(spec);
	bool abandoned = i->abandoned;
	const char *name;
	json_t *disk;

	instance_stage(m, i, spec, place);
	i->abandoned = abandoned;
	json_decref(i->origin);
	i->origin = NULL;
	json_object_foreach (disks, name, disk)
		value_ensure(volumes, name,
			     json_pack("{ss sb}", "persistenceId", instance_volume_id(i, name).text,
				       "added", true));
	i->origin = json_pack("{ss so}", "id", instance_id(i).text, "volumes", volumes);
	for (size_t k = 0; k < spec->task_count; k++)
		i->tasks[k].state = TASK(KILLED);
	i->phase = PHASE_IDLE;
	i->goal = GOAL_STOP;
	i->confirmed = true;
	instance_changed(m, i);
}

static void change_owner(struct marathon *m, struct instance *i, struct demand *d, int slot)
{
	json_auto_t *disks = kept_made_disks(i), *place = json_copy(i->place);
	json_t *volumes = json_object(), *disk;
	const char *name;

	json_object_foreach (disks, name, disk)
		json_object_set_new(
			volumes, name,
			json_pack("{ss}", "persistenceId", instance_volume_id(i, name).text));
	marathon_note(m, PK_LOG_INFO, "volume.taken", "instance=%s by=%s", instance_id(i).text,
		      d->service->id);
	network_forget_instance(m, i);
	service_touch(m, i->service);
	TAILQ_REMOVE(&i->service->instances, i, next);
	i->service = d->service;
	TAILQ_INSERT_TAIL(&i->service->instances, i, next);
	slots_give(m, i, slot);
	kept_assign(m, i, d->spec, place, volumes);
	m->offers_stale = true;
}

void kept_hand_over(struct marathon *m)
{
	struct instance *i;
	struct demand *d;
	int slot;

	TAILQ_FOREACH (d, &m->queue, next)
		while ((i = next_coming(m, d, &slot)) != NULL && i->phase == PHASE_IDLE &&
		       !kept_is_undeleting(i))
			change_owner(m, i, d, slot);
}

/* ---- the list ---- */

/* Only the volumes of an instance with an origin can have ids that do not end with its UUID. */
struct instance *kept_find_volume(const struct marathon *m, const char *id)
{
	for (struct instance *i = m->instances; i != NULL; i = i->hh.next) {
		json_auto_t *disks = i->spec->resident && (i->origin != NULL ||
							   strstr(id, i->uuid.text) != NULL)
					     ? kept_disks(i->spec)
					     : NULL;
		const char *name;
		json_t *disk;

		json_object_foreach (disks, name, disk)
			if (strcmp(instance_volume_id(i, name).text, id) == 0)
				return i;
	}
	return NULL;
}

static const char *state_of(const struct instance *i)
{
	if (i->abandoned)
		return i->volume.aside ? "set aside" : "lost";
	if (kept_is_undeleting(i))
		return "undeleting";
	if (i->phase != PHASE_IDLE)
		return "in use";
	return i->service->wanted != NULL && i->service->wanted->kept ? "kept" : "unused";
}

void kept_describe(const struct service *s, json_t *volumes)
{
	for (const struct instance *i = kept_first_holder(s); i != NULL; i = TAILQ_NEXT(i, next)) {
		json_auto_t *disks = has_volumes(i) ? kept_made_disks(i) : NULL;
		const char *name;
		json_t *disk;

		json_object_foreach (disks, name, disk)
			json_array_append_new(
				volumes,
				json_pack("{so ss ss ss sO* sO* ss ss ss so* so*}", "id",
					  value_string(instance_volume_id(i, name).text), "owner",
					  s->id, "instance", instance_id(i).text, "path", name,
					  "size", value_at(disk, "size"), "type",
					  value_at(disk, "type"), "agentId", instance_agent(i),
					  "host", value_text_or(i->place, "name", instance_host(i)),
					  "state", state_of(i), "slot",
					  volume_is_needed(i->volume, INT32_MAX)
						  ? json_integer(i->volume.slot)
						  : NULL,
					  "number",
					  i->number >= 0 ? json_integer(i->number) : NULL));
	}
}
