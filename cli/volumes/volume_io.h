/*
 * cli/volumes/volume_io.h - what the commands under `paddock volume` share.
 */
#ifndef PK_CLI_VOLUME_IO_H
#define PK_CLI_VOLUME_IO_H

#include "cli/remote_io.h"

/* Sets *all to the owned list of cli/volumes/volumes.h. A server that cannot be asked only causes a note. */
PK_CHECKED int volume_list_all(struct remote *r, json_t **all);

/* Sets *answer to the agent's own list, /paddock/volumes/persistent. It is owned, also after a refusal. */
PK_CHECKED int volume_ask_agent(struct remote *r, const json_t *agent, json_t **answer);
/* Sends a call such as CREATE_VOLUMES for the volume's agent to the master. `member` names its list of one resource. */
PK_CHECKED int volume_operate(struct remote *r, const char *type, const json_t *volume,
			      const char *member, json_t *resource);

/* deleted_io.c. Lists the destroyed volumes whose data the agents still have. */
PK_CHECKED int deleted_list(struct remote *r);

/* use_io.c. Adds --slot to the body, and posts it to the scheduler. *answer is owned, also after a refusal. */
PK_CHECKED int volume_choose_data(struct remote *r, const char *target, json_t *body,
				  json_t **answer);
/* Says what follows from the scheduler's answer to a use or an undelete. */
void volume_note_choice(const json_t *answer);

#endif
