/*
 * output/files_io.h - the files of one rotated stream, from the newest to the oldest:
 *
 *     stdout   stdout.1   stdout.2.gz   stdout.3.gz
 *
 * A file has an id that survives its renaming and its compression. The id comes from the inode and its time of
 * birth, and a compressed file carries the id of its original in the extra field of its gzip header.
 *
 * The folder may belong to a task, so no function follows a link, and only regular files with one name count.
 * All functions block on the disk.
 */
#ifndef PK_OUTPUT_FILES_IO_H
#define PK_OUTPUT_FILES_IO_H

#include <stdatomic.h>

#include "output/index.h"

struct output_file {
	uint64_t id; /* never 0 */
	int number;  /* 0 for the current file */
	bool compressed;
	int64_t modified_ms, bytes;
};

struct output_name {
	char text[288];
};

struct output_name output_file_name(const char *stream, int number, bool compressed);
/* Describes an open file that is not compressed. Returns false if the file does not count. */
bool output_file_describe(int fd, struct output_file *out);

/* Opens the folder at the relative `path` below the trusted folder `root`. Returns -1 with errno on failure. */
int output_folder_open(const char *root, const char *path);
/*
 * Lists the stream's files, newest first, into `out`, which has room for OUTPUT_FILES_MAX. The list ends early with
 * the file whose id is `until`; pass 0 for all files. Returns the count, or -1 with errno if the folder cannot be
 * read or rotations keep changing it.
 */
int output_files_list(int folder, const char *stream, uint64_t until, struct output_file *out);
/* Opens a listed file for reading. Returns -1 with errno; EAGAIN means that its name now leads to another file. */
int output_file_open(int folder, const char *stream, const struct output_file *f);

/* Removes the oldest files as long as their last write was before before_ms; the current file only if
 * `with_current`. Nobody may rotate the stream meanwhile. */
void output_files_expire(int folder, const char *stream, int64_t before_ms, bool with_current);
/* Writes the content of `from` to `to` as gzip, with the id and the time of `f`. Returns false if reading or writing
 * fails, or as soon as *cancelled is set. */
bool output_file_compress(int from, const struct output_file *f, int to,
			  const atomic_bool *cancelled);

#endif
