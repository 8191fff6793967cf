#include "transfer/index_io.h"

#include <errno.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h> /* the same hashes, with AVX where the processor has it */
#endif

#include "base/encode.h"
#include "base/mem.h"
#include "transfer/writer_io.h"

#define NS_PER_S   UINT64_C(1000000000)
#define READ_BYTES (8L * INDEX_BLOCK_BYTES)

static_assert(sizeof(struct index_file) == 48 && sizeof(struct index_block) == 24,
	      "agents exchange these");

/* ---- reading ---- */

static void stop(struct index_reader *r, bool damaged)
{
	r->ended = true;
	r->damaged |= damaged;
	r->block.number = INDEX_END;
}

void index_next_block(struct index_reader *r)
{
	int64_t before = r->block.number;

	if (before != INDEX_END &&
	    (fread(&r->block, sizeof(r->block), 1, r->stream) != 1 || r->block.number <= before))
		stop(r, true);
}

void index_next_file(struct index_reader *r)
{
	while (r->block.number != INDEX_END)
		index_next_block(r);
	size_t got = r->ended ? 0 : fread(&r->file, 1, sizeof(r->file), r->stream);

	if (got != sizeof(r->file) || r->file.path_len > WALK_PATH_BYTES_MAX || r->file.size < 0 ||
	    fread(r->path, r->file.path_len, 1, r->stream) != 1) {
		stop(r, got != 0);
		return;
	}
	r->path[r->file.path_len] = 0;
	r->block.number = -1;
	index_next_block(r);
}

void index_begin(struct index_reader *r, FILE *stream)
{
	char magic[sizeof(INDEX_MAGIC)] = "";

	*r = (struct index_reader){ .stream = stream, .block.number = INDEX_END };
	if (stream == NULL || fread(magic, strlen(INDEX_MAGIC), 1, stream) != 1 ||
	    strcmp(magic, INDEX_MAGIC) != 0)
		stop(r, stream != NULL);
	index_next_file(r);
}

/* ---- scanning ---- */

struct scanner {
	struct index_scan *scan;
	struct index_reader last;
	FILE *out; /* may be NULL if save_errno is set */
	XXH3_state_t *digest;
	struct archive_entry *entry;
	char data[READ_BYTES];
};

static uint64_t nanoseconds(struct timespec t)
{
	return (uint64_t)t.tv_sec * NS_PER_S + (uint64_t)t.tv_nsec;
}

uint64_t index_now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME_COARSE, &now);
	return nanoseconds(now);
}

/* Appends to the new index. The first `digest_len` bytes count for the digest. */
static void append(struct scanner *s, const void *data, size_t len, size_t digest_len)
{
	XXH3_128bits_update(s->digest, data, digest_len);
	if (s->scan->save_errno == 0 && fwrite(data, len, 1, s->out) != 1)
		s->scan->save_errno = errno;
}

static int add_block(struct scanner *s, const struct index_block *block, const void *data,
		     struct pk_err *err)
{
	const struct index_observer *o = s->scan->observer;

	if (block != NULL)
		append(s, block, sizeof(*block), sizeof(*block));
	return o != NULL ? o->block(o->owner, block, data, err) : 0;
}

static int read_blocks(struct scanner *s, struct walk_file *f, struct pk_err *err)
{
	for (int64_t at = 0, len; (at = walk_seek(f, at, SEEK_DATA)) < f->st.st_size; at += len) {
		at -= at % INDEX_BLOCK_BYTES;
		len = MIN(f->st.st_size - at, READ_BYTES);
		if (walk_read(f, at, s->data, (size_t)len, err) != 0)
			return err->code;
		for (int64_t k = 0; k < len; k += INDEX_BLOCK_BYTES) {
			size_t size = (size_t)MIN(len - k, INDEX_BLOCK_BYTES);
			struct index_block block = { (at + k) / INDEX_BLOCK_BYTES,
						     XXH3_128bits(s->data + k, size) };

			if (add_block(s, writer_is_zero(s->data + k, size) ? NULL : &block,
				      s->data + k, err) != 0)
				return err->code;
		}
	}
	return 0;
}

