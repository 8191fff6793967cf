#include "download/unpack.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/mem.h"

#define LINKS_MAX 40 /* in one path, as in Linux */

struct walk {
	struct pk_buf path; /* begins with "." and has no trailing slash */
	enum unpack_links links;
	int links_followed;
};

/* Moves to the folder `part`. Returns false for ".." at the top, where the path stays. */
static bool step(struct pk_buf *path, const char *part, size_t len)
{
	if (len == 2 && memcmp(part, "..", 2) == 0) {
		const uint8_t *slash = memrchr(path->data, '/', path->len);

		path->len = slash != NULL ? (size_t)(slash - path->data) : path->len;
		return slash != NULL;
	}
	if (len > 1 || (len == 1 && part[0] != '.'))
		pk_buf_printf(path, "/%.*s", (int)len, part);
	return true;
}

/* Walks along `folders` and follows their links. Returns NULL, or what is wrong with them. */
static const char *follow(struct walk *w, const char *folders)
{
	const char *fault = NULL;
	char target[PATH_MAX];

	if (folders[0] == '/' && w->links == UNPACK_LINKS_INSIDE)
		return "lies behind a link to an absolute path";
	if (folders[0] == '/')
		w->path.len = strlen(".");
	for (size_t len; *folders != 0 && fault == NULL; folders += len + (folders[len] != 0)) {
		size_t above = w->path.len;

		len = strcspn(folders, "/");
		if (!step(&w->path, folders, len) && w->links == UNPACK_LINKS_INSIDE)
			return "lies behind a link that leads out of the directory";
		ssize_t target_len = w->path.len > above ? readlink(pk_buf_str(&w->path), target,
								    sizeof(target) - 1)
							 : -1;

		if (target_len < 0)
			continue;
		target[target_len] = 0;
		w->path.len = above;
		fault = ++w->links_followed > LINKS_MAX ? "lies behind a loop of links"
							: follow(w, target);
	}
	return fault;
}

/* Writes the name without "." and "..". As in Docker, an absolute name cannot leave the top. */
static bool clean(const char *name, struct pk_buf *path)
{
	bool absolute = name[0] == '/', inside = true;

	pk_buf_add_str(path, ".");
	for (size_t len; *name != 0; name += len + (name[len] != 0)) {
		len = strcspn(name, "/");
		inside &= step(path, name, len) || absolute;
	}
	return inside;
}

char *unpack_path(const char *name, enum unpack_links links, struct pk_err *err)
{
	struct pk_buf cleaned = PK_BUF_INIT;
	struct walk w = { .path = PK_BUF_INIT, .links = links };
	const char *fault = clean(name, &cleaned) ? NULL : "leads out of the directory by '..'";
	const char *text = pk_buf_str(&cleaned), *last = strrchr(text, '/');
	char *folders = pk_strndup(text, last != NULL ? (size_t)(last - text) : 0), *path = NULL;

	pk_buf_add_str(&w.path, ".");
	if (fault == NULL)
		fault = follow(&w, folders);
	if (fault == NULL)
		path = pk_asprintf("%s%s", pk_buf_str(&w.path), last != NULL ? last : "");
	else
		pk_err_set(err, PK_EINVAL, "the entry %.100s %s", name, fault);
	free(folders);
	pk_buf_release(&w.path);
	pk_buf_release(&cleaned);
	return path;
}

int unpack_place(struct archive_entry *entry, enum unpack_links links, struct pk_err *err)
{
	const char *name = archive_entry_pathname(entry), *link = archive_entry_hardlink(entry);

	if (name == NULL)
		return pk_err_set(err, PK_EINVAL, "an entry has no name");
	char *path = unpack_path(name, links, err);
	char *target = path != NULL && link != NULL ? unpack_path(link, links, err) : NULL;
	bool placed = path != NULL && (link == NULL || target != NULL);

	if (placed)
		archive_entry_copy_pathname(entry, path);
	if (target != NULL)
		archive_entry_copy_hardlink(entry, target);
	free(target);
	free(path);
	return placed ? 0 : PK_EINVAL;
}

int unpack_failure(struct archive *a, const char *what, struct pk_err *err)
{
	const char *why = archive_error_string(a);

	if (archive_errno(a) == ENOSPC)
		return pk_err_sys(err, ENOSPC, "%.100s", what);
	return pk_err_set(err, PK_EINVAL, "%.100s: %s", what,
			  why != NULL ? why : "damaged archive");
}

static bool is_tar(struct archive *in)
{
	return (archive_format(in) & ARCHIVE_FORMAT_BASE_MASK) == ARCHIVE_FORMAT_TAR;
}

/* libarchive reports a failed write as a mere warning, just like an attribute that could not be
 * set. */
int unpack_entry(struct archive *in, struct archive_entry *entry, struct archive *out,
		 struct pk_err *err)
{
	const char *path = archive_entry_pathname(entry);
	la_int64_t offset, end = -1;
	const void *block;
	size_t size;
	int rc;

	if (out != NULL && archive_write_header(out, entry) < ARCHIVE_WARN)
		return unpack_failure(out, path, err);
	while ((rc = archive_read_data_block(in, &block, &size, &offset)) == ARCHIVE_OK) {
		end = offset + (la_int64_t)size;
		if (out != NULL && size > 0 &&
		    archive_write_data_block(out, block, size, offset) < ARCHIVE_OK)
			return unpack_failure(out, path, err);
	}
	bool only_padding_is_missing = is_tar(in) && end == archive_entry_size(entry);

	if (rc != ARCHIVE_EOF && !only_padding_is_missing)
		return unpack_failure(in, path, err);
	if (out != NULL && archive_write_finish_entry(out) < ARCHIVE_WARN)
		return unpack_failure(out, path, err);
	return rc == ARCHIVE_EOF ? 0 : UNPACK_END;
}
