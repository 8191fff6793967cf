/*
 * cli/tasks/scalars.h - amounts of resources as people type them. Pure.
 */
#ifndef PK_CLI_SCALARS_H
#define PK_CLI_SCALARS_H

#include "cli/doc.h"

/* Parses an amount such as "0.5"; for mem and disk MiB, or with a unit: "512M", "2GiB". Sets
 * into[name]. PK_EINVAL. */
PK_CHECKED int scalars_set(json_t *into, const char *name, const char *text, struct pk_err *err);
/* Parses "cpus=4", "cpus:4;mem:2GiB", "cpus=4,mem=512". The amount "none" removes the member. */
PK_CHECKED int scalars_parse(json_t *into, const char *text, struct pk_err *err);
void scalars_format(json_t *scalars, struct pk_buf *out); /* appends "cpus=4,mem=2GiB" */

#endif
