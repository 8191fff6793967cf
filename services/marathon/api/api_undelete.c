/* The requests by which a person chooses the data of a service: undelete, use and start-empty. */
#include "marathon/api/api.h"
#include "marathon/import.h"
#include "marathon/kept.h"
#include "marathon/relocation/relocation.h"
#include "marathon/slots.h"
#include "marathon/unknown_volumes.h"

/* Returns owned: the body as its schema reads it. After a refusal it returns NULL. */
static json_t *read_request(struct api_call *c, const struct schema_field *fields)
{
	json_auto_t *request = schema_read(fields, c->body, &c->edit.faults);

	marathon_settle(c->m);
	if (c->edit.faults.count == 0)
		return json_incref(request);
	api_faults(c);
	return NULL;
}

/* Makes the service the request's subject, and returns whether the caller may change it. */
static bool may_update(struct api_call *c, const char *id)
{
	free(c->id);
	c->id = id_resolve("/", id);
	return api_may(c, RIGHT_SERVICE_UPDATE, c->id);
}

static bool may_take(struct api_call *c, const json_t *volume, bool exists)
{
	char *maker = unknown_volumes_maker(value_str(volume, "id"));
	bool may = api_may(c, RIGHT_SERVICE_DELETE, maker);

	free(maker);
	if (!may || exists || kept_find_volume(c->m, value_str(volume, "id")) == NULL)
		return may;
	rest_error(c->reply, 409, "An app has the volume %.255s already: see paddock volume list.",
		   value_str(volume, "id"));
	return false;
}

/* Returns owned: the definition of a kept app with the request's volumes. */
static json_t *kept_app(const json_t *request)
{
	json_t *volumes = json_array(), *volume;
	size_t k;

	json_array_foreach (value_at(request, "volumes"), k, volume)
		json_array_append_new(
			volumes,
			json_pack(
				"{sO ss s{sO ss}}", "containerPath", value_at(volume, "path"),
				"mode", "RW", "persistent", "size", value_at(volume, "size"),
				"type",
				value_text_or(volume, "type",
					      value_at(volume, "root") != NULL ? "path" : "root")));
	return json_pack("{ss si sO s[] s{ss} s{so}}", "cmd", "true", "instances", 0, "role",
			 value_at(request, "role"), "portDefinitions", "labels", KEPT_LABEL, "true",
			 "container", "volumes", volumes);
}

/* Returns whether the existing service can use the volumes of `app`. If not, it has answered. */
static bool suits(struct api_call *c, const struct service *s, const json_t *app)
{
	struct definition_context context = { .id = s->id, .role = s->wanted->role };
	json_auto_t *definition = app_read(app, &context, &c->edit.faults);

	if (c->edit.faults.count > 0) {
		api_faults(c);
		return false;
	}
	struct spec *spec = spec_new(c->m, definition,
				     &(struct spec){ .version = c->edit.draft->version });
	bool fits = kept_volumes_suit(&(struct instance){ .spec = spec }, s->wanted);

	spec_unref(c->m, spec);
	if (!fits)
		rest_error(c->reply, 409,
			   "%s exists with other volumes: remove that app first, or give another "
			   "id with --app.",
			   s->id);
	return fits;
}

/* Returns the slot for a volume that had the slot `former`, if that is known. It is negative if a person must choose. */
static int propose_slot(const struct service *s, int former, bool replaces)
{
	int open = slots_first_open(s), slots = (int)most(s->wanted->instances, 1);
	bool is_needed = former >= 0 && (former < slots || s->wanted->numbered);

	if (is_needed && (replaces || s->wanted->numbered || slots_is_open(s, former)))
		return former;
	if (s->wanted->kept)
		return former >= 0 && slots_is_open(s, former) ? former : open;
	for (int other = open + 1; replaces && s->wanted->numbered && other < slots; other++)
		if (slots_is_open(s, other))
			return VOLUME_NO_SLOT;
	if (open < slots)
		return open;
	return slots == 1 || !replaces ? 0 : VOLUME_NO_SLOT;
}

/* Returns the slot that the request's volumes take. After a refusal it returns VOLUME_NO_SLOT. */
static int choose_slot(struct api_call *c, const struct service *s, const json_t *request,
		       int former)
{
	bool replaces = value_flag(request, "replace");
	int slot = value_at(request, "slot") != NULL ? (int)value_int(request, "slot")
						     : propose_slot(s, former, replaces);
	const struct instance *holder = slot >= 0 ? slots_holder(s, slot) : NULL;

	if (slot < 0)
		rest_error(c->reply, 409,
			   "%s has several instances: choose one with --slot. paddock volume list "
			   "--json shows their slots.",
			   s->id);
	else if (!replaces && !slots_is_open(s, slot))
		rest_error(c->reply, 409,
			   "%s exists with other volumes: --replace sets those aside, and --app "
			   "undeletes under another id.",
			   s->id);
	else if (holder != NULL && relocations_spare(c->m, holder->uuid.text))
		rest_error(c->reply, 409,
			   "The present volume of %s is moving: wait for that move, or cancel it.",
			   s->id);
	else
		return slot;
	return VOLUME_NO_SLOT;
}

