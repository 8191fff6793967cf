/*
 * cli/zk/words.h - a line cut into words as a shell does: blanks part them; '...' and "..." hold them
 * together; a backslash takes the next character as it is, but not inside '...'; # begins a comment
 * where a word would begin.
 */
#ifndef PK_CLI_WORDS_H
#define PK_CLI_WORDS_H

#include "base/opt.h"

/* Appends the words. PK_EINVAL for a quote that is not closed; then some may have been added. */
PK_CHECKED int words_split(const char *line, struct pk_strs *out, struct pk_err *err);

#define WORDS_BLANKS " \t\r\n"
/* Appends one word, which ends before an unquoted character of `ends`. Returns the rest of the line, or NULL if a
 * quote is not closed. */
const char *words_take(const char *at, const char *ends, struct pk_buf *word);

#endif
