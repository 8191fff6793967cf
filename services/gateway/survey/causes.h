/*
 * survey/causes.h - names each fault of a daemon list once, by its cause. Pure.
 *
 * A daemon whose problems only follow from another fault keeps them, and gets "caused_by": the name of a machine, or
 * CAUSE_STORE. The list's own "problems" leave such daemons out. A paddock-node whose whole machine is the cause gets
 * "is_cause", and the list gets "lost_majority" if the store is.
 *
 * A store server with a "disk_problem" explains the daemons that do not work on its machine. If no majority has good
 * disks, the list gets "disk_consequences", which holds those of its own problems that follow from that.
 */
#ifndef PK_SURVEY_CAUSES_H
#define PK_SURVEY_CAUSES_H

#include <jansson.h>

#define CAUSE_STORE "the store" /* no machine has a space in its name */
#define CAUSE_DISK  "a disk"

/* Is a step of daemon_list_conclude. Every daemon must have the name of its machine. */
void causes_find(json_t *daemon_list);

#endif
