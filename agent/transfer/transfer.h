/*
 * transfer/transfer.h - the jobs of paddock-transfer, which reads and writes whole volumes for the agent.
 *
 * Every job blocks, and changes the working directory. All paths are absolute.
 */
#ifndef PK_TRANSFER_TRANSFER_H
#define PK_TRANSFER_TRANSFER_H

#include "base/err.h"

#define TRANSFER_PROGRAM   "paddock-transfer"
#define TRANSFER_REPORT_FD 3 /* a file in memory that holds a struct transfer_report */

/* The agent reads the counters while the job runs, and `err` after the job has ended. */
struct transfer_report {
	_Atomic int64_t
		bytes; /* of file content that was written; for `measure`, of the disk in use */
	_Atomic int64_t files;
	struct pk_err err;
};

struct transfer_job {
	const char *volume;
	/* For an import, a directory to unpack into, on the volume's file system. For the two sides of a
	 * copy, the file that keeps the volume's index between passes. */
	const char *scratch;
	int in, out;       /* borrowed descriptors */
	uint32_t first_id; /* ids of any top-level group become those from here on; 0: they stay */
	/* If this is not 0, an import may write only so many bytes, and nothing that gives privileges. */
	int64_t tenant_bytes_max;
	bool last; /* no task uses the volume, and this pass must leave an exact copy */
	struct transfer_report *report;
};

/* Writes the volume to `out` as a pax archive. Sockets are left out. */
PK_CHECKED int transfer_export(const struct transfer_job *job, struct pk_err *err);
/*
 * Makes the tar archive of `in` the volume's content, durably. The volume does not change until the whole archive
 * is unpacked. The caller removes `scratch` afterwards. PK_EINVAL: the archive is refused;
 * PK_ELIMIT; PK_ENOSPC.
 */
PK_CHECKED int transfer_import(const struct transfer_job *job, struct pk_err *err);

/*
 * The two sides of one pass of a copy. The receiver writes its index to `out`, which is a socket, and then applies
 * the differences that the sender answers with. After a last pass, success means that the copy is durable and has
 * the digest of the original. PK_ECORRUPT: it has another digest.
 */
PK_CHECKED int transfer_send(const struct transfer_job *job, struct pk_err *err);
PK_CHECKED int transfer_receive(const struct transfer_job *job, struct pk_err *err);

#endif
