/*
 * cli/apps/app_preview_io.h - prints what a change of definitions does, to standard output.
 */
#ifndef PK_CLI_APP_PREVIEW_IO_H
#define PK_CLI_APP_PREVIEW_IO_H

#include "cli/cmd.h"
#include "cli/doc.h"

/* Prints the fields that differ between two definitions, indented. Of a long text it prints the lines that differ. */
void app_show_difference(const struct cli *c, const json_t *from, const json_t *to);
/* Prints the scheduler's answer to ?dryRun=true&definitions=true: fields, restarts, removals and volumes. */
void app_show_preview(const struct cli *c, const json_t *preview);

#endif
