/*
 * cli/completion_names_io.h - the names in the cluster that a shell offers for a command's arguments.
 */
#ifndef PK_CLI_COMPLETION_NAMES_IO_H
#define PK_CLI_COMPLETION_NAMES_IO_H

#include "cli/cmd.h"

bool completion_has_names(const struct cli_command *command);
/* Prints the names for the command that the second argument names, one in a line. A name that a shell would have to
 * quote is left out. Returns the exit status. */
int completion_print_names(const struct cli *c);

#endif
