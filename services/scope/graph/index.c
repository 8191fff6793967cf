#include "graph/index.h"

#include "base/mem.h"

#define CAPACITY_LEAST 64

struct map_index_slot {
	struct pk_bytes key;
	uint64_t hash;
	void *value; /* NULL: the slot is free */
};

uint64_t map_hash_number(uint64_t hash, uint64_t more)
{
	hash = (hash ^ more) * 0x9e3779b97f4a7c15u + 1;
	return hash ^ hash >> 29;
}

uint64_t map_hash(uint64_t hash, struct pk_bytes more)
{
	uint64_t tail = 0;
	size_t at = 0;

	for (; more.len - at >= sizeof(tail); at += sizeof(tail))
		hash = map_hash_number(hash, pk_get_le64(more.data + at));
	for (; at < more.len; at++)
		tail = tail << 8 | more.data[at];
	return map_hash_number(map_hash_number(hash, tail), more.len);
}

/* Returns the key's slot, or the free one where it belongs. */
static struct map_index_slot *slot_of(const struct map_index *x, struct pk_bytes key, uint64_t hash)
{
	for (size_t at = hash;; at++) {
		struct map_index_slot *s = &x->slots[at & (x->capacity - 1)];

		if (s->value == NULL || (s->hash == hash && pk_bytes_eq(s->key, key)))
			return s;
	}
}

void *map_index_find(const struct map_index *x, struct pk_bytes key)
{
	return x->count > 0 ? slot_of(x, key, map_hash(0, key))->value : NULL;
}

static void grow(struct map_index *x)
{
	struct map_index old = *x;

	x->capacity = old.capacity > 0 ? 4 * old.capacity : CAPACITY_LEAST;
	x->slots = pk_alloc(x->capacity * sizeof(*x->slots));
	for (size_t i = 0; i < old.capacity; i++) {
		if (old.slots[i].value != NULL)
			*slot_of(x, old.slots[i].key, old.slots[i].hash) = old.slots[i];
	}
	free(old.slots);
}

void map_index_put(struct map_index *x, struct pk_bytes key, void *value)
{
	uint64_t hash = map_hash(0, key);

	if (4 * x->count >= 3 * x->capacity)
		grow(x);
	struct map_index_slot *s = slot_of(x, key, hash);

	x->count += s->value == NULL;
	*s = (struct map_index_slot){ key, hash, value };
}

void map_index_release(struct map_index *x)
{
	free(x->slots);
	*x = (struct map_index){ 0 };
}
