/*
 * yamldoc/yaml_doc.h - a file that people write in YAML or JSON, as a JSON value.
 */
#ifndef PK_YAMLDOC_YAML_DOC_H
#define PK_YAMLDOC_YAML_DOC_H

#include "api/value.h"

#define YAML_DOC_VALUES_MAX 100000     /* after aliases are expanded */
#define YAML_DOC_GROWTH_MAX (16 << 20) /* bytes that aliases may add to the text */

/* Returns the one document of the text, owned. A scalar without quotes is a number, true, false or null
 * if JSON spells it so, and otherwise a string; True, TRUE, False and FALSE are booleans too. The key `<<` merges.
 * Returns NULL with PK_EINVAL or PK_ELIMIT, and the line,
 * for a malformed text or a key that is given twice. */
json_t *yaml_doc_parse(struct pk_bytes text, struct pk_err *err);
/* Like yaml_doc_parse, but True, TRUE, False and FALSE stay texts, except under the keys of a list that NULL ends. */
json_t *yaml_doc_parse_texts(struct pk_bytes text, const char *const *boolean_keys,
			     struct pk_err *err);

/* A value's path has this separator before each key or index: "\nports\n0". The root's path is "". */
#define YAML_DOC_STEP "\n"

struct yaml_marks {    /* the caller provides two objects, which are filled by path */
	json_t *lines; /* the line of the value's key, from 1; empty for JSON that is no YAML */
	json_t *tags;  /* local tags, such as "!reset" */
};

/* Like yaml_doc_parse, and tells where the values stand. It also knows YAML's other numbers and nulls, as Go's
 * reader does: 010, 0o10, 0x8, +1_000, .5, NULL. */
json_t *yaml_doc_parse_marked(struct pk_bytes text, const struct yaml_marks *marks,
			      struct pk_err *err);

#endif
