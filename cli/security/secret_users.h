/*
 * cli/security/secret_users.h - how an app, a pod or a job uses a secret, read from its definition. Pure.
 */
#ifndef PK_CLI_SECRET_USERS_H
#define PK_CLI_SECRET_USERS_H

#include "cli/doc.h"

enum secret_use {
	SECRET_UNUSED,
	SECRET_DECLARED,       /* as a file or an image's login, if at all */
	SECRET_IN_ENVIRONMENT, /* so a task must restart to get a new value */
};

/* The definition is in the form of Marathon, Metronome or Chronos. */
enum secret_use secret_use_of(const json_t *definition, const char *name);

#endif
