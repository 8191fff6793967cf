/*
 * cli/help.h - the first screen of paddock --help, and the help of one command. Pure. Each function appends.
 */
#ifndef PK_CLI_HELP_H
#define PK_CLI_HELP_H

#include "cli/cmd.h"

#define HELP_ALL "--help=all" /* asks for the long form of either */

void help_first_screen(struct pk_buf *out);
/* Appends the command's rows of examples.tbl. Without one, a command that needs no arguments is its own example. */
void help_examples(const struct cli_command *command, struct pk_buf *out);
/* Appends the examples, the usage and the options. Without `all`, many options for the connection are only named. */
void help_command(const struct cli_command *command, bool all, struct pk_buf *out);

#endif
