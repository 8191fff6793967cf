#include "executor/output_io.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/sys.h"
#include "mesosproto/sandbox_io.h"
#include "output/catalog_io.h"
#include "output/files_io.h"
#include "output/index_io.h"
#include "output/job_io.h"

/* Clients that follow a file through /files read the rest of it from NAME.1, so that file stays plain. */
#define FIRST_COMPRESSED 2
#define EXPIRY_MS_MAX    600000 /* the longest time between two looks for expired files */

struct compression {
	struct output_job *job; /* NULL: none is under way */
	struct output_file file;
	int from, to;
	bool succeeded;
};

struct output {
	struct net_loop *loop;
	struct rotation rotation;
	const char *name;
	char *draft; /* the name of a compressed file until it is whole */
	int folder, fd;
	struct output_file current;
	struct output_index *index;
	struct net_timer *expiry;
	struct compression compression;
};

/* ---- compression, of one file at a time ------------------------------------------------------ */

static void compress_next(struct output *o);

static void compress(void *owner, const atomic_bool *cancelled)
{
	struct compression *c = &((struct output *)owner)->compression;

	c->succeeded = output_file_compress(c->from, &c->file, c->to, cancelled);
}

static void end_compression(struct output *o)
{
	output_job_free(o->compression.job);
	o->compression.job = NULL;
	sys_close(o->compression.from);
	sys_close(o->compression.to);
	pk_ignore(unlinkat(o->folder, o->draft, 0), "a finished draft was renamed");
}

/* Puts the draft in the place of its original, which rotations may have moved. Returns false if that fails. */
static bool install_draft(const struct output *o)
{
	struct output_file *files = pk_alloc(OUTPUT_FILES_MAX * sizeof(*files));
	int count = output_files_list(o->folder, o->name, o->compression.file.id, files);
	int number = count > 0 && files[count - 1].id == o->compression.file.id
			     ? files[count - 1].number
			     : 0;

	free(files);
	if (number == 0)
		return count >= 0; /* the original was removed meanwhile */
	return renameat(o->folder, o->draft, o->folder,
			output_file_name(o->name, number, true).text) == 0 &&
	       unlinkat(o->folder, output_file_name(o->name, number, false).text, 0) == 0;
}

/* After a failure, as on a full disk, the next rotation tries again. */
static void on_compressed(void *owner)
{
	struct output *o = owner;
	bool installed = o->compression.succeeded && install_draft(o);

	end_compression(o);
	if (installed)
		compress_next(o);
}

static bool find_uncompressed(const struct output *o, struct output_file *out)
{
	struct output_file *files = pk_alloc(OUTPUT_FILES_MAX * sizeof(*files));
	int count = output_files_list(o->folder, o->name, 0, files), i = 0;

	while (i < count && (files[i].compressed || files[i].number < FIRST_COMPRESSED))
		i++;
	if (i < count)
		*out = files[i];
	free(files);
	return i < count;
}

static void compress_next(struct output *o)
{
	struct compression *c = &o->compression;

	if (!o->rotation.compress || c->job != NULL || !find_uncompressed(o, &c->file))
		return;
	pk_ignore(unlinkat(o->folder, o->draft, 0), "usually there is none");
	c->from = output_file_open(o->folder, o->name, &c->file);
	c->to = sandbox_append(o->folder, o->draft);
	if (c->from >= 0 && c->to >= 0)
		c->job = output_job_start(o->loop, compress, on_compressed, o);
	if (c->job == NULL)
		end_compression(o);
}

/* ---- rotation and retention ------------------------------------------------------------------ */

static void open_current(struct output *o)
{
	o->fd = sandbox_append(o->folder, o->name);
	pk_ignore(output_file_describe(o->fd, &o->current), "without a file nothing is written");
}

/* Gives each plain or each compressed file the next number, and removes the oldest. */
static void shift(const struct output *o, int number, bool compressed)
{
	struct output_name from = output_file_name(o->name, number, compressed);

	if (number == o->rotation.files - 1)
		pk_ignore(unlinkat(o->folder, from.text, 0), "there may be fewer files");
	else
		pk_ignore(renameat(o->folder, from.text, o->folder,
				   output_file_name(o->name, number + 1, compressed).text),
			  "there may be fewer files");
}

static void rotate(struct output *o)
{
	for (int number = o->rotation.files - 1; number >= 0; number--) {
		shift(o, number, false);
		if (o->rotation.compress && number >= FIRST_COMPRESSED)
			shift(o, number, true);
	}
	pk_ignore(unlinkat(o->folder, o->name, 0),
		  "it is gone unless a full disk refused the rename");
	close(o->fd);
	open_current(o);
	compress_next(o);
}

static void on_expiry(void *owner)
{
	const struct output *o = owner;

	output_files_expire(o->folder, o->name, net_wall_ms() - o->rotation.retention_ms, false);
}

/* ---- writing --------------------------------------------------------------------------------- */

struct output *output_open(struct net_loop *loop, int folder, const char *name,
			   const char *container, struct rotation rotation)
{
	struct output *o = pk_alloc(sizeof(*o));
	int64_t expiry_ms = MIN(rotation.retention_ms, EXPIRY_MS_MAX);

	*o = (struct output){ .loop = loop,
			      .rotation = rotation,
			      .name = name,
			      .draft = pk_asprintf(".%s.gz.new", name),
			      .folder = folder,
			      .expiry = net_timer_new(loop, on_expiry, o) };
	open_current(o);
	if (rotation.work_dir != NULL) {
		char *path = output_catalog_index_path(rotation.work_dir, container, name);

		o->index = output_index_open(path);
		free(path);
	}
	if (expiry_ms > 0)
		net_timer_start(o->expiry, expiry_ms, expiry_ms);
	return o;
}

void output_close(struct output *o)
{
	if (o->compression.job != NULL)
		end_compression(o);
	sys_close(o->fd);
	output_index_close(o->index);
	net_timer_free(o->expiry);
	free(o->draft);
	free(o);
}

/* How much of the data belongs in the current file: whole lines, unless one is too long for any. */
static size_t fitting(const struct output *o, off_t size, struct pk_bytes data)
{
	if (o->rotation.file_bytes == 0)
		return data.len;
	int64_t room = o->rotation.file_bytes - size;
	if (room <= 0)
		return 0;
	if ((int64_t)data.len <= room)
		return data.len;
	const uint8_t *line_end = memrchr(data.data, '\n', (size_t)room);
	if (line_end != NULL)
		return (size_t)(line_end + 1 - data.data);
	return room == o->rotation.file_bytes ? (size_t)room : 0;
}

/* Writes a part of the data, and returns its length; 0 if the disk refuses it. */
static size_t write_some(struct output *o, struct pk_bytes data)
{
	off_t size = lseek(o->fd, 0, SEEK_END);

	if (size >= 0 && fitting(o, size, data) == 0) {
		rotate(o);
		size = lseek(o->fd, 0, SEEK_END);
	}
	if (size < 0)
		return 0;
	output_index_mark(o->index, o->current.id, size, net_wall_ms());
	ssize_t written = write(o->fd, data.data, fitting(o, size, data));

	return written > 0 ? (size_t)written : 0;
}

void output_write(struct output *o, struct pk_bytes data)
{
	if (o->fd < 0)
		open_current(o);
	while (data.len > 0) {
		struct pk_bytes written = pk_bytes(data.data, write_some(o, data));

		output_index_count(o->index, written, written.len == 0 ? data : PK_BYTES_NONE);
		if (written.len == 0)
			return;
		data = pk_bytes(data.data + written.len, data.len - written.len);
	}
}
