#include "logs/batch.h"

#include "base/mem.h"

struct batch *batch_new(void)
{
	struct batch *b = pk_alloc(sizeof(*b));

	b->positions = json_object();
	return b;
}

void batch_free(struct batch *b)
{
	if (b == NULL)
		return;
	pk_buf_release(&b->data);
	json_decref(b->positions);
	free(b->ends);
	free(b);
}

void batches_release(struct batches *list)
{
	for (struct batch *b = STAILQ_FIRST(list), *next; b != NULL; b = next) {
		next = STAILQ_NEXT(b, link);
		batch_free(b);
	}
	STAILQ_INIT(list);
}

void batch_end_record(struct batch *b)
{
	if (b->count == b->room) {
		b->room = b->room * 2 + 16;
		b->ends = pk_realloc(b->ends, b->room * sizeof(*b->ends));
	}
	b->ends[b->count++] = b->data.len;
}

bool batch_is_full(const struct batch *b)
{
	return b->data.len >= BATCH_BYTES;
}

struct pk_bytes batch_front(const struct batch *b, size_t count)
{
	PK_ASSERT(count <= b->count);
	return pk_bytes(b->data.data, count > 0 ? b->ends[count - 1] : 0);
}

void batch_remove(struct batch *b, size_t count, const bool *stays)
{
	size_t total = b->count, from = 0;

	PK_ASSERT(count <= total);
	b->count = b->data.len = 0;
	for (size_t i = 0; i < total; i++) {
		size_t end = b->ends[i];

		if (i >= count || (stays != NULL && stays[i])) {
			memmove(b->data.data + b->data.len, b->data.data + from, end - from);
			b->data.len += end - from;
			b->ends[b->count++] = b->data.len;
		}
		from = end;
	}
}