/* Call it before the slot changes its holder. */
static void answer_slot(struct api_call *c, const struct service *s, int slot)
{
	const struct instance *holder = slots_holder(s, slot);

	rest_answer(c->reply,
		    json_pack("{ss si sb so*}", "id", s->id, "slot", slot, "needed",
			      slot < s->wanted->instances, "setAside",
			      holder != NULL ? value_string(instance_id(holder).text) : NULL));
}

/* Makes `i` an idle instance with the request's volumes. */
static void assign(struct marathon *m, struct instance *i, const json_t *request, bool deleted)
{
	json_auto_t *place = json_pack("{sO sO}", "@id", value_at(request, "agentId"), "@hostname",
				       value_at(request, "host"));
	json_t *volumes = json_object(), *volume;
	size_t k;

	json_array_foreach (value_at(request, "volumes"), k, volume)
		json_object_set_new(volumes, value_text(volume, "path"),
				    json_pack("{sO sO sO* sb}", "persistenceId",
					      value_at(volume, "id"), "size",
					      value_at(volume, "size"), "root",
					      value_at(volume, "root"), "deleted", deleted));
	kept_assign(m, i, i->service->wanted, place, volumes);
	offers_sweep(m);
}

/* Gives volumes without an instance to a service, which is made if it does not exist. `uuid` is that of their
 * reservation, or NULL for deleted volumes. Returns false after a refusal. */
static bool give_volumes(struct api_call *c, const json_t *request, const char *uuid)
{
	const json_t *volumes = value_at(request, "volumes");

	if (!may_update(c, value_str(request, "id")))
		return false;
	for (size_t k = 0; k < json_array_size(volumes); k++)
		if (!may_take(c, json_array_get(volumes, k), uuid != NULL))
			return false;
	json_auto_t *app = kept_app(request);
	bool exists = service_wanted(c->m, c->id) != NULL;

	if (!exists)
		edit_read(&c->edit, c->id, app, EDIT_APP);
	if (exists ? !suits(c, service_find(c->m, c->id), app) : !api_commit(c, false))
		return false;
	struct service *s = service_find(c->m, c->id);
	int slot = choose_slot(c, s, request,
			       releases_slot(c->m, value_str(json_array_get(volumes, 0), "id")));

	if (slot < 0)
		return false;
	if (s->active == NULL) /* a service without an active version wipes its instances */
		service_activate(c->m, s);
	answer_slot(c, s, slot);
	struct stamp fresh = import_new_uuid(c->m);
	struct instance *i = instance_new(c->m, s, uuid != NULL ? uuid : fresh.text);

	slots_give(c->m, i, slot);
	i->is_current = true;
	assign(c->m, i, request, uuid == NULL);
	return true;
}

void api_volume_undelete(struct api_call *c)
{
	size_t count = value_count(c->body, "volumes");

	if (count == 0 || count > DEFINITION_PARTS_MAX)
		faults_add(&c->edit.faults, "/volumes", "must list all volumes of one instance");
	json_auto_t *request = read_request(c, undelete_fields);

	if (request != NULL)
		pk_ignore(give_volumes(c, request, NULL), "it has answered");
}

/* ---- unknown volumes, and those that were set aside ---- */

/* Returns owned: the members by which an undelete would name these volumes. */
static json_t *request_for(const struct unknown_volumes *u)
{
	return json_pack("{ss ss ss ss sO}", "id", u->owner, "role", u->role, "agentId",
			 u->agent_id, "host", u->host, "volumes", u->volumes);
}

/* Returns whether the request only says that a volume in doubt is the right one for its slot. */
static bool is_confirmation(const struct marathon *m, const struct instance *i,
			    const json_t *request)
{
	return slots_is_in_doubt(m, i) &&
	       (value_at(request, "slot") == NULL || value_int(request, "slot") == i->volume.slot);
}

static void use_known(struct api_call *c, struct instance *i, const json_t *request)
{
	struct service *s = i->service;

	if (!may_update(c, value_text_or(request, "id", s->id)))
		return;
	if (strcmp(c->id, s->id) != 0) {
		rest_error(c->reply, 409,
			   "The volume belongs to %s. Another app takes it by the "
			   "label " KEPT_SOURCE_LABEL ".",
			   s->id);
	} else if (s->wanted != NULL && i->is_superseded && is_confirmation(c->m, i, request)) {
		i->is_current = true; /* also while its move waits for the copy's machine */
		offers_sweep(c->m);
		rest_answer(c->reply, json_pack("{ss si sb}", "id", s->id, "slot", i->volume.slot,
						"needed", true));
	} else if (s->wanted == NULL || i->goal == GOAL_REMOVE ||
		   relocations_spare(c->m, i->uuid.text)) {
		rest_error(c->reply, 409, "The volume is being moved or destroyed.");
	} else if (i->phase != PHASE_IDLE ||
		   (slots_is_needed(i) && !is_confirmation(c->m, i, request))) {
		rest_error(c->reply, 409, "An instance of %s has this volume already.", s->id);
	} else {
		int slot = choose_slot(c, s, request, i->volume.slot);

		if (slot < 0)
			return;
		i->volume.aside =
			true; /* so that the answer does not name it as the slot's former volume */
		answer_slot(c, s, slot);
		slots_give(c->m, i, slot);
		i->abandoned = false;
		i->is_current = true;
		i->confirmed =
			true; /* also if its agent was lost before the first task had reported */
		instance_changed(c->m, i);
		offers_sweep(c->m);
	}
}

