/*
 * marathon/api/release_fields.h - the body of PUT /v2/releases/{id}.
 */
#ifndef PK_MARATHON_RELEASE_FIELDS_H
#define PK_MARATHON_RELEASE_FIELDS_H

#include "api/schema.h"

extern const struct schema_field release_fields[];

#endif
