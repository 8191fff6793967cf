/*
 * seed/packaged.h - what `paddock cluster` and paddock-node share on a machine with the package.
 */
#ifndef PK_SEED_PACKAGED_H
#define PK_SEED_PACKAGED_H

#include "seed/seed.h"

#define PACKAGED_APPLIANCE_MARK "/usr/lib/paddock/appliance" /* only an appliance has it */
#define PACKAGED_HOME           "/var/lib/paddock"
#define PACKAGED_NODE_DIR       PACKAGED_HOME "/node"
/* The machine belongs to a cluster exactly while this file exists. */
#define PACKAGED_SEED           PACKAGED_NODE_DIR "/" SEED_FILE
#define PACKAGED_STATE          PACKAGED_NODE_DIR "/state.json"
/* This empty file says that `init` has shown the administrator's password. */
#define PACKAGED_FOUNDED        PACKAGED_NODE_DIR "/founded"
/* This empty file says that `leave` has only the erasing left to do. */
#define PACKAGED_LEFT           PACKAGED_NODE_DIR "/left"
/* Holds the node's present problem as "SUBJECT: TEXT", and is empty while the node is healthy. */
#define PACKAGED_PROBLEM        "/run/paddock-node/problem"
/* The same, but it also names a failed daemon that tasks can run without. */
#define PACKAGED_VERDICT        "/run/paddock-node/verdict"
#define PACKAGED_REMOVED        "removed" /* the subject, once the cluster has removed the machine */

/* Returns PK_EINVAL if the seed has a key that takes effect only on an appliance. */
PK_CHECKED int packaged_check(const json_t *seed, struct pk_err *err);

#endif
