/*
 * audit/files_io.h - the directory of chains: ID.jsonl for each. Every function blocks, and any thread may call it.
 */
#ifndef PK_AUDIT_FILES_IO_H
#define PK_AUDIT_FILES_IO_H

#include "audit/chain_io.h"
#include "base/opt.h"

#define CHAIN_FILE_BYTES_MAX (256u << 20) /* many times what a gateway writes into one */

/* Appends at most `most` bytes from `offset` on; fewer where the file ends. PK_ENOENT, PK_EIO. */
PK_CHECKED int chain_file_read(const char *dir, const char *id, int64_t offset, size_t most,
			       struct pk_buf *out, struct pk_err *err);
/* Finds where the file's whole lines end. A missing file is empty. PK_ECORRUPT: its last line is damaged. */
PK_CHECKED int chain_file_end(const char *dir, const char *id, struct chain_end *out,
			      struct pk_err *err);
/* Writes durably at `offset`. PK_ECORRUPT: the file is shorter than that. */
PK_CHECKED int chain_file_write(const char *dir, const char *id, int64_t offset,
				struct pk_bytes lines, struct pk_err *err);
void chain_file_remove(const char *dir, const char *id);
struct pk_strs chain_file_ids(const char *dir);
/* Returns the free space of the directory's file system, or 0 if that is unknown. */
int64_t chain_files_free_bytes(const char *dir);

#endif
