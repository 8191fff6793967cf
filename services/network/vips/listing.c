#include "vips/listing.h"

static void write_backends(struct pk_json *j, const char *name, const struct plan_backend *all,
			   size_t count, const struct caller *caller)
{
	pk_json_array(j, name);
	for (size_t k = 0; k < count; k++)
		if (caller_may(caller, RIGHT_SERVICE_READ, all[k].service))
			pk_json_str(j, NULL, endpoint_text(all[k].at).text);
	pk_json_end(j);
}

static void write_vip(struct pk_json *j, const struct plan_vip *v, const struct caller *caller)
{
	pk_json_object(j, NULL);
	pk_json_str(j, "name", v->name);
	pk_json_str(j, "address", address_text(v->at.address).text);
	pk_json_int(j, "port", v->at.port);
	pk_json_str(j, "protocol", endpoint_protocol(v->at));
	pk_json_str(j, "app", v->service);
	write_backends(j, "backends", v->backends, v->backend_count, caller);
	if (v->unreachable_count > 0)
		write_backends(j, "unreachable", v->backends + v->backend_count,
			       v->unreachable_count, caller);
	pk_json_end(j);
}

void listing_write(const struct directory *d, const struct plan *p, const struct caller *caller,
		   struct pk_buf *out)
{
	struct pk_json *j = &(struct pk_json){ .out = out };
	const char *sentence;
	json_t *id;

	pk_json_object(j, NULL);
	pk_json_array(j, "vips");
	for (size_t k = 0; k < p->vip_count; k++)
		if (caller_may(caller, RIGHT_SERVICE_READ, p->vips[k].service))
			write_vip(j, &p->vips[k], caller);
	pk_json_end(j);
	pk_json_object(j, "policies");
	for (const struct directory_service *s = d->services; s != NULL; s = s->hh.next) {
		const json_t *in_force = json_object_get(p->policies, s->id);

		if (in_force != NULL && caller_may(caller, RIGHT_SERVICE_READ, s->id))
			value_write(j, s->id, in_force);
	}
	pk_json_end(j);
	pk_json_array(j, "problems");
	json_object_foreach (p->problems, sentence, id)
		if (caller_may(caller, RIGHT_SERVICE_READ, json_string_value(id)))
			pk_json_str(j, NULL, sentence);
	pk_json_end(j);
	pk_json_end(j);
}
