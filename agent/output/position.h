/*
 * output/position.h - a place in a rotated stream, and its text form for files and URLs. Pure.
 */
#ifndef PK_OUTPUT_POSITION_H
#define PK_OUTPUT_POSITION_H

#include "base/bytes.h"

#define OUTPUT_FINGERPRINT_BYTES 256

struct output_position { /* all zero: the beginning of the oldest file */
	uint64_t file;   /* the id of output/files_io.h */
	int64_t offset;  /* in the file's uncompressed bytes */
	int64_t lines;   /* that the stream has before this place */
	/* The CRC-32C of the file's first bytes. It tells when the file was truncated, and finds a copy of it. */
	uint32_t fingerprint, fingerprint_bytes;
};

/* Appends the position as hexadecimal numbers that are joined by hyphens. */
void output_position_format(const struct output_position *p, struct pk_buf *out);
/* Returns false, and leaves *out alone, unless the text is a position in that form. */
bool output_position_parse(const char *text, struct output_position *out);

#endif
