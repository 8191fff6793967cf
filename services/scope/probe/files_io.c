#include "probe/files_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "container/sys.h"

#define CHUNK_BYTES (128u * 1024)

/* While `is_working`, a thread of the pool has everything from `root` on. */
struct file_job {
	struct net_loop *loop;
	struct call *call;       /* NULL once it is answered or given up */
	struct probe_pipe *pipe; /* NULL before the answer, and once it is closed */
	bool is_working;

	int root, fd;
	char *path;
	unsigned status; /* of the refusal; 0: there is none */
	struct pk_err err;
	json_t *listing;
	int64_t bytes_left;
	struct pk_buf chunk;
};

static void job_free(struct file_job *j)
{
	if (j->pipe != NULL)
		probe_pipe_end(j->pipe);
	if (j->fd >= 0)
		close(j->fd);
	close(j->root);
	json_decref(j->listing);
	pk_buf_release(&j->chunk);
	free(j->path);
	free(j);
}

static void on_given_up(void *owner)
{
	struct file_job *j = owner;

	j->call = NULL;
	j->pipe = NULL;
	if (!j->is_working)
		job_free(j);
}

static void start_work(struct file_job *j, net_call_f *work, net_call_f *done)
{
	j->is_working = true;
	net_work_run(j->loop, work, done, j);
}

static void start_job(struct call *c, const struct probe_container *container, net_call_f *work,
		      net_call_f *done)
{
	const char *path = value_text_or(c->args, "path", "/");
	struct pk_err err = PK_ERR_INIT;
	int root = inventory_open_root(container, &err);

	if (root < 0) {
		call_refuse(c, 409, "%s.", err.text);
		return;
	}
	struct file_job *j = pk_alloc(sizeof(*j));

	*j = (struct file_job){ .loop = c->probe->loop,
				.call = c,
				.root = root,
				.fd = -1,
				.path = pk_asprintf("%s%s", path[0] == '/' ? "" : "/", path) };
	call_defer(c, on_given_up, j);
	start_work(j, work, done);
}

/* Returns whether the work has succeeded and is still wanted. If not, it ends the job. */
static bool finish_work(struct file_job *j)
{
	j->is_working = false;
	if (j->call != NULL && j->status != 0)
		call_refuse(j->call, j->status, "%s.", j->err.text);
	else if (j->call != NULL)
		return true;
	job_free(j);
	return false;
}

/* ---- on the pool ----------------------------------------------------------------------------- */

static void refuse(struct file_job *j, const char *why)
{
	j->status = 400;
	pk_err_set(&j->err, PK_EINVAL, "The path %.300s %s", j->path, why);
}

static void refuse_with_errno(struct file_job *j)
{
	j->status = errno == ENOENT || errno == ENOTDIR ? 404 : errno == EACCES ? 403 : 400;
	pk_err_sys(&j->err, errno, "The path %.300s cannot be opened", j->path);
}

/* Opening a device or a FIFO may block or have an effect, so the type is checked through O_PATH first. */
static void open_inside(struct file_job *j, mode_t type)
{
	int handle = sys_resolve_in(j->root, j->path);
	struct statfs system;
	struct stat st;
	char again[32];

	snprintf(again, sizeof(again), "/proc/self/fd/%d", handle);
	if (handle < 0 || fstat(handle, &st) != 0 || fstatfs(handle, &system) != 0)
		refuse_with_errno(j);
	else if ((st.st_mode & S_IFMT) != type)
		refuse(j, type == S_IFDIR ? "is not a directory" : "is not a regular file");
	else if (system.f_type == PROC_SUPER_MAGIC || system.f_type == SYSFS_MAGIC ||
		 system.f_type == DEBUGFS_MAGIC || system.f_type == TRACEFS_MAGIC)
		refuse(j, "belongs to the kernel; read it in a terminal");
	else if ((j->fd = open(again, O_RDONLY | O_CLOEXEC | O_NONBLOCK)) < 0)
		refuse_with_errno(j);
	else
		j->bytes_left = st.st_size;
	if (handle >= 0)
		close(handle);
}

