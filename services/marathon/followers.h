/*
 * marathon/followers.h - the names under which the scheduler knows balancers and the nodes of the network. Pure.
 *
 * A machine chooses its name, so the id in its certificate is appended. It then cannot report for another machine.
 */
#ifndef PK_MARATHON_FOLLOWERS_H
#define PK_MARATHON_FOLLOWERS_H

#include "api/caller.h"

#define FOLLOWERS_OF_MACHINE_MAX 16 /* balancers, and as many nodes */

/* Returns the owned name of a follower that calls itself `given`, or NULL if that is NULL. */
char *follower_name(const struct caller *caller, const char *given);
/* Returns whether two such names have the id of one machine. */
bool followers_share_machine(const char *name, const char *other);

#endif
