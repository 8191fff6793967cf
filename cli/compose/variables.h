/*
 * cli/compose/variables.h - ${VARIABLE} and env files. Source: the Compose specification, "Interpolation" and "env_file".
 */
#ifndef PK_CLI_VARIABLES_H
#define PK_CLI_VARIABLES_H

#include "cli/compose/project.h"

#define VARIABLES_DEPTH_MAX 32 /* of defaults within defaults */

/* Returns the owned string with the project's variables filled in. `more` holds further ones, and may be NULL. */
json_t *variables_expand(struct project *p, const char *place, const char *text,
			 const json_t *more);
/* Sets the variables of an env file in the object `into`. With `raw`, quotes and dollar signs mean nothing. */
void variables_read_file(struct project *p, const char *place, const char *path, bool raw,
			 json_t *into);
/* Adds .env, or the env files of the options, to the project's variables. */
void variables_load(struct project *p);

#endif
