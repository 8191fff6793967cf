/* A volume as a pax archive. */
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/mem.h"
#include "download/unpack.h"
#include "transfer/metadata_io.h"
#include "transfer/transfer.h"

#define PIECE_BYTES (256 << 10)
#define EXTENTS_MAX 100000 /* of a sparse file; the holes after them are stored as zeros */

struct exporter {
	struct archive *out;
	struct archive_entry *entry;
	char piece[PIECE_BYTES], buffer[PIECE_BYTES];
};

static void add_extents(struct walk_file *f, struct archive_entry *entry)
{
	for (int64_t end = 0, count = 1; end < f->st.st_size; count++) {
		int64_t start = walk_seek(f, end, SEEK_DATA);

		end = count < EXTENTS_MAX ? walk_seek(f, start, SEEK_HOLE) : f->st.st_size;
		archive_entry_sparse_add_entry(entry, start, end - start);
	}
}

/* libarchive wants to be given the bytes of a hole too, but does not look at them. */
static int write_range(struct exporter *x, struct walk_file *f, int64_t at, int64_t end,
		       bool is_hole, struct pk_err *err)
{
	for (; at < end; at += PIECE_BYTES) {
		size_t len = (size_t)MIN(end - at, PIECE_BYTES);

		if (!is_hole && walk_read(f, at, x->piece, len, err) != 0)
			return err->code;
		if (archive_write_data(x->out, x->piece, len) < 0)
			return unpack_failure(x->out, f->path, err);
	}
	return 0;
}

static int export_file(void *owner, struct walk_file *f, struct pk_err *err)
{
	struct exporter *x = owner;
	la_int64_t at = 0, start, len;

	if (metadata_read(f, x->entry, err) != 0)
		return err->code;
	int64_t size = archive_entry_size(x->entry);

	if (size > 0 && walk_is_sparse(f))
		add_extents(f, x->entry);
	if (archive_write_header(x->out, x->entry) < ARCHIVE_WARN)
		return unpack_failure(x->out, f->path, err);
	bool has_holes = archive_entry_sparse_reset(x->entry) > 0;

	for (; has_holes && archive_entry_sparse_next(x->entry, &start, &len) == ARCHIVE_OK;
	     at = start + len)
		if (write_range(x, f, at, start, true, err) != 0 ||
		    write_range(x, f, start, start + len, false, err) != 0)
			return err->code;
	return write_range(x, f, at, size, has_holes, err);
}

int transfer_export(const struct transfer_job *job, struct pk_err *err)
{
	FILE *stream = fdopen(dup(job->out), "w");

	if (stream == NULL)
		return pk_err_sys(err, errno, "open the output");
	struct exporter *x = pk_alloc(sizeof(*x));

	setbuffer(stream, x->buffer, sizeof(x->buffer));
	x->out = metadata_archive_new();
	x->entry = archive_entry_new();
	archive_write_open_FILE(x->out, stream);
	int rc = walk_volume(job->volume, export_file, x, err);

	if (rc != 0) /* an archive that is not whole must not get the mark of its end */
		archive_write_fail(x->out);
	bool written = archive_write_free(x->out) == ARCHIVE_OK;

	if ((fclose(stream) != 0 || !written) && rc == 0)
		rc = pk_err_sys(err, errno, "write the archive");
	archive_entry_free(x->entry);
	free(x);
	return rc;
}
