#include "output/index.h"

#include <sys/param.h>

#define MAGIC      "PKOUTIX1"
#define AGE_SHARE  128
#define NUMBER_MAX (UINT64_C(1) << 52) /* no valid number is larger, so sums cannot overflow */

static int64_t read_number(struct pk_rd *r, bool *valid)
{
	uint64_t number = pk_rd_le64(r);

	*valid = *valid && number <= NUMBER_MAX;
	return (int64_t)number;
}

void output_head_encode(const struct output_totals *totals, struct pk_buf *out)
{
	pk_buf_add_str(out, MAGIC);
	pk_buf_add_le64(out, (uint64_t)totals->lines);
	pk_buf_add_le64(out, (uint64_t)totals->refused_lines);
}

bool output_head_decode(struct pk_bytes in, struct output_totals *totals)
{
	struct pk_rd r = { .in = in };
	bool valid = pk_bytes_is(pk_rd_bytes(&r, strlen(MAGIC)), MAGIC);
	int64_t lines = read_number(&r, &valid);
	int64_t refused_lines = read_number(&r, &valid);

	if (!valid || r.bad)
		return false;
	*totals = (struct output_totals){ lines, refused_lines };
	return true;
}

void output_mark_encode(const struct output_mark *mark, struct pk_buf *out)
{
	pk_buf_add_le64(out, (uint64_t)mark->first_ms);
	pk_buf_add_le64(out, (uint64_t)mark->last_ms);
	pk_buf_add_le64(out, mark->file);
	pk_buf_add_le64(out, (uint64_t)mark->offset);
	pk_buf_add_le64(out, (uint64_t)mark->lines);
}

size_t output_marks_decode(struct pk_bytes in, struct output_mark *marks)
{
	struct pk_rd r = { .in = in };
	size_t count = 0;

	while (r.in.len >= OUTPUT_MARK_BYTES) {
		struct output_mark *m = &marks[count];
		bool valid = true;

		m->first_ms = read_number(&r, &valid);
		m->last_ms = read_number(&r, &valid);
		m->file = pk_rd_le64(&r);
		m->offset = read_number(&r, &valid);
		m->lines = read_number(&r, &valid);
		count += valid && m->file != 0 && m->first_ms <= m->last_ms;
	}
	return count;
}

/* Returns how many marks lie before the first mark of the oldest file that can still exist. */
static size_t count_obsolete(const struct output_mark *marks, size_t count)
{
	size_t files = 0;

	for (size_t i = count; i-- > 1;) {
		if (marks[i].file != marks[i - 1].file && ++files == OUTPUT_FILES_MAX)
			return i;
	}
	return 0;
}

/* Joins the marks that span at most 1/share of their age. Share 0 leaves one mark for each file. */
static size_t join(struct output_mark *marks, size_t count, int64_t now_ms, int64_t share)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		struct output_mark m = marks[i], *last = kept > 0 ? &marks[kept - 1] : NULL;
		bool joins = last != NULL && last->file == m.file &&
			     (share == 0 ||
			      (last->offset <= m.offset &&
			       (m.last_ms - last->first_ms) * share <= now_ms - m.last_ms));

		if (joins)
			last->last_ms = MAX(last->last_ms, m.last_ms);
		else
			marks[kept++] = m;
	}
	return kept;
}

size_t output_marks_thin(struct output_mark *marks, size_t count, int64_t now_ms)
{
	size_t obsolete = count_obsolete(marks, count);

	count -= obsolete;
	memmove(marks, marks + obsolete, count * sizeof(*marks));
	count = join(marks, count, now_ms, AGE_SHARE);
	/* More is only needed when the clock was set back, or the task keeps truncating its file. */
	for (int64_t share = AGE_SHARE / 2; count > OUTPUT_MARKS_MAX / 2; share /= 2)
		count = join(marks, count, now_ms, share);
	return count;
}

size_t output_marks_select(struct output_mark *marks, size_t count, uint64_t file)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		if (marks[i].file != file)
			continue;
		if (kept > 0 && marks[i].offset < marks[kept - 1].offset)
			kept = 0;
		marks[kept++] = marks[i];
	}
	return kept;
}

const struct output_mark *output_marks_find(const struct output_mark *marks, size_t count,
					    int64_t offset)
{
	size_t low = 0, high = count;

	PK_ASSERT(count > 0);
	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;

		if (marks[middle].offset <= offset)
			low = middle;
		else
			high = middle;
	}
	return &marks[low];
}

int64_t output_marks_offset_since(const struct output_mark *marks, size_t count, int64_t since_ms)
{
	size_t older = 0;

	while (older < count && marks[older].last_ms < since_ms)
		older++;
	/* The first line that ends in time may have begun under the mark before. */
	return older > 1 ? marks[older - 1].offset : 0;
}

int64_t output_count_lines(struct pk_bytes text)
{
	int64_t lines = 0;

	for (size_t at = 0; at < text.len; lines++) {
		const uint8_t *end = memchr(text.data + at, '\n', text.len - at);

		if (end == NULL)
			break;
		at = (size_t)(end - text.data) + 1;
	}
	return lines;
}
