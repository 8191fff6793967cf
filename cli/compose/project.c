#include "cli/compose/project.h"

#include "base/mem.h"

#define VALUE_BYTES 64 /* about what a JSON value takes beside its text */

void project_init(struct project *p, const struct project_options *options)
{
	pk_text_auto_t *first = project_path(options->working_directory,
					     options->paths.count > 0 ? options->paths.items[0]
								      : ".");
	enum path_kind kind = options->disk->kind(first);
	bool is_directory = kind == PATH_DIRECTORY || kind == PATH_LINKED_DIRECTORY;

	*p = (struct project){ .options = options,
			       .directory = project_path(first, is_directory ? "." : ".."),
			       .variables = json_object(),
			       .problems = json_object(),
			       .notes = json_object() };
	json_object_update(p->variables, (json_t *)options->environment);
}

void project_release(struct project *p)
{
	free(p->directory);
	json_decref(p->variables);
	json_decref(p->problems);
	json_decref(p->notes);
}

bool project_has_problems(const struct project *p)
{
	return json_object_size(p->problems) > 0;
}

PK_PRINTF(3, 0)
static void add_message(json_t *set, const char *place, const char *fmt, va_list args)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (json_object_size(set) >= PROJECT_MESSAGES_MAX)
		return;
	pk_buf_printf(&text, "%s%s", place, *place != '\0' ? ": " : "");
	pk_buf_vprintf(&text, fmt, args);
	json_object_set_new_nocheck(set, pk_buf_str(&text), json_true());
}

void project_problem(struct project *p, const char *place, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	add_message(p->problems, place, fmt, args);
	va_end(args);
}

void project_note(struct project *p, const char *place, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	add_message(p->notes, place, fmt, args);
	va_end(args);
}

bool project_count(struct project *p, size_t bytes)
{
	p->bytes += bytes;
	if (p->bytes > PROJECT_BYTES_MAX)
		project_problem(p, "",
				"the project grows beyond %d MiB when it is read: look for "
				"variables that repeat each other, and for large port ranges",
				PROJECT_BYTES_MAX >> 20);
	return p->bytes <= PROJECT_BYTES_MAX;
}

bool project_count_value(struct project *p, const json_t *value)
{
	DOC_MEMBERS (value, key, member)
		if (!project_count(p, strlen(key)) || !project_count_value(p, member))
			return false;
	DOC_EACH (item, value)
		if (!project_count_value(p, item.at))
			return false;
	return project_count(p, VALUE_BYTES + json_string_length(value));
}

bool project_load(struct project *p, const char *place, const char *path, struct pk_buf *out)
{
	struct pk_err err = PK_ERR_INIT;

	if (!project_count(p, 0))
		return false;
	if (p->options->disk->load(path, PROJECT_FILE_BYTES_MAX, out, &err) == 0)
		return project_count(p, out->len);
	project_problem(p, place, "%s%s", err.text,
			err.code == PK_ENOENT ? ": create the file, or correct its name" : "");
	return false;
}

bool project_has_file(const struct project *p, const char *path)
{
	enum path_kind kind = p->options->disk->kind(path);

	return kind == PATH_FILE || kind == PATH_PROGRAM;
}

const char *project_relative(const struct project *p, const char *path)
{
	size_t len = strlen(p->directory);

	if (len == 1 || strncmp(path, p->directory, len) != 0)
		return path;
	return path[len] == '/' ? path + len + 1 : path[len] == '\0' ? "." : path;
}

char *project_path(const char *directory, const char *path)
{
	pk_text_auto_t *joined = pk_asprintf("%s/%s", *path == '/' ? "" : directory, path);
	char *rest = joined;
	pk_buf_auto_t clean = PK_BUF_INIT;

	for (const char *part; (part = strsep(&rest, "/")) != NULL;) {
		if (strcmp(part, "..") == 0) {
			while (clean.len > 0 && clean.data[--clean.len] != '/')
				continue;
		} else if (*part != '\0' && strcmp(part, ".") != 0) {
			pk_buf_printf(&clean, "/%s", part);
		}
	}
	return pk_strdup(clean.len > 0 ? pk_buf_str(&clean) : "/");
}
