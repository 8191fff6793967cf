#include "marathon/releases/volume_steps.h"

#include "marathon/volumes/claims.h"
#include "marathon/volumes/placement.h"
#include "marathon/volumes/slots.h"

json_t *volume_steps_declared(const struct marathon *m, const char *group)
{
	json_t *all = json_object();

	VOLUME_SETS_EACH (set, m)
		if (volume_set_declaration(set) != NULL && id_is_child(volume_set_name(set), group))
			json_object_set(all, volume_set_name(set), volume_set_declaration(set));
	return all;
}

/* Gives each set that `names` has its declaration in `wanted`, or none. */
static void declare(struct marathon *m, json_t *names, const json_t *wanted)
{
	const char *name;
	json_t *member;

	json_object_foreach (names, name, member) {
		struct volume_set *set = volume_set_ensure(m, name);
		json_t *declaration = json_object_get(wanted, name);

		/* Its users cannot be found once it is no longer shared. */
		for (struct service *s = NULL;
		     declaration == NULL && (s = claims_next_user(m, set, s)) != NULL;)
			service_touch(m, s);
		if (declaration != NULL)
			marathon_use_role(m, value_str(declaration, "role"));
		volume_set_declare(m, set, declaration);
	}
}

void volume_steps_fill(struct marathon *m, const struct release_plan *p)
{
	const char *name;
	json_t *filling;

	json_object_foreach (p->fillings, name, filling)
		placement_ask_for_filling(m, volume_set_ensure(m, name), value_at(filling, "shape"),
					  (int)value_int(filling, "slots"));
}

json_t *volume_steps_describe(const struct marathon *m, const struct release_plan *p,
			      struct pk_buf *why)
{
	json_auto_t *list = json_array();
	const char *name, *path;
	json_t *filling, *disk;

	json_object_foreach (p->fillings, name, filling) {
		for (int slot = 0; slot < value_int(filling, "slots"); slot++) {
			const struct volume *v = placement_filling(volume_set_find(m, name), slot);

			if (!volume_has(v, MARK_CONFIRMED) || volume_has(v, MARK_LOST)) {
				if (why != NULL) {
					pk_buf_printf(why, "%s waits for a new volume. ", name);
					placement_explain(value_at(filling, "shape"), why);
				}
				return NULL;
			}
			json_object_foreach (volume_disks(v), path, disk)
				json_array_append_new(
					list,
					json_pack("{ss sO* si ss sO ss ss}", "set", name, "app",
						  value_at(filling, "app"), "slot", slot, "path",
						  path, "id", value_at(disk, "id"), "agentId",
						  volume_agent(v), "host", volume_machine(v)));
		}
	}
	return json_incref(list);
}

/* The new volume is stored first, so a crash between the writes only sets the old one aside. A lost one stays, since its
 * machine may return with newer data. */
static void replace(struct marathon *m, struct volume *v)
{
	struct volume *old = slots_holder(volume_set_of(v), volume_name_of(v).slot);

	slots_give(m, v, volume_name_of(v).slot);
	if (old != NULL && !volume_has(old, MARK_LOST))
		claims_destroy(m, old);
}

/* A commit would have ended the tasks on the earlier volume. */
static void give_up(struct marathon *m, struct volume *v, bool is_current)
{
	const struct volume *present = slots_holder(volume_set_of(v), volume_name_of(v).slot);

	if (is_current || volume_has(v, MARK_OWN) ||
	    (volume_has(present, MARK_CURRENT) &&
	     volume_name_of(present).generation < volume_name_of(v).generation) ||
	    MUTANT(restore_destroys_without_evidence))
		claims_destroy(m, v);
	else if (volume_has(v, MARK_CONFIRMED))
		volume_set_aside(m, v);
}

/* Only a restore replaces data. */
static void end_fillings(struct marathon *m, const struct release_plan *p, bool commits,
			 bool is_current)
{
	const char *name;
	json_t *filling;

	json_object_foreach (p->fillings, name, filling) {
		struct volume_set *set = volume_set_ensure(m, name);

		placement_ask_for_filling(m, set, NULL, 0);
		VOLUMES_EACH (v, set) {
			if (!volume_has(v, MARK_RESTORING) || volume_has(v, MARK_DOOMED))
				continue;
			bool may_take_slot = p->kind == RELEASE_RESTORE ||
					     slots_holder(set, volume_name_of(v).slot) == NULL;

			if ((commits && may_take_slot) || MUTANT(restore_commits_unfilled))
				replace(m, v);
			else
				give_up(m, v, is_current);
		}
	}
}

void volume_steps_begin(struct marathon *m, const struct release_plan *p)
{
	end_fillings(m, p, true, true);
	declare(m, p->volumes, p->volumes);
}

void volume_steps_commit(struct marathon *m, const struct release_plan *p)
{
	volume_steps_begin(m, p);
	if (!p->is_partial)
		declare(m, p->volumes_before, p->volumes);
}

const struct instance *volume_steps_find_old_user(const struct marathon *m,
						  const struct release_plan *p)
{
	const char *name;
	json_t *filling;

	json_object_foreach (p->fillings, name, filling) {
		struct volume_set *set = volume_set_find(m, name);

		if (set == NULL)
			continue;
		VOLUMES_EACH (v, set) {
			const struct instance *i = claims_task_on(m, v);

			if (volume_has(v, MARK_DOOMED) && i != NULL &&
			    i->phase != PHASE_UNREACHABLE)
				return i;
		}
	}
	return NULL;
}

void volume_steps_cancel(struct marathon *m, const struct release_plan *p, bool is_current)
{
	end_fillings(m, p, false, is_current);
	declare(m, p->volumes, p->volumes_before);
}
