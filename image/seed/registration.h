/*
 * seed/registration.h - compares the members of the store with the machines of the trust document.
 *
 * A founder is a member from the start, but adds itself to the document only after it has reached the store. So the
 * document lacks it for a moment after paddock cluster init, and for as long as a seeded founder has not booted.
 */
#ifndef PK_SEED_REGISTRATION_H
#define PK_SEED_REGISTRATION_H

#include "api/value.h"

/* Returns those of `members`, {NUMBER: ADDRESS}, that have no control machine among `machines`, in the same form; owned.
 * Either argument may be NULL. */
json_t *registration_missing(json_t *members, json_t *machines);

#endif
