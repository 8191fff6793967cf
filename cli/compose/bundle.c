#include "cli/compose/bundle.h"

#include "base/base64.h"
#include "base/mem.h"
#include "framework/tasks/task_files.h"

#define KEY_MARK "PRIVATE KEY-----"

struct bundle {
	struct project *project;
	const char *place;
	json_t *files;
	size_t bytes;
	struct pk_err err;
};

/* Takes the entry. */
static int add_entry(struct bundle *b, json_t *entry)
{
	size_t bytes = json_dumpb(entry, NULL, 0, JSON_COMPACT) + 1;

	b->bytes += bytes;
	json_array_append_new(b->files, entry);
	return b->bytes <= TASK_FILES_BYTES_MAX && json_array_size(b->files) <= TASK_FILES_MAX &&
			       project_count(b->project, bytes)
		       ? 0
		       : PK_ELIMIT;
}

static int add_file(struct bundle *b, const char *path, const char *target, bool is_program)
{
	pk_buf_auto_t content = PK_BUF_INIT, encoded = PK_BUF_INIT;
	int rc = b->project->options->disk->load(path, TASK_FILES_BYTES_MAX, &content, &b->err);

	if (rc != 0)
		return rc;
	json_t *entry = json_pack("{so}", "path", value_string(target));

	if (strlen(pk_buf_str(&content)) != content.len ||
	    json_object_set_new(entry, "content", json_string(pk_buf_str(&content))) != 0) {
		pk_base64_encode(pk_buf_bytes(&content), &encoded);
		json_object_set_new(entry, "base64", json_string(pk_buf_str(&encoded)));
	}
	json_object_set_new(entry, "executable", is_program ? json_true() : NULL);
	return add_entry(b, entry);
}

static int add_path(struct bundle *b, const char *path, const char *target, bool is_top)
{
	const struct project_disk *disk = b->project->options->disk;
	enum path_kind kind = disk->kind(path);
	pk_strs_auto_t names = PK_STRS_INIT;

	if (kind == PATH_LINKED_DIRECTORY && !is_top)
		return pk_err_set(&b->err, PK_EINVAL, "%s is a link to a directory", path);
	if (kind != PATH_DIRECTORY && kind != PATH_LINKED_DIRECTORY)
		return add_file(b, path, target, kind == PATH_PROGRAM);
	int rc = disk->list(path, &names, &b->err);
	if (rc == 0 && (is_top || names.count == 0))
		rc = add_entry(
			b, json_pack("{so sb}", "path", value_string(target), "directory", true));
	for (size_t i = 0; rc == 0 && i < names.count; i++) {
		pk_text_auto_t *from = project_path(path, names.items[i]),
			       *to = pk_asprintf("%s/%s", target, names.items[i]);

		if (strcmp(names.items[i], ".git") == 0 || strcmp(names.items[i], ".env") == 0)
			project_note(
				b->project, b->place,
				"%s is left out, because every viewer of the group could read it",
				project_relative(b->project, from));
		else
			rc = add_path(b, from, to, false);
	}
	return rc;
}

bool bundle_holds_key(const json_t *file)
{
	return strstr(value_str(file, "content"), KEY_MARK) != NULL;
}

void bundle_add(struct project *p, const char *place, const char *path, const char *target,
		json_t *files)
{
	struct bundle b = { .project = p,
			    .place = place,
			    .files = files,
			    .bytes = json_dumpb(files, NULL, 0, JSON_COMPACT) };
	size_t before = json_array_size(files);
	int rc = add_path(&b, path, target, true);

	if (rc == PK_ELIMIT)
		project_problem(p, place,
				"with %s, the service has more than %d files or %d KiB: put code "
				"into the image, and data into a named volume",
				project_relative(p, path), TASK_FILES_MAX,
				TASK_FILES_BYTES_MAX >> 10);
	else if (rc != 0)
		project_problem(p, place, "%s: provide a readable file, or remove the mount",
				b.err.text);
	while (rc != 0 && json_array_size(files) > before)
		json_array_remove(files, json_array_size(files) - 1);
}
