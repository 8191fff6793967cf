/*
 * cli/apps/app_preview_io.h - prints what a change of definitions does, to standard output.
 */
#ifndef PK_CLI_APP_PREVIEW_IO_H
#define PK_CLI_APP_PREVIEW_IO_H

#include "cli/remote_io.h"

/* Prints "SIGN PATH: VALUE", unless the value is NULL. `sign` is "-" for red or "+" for green, and may be indented. */
void app_show_value(const struct cli *c, const char *sign, const char *path, const json_t *value);
/* Prints the fields that differ between two definitions, indented. Of a long text it prints the lines that differ. */
void app_show_difference(const struct cli *c, const json_t *from, const json_t *to);
/* Prints the scheduler's answer to a dry run: fields, restarts, removals, jobs and volumes. Both functions print what they
 * get, so mask it first (masking.h). `volumes` is `persistent` of GET /v2/volumes, or NULL. */
void app_show_preview(const struct cli *c, const json_t *preview, const json_t *volumes);
/* Masks such an answer, and prints it as text or as JSON. */
void app_print_plan(struct remote *r, json_t *preview);

#endif
