/* The sender of a pass: compares its volume with the receiver's index, and writes the differences. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/sys.h"
#include "download/unpack.h"
#include "transfer/changes.h"
#include "transfer/index_io.h"
#include "transfer/transfer.h"

#define RUN_BYTES_MAX    (1 << 20) /* of data in one entry */
#define ALIVE_MS         1000
#define WRITE_NS_MAX     UINT64_C(5000000000) /* for a write to end after it has set the file's ctime */
#define SPOOL_FREE_BYTES (256 << 20) /* on a fuller disk, the receiver's index is kept in memory */

struct sender {
	const struct transfer_job *job;
	struct index_reader theirs;
	FILE *stream;
	struct archive *out;
	struct archive_entry *entry;
	int64_t flushed_ms;
	struct pk_buf removed; /* the last path that was removed, with all below it */

	/* The file that is being compared. */
	struct walk_file *f;
	const struct index_file *file;
	bool they_have_it, differs;
	int64_t next_block;
	struct pk_buf run; /* adjacent blocks that are yet to be sent */
	int64_t run_offset;
	char buffer[64 << 10];
};

static int send_entry(struct sender *s, enum change_kind kind, const char *text, struct pk_err *err)
{
	bool has_data = kind == CHANGE_WRITE || kind == CHANGE_FINISH;
	size_t len = has_data ? s->run.len : 0;

	archive_entry_set_mode(archive_entry_clear(s->entry), S_IFREG);
	if ((kind == CHANGE_PUT || kind == CHANGE_FINISH) &&
	    metadata_read(s->f, s->entry, err) != 0)
		return err->code;
	char *name = pk_asprintf("%c %d %" PRId64 " %" PRId64 " %s", kind,
				 has_data && walk_is_sparse(s->f), len > 0 ? s->run_offset : 0,
				 has_data ? s->file->size : 0, text);

	archive_entry_copy_pathname(s->entry, name);
	archive_entry_set_size(s->entry, (int64_t)len);
	free(name);
	if (archive_write_header(s->out, s->entry) < ARCHIVE_WARN ||
	    (len > 0 && archive_write_data(s->out, s->run.data, len) != (ssize_t)len))
		return unpack_failure(s->out, text, err);
	s->run.len -= len;
	return 0;
}

static int keep_alive(struct sender *s, struct pk_err *err)
{
	if (sys_now_ms() - s->flushed_ms < ALIVE_MS)
		return 0;
	s->flushed_ms = sys_now_ms();
	if (send_entry(s, CHANGE_ALIVE, "-", err) != 0)
		return err->code;
	return fflush(s->stream) == 0 ? 0 : pk_err_sys(err, errno, "send");
}

/* Removes the receiver's files that come before `path`, or have that path and another type. NULL: all the rest. */
static int remove_up_to(struct sender *s, const char *path, uint32_t type, struct pk_err *err)
{
	for (struct index_reader *r = &s->theirs; !r->ended; index_next_file(r)) {
		int order = path != NULL ? walk_compare(r->path, path) : -1;

		if (order > 0 || (order == 0 && r->file.type == type))
			break;
		if (s->removed.len > 0 && walk_is_within(r->path, pk_buf_str(&s->removed)))
			continue;
		pk_buf_clear(&s->removed);
		pk_buf_add_str(&s->removed, r->path);
		if (send_entry(s, CHANGE_REMOVE, r->path, err) != 0)
			return err->code;
	}
	return s->theirs.damaged ? pk_err_set(err, PK_EPROTO, "the receiver's index is damaged")
				 : 0;
}

/* Adds a block to the run. It is read from the file if `data` is NULL. */
static int send_block(struct sender *s, int64_t number, const void *data, struct pk_err *err)
{
	int64_t offset = number * INDEX_BLOCK_BYTES;
	size_t len = (size_t)MIN(s->file->size - offset, INDEX_BLOCK_BYTES);

	if (s->run.len > 0 &&
	    (s->run.len >= RUN_BYTES_MAX || s->run_offset + (int64_t)s->run.len != offset) &&
	    send_entry(s, CHANGE_WRITE, s->f->path, err) != 0)
		return err->code;
	if (s->run.len == 0)
		s->run_offset = offset;
	s->differs = true;
	if (data == NULL)
		return walk_read(s->f, offset, pk_buf_grow(&s->run, len), len, err);
	pk_buf_add(&s->run, data, len);
	return 0;
}

/* Sends the blocks of zeros before `end` where the receiver has other data, or would get a hole that we have not. */
static int send_zeros(struct sender *s, int64_t end, struct pk_err *err)
{
	static const char zeros[INDEX_BLOCK_BYTES];
	int64_t their_size = s->they_have_it ? s->theirs.file.size : 0;

	for (; s->they_have_it && s->theirs.block.number < end; index_next_block(&s->theirs))
		if (send_block(s, s->theirs.block.number, zeros, err) != 0)
			return err->code;
	if (walk_is_sparse(s->f) || their_size >= s->file->size)
		return 0;
	for (int64_t n = MAX(s->next_block, their_size / INDEX_BLOCK_BYTES); n < end; n++)
		if (send_block(s, n, zeros, err) != 0)
			return err->code;
	return 0;
}

static int on_begin(void *owner, struct walk_file *f, const struct index_file *file,
		    struct pk_err *err)
{
	struct sender *s = owner;

