/*
 * cli/compose/denial.h - finds the line of the files that a scheduler's refusal with status 403 is about.
 *
 * Such a refusal is one sentence, also from earlier schedulers. It names the app or job, and what that may not have.
 */
#ifndef PK_CLI_DENIAL_H
#define PK_CLI_DENIAL_H

#include "cli/compose/release.h"

struct denial {            /* borrows from the release */
	const char *place; /* NULL if the sentence names no member */
	const char *cure;  /* how a Compose file does without the right, or NULL */
};

struct denial denial_locate(const struct release *r, const char *sentence);

#endif
