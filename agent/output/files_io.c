#include "output/files_io.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/mem.h"

#define GZIP_WINDOW_BITS (MAX_WBITS + 16)
#define GZIP_MEM_LEVEL   8
#define GZIP_OS_UNIX     3
#define CHUNK_BYTES      65536
#define LIST_TRIES       8
#define HOLES_MAX        2 /* a rotation that is under way leaves one number unused */

/* The subfield of the gzip header that holds the id: two letters, a length and the id (RFC 1952, 2.3.1.1). */
#define ID_TAG         "PK\x08\x00"
#define ID_TAG_BYTES   4
#define ID_FIELD_BYTES (ID_TAG_BYTES + 8)

struct output_name output_file_name(const char *stream, int number, bool compressed)
{
	struct output_name name;

	if (number == 0)
		snprintf(name.text, sizeof(name.text), "%s", stream);
	else
		snprintf(name.text, sizeof(name.text), "%s.%d%s", stream, number,
			 compressed ? ".gz" : "");
	return name;
}

/* Returns false with errno, which is ENOENT also for a file that does not count. */
static bool describe(int folder, const char *name, struct output_file *out)
{
	struct statx st;

	if (statx(folder, name, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH,
		  STATX_BASIC_STATS | STATX_BTIME, &st) != 0)
		return false;
	if (!S_ISREG(st.stx_mode) || st.stx_nlink > 1) {
		errno = ENOENT;
		return false;
	}
	/* A new file often gets the inode of the file that was just removed. */
	uint64_t birth_ns = (st.stx_mask & STATX_BTIME) == 0
				    ? 0
				    : (uint64_t)st.stx_btime.tv_sec * 1000000000 +
					      st.stx_btime.tv_nsec;
	uint64_t id = birth_ns ^ (st.stx_ino * UINT64_C(0x9e3779b97f4a7c15));

	*out = (struct output_file){
		.id = id != 0 ? id : 1,
		.modified_ms = (int64_t)(uint32_t)st.stx_mtime.tv_sec * 1000 +
			       st.stx_mtime.tv_nsec / 1000000,
		.bytes = (int64_t)st.stx_size,
	};
	return true;
}

bool output_file_describe(int fd, struct output_file *out)
{
	return describe(fd, "", out);
}

/* Returns the id in the gzip header, or `otherwise` for a file that another program has compressed. */
static uint64_t original_id(int fd, uint64_t otherwise)
{
	uint8_t in[64], out[1], extra[ID_FIELD_BYTES] = { 0 };
	gz_header header = { .extra = extra, .extra_max = sizeof(extra) };
	ssize_t got = pread(fd, in, sizeof(in), 0);
	z_stream z = { .next_in = in,
		       .avail_in = got > 0 ? (uInt)got : 0,
		       .next_out = out,
		       .avail_out = sizeof(out) };

	if (inflateInit2(&z, GZIP_WINDOW_BITS) != Z_OK)
		return otherwise;
	inflateGetHeader(&z, &header);
	pk_ignore(inflate(&z, Z_BLOCK), "the header tells whether it was read");
	inflateEnd(&z);
	uint64_t id = pk_get_le64(extra + ID_TAG_BYTES);
	bool is_ours = header.done == 1 && memcmp(extra, ID_TAG, ID_TAG_BYTES) == 0 && id != 0;

	return is_ours ? id : otherwise;
}

/* Opens and describes the file with that number. Returns -1 with errno. */
static int open_numbered(int folder, const char *stream, int number, bool compressed,
			 struct output_file *out)
{
	int fd = openat(folder, output_file_name(stream, number, compressed).text,
			O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

	if (fd < 0)
		return -1;
	if (!output_file_describe(fd, out)) {
		close(fd);
		errno = ENOENT;
		return -1;
	}
	out->number = number;
	out->compressed = compressed;
	if (compressed)
		out->id = original_id(fd, out->id);
	return fd;
}

int output_file_open(int folder, const char *stream, const struct output_file *f)
{
	struct output_file now;
	int fd = open_numbered(folder, stream, f->number, f->compressed, &now);

	if (fd >= 0 && now.id == f->id)
		return fd;
	if (fd >= 0)
		close(fd);
	if (fd >= 0 || errno == ENOENT)
		errno = EAGAIN;
	return -1;
}

int output_folder_open(const char *root, const char *path)
{
	char *copy = pk_strdup(path), *rest = copy;
	int fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC), cause = errno;

