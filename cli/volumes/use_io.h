/*
 * cli/volumes/use_io.h - what the commands share by which a person chooses the data of a service.
 */
#ifndef PK_CLI_USE_IO_H
#define PK_CLI_USE_IO_H

#include "cli/remote_io.h"

/* Adds --slot to the body, and posts it to the scheduler. *answer is owned, also after a refusal. */
PK_CHECKED int volume_choose_data(struct remote *r, const char *target, json_t *body,
				  json_t **answer);
/* Says what follows from the scheduler's answer to a use or an undelete. */
void volume_note_choice(const json_t *answer);

#endif
