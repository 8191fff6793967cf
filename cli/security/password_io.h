/*
 * cli/security/password_io.h - passwords and confirmations from a person or a script.
 */
#ifndef PK_CLI_PASSWORD_IO_H
#define PK_CLI_PASSWORD_IO_H

#include "base/bytes.h"
#include "base/err.h"

#define PASSWORD_BYTES_MAX 16384

/*
 * Appends a password. It is the first line of `file` ("-" is standard input), without a byte order mark and
 * the line end. If `file` is NULL, it is asked for on the terminal without echo, and a second time if
 * `repeat` is set. `what` names it in the prompt: "Password of alice". PK_EINVAL: it is empty or too long,
 * the two differ, or there is no terminal; that message names --password-file.
 */
PK_CHECKED int password_read(const char *file, const char *what, bool repeat, struct pk_buf *out,
			     struct pk_err *err);
/* Shows the prompt on the terminal, and appends the line that is typed. Returns false without a terminal. */
bool terminal_ask(const char *prompt, struct pk_buf *out);
/* Asks as terminal_ask does, and returns whether the answer is yes. */
bool terminal_agrees(const char *prompt);
/* Returns whether a person would see a question, and could answer it. */
bool terminal_has_person(void);
/* Asks a person for yes or no, and returns PK_ESTATE for no. A script has said what it wants by its command line. */
PK_CHECKED int terminal_confirm(struct pk_err *err, const char *sentence);

#endif
