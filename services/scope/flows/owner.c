#include "flows/owner.h"

#include <stdio.h>
#include <uthash.h>

#include "base/mem.h"

#define KEY_BYTES_MAX (sizeof(uint32_t) + 2 * FLOW_NAME_BYTES)

struct entry {
	struct flow_owner owner;
	struct flow_owners *all;
	size_t references;
	UT_hash_handle hh;
	char key[]; /* the pid, the name, a NUL, and the cgroup or the container */
};

struct flow_owners {
	flow_container_f *container_of;
	void *owner;
	struct entry *entries;
	uint64_t last_id;
};

struct flow_owners *flow_owners_new(flow_container_f *container_of, void *owner)
{
	struct flow_owners *all = pk_alloc(sizeof(*all));

	all->container_of = container_of;
	all->owner = owner;
	return all;
}

void flow_owners_free(struct flow_owners *all)
{
	PK_ASSERT(!all->entries);
	free(all);
}

/* Returns a new reference. A new entry has one reference, and nothing but its id. */
static struct entry *intern(struct flow_owners *all, uint32_t pid, struct pk_bytes name,
			    const char *place)
{
	char key[KEY_BYTES_MAX];
	size_t place_bytes = strnlen(place, FLOW_NAME_BYTES - 1), len = sizeof(pid);
	struct entry *e;

	memcpy(key, &pid, sizeof(pid));
	memcpy(key + len, name.data, name.len);
	len += name.len;
	key[len++] = '\0';
	memcpy(key + len, place, place_bytes);
	len += place_bytes;
	HASH_FIND(hh, all->entries, key, len, e);
	if (!e) {
		e = pk_alloc(sizeof(*e) + len);
		e->all = all;
		e->owner.id = ++all->last_id;
		memcpy(e->key, key, len);
		HASH_ADD(hh, all->entries, key, len, e);
	}
	e->references++;
	return e;
}

struct flow_owner *flow_owner_get(struct flow_owners *all, const struct flow_process *process)
{
	/* Some programs put their whole command line, secrets included, into the first argument. */
	struct pk_bytes name = pk_bytes(process->name, strcspn(process->name, " \t\n"));

	PK_ASSERT(name.len < FLOW_NAME_BYTES);

	struct entry *e = intern(all, process->pid, name, process->cgroup);

	if (e->references == 1) {
		e->owner.process = *process;
		e->owner.process.name[name.len] = '\0';
		all->container_of(all->owner, &e->owner.process, e->owner.container);
	}
	return &e->owner;
}

struct flow_owner *flow_owner_get_container(struct flow_owners *all, const char *container)
{
	struct entry *e = intern(all, 0, pk_bytes_str(""), container);

	if (e->references == 1)
		snprintf(e->owner.container, sizeof(e->owner.container), "%s", container);
	return &e->owner;
}

struct flow_owner *flow_owner_hold(struct flow_owner *o)
{
	PK_CONTAINER(o, struct entry, owner)->references++;
	return o;
}

void flow_owner_drop(struct flow_owner *o)
{
	if (!o)
		return;

	struct entry *e = PK_CONTAINER(o, struct entry, owner);

	if (--e->references > 0)
		return;
	HASH_DEL(e->all->entries, e);
	free(e);
}
