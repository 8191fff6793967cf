/*
 * network/forward_rules_io.h - keeps the rules of network/forward_rules.h in force, by running iptables.
 */
#ifndef PK_NETWORK_FORWARD_RULES_IO_H
#define PK_NETWORK_FORWARD_RULES_IO_H

#include "net/loop.h"

struct forward_rules;

struct forward_rules *forward_rules_new(struct net_loop *loop); /* returns owned */
void forward_rules_free(struct forward_rules *p);               /* NULL is allowed */
/* Begins a check, unless one is under way. A machine without iptables needs no rules. Failures are logged. */
void forward_rules_repair(struct forward_rules *p);
/* Deletes the rules, and waits for that on a loop of its own. Failures are logged. */
PK_CHECKED int forward_rules_remove(struct pk_err *err);

#endif
