#include "system/tail.h"

#include <sys/param.h>

struct tail tail_begin(uint64_t from, int64_t lines_back, bool follows)
{
	return (struct tail){
		.step = TAIL_SIZING, .offset = from, .ends_left = lines_back, .follows = follows
	};
}

/* The byte before the start is not looked at: whether it ends a line or not, it belongs to the last one. */
static uint64_t seek_limit(const struct tail *t)
{
	return t->offset > 0 ? t->offset - 1 : 0;
}

struct tail_read tail_next(const struct tail *t)
{
	uint64_t length = TAIL_PIECE_BYTES;

	if (t->step == TAIL_SIZING)
		return (struct tail_read){ 0 };
	if (t->step == TAIL_SEEKING) {
		length = MIN(length, t->offset);
		return (struct tail_read){ t->offset - length, length, false };
	}
	if (!t->follows)
		length = MIN(length, t->end - t->offset);
	return (struct tail_read){ t->offset, length, t->step == TAIL_FINISHING };
}

static void read_from(struct tail *t, uint64_t offset)
{
	t->offset = offset;
	t->step = t->follows || offset < t->end ? TAIL_READING : TAIL_DONE;
}

static void take_size(struct tail *t, uint64_t size)
{
	t->end = size;
	t->offset = MIN(t->offset, size);
	if (t->ends_left == 0) {
		read_from(t, t->offset);
	} else if (seek_limit(t) == 0) {
		read_from(t, 0);
	} else {
		t->offset = seek_limit(t);
		t->step = TAIL_SEEKING;
	}
}

static void seek(struct tail *t, struct pk_bytes data)
{
	struct tail_read asked = tail_next(t);

	for (size_t i = MIN(data.len, asked.length); i > 0; i--) {
		if (data.data[i - 1] == '\n' && --t->ends_left == 0) {
			read_from(t, asked.offset + i);
			return;
		}
	}
	t->offset = asked.offset;
	if (t->offset == 0)
		read_from(t, 0);
}

bool tail_take(struct tail *t, uint64_t size, struct pk_bytes data)
{
	t->is_idle = false;
	if (t->step == TAIL_SIZING) {
		take_size(t, size);
	} else if (t->step == TAIL_SEEKING) {
		seek(t, data);
	} else if (data.len > 0) {
		t->offset += data.len;
		t->is_idle = t->step == TAIL_READING && t->offset >= size;
		if (!t->follows && t->offset >= t->end)
			t->step = TAIL_DONE;
		return true;
	} else if (t->step == TAIL_FINISHING) {
		t->end = 0; /* the new file was written after the beginning */
		read_from(t, 0);
	} else if (size < t->offset || !t->follows) {
		t->step = TAIL_FINISHING;
	} else {
		t->is_idle = true;
	}
	return false;
}
