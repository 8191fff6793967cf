#include "cli/compose/source.h"

#include "base/mem.h"

#define POSITION_SHOWN_MAX 200

void source_init(struct source *s, struct project *p, const char *place, const char *path,
		 const char *directory)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	*s = (struct source){ .project = p,
			      .path = pk_strdup(path),
			      .directory = pk_strdup(directory),
			      .marks = { json_object(), json_object() } };
	if (project_load(p, place, path, &text))
		s->document = yaml_doc_parse_marked(pk_buf_bytes(&text), &s->marks, &err);
	if (err.code != 0)
		project_problem(p, project_relative(p, path), "%s", err.text);
	if (!project_count_value(p, s->document))
		json_decrefp(&s->document);
}

void source_release(struct source *s)
{
	free(s->path);
	free(s->directory);
	json_decref(s->document);
	json_decref(s->marks.lines);
	json_decref(s->marks.tags);
	pk_buf_release(&s->position);
	pk_buf_release(&s->place);
}

size_t source_enter(struct source *s, const char *key)
{
	size_t mark = s->position.len;

	pk_buf_printf(&s->position, YAML_DOC_STEP "%s", key);
	return mark;
}

size_t source_enter_item(struct source *s, size_t index)
{
	size_t mark = source_enter(s, "");

	pk_buf_printf(&s->position, "%zu", index);
	return mark;
}

void source_leave(struct source *s, size_t mark)
{
	s->position.len = mark;
}

/* A member that a short form implies is not in the file, so the place is that of the short form. */
const char *source_place(struct source *s)
{
	const char *position = pk_buf_str(&s->position);
	size_t len = s->position.len;
	const json_t *line = NULL;

	while (len > 0 && (line = json_object_getn(s->marks.lines, position, len)) == NULL)
		len = (size_t)((const char *)memrchr(position, *YAML_DOC_STEP, len) - position);
	pk_buf_clear(&s->place);
	pk_buf_add_str(&s->place, project_relative(s->project, s->path));
	if (line != NULL)
		pk_buf_printf(&s->place, ":%lld", json_integer_value(line));
	else
		len = s->position.len;
	pk_buf_add_str(&s->place, len > 0 ? ": " : "");
	for (size_t i = 1; i < len && i < POSITION_SHOWN_MAX; i++)
		pk_buf_add(&s->place, position[i] == *YAML_DOC_STEP ? "." : position + i, 1);
	return pk_buf_str(&s->place);
}

json_t *source_resolve(const struct source *s, const char *path)
{
	const char *home = value_text(s->project->variables, "HOME");
	pk_text_auto_t *whole = *path == '~' && home != NULL
					? project_path(home, path + 1 + (path[1] == '/'))
					: project_path(s->directory, path);

	return value_string(whole);
}
