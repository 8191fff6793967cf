/*
 * paddock image flash. The image is unpacked and given its seed in a temporary file first: a bad
 * download shows before the disk is touched, and reading back covers the seed as well.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cli/files_io.h"
#include "cli/machines/image_io.h"
#include "cli/table.h"
#include "seed/seed.h"

#define MIB                ((off_t)1 << 20)
#define DISK_BYTES_MIN     (2048 * MIB)
#define NEW_FILE_BYTES     (8192 * MIB)
#define SYNC_BYTES         (32 * MIB) /* so that progress is the disk's, not the cache's */
#define SECTOR_BYTES       512
#define LARGE_SECTOR_BYTES 4096
#define GPT_MARK           "EFI PART"
#define BOOT_VOLUME        IMAGE_TOOL_FILE "@@1M"

struct flash {
	struct remote *remote;
	const char *disk_path, *image_path;
	int disk, image;
	bool is_new;      /* this command has made the disk's file */
	int sector_bytes; /* of the disk; 0: it is a file, which can hold any image */
	off_t disk_bytes, image_bytes;
	uint8_t want[MIB], have[MIB];
};

static bool read_attribute(dev_t device, const char *name, struct pk_buf *out)
{
	pk_text_auto_t *path = pk_asprintf("/sys/dev/block/%u:%u/%s", major(device), minor(device),
					   name);

	return pk_file_read(path, MIB, out, &PK_ERR_INIT) == 0;
}

static bool holds(int fd, off_t offset, const char *mark)
{
	char bytes[16];
	size_t len = strlen(mark);

	PK_ASSERT(len <= sizeof(bytes));
	return pread(fd, bytes, len, offset) == (ssize_t)len && memcmp(bytes, mark, len) == 0;
}

/* The header of the partition table is in the second sector. */
int image_sector_bytes(int fd)
{
	if (holds(fd, SECTOR_BYTES, GPT_MARK))
		return SECTOR_BYTES;
	return holds(fd, LARGE_SECTOR_BYTES, GPT_MARK) ? LARGE_SECTOR_BYTES : 0;
}

static int check_device(struct flash *f, dev_t device, struct pk_err *err)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (read_attribute(device, "partition", &text))
		return pk_err_set(err, PK_EINVAL, "%s is a partition; name the whole disk",
				  f->disk_path);
	if (ioctl(f->disk, BLKSSZGET, &f->sector_bytes) != 0 ||
	    (f->sector_bytes != SECTOR_BYTES && f->sector_bytes != LARGE_SECTOR_BYTES))
		return pk_err_set(err, PK_EINVAL, "%s: a node needs sectors of 512 or 4096 bytes",
				  f->disk_path);
	if (read_attribute(device, "device/model", &text))
		cli_note("%s: %s", f->disk_path, pk_buf_str(&text));
	return 0;
}

