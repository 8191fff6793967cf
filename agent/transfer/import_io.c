/* A tar archive as the new content of a volume. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "container/sys.h"
#include "download/unpack.h"
#include "transfer/exchange_io.h"
#include "transfer/writer_io.h"

#define READ_BYTES (256 << 10)

static int unpack_entries(const struct transfer_job *job, struct archive *in, struct writer *w,
			  struct pk_err *err)
{
	struct archive_entry *entry;
	int rc;

	while ((rc = archive_read_next_header(in, &entry)) == ARCHIVE_OK || rc == ARCHIVE_WARN) {
		const char *path = archive_entry_pathname(entry);
		const char *privilege = job->tenant_bytes_max != 0
						? metadata_privilege(entry, job->first_id)
						: NULL;

		if (path == NULL)
			return pk_err_set(err, PK_EINVAL, "an entry of the archive has no name");
		if (privilege != NULL)
			return pk_err_set(
				err, PK_EINVAL,
				"%.200s is %s, which only an admin of the cluster may import", path,
				privilege);
		if (writer_put(w, path, entry, err) != 0)
			return err->code;
	}
	if (rc != ARCHIVE_EOF)
		return unpack_failure(in, "the archive is damaged", err);
	/* libarchive also takes an archive that stops between two entries, without blocks of zeros. */
	if (archive_filter_bytes(in, 0) == archive_read_header_position(in))
		return pk_err_set(err, PK_EINVAL,
				  "the archive is cut off: the mark of its end is missing");
	if (job->report->files == 0)
		return pk_err_set(err, PK_EINVAL, "the archive has no entries");
	for (char padding[BUFSIZ]; read(job->in, padding, sizeof(padding)) > 0;)
		continue;
	return writer_finish(w, err);
}

/* The directories above are closed to others, and the directory itself must be new. */
static int make_scratch(const struct transfer_job *job, struct pk_err *err)
{
	if (sys_mkdirs(job->scratch, 0700, err) != 0)
		return err->code;
	return rmdir(job->scratch) == 0 && mkdir(job->scratch, 0755) == 0
		       ? 0
		       : pk_err_sys(err, errno, "make %s", job->scratch);
}

static int unpack(const struct transfer_job *job, struct pk_err *err)
{
	struct archive *in = archive_read_new();
	struct writer *w = NULL;
	int rc;

	archive_read_support_format_tar(in);
	archive_read_support_filter_gzip(in);
	archive_read_support_filter_bzip2(in);
	archive_read_support_filter_xz(in);
	archive_read_support_filter_zstd(in);
	if (archive_read_open_fd(in, job->in, READ_BYTES) != ARCHIVE_OK)
		rc = unpack_failure(in,
				    "this is not a tar archive, plain or compressed with gzip, "
				    "bzip2, xz or zstd",
				    err);
	else if (make_scratch(job, err) != 0 ||
		 (w = writer_open(job->scratch, job, in, err)) == NULL)
		rc = err->code;
	else
		rc = unpack_entries(job, in, w, err);
	writer_close(w);
	archive_read_free(in);
	return rc;
}

/* The top directory of a MOUNT disk cannot be exchanged, so its entries are replaced one by one. */
static int replace_entries(const struct transfer_job *job, struct pk_arena *a, struct pk_err *err)
{
	struct words old = sys_list(a, job->volume), fresh = sys_list(a, job->scratch);
	struct walk_file top = { .path = ".", .name = job->scratch };
	struct archive_entry *entry = archive_entry_new();
	int rc = stat(job->scratch, &top.st) == 0 && chdir(job->volume) == 0
			 ? metadata_read(&top, entry, err)
			 : pk_err_sys(err, errno, "enter %s", job->volume);

	for (size_t i = 0; i < old.n_all && rc == 0; i++)
		if (strcmp(old.all[i], basename(job->scratch)) != 0)
			sys_remove(old.all[i]);
	for (size_t i = 0; i < fresh.n_all && rc == 0; i++)
		if (rename(arena_printf(a, "%s/%s", job->scratch, fresh.all[i]), fresh.all[i]) != 0)
			rc = pk_err_sys(err, errno, "move %s into the volume", fresh.all[i]);
	if (rc == 0)
		rc = rmdir(job->scratch) == 0 ? metadata_apply(".", entry, 0, err)
					      : pk_err_sys(err, errno, "empty %s", job->scratch);
	archive_entry_free(entry);
	return rc;
}

int transfer_import(const struct transfer_job *job, struct pk_err *err)
{
	struct pk_arena a = { 0 };
	int top = open(job->volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = top >= 0 ? unpack(job, err) : pk_err_sys(err, errno, "open %s", job->volume);

	if (rc == 0)
		rc = walk_is_within(job->scratch, job->volume)
			     ? replace_entries(job, &a, err)
			     : exchange_directories(job->scratch, job->volume, err);
	if (rc == 0 && syncfs(top) != 0)
		rc = pk_err_sys(err, errno, "write the volume to its disk");
	pk_arena_release(&a);
	sys_close(top);
	return rc;
}
