/*
 * cli/local/strs.h - builds lists of texts: the lines of a message, and the words of a command line. Pure.
 */
#ifndef PK_CLI_STRS_H
#define PK_CLI_STRS_H

#include "base/opt.h"

void strs_printf(struct pk_strs *list, const char *fmt, ...) PK_PRINTF(2, 3); /* adds one item */
/* Returns the items with a NULL behind them. The result is borrowed until the list changes. */
const char *const *strs_argv(struct pk_strs *list);

#endif
