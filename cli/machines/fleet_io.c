#include "cli/machines/fleet_io.h"

#include <strings.h>

#include "base/mem.h"
#include "cli/machines/machine_io.h"
#include "cli/security/cluster_keys_io.h"
#include "seed/shared.h"

const struct fleet_machine *fleet_find(const struct fleet *f, const char *name_or_address)
{
	for (size_t i = 0; i < f->count; i++)
		if (strcasecmp(f->machines[i].name, name_or_address) == 0 ||
		    strcmp(f->machines[i].address, name_or_address) == 0)
			return &f->machines[i];
	return NULL;
}

static void add(struct fleet *f, const char *name, const char *address, bool is_control)
{
	if (address == NULL || fleet_find(f, address) != NULL)
		return;
	f->machines = pk_realloc(f->machines, (f->count + 1) * sizeof(*f->machines));
	f->machines[f->count++] = (struct fleet_machine){ .name = pk_strdup(name),
							  .address = pk_strdup(address),
							  .is_control = is_control };
}

static const char *seeded_name(const json_t *index, const char *address)
{
	DOC_MEMBERS (value_at(index, "names"), name, at)
		if (address != NULL && json_is_string(at) &&
		    strcmp(json_string_value(at), address) == 0)
			return name;
	return address;
}

/* During a migration the trust document also lists the other side, which is left out. */
static void list_machines(struct remote *r, const json_t *status, struct fleet *f)
{
	json_auto_t *index = secrets_index(r);
	bool is_incoming = false;

	DOC_MEMBERS (value_at(f->trust, "machines"), key, each)
		is_incoming |= value_is(each, "name", value_str(status, "name")) &&
			       value_flag(each, "incoming");
	DOC_MEMBERS (value_at(f->trust, "machines"), key, each)
		if (!value_flag(each, "pending") && value_flag(each, "incoming") == is_incoming)
			add(f, value_str(each, "name"), value_text(each, "address"),
			    !value_is(each, "role", "worker"));
	DOC_MEMBERS (value_at(status, "members"), key, each)
		add(f, seeded_name(index, json_string_value(each)), json_string_value(each), true);
	DOC_MEMBERS (value_at(index, "nodes"), key, each)
		if (f->trust == NULL && json_integer_value(each) == 0)
			add(f, seeded_name(index, key), key, false);
}

static int ask_machine(struct remote *r, struct fleet_machine *m)
{
	cli_progress("asking %s", m->name);
	m->status = node_status(r, m->address);
	if (m->status != NULL)
		m->settings = node_ask_json(r, m->address,
					    (struct node_request){ .target = SHARED_ROUTE });
	cli_progress_end();
	return m->status == NULL || m->settings != NULL ? 0 : r->err.code;
}

static int rank(const struct fleet_machine *m)
{
	return m->is_control ? value_is(m->status, "store", "leader") : 2;
}

static int by_rank(const void *left, const void *right)
{
	const struct fleet_machine *a = left, *b = right;

	return rank(a) != rank(b) ? rank(a) - rank(b) : strverscmp(a->name, b->name);
}

int fleet_read(struct remote *r, bool only_control, struct fleet *out)
{
	json_auto_t *status = machine_ask_cluster(r,
						  (struct node_request){ .target = "/v1/status" });

	if (status == NULL ||
	    (strcmp(value_text_or(status, "security.mode", "off"), "off") != 0 &&
	     (out->trust = machine_ask_cluster(
		      r, (struct node_request){ .target = "/v1/trust" })) == NULL))
		return r->err.code;
	list_machines(r, status, out);
	for (size_t i = 0; i < out->count; i++)
		if ((out->machines[i].is_control || !only_control) &&
		    ask_machine(r, &out->machines[i]) != 0)
			return r->err.code;
	if (out->count > 1)
		qsort(out->machines, out->count, sizeof(*out->machines), by_rank);
	for (size_t i = 0; i < out->count; i++) {
		const struct fleet_machine *m = &out->machines[i];

		if (m->is_control && m->settings != NULL &&
		    (out->newest == NULL ||
		     value_int(m->settings, "serial") > value_int(out->newest->settings, "serial")))
			out->newest = m;
	}
	return out->newest != NULL
		       ? 0
		       : pk_err_set(&r->err, PK_ESTATE,
				    "no control machine answers: see paddock cluster list");
}

void fleet_release(struct fleet *f)
{
	for (size_t i = 0; i < f->count; i++) {
		free(f->machines[i].name);
		free(f->machines[i].address);
		json_decref(f->machines[i].status);
		json_decref(f->machines[i].settings);
	}
	free(f->machines);
	json_decref(f->trust);
	*f = (struct fleet){ 0 };
}
