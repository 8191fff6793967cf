/*
 * universe/lint.h - finds the mistakes of a package before a user meets them. Pure.
 */
#ifndef PK_UNIVERSE_LINT_H
#define PK_UNIVERSE_LINT_H

#include "api/value.h"

#define LINT_VARIANTS_MAX 200 /* renderings with one option changed */

/* Returns an owned array of {"level": "error" or "warning", "file", "message"}. */
json_t *lint_package(const json_t *package);

#endif
