/* POST /v2/volumes/undelete: an idle instance for volumes whose data an agent has kept. */
#include "marathon/api/api.h"
#include "marathon/import.h"
#include "marathon/kept.h"

/* Returns owned: the id of the service that made the volume. shop_db#data#UUID gives /shop/db. */
static char *maker_of(const char *volume)
{
	char *id = pk_asprintf("/%.*s", (int)strcspn(volume, "#"), volume);

	for (char *c = id; (c = strchr(c, '_')) != NULL;)
		*c = '/';
	return id;
}

/* Returns the service that has the volume, or NULL. */
static const struct service *present_owner(struct marathon *m, const json_t *volume)
{
	for (const struct instance *i = m->instances; i != NULL; i = i->hh.next)
		if (i->spec->resident &&
		    value_is(volume, "id", instance_volume_id(i, value_str(volume, "path")).text))
			return i->service;
	return NULL;
}

static bool may_undelete(struct api_call *c, const json_t *volume)
{
	char *maker = maker_of(value_str(volume, "id"));
	bool may = api_may(c, RIGHT_SERVICE_DELETE, maker);

	free(maker);
	if (!may || present_owner(c->m, volume) == NULL)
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
			json_pack("{sO ss s{sO ss}}", "containerPath", value_at(volume, "path"),
				  "mode", "RW", "persistent", "size", value_at(volume, "size"),
				  "type", value_at(volume, "root") != NULL ? "path" : "root"));
	return json_pack("{ss si sO s[] s{ss} s{so}}", "cmd", "true", "instances", 0, "role",
			 value_at(request, "role"), "portDefinitions", "labels", KEPT_LABEL, "true",
			 "container", "volumes", volumes);
}

/* Returns whether the existing service can take one more instance with the volumes of `app`. */
static bool has_place(struct api_call *c, const struct service *s, const json_t *app)
{
	struct definition_context context = { .id = s->id, .role = s->wanted->role };
	json_auto_t *definition = app_read(app, &context, &c->edit.faults);

	if (c->edit.faults.count > 0) {
		api_faults(c);
		return false;
	}
	struct spec *spec = spec_new(c->m, definition,
				     &(struct spec){ .version = c->edit.draft->version });
	bool fits = kept_volumes_suit(spec, s->wanted) &&
		    (s->wanted->kept ||
		     census_of(c->m, s).reservations < most(s->wanted->instances, 1));

	spec_unref(c->m, spec);
	if (!fits)
		rest_error(c->reply, 409,
			   "%s exists with other volumes: remove that app first, or undelete under "
			   "another id.",
			   s->id);
	return fits;
}

static void add_instance(struct marathon *m, struct service *s, const json_t *request)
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
					      value_at(volume, "root"), "deleted", true));
	if (s->active == NULL) /* a service without an active version wipes its instances */
		service_activate(m, s);
	kept_assign(m, instance_new(m, s, import_new_uuid(m).text), s->wanted, place, volumes);
}

void api_volume_undelete(struct api_call *c)
{
	json_auto_t *request = schema_read(undelete_fields, c->body, &c->edit.faults);
	size_t count = value_count(request, "volumes");

	if (count == 0 || count > DEFINITION_PARTS_MAX)
		faults_add(&c->edit.faults, "/volumes", "must list all volumes of one instance");
	if (c->edit.faults.count > 0) {
		api_faults(c);
		return;
	}
	free(c->id);
	c->id = id_resolve("/", value_str(request, "id"));
	if (!api_may(c, RIGHT_SERVICE_UPDATE, c->id))
		return;
	for (size_t k = 0; k < count; k++)
		if (!may_undelete(c, json_array_get(value_at(request, "volumes"), k)))
			return;
	json_auto_t *app = kept_app(request);
	bool exists = service_wanted(c->m, c->id) != NULL;

	if (!exists)
		edit_read(&c->edit, c->id, app, EDIT_APP);
	if (exists ? !has_place(c, service_find(c->m, c->id), app) : !api_commit(c, false))
		return;
	add_instance(c->m, service_find(c->m, c->id), request);
	rest_answer(c->reply, json_pack("{ss}", "id", c->id));
}
