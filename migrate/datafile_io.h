/*
 * migrate/datafile_io.h - reads the files of a ZooKeeper's version-2 folder, in bounded memory.
 *
 *     header    int magic ("ZKSN" or "ZKLG"), int version 2, long database id
 *     snapshot  as in zkproto/snapshot_file.h; the whole may be gzip, or snappy-java's stream of blocks
 *     log       header; records: long Adler-32, buffer (zkproto/transaction.h), byte 'B'; zeros
 *
 * Damage is PK_ECORRUPT, with the file and the offset.
 * Source: Apache ZooKeeper release-3.8.0, FileSnap, SnapStream, FileTxnLog, Util.readTxnBytes.
 */
#ifndef PK_MIGRATE_DATAFILE_IO_H
#define PK_MIGRATE_DATAFILE_IO_H

#include "migrate/common.h"

/* Receives the bytes that are read. They are borrowed for the call. An error from `take` ends the
 * reading. */
struct mig_sink {
	int (*take)(void *owner, struct pk_bytes bytes, struct pk_err *err); /* NULL: only check */
	void *owner;
};

struct mig_file_totals {
	int64_t nodes, transactions, bytes;
	int64_t zxid;        /* the last zxid read so far */
	int64_t logged_zxid; /* the last zxid in a log, even if the snapshot has it */
	int64_t torn_at;     /* the offset of the last log's incomplete record; 0: it has none */
	bool is_of_3_9; /* the snapshot ends with the last zxid, as those of earlier versions do not */
};

/* Reads a snapshot, and passes its body to the sink item by item. */
PK_CHECKED int mig_snapshot_read(const char *path, struct mig_sink sink,
				 struct mig_file_totals *totals, struct pk_err *err);
/* Reads a log, and passes each transaction after totals->zxid to the sink, with its length in
 * front. A gap between zxids counts as damage. */
PK_CHECKED int mig_log_read(const char *path, struct mig_sink sink, struct mig_file_totals *totals,
			    struct pk_err *err);

/* A snapshot being written. It gets its name when it is whole and on disk. */
struct mig_snapshot_file {
	FILE *stream;
	char *draft;
	uint32_t adler;
	struct pk_buf unwritten;
};
/* Creates the draft in `folder`, and writes the header. */
PK_CHECKED int mig_snapshot_begin(struct mig_snapshot_file *f, const char *folder,
				  struct pk_err *err);
/* Appends to the body. mig_snapshot_finish reports any write error. */
void mig_snapshot_add(struct mig_snapshot_file *f, struct pk_bytes body);
/* Seals the snapshot, reads it back, and renames it to `path`. */
PK_CHECKED int mig_snapshot_finish(struct mig_snapshot_file *f, const char *path,
				   struct mig_file_totals *totals, struct pk_err *err);
/* Closes the file, and removes it if it is unfinished. Call it whatever happened before. */
void mig_snapshot_close(struct mig_snapshot_file *f);

#endif
