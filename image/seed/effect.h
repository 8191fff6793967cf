/*
 * seed/effect.h - what a running node must do when a key of its seed changes.
 */
#ifndef PK_SEED_EFFECT_H
#define PK_SEED_EFFECT_H

#include "base/check.h"

/* The order matters: a set of changes needs the greatest effect among its keys. */
enum seed_effect {
	EFFECT_NOW,     /* paddock-node reads the key whenever it needs it; there is no trial */
	EFFECT_SAVED,   /* the key counts from the next boot on, without a trial */
	EFFECT_RESTART, /* the daemons that use the key restart, and the key is on trial */
	EFFECT_BOOT,    /* the key is on trial after the next boot */
	EFFECT_NETWORK, /* as EFFECT_BOOT, and an administrator must reach the node during the trial */
};
enum seed_effect seed_effect(const char *key);

#endif
