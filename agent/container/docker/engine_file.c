#include "container/docker/engine_file.h"

#include <stdlib.h>

enum {
	BLOCK_BYTES = 512,
	SIZE_AT = 124,
	SIZE_BYTES = 12,
	TYPE_AT = 156,
	LINK_AT = 157,
	LINK_BYTES = 100,
};

struct engine_file engine_file_unpack(struct pk_arena *a, struct pk_bytes tar)
{
	struct engine_file file = { 0 };

	for (size_t at = 0; at + BLOCK_BYTES <= tar.len;) {
		const uint8_t *head = tar.data + at;
		size_t size = strtoul(pk_arena_text(a, pk_bytes(head + SIZE_AT, SIZE_BYTES)), NULL,
				      8);

		at += BLOCK_BYTES;
		if (size > tar.len - at)
			break;
		if (head[TYPE_AT] == '0')
			file.text = pk_arena_text(a, pk_bytes(tar.data + at, size));
		if (head[TYPE_AT] == '2')
			file.link = pk_arena_text(a, pk_bytes(head + LINK_AT, LINK_BYTES));
		if (head[TYPE_AT] != 'x') /* an extended header stands before the file's own */
			break;
		at += (size + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
	}
	return file;
}