	if (remove_up_to(s, f->path, file->type, err) != 0)
		return err->code;
	s->f = f;
	s->file = file;
	s->next_block = 0;
	s->they_have_it = !s->theirs.ended && strcmp(s->theirs.path, f->path) == 0;
	/* Other changes can alter a directory's time, and replace the file behind a hard link. */
	s->differs = !s->they_have_it || file->type == S_IFDIR || file->type == INDEX_HARD_LINK ||
		     file->size != s->theirs.file.size ||
		     !XXH128_isEqual(file->metadata, s->theirs.file.metadata);
	return keep_alive(s, err);
}

static int on_block(void *owner, const struct index_block *block, const void *data,
		    struct pk_err *err)
{
	struct sender *s = owner;
	bool same = false;

	if (block == NULL)
		return keep_alive(s, err);
	if (send_zeros(s, block->number, err) != 0)
		return err->code;
	s->next_block = block->number + 1;
	if (s->they_have_it && s->theirs.block.number == block->number) {
		same = XXH128_isEqual(block->hash, s->theirs.block.hash);
		index_next_block(&s->theirs);
	}
	return same ? keep_alive(s, err) : send_block(s, block->number, data, err);
}

static int on_end(void *owner, struct pk_err *err)
{
	struct sender *s = owner;
	int64_t blocks = s->file->size / INDEX_BLOCK_BYTES +
			 (s->file->size % INDEX_BLOCK_BYTES != 0);

	if (send_zeros(s, blocks, err) != 0 ||
	    (s->differs && send_entry(s, s->file->type == S_IFREG ? CHANGE_FINISH : CHANGE_PUT,
				      s->f->path, err) != 0))
		return err->code;
	if (s->they_have_it)
		index_next_file(&s->theirs);
	if (s->job->last && s->f->changed)
		return pk_err_set(err, PK_EIO,
				  "%.300s has changed although no task uses the volume",
				  s->f->path);
	return 0;
}

/*
 * Returns a time such that every later change of a file gives it a later ctime. A write through mmap(2) sets the
 * ctime only if the page was clean, so the file system is synced first. Pages of tmpfs never become clean.
 */
static uint64_t settle(const char *volume)
{
	int top = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	uint64_t before_ns = index_now_ns() - WRITE_NS_MAX;
	struct statfs fs;
	bool reliable = top >= 0 && fstatfs(top, &fs) == 0 &&
			(fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ||
			 fs.f_type == BTRFS_SUPER_MAGIC) &&
			syncfs(top) == 0;

	sys_close(top);
	return reliable ? before_ns : 0;
}

/* Returns a file with all of the input, or NULL with errno. HTTP answers only after the whole request. */
static FILE *spool(struct sender *s)
{
	char *directory = pk_strndup(s->job->scratch,
				     (size_t)(basename(s->job->scratch) - s->job->scratch));
	struct statfs fs;
	bool has_room = statfs(directory, &fs) == 0 &&
			fs.f_bavail * (uint64_t)fs.f_bsize > SPOOL_FREE_BYTES;
	int fd = has_room ? open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600) : -1;
	ssize_t got;

	free(directory);
	if (fd < 0 && (fd = memfd_create("index", MFD_CLOEXEC)) < 0)
		return NULL;
	do
		got = read(s->job->in, s->buffer, sizeof(s->buffer));
	while (got > 0 && sys_send(fd, pk_bytes(s->buffer, (size_t)got)));
	if (got == 0 && lseek(fd, 0, SEEK_SET) == 0)
		return fdopen(fd, "r");
	close(fd);
	return NULL;
}

static int send_changes(struct sender *s, struct pk_err *err)
{
	struct index_observer observer = { s, on_begin, on_block, on_end };
	struct index_scan scan = { .volume = s->job->volume,
				   .path = s->job->scratch,
				   .observer = &observer };

	if (keep_alive(s, err) != 0)
		return err->code;
	scan.settled_ns = s->job->last ? 0 : settle(s->job->volume);
	if (index_scan(&scan, err) == 0 && remove_up_to(s, NULL, 0, err) == 0)
		return send_entry(s, CHANGE_END, scan.digest, err);
	pk_ignore(send_entry(s, CHANGE_ERROR, err->text, &PK_ERR_INIT),
		  "the receiver misses the end anyway");
	return err->code;
}

int transfer_send(const struct transfer_job *job, struct pk_err *err)
{
	struct sender *s = pk_alloc(sizeof(*s));
	int rc;

	s->job = job;
	FILE *theirs = spool(s);

	if (theirs == NULL || (s->stream = fdopen(dup(job->out), "w")) == NULL) {
		rc = pk_err_sys(err, errno, "read the receiver's index");
	} else {
		setbuffer(s->stream, s->buffer, sizeof(s->buffer));
		index_begin(&s->theirs, theirs);
		s->entry = archive_entry_new();
		s->out = metadata_archive_new();
		archive_write_open_FILE(s->out, s->stream);
		rc = send_changes(s, err);
		archive_write_free(s->out);
		archive_entry_free(s->entry);
		if (fclose(s->stream) != 0 && rc == 0)
			rc = pk_err_sys(err, errno, "send");
	}
	if (theirs != NULL)
		pk_ignore(fclose(theirs), "it was only read");
	pk_buf_release(&s->removed);
	pk_buf_release(&s->run);
	free(s);
	return rc;
}
