/*
 * transfer/index_io.h - the index of a volume: a hash of each file's metadata, and of each block of its content.
 *
 *     index = INDEX_MAGIC { struct index_file, path, { struct index_block }, a block numbered INDEX_END }
 *
 * Files come in the order of the walk, and blocks of zeros are left out. Numbers are little-endian. An index is
 * read and written as a stream, so its size costs no memory.
 */
#ifndef PK_TRANSFER_INDEX_IO_H
#define PK_TRANSFER_INDEX_IO_H

#include <stdio.h>

#include "transfer/metadata_io.h"

#define INDEX_MAGIC       "PKVIDX1\n"
#define INDEX_BLOCK_BYTES (32 << 10)
#define INDEX_END         INT64_MAX
#define INDEX_HARD_LINK   1 /* the type of a file's further names */

struct index_file {
	uint32_t path_len, type; /* S_IFMT of the mode, or INDEX_HARD_LINK */
	int64_t size;
	XXH128_hash_t metadata;
	/* These two tell the next scan that the file is unchanged, and are no part of the digest. */
	uint64_t inode, ctime_ns;
};

struct index_block {
	int64_t number;
	XXH128_hash_t hash;
};

/* A position in an index. Start it with index_begin. */
struct index_reader {
	FILE *stream; /* borrowed */
	bool ended, damaged;
	struct index_file file;
	char path[WALK_PATH_BYTES_MAX + 1];
	struct index_block block;
};

/* Goes to the first block of the first file. A NULL stream is an empty index. */
void index_begin(struct index_reader *r, FILE *stream);
void index_next_file(struct index_reader *r);
void index_next_block(struct index_reader *r); /* stays at INDEX_END */

/* Callbacks that follow a scan. Their arguments are borrowed until `end`. */
struct index_observer {
	void *owner;
	int (*begin)(void *owner, struct walk_file *f, const struct index_file *file,
		     struct pk_err *err);
	/* `data` is NULL if the hash comes from the last index. `block` is NULL for zeros that were read. */
	int (*block)(void *owner, const struct index_block *block, const void *data,
		     struct pk_err *err);
	int (*end)(void *owner, struct pk_err *err);
};

struct index_scan {
	const char *volume;
	const char
		*path; /* of the last index, which need not exist, and which the new one replaces */
	/* The next scan may trust a file's ctime if it is earlier than this, in nanoseconds since 1970. */
	uint64_t settled_ns;
	const struct index_observer *observer; /* may be NULL */
	/* Results. The digest is the same for equal volumes. */
	char digest[2 * sizeof(XXH128_hash_t) + 1];
	int save_errno; /* why the new index could not be written, or 0 */
};

/* Walks the volume, and reads the files that have changed since the last index. */
PK_CHECKED int index_scan(struct index_scan *scan, struct pk_err *err);
/* Returns the time that a change of a file would get now. */
uint64_t index_now_ns(void);

#endif
