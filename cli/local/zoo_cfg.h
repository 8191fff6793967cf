/*
 * cli/local/zoo_cfg.h - single settings of a zoo.cfg, read and changed in its text: every other line,
 * with its comments, stays as a person wrote it.
 */
#ifndef PK_CLI_ZOO_CFG_H
#define PK_CLI_ZOO_CFG_H

#include "base/bytes.h"
#include "base/err.h"

/* Returns the key's last value (owned), which is the one that a server uses; NULL when there is
 * none, or the text cannot be read. */
char *zoo_cfg_get(struct pk_bytes text, const char *key);

/* Appends the new value to *value and returns true, or returns false to leave the line as it is. */
typedef bool zoo_cfg_edit_f(void *owner, const char *key, const char *old, struct pk_buf *value);
/* Appends the text to *out, with the changes that `edit` makes. Returns the number of changed
 * lines, or PK_EINVAL. */
PK_CHECKED int zoo_cfg_edit(struct pk_bytes text, zoo_cfg_edit_f *edit, void *owner,
			    struct pk_buf *out, struct pk_err *err);

#endif
