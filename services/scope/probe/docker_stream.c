#include "probe/docker_stream.h"

#define STREAM_OUTPUT 1

static struct pk_bytes take(struct pk_bytes *in, size_t most)
{
	struct pk_bytes front = pk_bytes(in->data, in->len < most ? in->len : most);

	*in = pk_bytes(in->data + front.len, in->len - front.len);
	return front;
}

struct pk_bytes docker_stream_next(struct docker_stream *s, struct pk_bytes *in, bool *is_error)
{
	while (s->payload_left == 0 && in->len > 0) {
		struct pk_bytes part = take(in, sizeof(s->header) - s->header_bytes);

		memcpy(s->header + s->header_bytes, part.data, part.len);
		s->header_bytes = (s->header_bytes + part.len) % sizeof(s->header);
		if (s->header_bytes == 0)
			s->payload_left = pk_get_be32(s->header + 4);
	}
	if (in->len == 0)
		return PK_BYTES_NONE;
	struct pk_bytes piece = take(in, s->payload_left);

	s->payload_left -= (uint32_t)piece.len;
	*is_error = s->header[0] > STREAM_OUTPUT;
	return piece;
}
