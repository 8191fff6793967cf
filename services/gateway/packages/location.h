/*
 * packages/location.h - the URL of a repository. Pure.
 */
#ifndef PK_PACKAGES_LOCATION_H
#define PK_PACKAGES_LOCATION_H

#include "base/err.h"

#define LOCATION_BUILT_IN  "builtin:paddock" /* the packages that are installed with the gateway */
#define LOCATION_BYTES_MAX 2000

/* PK_EINVAL unless the text is an http, https or file URL, or LOCATION_BUILT_IN. */
PK_CHECKED int location_check(const char *uri, struct pk_err *err);
/* Returns the owned, decoded path of a file URL; NULL for any other text. */
char *location_path(const char *uri);
/* Returns an owned copy without the login and the query, which may hold a password. */
char *location_public(const char *uri);
/* Returns the owned URL to which a redirect leads. NULL with PK_EINVAL if that is not HTTP, or leaves HTTPS. */
char *location_follow(const char *uri, const char *redirect, struct pk_err *err);

#endif
