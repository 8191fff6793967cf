#include "cli/tasks/copy_archive_io.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/cmd.h"
#include "cli/tasks/state.h"

#define BLOCK_BYTES 65536
#define UNPACK_FLAGS                                                                               \
	(ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_SECURE_SYMLINKS |                                  \
	 ARCHIVE_EXTRACT_SECURE_NODOTDOT | ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS)

struct transfer {
	struct archive *in, *out;
	const char *from, *to; /* the name of the top entry on each side */
	int least;             /* the worst result of a write that is no failure */
	int64_t bytes;
	struct pk_err *err;
};

static int failure(const struct transfer *t, struct archive *a, const char *name)
{
	const char *text = archive_error_string(a) != NULL ? archive_error_string(a)
							   : "it cannot be copied";

	if (archive_errno(a) > 0 && archive_errno(a) != EILSEQ)
		return pk_err_set(t->err, PK_EIO, "%s: %s: %s", name, text,
				  strerror(archive_errno(a)));
	return pk_err_set(t->err, PK_EIO, "%s: %s", name, text);
}

static int rename_in(const struct transfer *t, struct archive_entry *entry, const char *name,
		     void (*set)(struct archive_entry *, const char *))
{
	if (name == NULL || !path_is_within(name, t->from))
		return pk_err_set(t->err, PK_EPROTO,
				  "the archive names %.200s, which is outside %s",
				  name != NULL ? name : "nothing", t->from);
	pk_text_auto_t *renamed = pk_asprintf("%s%s", t->to, name + strlen(t->from));

	set(entry, renamed);
	return 0;
}

static int copy_entry(struct transfer *t, struct archive_entry *entry)
{
	const char *link = archive_entry_hardlink(entry);
	mode_t type = archive_entry_filetype(entry);
	uint8_t block[BLOCK_BYTES];
	la_ssize_t n = 0;

	if (rename_in(t, entry, archive_entry_pathname(entry), archive_entry_copy_pathname) != 0 ||
	    (link != NULL && rename_in(t, entry, link, archive_entry_copy_hardlink) != 0))
		return t->err->code;
	const char *name = archive_entry_pathname(entry);
	if (link != NULL) /* data would be written through a link to a symbolic link */
		archive_entry_unset_size(entry);
	else if (type != AE_IFREG && type != AE_IFDIR && type != AE_IFLNK)
		return pk_err_set(t->err, PK_EPROTO, "%s is no file, directory or link", name);
	if (archive_write_header(t->out, entry) < t->least)
		return failure(t, t->out, name);
	while (archive_entry_size(entry) > 0 &&
	       (n = archive_read_data(t->in, block, sizeof(block))) > 0) {
		if (archive_write_data(t->out, block, (size_t)n) != n)
			return failure(t, t->out, name);
		t->bytes += n;
		cli_progress("%.1f MB  %s", (double)t->bytes / 1e6, name);
	}
	if (n < 0)
		return failure(t, t->in, name);
	return archive_write_finish_entry(t->out) < t->least ? failure(t, t->out, name) : 0;
}

/* Frees both archives. `opened` is the result of opening the input. */
static int copy_entries(struct transfer *t, int opened, bool from_disk)
{
	int rc = opened == ARCHIVE_OK ? 0 : failure(t, t->in, t->from), got;
	struct archive_entry *entry;
	size_t count = 0;

	for (; rc == 0 && (got = archive_read_next_header(t->in, &entry)) != ARCHIVE_EOF; count++) {
		if (got != ARCHIVE_OK && got != ARCHIVE_WARN)
			rc = failure(t, t->in, t->from);
		else if (!from_disk || archive_read_disk_descend(t->in) == ARCHIVE_OK)
			rc = copy_entry(t, entry);
		else
			rc = failure(t, t->in, archive_entry_pathname(entry));
	}
	cli_progress_end();
	if (rc == 0 && archive_write_close(t->out) != ARCHIVE_OK)
		rc = failure(t, t->out, t->to);
	archive_read_free(t->in);
	archive_write_free(t->out);
	return rc == 0 && count == 0 ? pk_err_set(t->err, PK_ENOENT, "nothing has arrived") : rc;
}

static int pack(const char *path, const char *name, int fd, struct pk_err *err)
{
	struct transfer t = {
		archive_read_disk_new(), archive_write_new(), path, name, ARCHIVE_WARN, .err = err
	};

	archive_read_disk_set_symlink_hybrid(t.in);
	archive_read_disk_set_behavior(t.in, ARCHIVE_READDISK_NO_SPARSE);
	archive_write_set_format_gnutar(t.out);
	archive_write_open_fd(t.out, fd);
	return copy_entries(&t, archive_read_disk_open(t.in, path), true);
}

/* Changes the working directory. PK_ENOENT: the archive is empty. */
static int unpack(const char *path, const char *name, int fd, struct pk_err *err)
{
	pk_text_auto_t *for_parent = pk_strdup(path), *for_base = pk_strdup(path);
	const char *parent = dirname(for_parent);
	uint8_t padding[512];

	if (chdir(parent) != 0)
		return pk_err_set(err, PK_EIO, "%s: %s", parent, strerror(errno));
	struct transfer t = {
		archive_read_new(), archive_write_disk_new(), name, basename(for_base), ARCHIVE_OK,
		.err = err
	};

	archive_read_support_format_tar(t.in);
	archive_read_support_format_empty(t.in);
	archive_write_disk_set_options(t.out, UNPACK_FLAGS);
	int rc = copy_entries(&t, archive_read_open_fd(t.in, fd, BLOCK_BYTES), false);
	while ((rc == 0 || rc == PK_ENOENT) && read(fd, padding, sizeof(padding)) > 0)
		continue;
	return rc;
}

int copy_archive_start(struct copy_child *child, const char *path, const char *name, bool packs,
		       struct pk_err *err)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0)
		return pk_err_sys(err, errno, "pipe");
	*child = (struct copy_child){ fork(), ends[!packs] };
	int rc = child->pid < 0 ? pk_err_sys(err, errno, "fork") : 0;

	if (child->pid <= 0)
		close(child->fd);
	if (child->pid == 0) {
		rc = (packs ? pack : unpack)(path, name, ends[packs], err);
		if (rc != 0 && rc != PK_ENOENT) /* if nothing arrives, the sender has said why */
			cli_note("%s", err->text);
		_exit(rc != 0);
	}
	close(ends[packs]);
	return rc;
}

bool copy_archive_finish(const struct copy_child *child)
{
	int status = 0;

	close(child->fd);
	return waitpid(child->pid, &status, 0) == child->pid && status == 0;
}
