/*
 * base/json_raw.h - add a value to a document again that base/json.h has written before.
 */
#ifndef PK_BASE_JSON_RAW_H
#define PK_BASE_JSON_RAW_H

#include "base/json.h"

/* Adds `value` unchecked. It must be one whole JSON value, and never text from outside. */
void pk_json_raw(struct pk_json *j, const char *name, struct pk_bytes value);

#endif
