/* The receiver of a pass: sends its index, applies the differences, and reads them back. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include "container/sys.h"
#include "download/unpack.h"
#include "transfer/changes.h"
#include "transfer/index_io.h"
#include "transfer/writer_io.h"

#define PIECE_BYTES (256 << 10)

static int scan_copy(const struct transfer_job *job, struct index_scan *scan, struct pk_err *err)
{
	*scan = (struct index_scan){ .volume = job->volume,
				     .path = job->scratch,
				     .settled_ns = index_now_ns() };
	if (index_scan(scan, err) != 0)
		return err->code;
	return scan->save_errno == 0 ? 0
				     : pk_err_sys(err, scan->save_errno, "write %s", job->scratch);
}

static int send_index(const struct transfer_job *job, struct pk_err *err)
{
	struct index_scan scan;

	if (scan_copy(job, &scan, err) != 0)
		return err->code;
	int fd = open(job->scratch, O_RDONLY | O_CLOEXEC);
	ssize_t sent = fd >= 0 ? 1 : -1;

	while (sent > 0)
		sent = sendfile(job->out, fd, NULL, PIECE_BYTES);
	int rc = sent == 0 && shutdown(job->out, SHUT_WR) == 0
			 ? 0
			 : pk_err_sys(err, errno, "send the index");

	sys_close(fd);
	return rc;
}

/* Returns the TEXT of an entry's name, or NULL if the name is malformed. */
static const char *parse_name(const char *name, struct writer_patch *patch)
{
	char *rest;

	if (!text_set(name))
		return NULL;
	patch->finishes = name[0] == CHANGE_FINISH;
	patch->sparse = strtoll(name + 1, &rest, 10) != 0;
	patch->offset = strtoll(rest, &rest, 10);
	patch->size = strtoll(rest, &rest, 10);
	return *rest == ' ' ? rest + 1 : NULL;
}

/* Every pass reads back what it has written, so that the last one has only its own changes left to read. */
static int verify(const struct transfer_job *job, struct writer *w, const char *digest,
		  struct pk_err *err)
{
	struct index_scan scan;

	if (writer_finish(w, err) != 0 || scan_copy(job, &scan, err) != 0)
		return err->code;
	if (!job->last || strcmp(scan.digest, digest) == 0)
		return 0;
	return pk_err_set(
		err, PK_ECORRUPT,
		"the copy differs from the original: check the target's disk, and that its file "
		"system keeps owners, extended attributes and times in nanoseconds");
}

static int apply_changes(const struct transfer_job *job, struct archive *in, struct writer *w,
			 struct pk_err *err)
{
	struct archive_entry *entry;
	struct writer_patch patch;
	int rc = 0, got;

	while (rc == 0 && ((got = archive_read_next_header(in, &entry)) == ARCHIVE_OK ||
			   got == ARCHIVE_WARN)) {
		const char *name = archive_entry_pathname(entry), *text = parse_name(name, &patch);

		switch (text != NULL ? name[0] : 0) {
		case CHANGE_PUT:
			rc = writer_put(w, text, entry, err);
			break;
		case CHANGE_WRITE:
		case CHANGE_FINISH:
			rc = writer_patch(w, text, entry, patch, err);
			break;
		case CHANGE_REMOVE:
			rc = writer_remove(w, text, err);
			break;
		case CHANGE_ALIVE:
			break;
		case CHANGE_ERROR:
			return pk_err_set(err, PK_EIO, "the original cannot be read: %s", text);
		case CHANGE_END:
			return verify(job, w, text, err);
		default:
			return pk_err_set(err, PK_EPROTO,
					  "the sender has sent a change of an unknown kind");
		}
	}
	return rc != 0 ? rc : pk_err_set(err, PK_ECLOSED, "the sender has stopped before the end");
}

int transfer_receive(const struct transfer_job *job, struct pk_err *err)
{
	struct archive *in = archive_read_new();
	struct writer *w = NULL;
	int rc = send_index(job, err);

	archive_read_support_format_tar(in);
	if (rc == 0 && archive_read_open_fd(in, job->in, PIECE_BYTES) != ARCHIVE_OK)
		rc = unpack_failure(in, "read the sender's answer", err);
	if (rc == 0)
		rc = (w = writer_open(job->volume, job, in, err)) != NULL
			     ? apply_changes(job, in, w, err)
			     : err->code;
	writer_close(w);
	archive_read_free(in);
	return rc;
}
