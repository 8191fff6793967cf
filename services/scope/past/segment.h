/*
 * past/segment.h - the format of a file of moments. Pure.
 *
 *     "PKMAP\n", version (16 bits)
 *     then for each moment:  head (SEGMENT_HEAD_BYTES)   a zstd frame
 *
 * All numbers are little-endian. The first moment of a file is its key and is compressed alone. Each later one is
 * compressed against the key, so reading any moment takes two frames at most, and a file that is cut behind its key is
 * still whole. That is how old files are thinned, which needs no free space.
 */
#ifndef PK_PAST_SEGMENT_H
#define PK_PAST_SEGMENT_H

#include "base/bytes.h"
#include "base/err.h"

#define SEGMENT_VERSION      1
#define SEGMENT_START_BYTES  8
#define SEGMENT_HEAD_BYTES   40
#define MOMENT_RAW_BYTES_MAX (256u << 20)

/* The figures of the whole map, for the slider. They can be read without unpacking the moment. */
struct moment_summary {
	uint64_t bytes_per_second;
	uint32_t failed; /* connects, since the moment before */
	uint32_t links;
};

struct moment {
	int64_t time_ms; /* since 1970 */
	struct moment_summary summary;
	uint32_t raw_bytes, packed_bytes, packed_crc;
	uint64_t offset; /* of the head in its file; it is not stored */
};

static inline uint64_t moment_end(const struct moment *m)
{
	return m->offset + SEGMENT_HEAD_BYTES + m->packed_bytes;
}

void segment_add_start(struct pk_buf *out);
/* PK_ECORRUPT: this is no segment. PK_EFOREIGN: a later version of Paddock wrote it. */
PK_CHECKED int segment_check_start(struct pk_bytes start, struct pk_err *err);

/*
 * Appends the head and the frame of a moment whose time and summary are set, and fills in its sizes. `key` is the
 * raw content of the file's first moment, or empty for that moment itself. `raw` is at most MOMENT_RAW_BYTES_MAX.
 */
void moment_pack(struct moment *m, struct pk_bytes raw, struct pk_bytes key, struct pk_buf *out);
/* Reads all but the offset. Returns false if the head is cut short or damaged. */
bool moment_read_head(struct moment *out, struct pk_bytes head);
/* Replaces the content of `raw` by that of the moment. PK_ECORRUPT: the frame is damaged. */
PK_CHECKED int moment_unpack(const struct moment *m, struct pk_bytes frame, struct pk_bytes key,
			     struct pk_buf *raw, struct pk_err *err);

#endif
