/*
 * tests/fuzz/fuzz_output_index.c - any bytes as the index of a task's output, and as a position. The marks of a file
 * ascend, and a position that is accepted reads the same once it is written.
 */
#include "base/mem.h"
#include "output/index.h"
#include "output/position.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_position(const uint8_t *data, size_t size)
{
	char *text = pk_strndup((const char *)data, size);
	struct output_position first, second;
	struct pk_buf written = PK_BUF_INIT;

	if (output_position_parse(text, &first)) {
		output_position_format(&first, &written);
		PK_ASSERT(output_position_parse(pk_buf_str(&written), &second));
		PK_ASSERT(memcmp(&first, &second, sizeof(first)) == 0);
	}
	pk_buf_release(&written);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct output_totals totals;

	check_position(data, size);
	if (!output_head_decode(pk_bytes(data, size), &totals))
		return 0;
	struct output_mark *marks = pk_alloc((size / OUTPUT_MARK_BYTES + 1) * sizeof(*marks));
	size_t count = output_marks_decode(
		pk_bytes(data + OUTPUT_HEAD_BYTES, size - OUTPUT_HEAD_BYTES), marks);

	count = output_marks_thin(marks, count, totals.refused_lines);
	count = output_marks_select(marks, count, marks[0].file);
	for (size_t i = 0; i < count; i++) {
		PK_ASSERT(i == 0 || marks[i - 1].offset <= marks[i].offset);
		PK_ASSERT(output_marks_find(marks, count, marks[i].offset)->offset ==
			  marks[i].offset);
		PK_ASSERT(output_marks_offset_since(marks, count, marks[i].last_ms) <=
			  marks[i].offset);
	}
	free(marks);
	return 0;
}