static json_t *entry_of(int dir, const char *name)
{
	char mode[8], target[PATH_MAX] = "";
	struct stat st;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
		return NULL;
	bool has_target = S_ISLNK(st.st_mode) &&
			  readlinkat(dir, name, target, sizeof(target) - 1) > 0;
	const char *type = S_ISDIR(st.st_mode)   ? "directory"
			   : S_ISREG(st.st_mode) ? "file"
			   : S_ISLNK(st.st_mode) ? "link"
						 : "other";
	int64_t modified_s = MIN(MAX(st.st_mtime, 0), UINT32_MAX);

	snprintf(mode, sizeof(mode), "%04o", st.st_mode & 07777);
	return json_pack("{so ss sI ss ss so*}", "name", value_string(name), "type", type, "size",
			 (json_int_t)st.st_size, "mode", mode, "modified",
			 stamp_time(modified_s * 1000).text, "target",
			 has_target ? value_string(target) : NULL);
}

static int by_name(const void *left, const void *right)
{
	return strcmp(*(const char *const *)left, *(const char *const *)right);
}

/* Returns whether all entries have found room. A link's target alone can take 24 KiB as JSON. */
static bool add_entries(json_t *entries, int dir, const struct pk_strs *names)
{
	struct pk_buf text = PK_BUF_INIT;
	size_t bytes = 0;

	for (size_t i = 0; i < names->count && bytes <= CONTROL_ENTRIES_BYTES_MAX; i++) {
		json_auto_t *entry = entry_of(dir, names->items[i]);

		if (entry == NULL)
			continue;
		pk_buf_clear(&text);
		value_format(entry, &text);
		bytes += text.len;
		if (bytes <= CONTROL_ENTRIES_BYTES_MAX)
			json_array_append(entries, entry);
	}
	pk_buf_release(&text);
	return bytes <= CONTROL_ENTRIES_BYTES_MAX;
}

static void list(void *owner)
{
	struct file_job *j = owner;
	struct pk_strs names = PK_STRS_INIT;
	const struct dirent *e = NULL;

	open_inside(j, S_IFDIR);
	DIR *dir = j->status == 0 ? fdopendir(j->fd) : NULL;

	if (dir == NULL) {
		if (j->status == 0)
			refuse_with_errno(j);
		return;
	}
	while ((e = readdir(dir)) != NULL && names.count < CONTROL_ENTRIES_MAX)
		if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
			pk_strs_add(&names, pk_bytes_str(e->d_name));
	if (names.count > 0)
		qsort(names.items, names.count, sizeof(*names.items), by_name);
	json_t *entries = json_array();
	bool is_whole = add_entries(entries, j->fd, &names) && e == NULL;

	j->listing = json_pack("{so so sb}", "path", value_string(j->path), "entries", entries,
			       "truncated", !is_whole);
	pk_strs_release(&names);
	closedir(dir);
	j->fd = -1;
}

static void open_file(void *owner)
{
	open_inside(owner, S_IFREG);
}

/* An empty chunk ends the pipe. If that is too early, the app sees it by the length. */
static void read_chunk(void *owner)
{
	struct file_job *j = owner;
	size_t wanted = (size_t)MIN(j->bytes_left, CHUNK_BYTES);

	pk_buf_clear(&j->chunk);
	ssize_t got = wanted > 0 ? read(j->fd, pk_buf_reserve(&j->chunk, wanted), wanted) : 0;

	j->chunk.len = got > 0 ? (size_t)got : 0;
	j->bytes_left -= (int64_t)j->chunk.len;
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_listed(void *owner)
{
	struct file_job *j = owner;

	if (!finish_work(j))
		return;
	call_answer(j->call, json_pack("{sO}", "value", j->listing));
	job_free(j);
}

static void on_chunk(void *owner)
{
	struct file_job *j = owner;

	j->is_working = false;
	if (j->pipe == NULL || j->chunk.len == 0)
		job_free(j);
	else if (probe_pipe_write(j->pipe, pk_buf_bytes(&j->chunk)))
		start_work(j, read_chunk, on_chunk);
}

static void on_drain(void *owner)
{
	struct file_job *j = owner;

	if (!j->is_working)
		start_work(j, read_chunk, on_chunk);
}

static void on_opened(void *owner)
{
	static const struct probe_pipe_ops ops = { .on_drain = on_drain, .on_close = on_given_up };
	struct file_job *j = owner;

	if (!finish_work(j))
		return;
	j->pipe = call_answer_pipe(
		j->call, json_pack("{s{sI}}", "value", "size", (json_int_t)j->bytes_left), &ops, j);
	j->call = NULL;
	on_drain(j);
}

void container_files_list(struct call *c, const struct probe_container *container)
{
	start_job(c, container, list, on_listed);
}

void container_files_read(struct call *c, const struct probe_container *container)
{
	if (call_may_open_pipe(c))
		start_job(c, container, open_file, on_opened);
}