/* `twin` is NULL, or has the same volume by a record from before an undelete, which has made another reservation. */
static void use_unknown(struct api_call *c, struct unknown_volumes *u, struct instance *twin,
			json_t *request)
{
	for (struct service *s = NULL; (s = service_beside(c->m, u->owner, s)) != NULL;)
		if (s->wanted != NULL &&
		    unknown_volumes_for(c->m, s->wanted) == u) /* a renamed app waits for it */
			value_ensure(request, "id", json_string(s->id));
	json_object_update_missing_new(request, request_for(u));
	if (twin != NULL && !twin->volume.aside)
		value_ensure(request, "slot", json_integer(twin->volume.slot));
	if (twin != NULL &&
	    (twin->phase != PHASE_IDLE || !value_is(request, "id", twin->service->id) ||
	     (!twin->volume.aside && value_int(request, "slot") != twin->volume.slot))) {
		rest_error(c->reply, 409,
			   "This volume can only return to slot %d of %s, once the task there has "
			   "ended.",
			   twin->volume.slot, twin->service->id);
	} else if (give_volumes(c, request, u->uuid.text)) {
		if (twin != NULL)
			instance_forget(c->m, twin);
		unknown_volumes_unlist(c->m, u);
	}
}

void api_volume_use(struct api_call *c)
{
	json_auto_t *request = read_request(c, volume_use_fields);

	if (request == NULL)
		return;
	const char *id = value_str(request, "volume");
	struct unknown_volumes *u = unknown_volumes_find(c->m, id);
	struct instance *i = kept_find_volume(c->m, id);

	json_object_set_new(request, "replace", json_true());
	if (u != NULL && access_sees(c->caller, u->owner)) {
		use_unknown(c, u, i, request);
	} else if (i != NULL && access_sees(c->caller, i->service->id)) {
		use_known(c, i, request);
	} else {
		rest_error(c->reply, 404,
			   "No app or pod has or had the persistent volume '%.200s'.", id);
	}
}

void api_volume_remove_unknown(struct api_call *c)
{
	const char *id = rest_param(c->request, "id");
	struct unknown_volumes *u = id != NULL ? unknown_volumes_find(c->m, id) : NULL;

	if (u == NULL || !access_sees(c->caller, u->owner)) {
		rest_error(c->reply, 404, "The parameter id names no unknown volume.");
	} else if (api_may(c, RIGHT_SERVICE_DELETE, u->owner)) {
		marathon_use_role(c->m, u->role);
		releases_add(c->m, u->uuid.text, VOLUME_NO_SLOT);
		unknown_volumes_unlist(c->m, u);
	}
}

/* The consent is not stored. The volumes that stood in the way are set aside, so a later loss needs a new one. */
void api_volume_start_empty(struct api_call *c)
{
	json_auto_t *request = read_request(c, start_empty_fields);
	struct instance *i;

	if (request == NULL || !may_update(c, value_str(request, "id")))
		return;
	struct service *s = service_find(c->m, c->id);
	int count = s != NULL && s->wanted != NULL ? slots_vacancies(c->m, s).withheld : 0;

	if (count == 0) {
		rest_error(c->reply, 409,
			   "No instance of %s waits for a lost volume. If a machine is off for "
			   "good, first run "
			   "paddock cluster remove or paddock drain --gone.",
			   c->id);
		return;
	}
	for (struct unknown_volumes *u; (u = unknown_volumes_for(c->m, s->wanted)) != NULL;) {
		json_auto_t *found = request_for(u);

		i = instance_new(c->m, s, u->uuid.text);
		i->volume.aside = true;
		assign(c->m, i, found, false);
		unknown_volumes_unlist(c->m, u);
	}
	TAILQ_FOREACH (i, &s->instances, next) {
		if (i->abandoned && slots_is_needed(i)) {
			i->volume.aside = true;
			instance_changed(c->m, i);
		}
	}
	marathon_note(c->m, PK_LOG_INFO, "volume.start_empty", "service=%s count=%d", s->id, count);
	rest_answer(c->reply, json_pack("{ss si}", "id", s->id, "instances", count));
}
