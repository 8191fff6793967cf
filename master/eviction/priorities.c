#include "master/eviction/priorities.h"

#include "master/eviction/eviction.h"
#include "master/master_impl.h"

#define INVALID "Failed to validate the priorities"
#define EXAMPLE "[{\"role\": \"prod\", \"priority\": 100}]"

int32_t role_priority(const struct master *m, const char *name)
{
	for (size_t len = strlen(name); len > 0 && m->priority_count > 0;) {
		const char *slash = memrchr(name, '/', len);
		const struct role *r;

		HASH_FIND(hh, m->roles, name, len, r);
		if (r != NULL && r->has_priority)
			return r->priority;
		len = slash != NULL ? (size_t)(slash - name) : 0;
	}
	return 0;
}

void role_set_priority(struct master *m, const char *name, const int32_t *priority)
{
	struct role *r = role_of(m, name);

	m->priority_count -= r->has_priority;
	r->has_priority = priority != NULL;
	r->priority = priority != NULL ? *priority : 0;
	m->priority_count += r->has_priority;
}

void priorities_refresh(struct master *m)
{
	for (struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		for (size_t i = 0; i < f->role_count; i++)
			f->roles[i]->priority = role_priority(m, f->roles[i]->name);
	evictions_wake(m);
}

static bool is_int32(const json_t *v)
{
	return json_is_integer(v) && json_integer_value(v) >= INT32_MIN &&
	       json_integer_value(v) <= INT32_MAX;
}

static unsigned entry_check(const struct master *m, const json_t *entry, const char *principal,
			    struct pk_err *err)
{
	const json_t *name = json_object_get(entry, "role"),
		     *priority = json_object_get(entry, "priority");
	const char *role = json_string_value(name);

	if (role == NULL || strlen(role) != json_string_length(name) || priority == NULL ||
	    json_object_size(entry) != 2)
		return master_refuse(err, 400,
				     INVALID ": Each entry has a role and a priority, and nothing "
					     "else, as in " EXAMPLE);
	if (role_fault(role) != NULL)
		return master_refuse(err, 400, INVALID ": Invalid role '%.100s': %s", role,
				     role_fault(role));
	if (!role_is_allowed(m, role))
		return master_refuse(err, 400,
				     INVALID ": Unknown role '%.100s': It is not in --roles", role);
	if (!is_int32(priority) && !json_is_null(priority))
		return master_refuse(err, 400,
				     INVALID ": The priority of role '%.100s' must be an integer "
					     "from %d to %d, or null to remove it",
				     role, INT32_MIN, INT32_MAX);
	if (!master_allows(m, "update_weights", principal, role))
		return master_refuse(
			err, 403, "Not authorized to update the priority of role '%.100s'", role);
	return 200;
}

static void entry_apply(struct master *m, const json_t *entry)
{
	const char *name = value_text(entry, "role");
	int32_t priority = (int32_t)value_int(entry, "priority");
	bool removes = value_at(entry, "priority") == NULL;

	if (removes && role_find(m, name) == NULL)
		return;
	role_set_priority(m, name, removes ? NULL : &priority);
	role_save(m, role_find(m, name));
}

unsigned master_set_priorities(struct master *m, const json_t *list, const char *principal,
			       struct pk_err *err)
{
	size_t count = json_array_size(list);

	pk_arena_reset(&m->scratch);
	if (!caller_may(m->caller, RIGHT_ADMINISTER, "/"))
		return master_refuse(err, 403, "Only an admin of the cluster may set priorities");
	if (!json_is_array(list))
		return master_refuse(err, 400, INVALID ": Expecting a list such as " EXAMPLE);
	if (count > PRIORITIES_MAX)
		return master_refuse(err, 400, INVALID ": One call sets at most %d priorities",
				     PRIORITIES_MAX);
	for (size_t i = 0; i < count; i++) {
		unsigned status = entry_check(m, json_array_get(list, i), principal, err);

		if (status != 200)
			return status;
	}
	for (size_t i = 0; i < count; i++)
		entry_apply(m, json_array_get(list, i));
	priorities_refresh(m);
	return 200;
}
