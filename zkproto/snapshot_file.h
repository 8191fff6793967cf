/*
 * zkproto/snapshot_file.h - what surrounds the body of a snapshot (zkproto/snapshot.h) in a file.
 *
 *     header, body, seal;  since 3.6: zxid, digest version, digest, seal;  since 3.9: last zxid, seal
 *
 * A seal is the Adler-32 of all bytes before it as a long, and the string "/".
 * Source: Apache ZooKeeper 3.9, FileSnap, SnapStream.
 */
#ifndef PK_ZKPROTO_SNAPSHOT_FILE_H
#define PK_ZKPROTO_SNAPSHOT_FILE_H

#include "zkproto/snapshot.h"

#define ZK_SNAPSHOT_HEADER_BYTES 16
#define ZK_SNAPSHOT_DIGEST_BYTES 20
#define ZK_SNAPSHOT_ZXID_BYTES   8
#define ZK_SNAPSHOT_SEAL_BYTES   13

/* ---- writing: each function appends to `out`, and keeps *adler up to date ---- */
void zk_snapshot_file_begin(uint32_t *adler, struct pk_buf *out);
void zk_snapshot_file_add(uint32_t *adler, struct pk_bytes body, struct pk_buf *out);
/* A file ends with a seal alone, which every version reads, or with all sections of 3.9. */
void zk_snapshot_file_seal(uint32_t *adler, struct pk_buf *out);
void zk_snapshot_file_end(uint32_t *adler, int64_t zxid, int64_t digest, struct pk_buf *out);

/* Returns whether `rest` begins with so many bytes and their seal. `adler` is the sum of all before `rest`. */
bool zk_snapshot_is_sealed(uint32_t adler, struct pk_bytes rest, size_t bytes);

/* ---- checking a file that arrives in memory piece by piece ---- */
struct zk_snapshot_check {    /* all zero at first */
	size_t checked_bytes; /* once the body has ended, the offset of that end */
	size_t item_bytes_max;
	int64_t zxid; /* the highest that the file names */
	bool body_ended;
	uint32_t adler;
	struct zk_snapshot_reader reader;
};
/* `file` is all that has arrived so far. Both return 0 or PK_ECORRUPT. */
PK_CHECKED int zk_snapshot_check_more(struct zk_snapshot_check *c, struct pk_bytes file,
				      struct pk_err *err);
PK_CHECKED int zk_snapshot_check_end(struct zk_snapshot_check *c, struct pk_bytes file,
				     struct pk_err *err);

#endif
