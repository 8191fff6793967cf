/*
 * cli/apps/app_members_io.h - the instances in `paddock app show`, with what only members of a numbered app have.
 */
#ifndef PK_CLI_APP_MEMBERS_IO_H
#define PK_CLI_APP_MEMBERS_IO_H

#include "cli/remote_io.h"

/* Prints the table of the app's instances. Members are sorted by number, and a number without a task has a row too. */
void app_print_instances(struct remote *r, const json_t *app);
/* Prints the members' names, the fixed ports, the readiness command, stopBudget and beforeRemoval, if it has them. */
void app_print_member_fields(const json_t *app);

#endif
