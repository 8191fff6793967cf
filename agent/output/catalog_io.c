#include "output/catalog_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/value.h"
#include "base/file.h"
#include "base/mem.h"

#define ENTRY_FILE      "task.json"
#define ENDED_FILE      "ended"
#define ENTRY_FORMAT    1
#define ENTRY_BYTES_MAX 65536
#define NAME_BYTES_MAX  1024 /* a longer name of an app or a framework is cut */

const char *const output_streams[OUTPUT_STREAM_COUNT] = { "stdout", "stderr" };

static const struct {
	const char *key;
	size_t offset;
} fields[] = {
#define FIELD(name)                                                                                \
	{                                                                                          \
#name, offsetof(struct output_entry, name)                                         \
	}
	FIELD(container),    FIELD(root_container), FIELD(sandbox),    FIELD(task), FIELD(app),
	FIELD(framework_id), FIELD(framework),      FIELD(group_path), FIELD(user),
#undef FIELD
};

struct path {
	char text[PATH_MAX];
};

static struct path path_of(const char *work_dir, const char *container, const char *file)
{
	struct path p;

	snprintf(p.text, sizeof(p.text), "%s/" OUTPUT_CATALOG_DIR "/%s/%s", work_dir, container,
		 file);
	return p;
}

static bool is_name(const char *container)
{
	return *container != '\0' && *container != '.' && strchr(container, '/') == NULL;
}

int output_catalog_add(const char *work_dir, const struct output_entry *e, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT;
	struct pk_json j = { .out = &text };

	pk_ignore(mkdir(path_of(work_dir, "", "").text, 0750), "the write tells");
	pk_ignore(mkdir(path_of(work_dir, e->container, "").text, 0750), "the write tells");
	pk_ignore(unlink(path_of(work_dir, e->container, ENDED_FILE).text),
		  "it is there only if a launch is repeated");
	pk_json_object(&j, NULL);
	pk_json_int(&j, "format", ENTRY_FORMAT);
	for (size_t i = 0; i < PK_COUNT(fields); i++) {
		const char *value = *(const char *const *)((const char *)e + fields[i].offset);
		size_t most = value == e->app || value == e->framework ? NAME_BYTES_MAX : PATH_MAX;

		pk_json_bytes(&j, fields[i].key, pk_bytes(value, strnlen(value, most)));
	}
	pk_json_end(&j);
	int rc = pk_file_replace(path_of(work_dir, e->container, ENTRY_FILE).text,
				 pk_buf_bytes(&text), 0640, false, err);
	pk_buf_release(&text);
	return rc;
}

bool output_catalog_has(const char *work_dir, const char *container)
{
	struct stat st; /* access(2) would ignore the forwarder's capability */

	return stat(path_of(work_dir, container, ENTRY_FILE).text, &st) == 0;
}

bool output_catalog_read(const char *work_dir, const char *container, struct output_entry *out,
			 struct pk_arena *a)
{
	struct pk_err err = PK_ERR_INIT;
	struct pk_buf text = PK_BUF_INIT;
	bool found = is_name(container) &&
		     pk_file_read(path_of(work_dir, container, ENTRY_FILE).text, ENTRY_BYTES_MAX,
				  &text, &err) == 0;
	json_auto_t *doc = found ? value_parse(pk_buf_bytes(&text), &err) : NULL;

	pk_buf_release(&text);
	if (value_int(doc, "format") != ENTRY_FORMAT || !value_is(doc, "container", container))
		return false;
	for (size_t i = 0; i < PK_COUNT(fields); i++)
		*(const char **)((char *)out + fields[i].offset) = pk_arena_text(
			a, pk_bytes_str(value_str(doc, fields[i].key)));
	return true;
}

void output_catalog_end(const char *work_dir, const char *container)
{
	int fd = open(path_of(work_dir, container, ENDED_FILE).text,
		      O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);

	if (fd >= 0)
		close(fd);
}

int64_t output_catalog_ended_ms(const char *work_dir, const char *container)
{
	struct stat st;

	if (stat(path_of(work_dir, container, ENDED_FILE).text, &st) != 0)
		return 0;
	return MAX(1, (int64_t)st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000);
}

void output_catalog_remove(const char *work_dir, const char *container)
{
	struct path folder = path_of(work_dir, container, "");
	DIR *dir = opendir(folder.text);

	if (dir == NULL)
		return;
	for (const struct dirent *e; (e = readdir(dir)) != NULL;)
		pk_ignore(unlinkat(dirfd(dir), e->d_name, 0), "it fails for . and ..");
	closedir(dir);
	pk_ignore(rmdir(folder.text), "the next sweep tries again");
}

int output_catalog_list(const char *work_dir, struct pk_strs *out, struct pk_err *err)
{
	DIR *dir = opendir(path_of(work_dir, "", "").text);

	if (dir == NULL)
		return errno == ENOENT
			       ? 0
			       : pk_err_sys(err, errno, "open %s/" OUTPUT_CATALOG_DIR, work_dir);
	for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
		if (is_name(e->d_name))
			pk_strs_add(out, pk_bytes_str(e->d_name));
	}
	closedir(dir);
	return 0;
}

char *output_catalog_index_path(const char *work_dir, const char *container, const char *stream)
{
	return pk_asprintf("%s/" OUTPUT_CATALOG_DIR "/%s/%s.index", work_dir, container, stream);
}
