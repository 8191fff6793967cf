#include "marathon/definition/audit.h"

#define BATCH_SERVICES 10
#define BATCH_GAP_MS   20

static void find_faults(const json_t *definition, const struct definition_context *c,
			struct faults *f)
{
	json_decref(definition_is_pod(definition) ? pod_read(definition, c, f)
						  : app_read(definition, c, f));
}

static void audit_spec(struct marathon *m, const struct spec *spec)
{
	json_auto_t *definition = spec_definition(spec);
	struct faults f = { 0 };

	find_faults(definition, &(struct definition_context){ .id = spec->id, .role = spec->role },
		    &f);
	if (f.count > 0) {
		const json_t *first = json_array_get(f.details, 0);

		marathon_note(
			m, PK_LOG_WARN, "definition.outdated",
			"id=%s faults=%zu first=\"%s: %s\" note=\"it keeps running; correct it "
			"with its next change\"",
			spec->id, f.count, value_text(first, "path"),
			json_string_value(json_array_get(value_at(first, "errors"), 0)));
	}
	faults_release(&f);
}

static void on_batch_due(void *core, struct alarm *a)
{
	struct marathon *m = core;

	for (int k = 0; k < BATCH_SERVICES; k++) {
		const struct service *s = service_after(m, m->audited_id);

		if (s == NULL)
			return;
		if (s->wanted != NULL)
			audit_spec(m, s->wanted);
		free(m->audited_id);
		m->audited_id = pk_strdup(s->id);
	}
	alarm_set(&m->alarms, a, m->now_ms + BATCH_GAP_MS);
}

void audit_begin(struct marathon *m)
{
	m->audited_id = pk_strdup("/");
	m->audit.ring = on_batch_due;
	alarm_set(&m->alarms, &m->audit, m->now_ms + BATCH_GAP_MS);
}

json_t *audit_find(struct marathon *m, const json_t *in, const struct definition_context *c,
		   bool pod, struct faults *f)
{
	json_auto_t *given = schema_pick(pod ? pod_fields : app_fields, in);

	json_object_set_new(given, "id", value_string(c->id));
	for (const struct spec *s = spec_before(m, c->id, INT64_MAX); s != NULL;
	     s = spec_before(m, c->id, s->version)) {
		json_auto_t *stored = spec_definition(s);

		if (s->pod == pod && definition_same_config(given, stored)) {
			find_faults(stored, c, f);
			return json_incref(stored);
		}
	}
	return NULL;
}
