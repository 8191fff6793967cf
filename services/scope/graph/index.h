/*
 * graph/index.h - a hash table that is filled once and then thrown away, for the work on one view. Pure.
 */
#ifndef PK_GRAPH_INDEX_H
#define PK_GRAPH_INDEX_H

#include "base/bytes.h"

struct map_index { /* zero at first */
	struct map_index_slot *slots;
	size_t count, capacity;
};

void *map_index_find(const struct map_index *x, struct pk_bytes key); /* or NULL */
/* Sets the value, which is not NULL. The index borrows the key's bytes for life. */
void map_index_put(struct map_index *x, struct pk_bytes key, void *value);
void map_index_release(struct map_index *x);

/* Mixes more bytes or a number into a hash. Begin with 0. */
uint64_t map_hash(uint64_t hash, struct pk_bytes more);
uint64_t map_hash_number(uint64_t hash, uint64_t more);

#endif
