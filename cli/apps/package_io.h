/*
 * cli/apps/package_io.h - what the commands under `paddock package` share. The API is Cosmos's, at the gateway.
 */
#ifndef PK_CLI_PACKAGE_IO_H
#define PK_CLI_PACKAGE_IO_H

#include "cli/remote_io.h"

/* Posts `body`, which it takes. Prints the answer's warnings, or the faults of a refusal. *answer is owned. */
PK_CHECKED int package_ask(struct remote *r, const char *path, json_t *body, json_t **answer);
/* Returns an owned request with the first argument, the version, the id and the options of the command line.
 * NULL with r->err. */
json_t *package_request(struct remote *r);
/* Prints a text of several lines from a package, without its control characters. */
void package_say_lines(const char *text);
/* Appends a value as JSON, cut to what fits into a line. */
void package_add_value(const json_t *value, struct pk_buf *out);

#endif
