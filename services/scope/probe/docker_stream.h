/*
 * probe/docker_stream.h - splits the output of a Docker container that has no terminal into its two streams. Pure.
 *
 * Each frame has 8 bytes before its payload: the stream, three zeros, and the length, big-endian.
 * Source: the Docker Engine API, POST /containers/ID/attach.
 */
#ifndef PK_PROBE_DOCKER_STREAM_H
#define PK_PROBE_DOCKER_STREAM_H

#include "base/bytes.h"

struct docker_stream { /* zero at first */
	uint8_t header[8];
	size_t header_bytes;
	uint32_t payload_left;
};

/* Removes the next piece of output from *in, and sets *is_error if it is of standard error. The piece borrows from
 * *in, and is empty only when *in is used up. */
struct pk_bytes docker_stream_next(struct docker_stream *s, struct pk_bytes *in, bool *is_error);

#endif
