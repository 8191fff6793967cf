/*
 * universe/json_schema.h - checks a value against a JSON Schema of draft 4. Pure.
 *
 * All keywords of the draft are checked but "format". A "$ref" must point into the same schema, as "#/definitions/x"
 * does. A keyword whose own value has the wrong type is skipped, since published packages have such mistakes;
 * json_schema_lint names them. api/schema.h is no help here, because its tables are fixed at compile time.
 */
#ifndef PK_UNIVERSE_JSON_SCHEMA_H
#define PK_UNIVERSE_JSON_SCHEMA_H

#include "api/schema.h"

#define JSON_SCHEMA_DEPTH_MAX 32 /* of schemas inside schemas, also by "$ref" */
#define JSON_SCHEMA_STEPS_MAX                                                                      \
	100000 /* comparisons of a value with a schema, or with another value */

/* Adds every fault of `value` to f, at paths such as "/service/ports(1)". Returns PK_ELIMIT or PK_EINVAL if the
 * schema itself is unusable; the faults are then incomplete. */
PK_CHECKED int json_schema_check(const json_t *schema, const json_t *value, struct faults *f,
				 struct pk_err *err);
/* Adds a fault for each malformed keyword of the schema, and a warning for each unknown one. */
void json_schema_lint(const json_t *schema, struct faults *f);

/* Returns the schema that `schema` stands for after its "$ref"s, borrowed from `root`; NULL if there is none. */
const json_t *json_schema_resolve(const json_t *root, const json_t *schema);
/* Returns whether the keyword "type" allows the value. */
bool json_schema_allows_type(const json_t *schema, const json_t *value);

#endif