/* A mistyped device must not become a file in /dev. */
static int create_disk(struct flash *f, struct pk_err *err)
{
	if (seed_suffix(f->disk_path, "/dev/") != NULL)
		return pk_err_set(err, PK_ENOENT, "%s: there is no such disk; lsblk lists them",
				  f->disk_path);
	f->disk = open(f->disk_path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	f->is_new = f->disk >= 0;
	f->disk_bytes = NEW_FILE_BYTES;
	if (f->disk < 0 || ftruncate(f->disk, f->disk_bytes) != 0)
		return pk_err_sys(err, errno, "create %s", f->disk_path);
	cli_note("%s: a new file of %s", f->disk_path,
		 amount_size((double)f->disk_bytes / MIB).text);
	return 0;
}

static int open_disk(struct flash *f, struct pk_err *err)
{
	struct stat st;

	if (stat(f->disk_path, &st) != 0)
		return errno == ENOENT ? create_disk(f, err)
				       : pk_err_sys(err, errno, "%s", f->disk_path);
	if (!S_ISBLK(st.st_mode) && !S_ISREG(st.st_mode))
		return pk_err_set(err, PK_EINVAL, "%s is neither a disk nor a file", f->disk_path);
	if (file_id_same(file_id_of(f->disk_path), file_id_of(f->image_path)))
		return pk_err_set(err, PK_EINVAL, "%s is the image itself", f->disk_path);
	/* The kernel refuses O_EXCL while any part is mounted, swap, or under RAID or LVM. */
	f->disk = open(f->disk_path, O_RDWR | O_CLOEXEC | (S_ISBLK(st.st_mode) ? O_EXCL : 0));
	if (f->disk < 0 && errno == EBUSY)
		return pk_err_set(err, PK_ESTATE,
				  "%s is in use; if it is the right disk, unmount it",
				  f->disk_path);
	if (f->disk < 0)
		return pk_err_sys(err, errno, "%s", f->disk_path);
	if (S_ISBLK(st.st_mode) && check_device(f, st.st_rdev, err) != 0)
		return err->code;
	f->disk_bytes = lseek(f->disk, 0, SEEK_END);
	cli_note("%s: %s, %s", f->disk_path, amount_size((double)f->disk_bytes / MIB).text,
		 holds(f->disk, SECTOR_BYTES - 2, "\x55\xaa") ? "has partitions"
							      : "no partition table");
	if (f->disk_bytes < DISK_BYTES_MIN)
		return pk_err_set(err, PK_EINVAL, "%s is too small: a node needs 2GiB",
				  f->disk_path);
	return 0;
}

int image_unpack(struct remote *r, const char *path, int fd)
{
	static const char *const zstd[] = { "zstd", "-dcq", "--sparse", NULL };
	static const char *const copy[] = { "cp", "--sparse=always", "/dev/stdin", "/dev/stdout",
					    NULL };
	int source = open(path, O_RDONLY | O_CLOEXEC), rc = 0;

	if (source < 0)
		return pk_err_sys(&r->err, errno, "%s", path);
	bool packed = holds(source, 0, "\x28\xb5\x2f\xfd");
	struct net_proc_opts opts = { .argv = packed ? zstd : copy,
				      .stdin_fd = source,
				      .stdout_fd = fd };
	if (packed || image_sector_bytes(source) != 0)
		rc = image_tool(r, packed ? "zstd" : "coreutils", opts);
	close(source);
	if (rc != 0)
		return pk_err_wrap(&r->err, "unpack %s", path);
	/* A GPT disk ends with a copy of its header. */
	if (!holds(fd, lseek(fd, 0, SEEK_END) - image_sector_bytes(fd), GPT_MARK))
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s is no whole disk image (.raw or .raw.zst)", path);
	return 0;
}

/* Only the image for BIOS has boot code in its first sector. */
bool image_boots_by_bios(int fd)
{
	uint8_t first = 0;

	return pread(fd, &first, 1, 0) == 1 && first != 0;
}

static int unpack(struct flash *f, struct pk_err *err)
{
	const char *folder = cli_variable("TMPDIR") != NULL ? cli_variable("TMPDIR") : "/var/tmp";

	f->image = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	if (f->image < 0)
		return pk_err_sys(err, errno, "make a file in %s ($TMPDIR)", folder);
	if (image_unpack(f->remote, f->image_path, f->image) != 0)
		return err->code;
	if (f->sector_bytes != 0 && f->sector_bytes != image_sector_bytes(f->image))
		return pk_err_set(err, PK_EINVAL,
				  "%s has sectors of %d bytes: take the image whose name %s",
				  f->disk_path, f->sector_bytes,
				  f->sector_bytes == SECTOR_BYTES
					  ? "lacks -4k"
					  : "ends in -4k.raw.zst, which boots by UEFI");
	f->image_bytes = lseek(f->image, 0, SEEK_END);
	if (f->image_bytes > f->disk_bytes)
		return pk_err_set(err, PK_EINVAL, "%s is smaller than the image", f->disk_path);
	return 0;
}

static int write_at(const struct flash *f, size_t len, off_t offset, struct pk_err *err)
{
	ssize_t written = pwrite(f->disk, f->want, len, offset);

	if (written == (ssize_t)len && (offset % SYNC_BYTES != 0 || fdatasync(f->disk) == 0))
		return 0;
	return pk_err_sys(err, written >= 0 && written < (ssize_t)len ? ENOSPC : errno, "write %s",
			  f->disk_path);
}

static int compare_at(struct flash *f, size_t len, off_t offset, struct pk_err *err)
{
	if (pread(f->disk, f->have, len, offset) == (ssize_t)len &&
	    memcmp(f->want, f->have, len) == 0)
		return 0;
	return pk_err_set(err, PK_ECORRUPT,
			  "%s does not return what was written, at MiB %lld: use another disk",
			  f->disk_path, (long long)(offset / MIB));
}

static int pass(struct flash *f, bool writing, struct pk_err *err)
{
	int rc = 0;

	for (off_t at = 0; rc == 0 && at < f->image_bytes;) {
		ssize_t len = pread(f->image, f->want, sizeof(f->want), at);

		if (len <= 0)
			rc = pk_err_sys(err, errno, "read the unpacked image");
		else
			rc = writing ? write_at(f, (size_t)len, at, err)
				     : compare_at(f, (size_t)len, at, err);
		at += len;
		cli_progress("%s: %d%%", writing ? "writing" : "reading back",
			     (int)(at * 100 / f->image_bytes));
	}
	cli_progress_end();
	return rc;
}

static int write_disk(struct flash *f, struct pk_err *err)
{
	/* Firmware would restore the disk's former partitions from the copy at its end. */
	memset(f->want, 0, sizeof(f->want));
	if (write_at(f, sizeof(f->want), f->disk_bytes - MIB, err) != 0 || pass(f, true, err) != 0)
		return err->code;
	int error = fsync(f->disk) != 0 ? errno : posix_fadvise(f->disk, 0, 0, POSIX_FADV_DONTNEED);
	return error != 0 ? pk_err_sys(err, error, "flush %s", f->disk_path) : pass(f, false, err);
}

int cmd_image_flash(struct remote *r)
{
	struct flash *f = pk_alloc(sizeof(*f));
	pk_buf_auto_t seed = PK_BUF_INIT;
	int rc = r->cli->set.seed != NULL ? image_read_seed(r, r->cli->set.seed, &seed) : 0;

	f->remote = r;
	f->disk_path = r->cli->args.items[0];
	f->image_path = r->cli->args.items[1];
	f->disk = f->image = -1;
	if (rc == 0)
		rc = open_disk(f, &r->err);
	if (rc == 0)
		rc = unpack(f, &r->err);
	if (rc == 0 && seed.len > 0)
		rc = image_put_seed(r, f->image, BOOT_VOLUME, "::/seed/" SEED_FILE,
				    pk_buf_bytes(&seed));
	if (rc == 0 && !f->is_new)
		rc = image_confirm(r, f->disk_path);
	if (rc == 0)
		rc = write_disk(f, &r->err);
	if (rc == 0)
		cli_say("%s is written and read back, %s seed", f->disk_path,
			seed.len > 0 ? "with its" : "without a");
	if (rc != 0 && f->is_new)
		pk_ignore(unlink(f->disk_path), "the first failure is told");
	if (f->disk >= 0)
		close(f->disk);
	if (f->image >= 0)
		close(f->image);
	free(f);
	return rc;
}
