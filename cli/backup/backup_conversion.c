#include "cli/backup/backup_conversion.h"

#include "framework/volumes/volume_labels.h"

static bool only_holds(const json_t *service)
{
	return volume_labels_kind(service) == LABELLED_KEPT ||
	       volume_labels_kind(service) == LABELLED_PROVIDER;
}

static void add_set(json_t *state, const json_t *app, json_t *providers)
{
	json_auto_t *set = volume_labels_declaration(app);
	bool is_shared = volume_labels_kind(app) == LABELLED_PROVIDER;

	json_object_update_new(set, json_pack("{sO sO sb}", "set", value_at(set, "id"), "id",
					      value_at(app, "id"), "shared", is_shared));
	if (is_shared)
		json_object_set(providers, value_str(app, "id"), value_at(set, "set"));
	else
		json_object_set_new(set, "disks", volume_labels_disks(app));
	if (doc_find(value_at(state, "sets"), "set", value_str(set, "set")) == NULL)
		json_array_append(value_ensure(state, "sets", json_array()), set);
}

static void convert_list(json_t *definitions, const json_t *providers)
{
	for (size_t k = json_array_size(definitions); k-- > 0;) {
		const json_t *each = json_array_get(definitions, k);

		if (only_holds(each))
			json_array_remove(definitions, k);
		else
			json_array_set_new(definitions, k, volume_labels_convert(each, providers));
	}
}

void backup_convert(json_t *state)
{
	json_auto_t *services = backup_state_services(state), *groups = backup_state_groups(state),
		    *providers = json_object();

	DOC_MEMBERS (services, id, each)
		if (only_holds(each))
			add_set(state, each, providers);
	DOC_MEMBERS (groups, id, each)
		convert_list(value_at(each, "apps"), providers);
	convert_list(value_at(state, "pods"), providers);
	convert_list(value_at(state, "metronome"), providers);
	DOC_EACH (project, value_at(state, "releases")) {
		json_object_del(value_at(project.at, "release"), "partial");
		convert_list(value_at(project.at, "release.jobs"), providers);
	}
}