static int reuse_blocks(struct scanner *s, struct pk_err *err)
{
	for (; s->last.block.number != INDEX_END; index_next_block(&s->last))
		if (add_block(s, &s->last.block, NULL, err) != 0)
			return err->code;
	return s->last.damaged ? pk_err_set(err, PK_EIO, "%s is damaged", s->scan->path) : 0;
}

/* Moves the last index to the file, and returns whether what it says about the file still holds. */
static bool is_unchanged(struct index_reader *last, const char *path, const struct index_file *now)
{
	while (!last->ended && walk_compare(last->path, path) < 0)
		index_next_file(last);
	return !last->ended && strcmp(last->path, path) == 0 && now->type == S_IFREG &&
	       last->file.type == S_IFREG && last->file.inode == now->inode &&
	       last->file.size == now->size && now->ctime_ns != 0 &&
	       last->file.ctime_ns == now->ctime_ns;
}

static int scan_file(void *owner, struct walk_file *f, struct pk_err *err)
{
	struct scanner *s = owner;
	const struct index_observer *o = s->scan->observer;
	struct index_file file = { .path_len = (uint32_t)strlen(f->path),
				   .type = f->first_path != NULL ? INDEX_HARD_LINK
								 : f->st.st_mode & S_IFMT,
				   .inode = f->st.st_ino,
				   .ctime_ns = nanoseconds(f->st.st_ctim) };
	uint64_t precision_ns = f->st.st_ctim.tv_nsec == 0 ? 2 * NS_PER_S : 0;

	file.size = file.type == S_IFREG ? f->st.st_size : 0;
	bool unchanged = is_unchanged(&s->last, f->path, &file);

	if (!unchanged && metadata_read(f, s->entry, err) != 0)
		return err->code;
	file.metadata = unchanged ? s->last.file.metadata : metadata_hash(s->entry);
	if (!unchanged && file.ctime_ns + precision_ns >= s->scan->settled_ns)
		file.ctime_ns = 0;
	append(s, &file, sizeof(file), offsetof(struct index_file, inode));
	append(s, f->path, file.path_len, file.path_len);
	if ((o != NULL && o->begin(o->owner, f, &file, err) != 0) ||
	    (file.size > 0 && (unchanged ? reuse_blocks(s, err) : read_blocks(s, f, err)) != 0))
		return err->code;
	append(s, &(struct index_block){ .number = INDEX_END }, sizeof(struct index_block),
	       sizeof(int64_t));
	return o != NULL ? o->end(o->owner, err) : 0;
}

int index_scan(struct index_scan *scan, struct pk_err *err)
{
	struct scanner *s = pk_alloc(sizeof(*s));
	char *draft = pk_asprintf("%s.%d", scan->path, getpid());
	FILE *last = fopen(scan->path, "re");

	s->scan = scan;
	s->out = fopen(draft, "we");
	scan->save_errno = s->out == NULL ? errno : 0;
	s->entry = archive_entry_new();
	s->digest = XXH3_createState();
	XXH3_128bits_reset(s->digest);
	index_begin(&s->last, last);
	append(s, INDEX_MAGIC, strlen(INDEX_MAGIC), 0);
	int rc = walk_volume(scan->volume, scan_file, s, err);
	XXH128_hash_t digest = XXH3_128bits_digest(s->digest);

	pk_hex_text(pk_bytes(&digest, sizeof(digest)), scan->digest);
	if (s->last.damaged)
		pk_ignore(unlink(scan->path), "the next scan reports the damage again");
	if (s->out != NULL && (fclose(s->out) != 0 || (rc == 0 && scan->save_errno == 0 &&
						       rename(draft, scan->path) != 0)))
		scan->save_errno = errno;
	pk_ignore(unlink(draft), "it is gone after a success");
	if (last != NULL)
		pk_ignore(fclose(last), "it was only read");
	XXH3_freeState(s->digest);
	archive_entry_free(s->entry);
	free(draft);
	free(s);
	return rc;
}
