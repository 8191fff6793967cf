/*
 * cli/compose/source.h - one YAML or JSON file of a project, with a position in it for messages.
 */
#ifndef PK_CLI_SOURCE_H
#define PK_CLI_SOURCE_H

#include "cli/compose/project.h"
#include "yamldoc/yaml_doc.h"

struct source {
	struct project *project;
	char *path, *directory; /* relative paths in the file begin at `directory` */
	json_t *document;       /* NULL if the file cannot be read */
	struct yaml_marks marks;
	struct pk_buf position, place;
};

/* Reads the file, or adds a problem at `place`. Release the source in any case. */
void source_init(struct source *s, struct project *p, const char *place, const char *path,
		 const char *directory);
void source_release(struct source *s);

/* Both move the position to a member, and return the mark for source_leave. */
size_t source_enter(struct source *s, const char *key);
size_t source_enter_item(struct source *s, size_t index);
void source_leave(struct source *s, size_t mark);
/* Returns "compose.yaml:12: services.web.ports.0". It is valid until the next call. */
const char *source_place(struct source *s);
#define SOURCE_PROBLEM(s, ...) project_problem((s)->project, source_place(s), __VA_ARGS__)

/* Returns the owned, absolute form of a path in the file. */
json_t *source_resolve(const struct source *s, const char *path);

#endif
