/*
 * universe/package.h - the definition of one revision of a package, as a repository's document has it. Pure.
 *
 *     {"name": "redis", "version": "1.0", "releaseVersion": 0, "description": "...", "config": SCHEMA,
 *      "resource": {...}, "marathon": {"v2AppMustacheTemplate": BASE64}}
 */
#ifndef PK_UNIVERSE_PACKAGE_H
#define PK_UNIVERSE_PACKAGE_H

#include "api/value.h"

#define PACKAGE_BYTES_MAX      (640u << 10) /* as JSON; in base64 it must fit into the app's znode */
#define PACKAGE_NAME_BYTES_MAX 128          /* also of a version */

/* The answers that contain a definition add some levels, and must be readable too. */
#define PACKAGE_DEPTH_MAX (VALUE_DEPTH_MAX - 8)

/* PK_EINVAL unless the definition has a name and a version, its known members have the right types, and it nests
 * within PACKAGE_DEPTH_MAX. */
PK_CHECKED int package_check(const json_t *package, struct pk_err *err);
bool package_has_template(const json_t *package);
/* Appends the template's text. PK_ENOENT: the package has none. PK_EINVAL: it is not base64. */
PK_CHECKED int package_template(const json_t *package, struct pk_buf *out, struct pk_err *err);
/* Returns whether the two versions allow a change from one to the other. Packages that say nothing allow all. */
bool package_may_change(const json_t *from, const json_t *to);

#endif
