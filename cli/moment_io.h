/*
 * cli/moment_io.h - the times of --since and --until.
 */
#ifndef PK_CLI_MOMENT_IO_H
#define PK_CLI_MOMENT_IO_H

#include "base/err.h"

/* Reads "90m", "1h30m", "7d", "2026-01-31" or a whole time into *ms, since 1970. PK_EINVAL names the option. */
PK_CHECKED int moment_parse(const char *option, const char *text, int64_t *ms, struct pk_err *err);

#endif
