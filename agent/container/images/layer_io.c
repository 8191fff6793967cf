#include "container/images/layer.h"

#include <elf.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "container/images/platform.h"
#include "container/sys.h"
#include "download/unpack.h"

#define WHITEOUT     ".wh."
#define OPAQUE       ".wh..opq" /* behind WHITEOUT */
#define OPAQUE_XATTR "trusted.overlay.opaque"
#define BLOCK_BYTES  (128 << 10)

struct unpacker {
	struct pk_arena a; /* for one entry */
	enum layer_mode mode;
	bool deletions, files; /* which kinds of entry this pass handles */
	struct pk_arena kept;  /* for `marks` */
	struct words marks;    /* the paths of whiteouts that overlay has yet to get */
	struct archive *in, *out;
	struct pk_err *err;
};

/* Returns "./a" for "./a/b". */
static char *folder_of(struct pk_arena *a, const char *path)
{
	return pk_arena_text(a, pk_bytes(path, (size_t)(strrchr(path, '/') - path)));
}

/* ---- deletions ---- */

static void delete_now(struct unpacker *u, const char *folder, const char *name)
{
	int fd = sys_open_in(".", folder, 0, NULL);
	struct words names = { &name, 1 };

	if (fd < 0)
		return;
	if (strcmp(name, OPAQUE) == 0)
		names = sys_list(&u->a, sys_fd_path(&u->a, fd));
	for (size_t i = 0; i < names.n_all; i++)
		sys_remove(arena_printf(&u->a, "%s/%s", sys_fd_path(&u->a, fd), names.all[i]));
	sys_close(fd);
}

bool layer_is_opaque(const char *folder)
{
	return lgetxattr(folder, OPAQUE_XATTR, NULL, 0) > 0;
}

/* Returns true if this layer hides all that lower ones have in the folder. Overlay would list a
 * whiteout in such a folder as if it were a file. */
static bool hides_lower_layers(struct unpacker *u, const char *folder)
{
	for (struct stat st; strcmp(folder, ".") != 0; folder = folder_of(&u->a, folder)) {
		if (lstat(folder, &st) == 0 && (!S_ISDIR(st.st_mode) || layer_is_opaque(folder)))
			return true;
	}
	return false;
}

/* A whiteout never hits a file of its own layer. A new folder of that name must hide the old one. */
static int mark_deleted(struct unpacker *u, const char *path)
{
	const char *folder = folder_of(&u->a, path), *name = basename(path) + strlen(WHITEOUT);
	struct stat st;
	int rc = 0;

	if (hides_lower_layers(u, folder))
		return 0;
	int fd = sys_open_in(".", folder, S_IFDIR, u->err);

	if (fd < 0)
		return fd;
	const char *file = arena_printf(&u->a, "%s/%s", sys_fd_path(&u->a, fd),
					strcmp(name, OPAQUE) == 0 ? "." : name);

	if (lstat(file, &st) != 0)
		rc = mknod(file, S_IFCHR, 0);
	else if (S_ISDIR(st.st_mode))
		rc = lsetxattr(file, OPAQUE_XATTR, "y", 1, 0);
	if (rc != 0)
		rc = pk_err_sys(u->err, errno, "mark %s as deleted", name);
	sys_close(fd);
	return rc;
}

static size_t mark_order(const char *path)
{
	return 2 * (size_t)(basename(path) - path) + (strcmp(basename(path), WHITEOUT OPAQUE) != 0);
}

static int widest_first(const void *left, const void *right)
{
	size_t l = mark_order(*(const char *const *)left),
	       r = mark_order(*(const char *const *)right);

	return (l > r) - (l < r);
}

static int mark_all(struct unpacker *u)
{
	int rc = 0;

	if (u->marks.n_all > 0)
		qsort(u->marks.all, u->marks.n_all, sizeof(*u->marks.all), widest_first);
	for (size_t i = 0; i < u->marks.n_all && rc == 0; i++) {
		rc = mark_deleted(u, u->marks.all[i]);
		pk_arena_reset(&u->a);
	}
	return rc;
}