	for (char *name; fd >= 0 && (name = strtok_r(rest, "/", &rest)) != NULL;) {
		int below = openat(fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

		cause = errno == ENOTDIR ? ENOENT : errno;
		close(fd);
		fd = below;
	}
	free(copy);
	errno = cause;
	return fd;
}

/* ---- listing --------------------------------------------------------------------------------- */

/* Prefers the plain file, because both exist for a moment after a compression. Returns false with errno. */
static bool find_numbered(int folder, const char *stream, int number, struct output_file *out)
{
	if (describe(folder, output_file_name(stream, number, false).text, out)) {
		out->number = number;
		return true;
	}
	if (errno != ENOENT || number == 0 ||
	    !describe(folder, output_file_name(stream, number, true).text, out))
		return false;
	int fd = open_numbered(folder, stream, number, true, out);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

static int list_once(int folder, const char *stream, uint64_t until, struct output_file *out)
{
	int count = 0;

	for (int number = 0, holes = 0; number < OUTPUT_FILES_MAX && holes <= HOLES_MAX; number++) {
		bool found = find_numbered(folder, stream, number, &out[count]);

		if (!found && errno != ENOENT)
			return -1;
		holes = found ? 0 : holes + 1;
		if (found && out[count++].id == until)
			break;
	}
	return count;
}

/* A rotation can move a file past a listing, so a list counts only when the next listing has the same files. */
int output_files_list(int folder, const char *stream, uint64_t until, struct output_file *out)
{
	uint64_t ids[OUTPUT_FILES_MAX];
	int before = -1;

	for (int tries = 0; tries < LIST_TRIES; tries++) {
		int count = list_once(folder, stream, until, out);
		bool same = count == before;

		if (count < 0 || (count == 1 && out[0].id == until && out[0].number == 0))
			return count;
		for (int i = 0; i < count; i++) {
			same = same && ids[i] == out[i].id;
			ids[i] = out[i].id;
		}
		if (same)
			return count;
		before = count;
	}
	errno = EAGAIN;
	return -1;
}

/* ---- retention and compression --------------------------------------------------------------- */

void output_files_expire(int folder, const char *stream, int64_t before_ms, bool with_current)
{
	struct output_file *files = pk_alloc(OUTPUT_FILES_MAX * sizeof(*files));

	for (int i = output_files_list(folder, stream, 0, files) - 1; i >= 0; i--) {
		const struct output_file *f = &files[i];

		if (f->modified_ms >= before_ms || (f->number == 0 && !with_current))
			break;
		pk_ignore(unlinkat(folder, output_file_name(stream, f->number, f->compressed).text,
				   0),
			  "the next round tries again");
	}
	free(files);
}

/* Compresses the input that `z` holds, and writes the result. */
static bool deflate_to(z_stream *z, int flush, int to)
{
	uint8_t out[CHUNK_BYTES];

	do {
		z->next_out = out;
		z->avail_out = sizeof(out);
		if (deflate(z, flush) == Z_STREAM_ERROR)
			return false;
		size_t len = sizeof(out) - z->avail_out;
		if (write(to, out, len) != (ssize_t)len)
			return false;
	} while (z->avail_out == 0);
	return true;
}

bool output_file_compress(int from, const struct output_file *f, int to,
			  const atomic_bool *cancelled)
{
	uint8_t in[CHUNK_BYTES], extra[ID_FIELD_BYTES] = ID_TAG;
	gz_header header = { .time = (uLong)(f->modified_ms / 1000),
			     .os = GZIP_OS_UNIX,
			     .extra = extra,
			     .extra_len = sizeof(extra) };
	const struct timespec times[2] = {
		{ .tv_nsec = UTIME_OMIT },
		{ f->modified_ms / 1000, f->modified_ms % 1000 * 1000000 },
	};
	z_stream z = { 0 };

	pk_put_le64(extra + ID_TAG_BYTES, f->id);
	if (deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW_BITS, GZIP_MEM_LEVEL,
			 Z_DEFAULT_STRATEGY) != Z_OK)
		return false;
	bool ok = deflateSetHeader(&z, &header) == Z_OK;
	for (ssize_t got = 1; ok && got > 0;) {
		got = read(from, in, sizeof(in));
		z.next_in = in;
		z.avail_in = got > 0 ? (uInt)got : 0;
		ok = got >= 0 && !atomic_load(cancelled) &&
		     deflate_to(&z, got > 0 ? Z_NO_FLUSH : Z_FINISH, to);
	}
	deflateEnd(&z);
	return ok && futimens(to, times) == 0 && fdatasync(to) == 0;
}
