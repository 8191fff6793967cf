/*
 * yamldoc/yaml_doc.h - a file that people write in YAML or JSON, as a JSON value.
 */
#ifndef PK_YAMLDOC_YAML_DOC_H
#define PK_YAMLDOC_YAML_DOC_H

#include "api/value.h"

#define YAML_DOC_VALUES_MAX 100000 /* after aliases are expanded */

/* Returns the one document of the text, owned. A scalar without quotes is a number, true, false or null
 * if JSON spells it so, and otherwise a string. Returns NULL with PK_EINVAL or PK_ELIMIT, and the line,
 * for a malformed text or a key that is given twice. */
json_t *yaml_doc_parse(struct pk_bytes text, struct pk_err *err);

#endif
