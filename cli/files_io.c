#include "cli/files_io.h"

#include <ctype.h>
#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <sys/stat.h>

#include "api/value.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/tasks/state.h"
#include "yamldoc/yaml_doc.h"

#define JSON_MIB_MAX 64
#define READ_BYTES   65536

struct file_id file_id_of(const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return (struct file_id){ 0 };
	return (struct file_id){ .device = st.st_dev, .inode = st.st_ino };
}

bool file_id_same(struct file_id a, struct file_id b)
{
	return (a.device != 0 || a.inode != 0) && a.device == b.device && a.inode == b.inode;
}

int file_write(const char *path, struct pk_bytes text, struct pk_err *err)
{
	return pk_file_replace(path, text, 0666, false, err);
}

json_t *file_read_json(const char *path, struct pk_err *err)
{
	return file_read_with(path, value_parse, err);
}

/* A text that begins as JSON does is held to JSON's rules, so that its mistakes are named in JSON's terms. */
static json_t *parse_definition(struct pk_bytes text, struct pk_err *err)
{
	size_t at = 0;

	while (at < text.len && !isgraph(text.data[at])) /* white space and byte order marks */
		at++;
	if (at == text.len || text.data[at] == '{' || text.data[at] == '[')
		return value_parse(text, err);
	return yaml_doc_parse(text, err);
}

json_t *file_read_definition(const char *path, struct pk_err *err)
{
	return file_read_with(path, parse_definition, err);
}

json_t *file_read_with(const char *path, json_t *(*parse)(struct pk_bytes, struct pk_err *),
		       struct pk_err *err)
{
	FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	pk_buf_auto_t text = PK_BUF_INIT;
	json_t *doc = NULL;

	if (in == NULL) {
		pk_err_sys(err, errno, "%s", path);
		return NULL;
	}
	while (!feof(in) && !ferror(in) && text.len <= JSON_MIB_MAX << 20) {
		uint8_t *room = pk_buf_reserve(&text, READ_BYTES);

		text.len += fread(room, 1, READ_BYTES, in);
	}
	if (ferror(in))
		pk_err_sys(err, errno, "read");
	else if (!feof(in))
		pk_err_set(err, PK_ELIMIT, "larger than %d MiB", JSON_MIB_MAX);
	else
		doc = parse(pk_buf_bytes(&text), err);
	if (doc == NULL)
		pk_err_wrap(err, "%s", in == stdin ? "standard input" : path);
	if (in != stdin)
		pk_ignore(fclose(in), "only read from");
	return doc;
}

int file_check_unmounted(const char *folder, struct pk_err *err)
{
	pk_text_auto_t *real = realpath(folder, NULL);
	FILE *mounts = real != NULL ? setmntent("/proc/self/mounts", "re") : NULL;
	const struct mntent *m;
	int rc = 0;

	while (rc == 0 && mounts != NULL && (m = getmntent(mounts)) != NULL) {
		if (path_is_within(m->mnt_dir, real))
			rc = pk_err_set(err, PK_ESTATE, "%s is still mounted: unmount it first",
					m->mnt_dir);
	}
	if (mounts != NULL)
		endmntent(mounts);
	return rc;
}