static int take_deletion(struct unpacker *u, const char *given)
{
	const char *name = basename(given) + strlen(WHITEOUT);

	if (name[0] == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
		return pk_err_set(u->err, PK_EINVAL, "%s deletes no file", given);
	char *path = unpack_path(arena_printf(&u->a, "/%s", given), UNPACK_LINKS_AS_ROOT, u->err);

	if (path == NULL)
		return PK_EINVAL;
	if (u->mode == LAYER_FOR_OVERLAY)
		ARENA_ADD(&u->kept, &u->marks, all, arena_printf(&u->kept, "%s", path));
	else
		delete_now(u, folder_of(&u->a, path), name);
	free(path);
	return 0;
}

/* ---- files ---- */

/* An image may set neither overlay's own attributes nor the host's security labels. */
static void filter_attributes(struct archive_entry *entry)
{
	const char *name;
	const void *value;
	size_t size;

	if (archive_entry_xattr_count(entry) == 0)
		return;
	struct archive_entry *copy = archive_entry_clone(entry);

	archive_entry_xattr_clear(entry);
	archive_entry_xattr_reset(copy);
	while (archive_entry_xattr_next(copy, &name, &value, &size) == ARCHIVE_OK) {
		if (text_after(name, "user.") != NULL || strcmp(name, "security.capability") == 0)
			archive_entry_xattr_add_entry(entry, name, value, size);
	}
	archive_entry_free(copy);
}

static struct archive *writer_new(void)
{
	struct archive *out = archive_write_disk_new();

	PK_ASSERT(out != NULL);
	archive_write_disk_set_options(out, ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_PERM |
						    ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_XATTR |
						    UNPACK_GUARDS);
	return out;
}

/*
 * A file may take the place of a whole folder. The writer is closed first: it sets the modes of its
 * folders when it closes, by their paths, and a link in this place could then lead it out.
 */
static void make_room(struct unpacker *u, const char *path)
{
	struct stat st;

	if (strcmp(path, ".") == 0 || lstat(path, &st) != 0 || !S_ISDIR(st.st_mode))
		return;
	archive_write_free(u->out);
	u->out = writer_new();
	sys_remove(path);
}

/* Returns as unpack_entry does. */
static int take_entry(struct unpacker *u, struct archive_entry *entry)
{
	const char *given = archive_entry_pathname(entry);
	mode_t kind = archive_entry_filetype(entry);

	if (given == NULL)
		return pk_err_set(u->err, PK_EINVAL, "an entry has no name");
	bool whiteout = text_after(basename(given), WHITEOUT) != NULL;

	if (whiteout && u->deletions && take_deletion(u, given) != 0)
		return u->err->code;
	if (whiteout || !u->files || kind == AE_IFCHR || kind == AE_IFBLK)
		return unpack_entry(u->in, entry, NULL, u->err);
	if (unpack_place(entry, UNPACK_LINKS_AS_ROOT, u->err) != 0)
		return u->err->code;
	filter_attributes(entry);
	if (kind != AE_IFDIR)
		make_room(u, archive_entry_pathname(entry));
	return unpack_entry(u->in, entry, u->out, u->err);
}

static struct archive *reader_new(void)
{
	struct archive *in = archive_read_new();

	PK_ASSERT(in != NULL);
	archive_read_support_format_tar(in);
	archive_read_support_format_empty(in);
	archive_read_support_filter_gzip(in);
	archive_read_support_filter_zstd(in);
	archive_read_support_filter_xz(in);
	archive_read_support_filter_bzip2(in);
	return in;
}

static int pass(const char *archive, struct unpacker *u)
{
	struct archive_entry *entry;
	int rc = 0, step;

	u->in = reader_new();
	u->out = writer_new();
	if (archive_read_open_filename(u->in, archive, BLOCK_BYTES) != ARCHIVE_OK)
		rc = unpack_failure(u->in, "unpack", u->err);
	while (rc == 0 && (step = archive_read_next_header(u->in, &entry)) != ARCHIVE_EOF) {
		rc = step == ARCHIVE_OK || step == ARCHIVE_WARN
			     ? take_entry(u, entry)
			     : unpack_failure(u->in, "unpack", u->err);
		pk_arena_reset(&u->a);
	}
	if (rc >= 0)
		rc = mark_all(u);
	archive_read_free(u->in);
	archive_write_free(u->out);
	pk_arena_release(&u->kept);
	pk_arena_release(&u->a);
	return rc;
}

int layer_unpack(const char *archive, const char *dir, enum layer_mode mode, struct pk_err *err)
{
	struct unpacker u = {
		.mode = mode, .deletions = true, .files = mode == LAYER_FOR_OVERLAY, .err = err
	};

	if (sys_mkdirs(dir, 0755, err) != 0)
		return err->code;
	if (chdir(dir) != 0)
		return pk_err_sys(err, errno, "enter %s", dir);
	int rc = pass(archive, &u);

	if (rc != 0 || u.files)
		return rc;
	/* Deletions had a pass of their own, for they must not hit the layer's own files. */
	return pass(archive, &(struct unpacker){ .mode = mode, .files = true, .err = err });
}

/* ---- programs ---- */

static bool is_foreign_program(struct archive *in, struct archive_entry *entry)
{
	Elf32_Ehdr head; /* the header for 64 bits has the machine at the same place */

	return archive_entry_filetype(entry) == AE_IFREG &&
	       (archive_entry_perm(entry) & 0111) != 0 &&
	       archive_read_data(in, &head, sizeof(head)) == sizeof(head) &&
	       memcmp(head.e_ident, ELFMAG, SELFMAG) == 0 && head.e_machine != IMAGE_ELF_MACHINE;
}

bool layer_has_foreign_program(const char *path, enum layer_mode mode)
{
	bool unpacked = mode == LAYER_FOR_OVERLAY, found = false;
	struct archive *in = unpacked ? archive_read_disk_new() : reader_new();
	struct archive_entry *entry;
	int rc = unpacked ? archive_read_disk_open(in, path)
			  : archive_read_open_filename(in, path, BLOCK_BYTES);

	while (!found && (rc == ARCHIVE_OK || rc == ARCHIVE_WARN)) {
		rc = archive_read_next_header(in, &entry);
		found = rc == ARCHIVE_OK && is_foreign_program(in, entry);
		if (unpacked && rc == ARCHIVE_OK && archive_read_disk_can_descend(in))
			archive_read_disk_descend(in);
	}
	archive_read_free(in);
	return found;
}
