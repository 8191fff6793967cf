/*
 * network/passage_io.h - keeps the rules of network/passage.h in force, by running iptables.
 */
#ifndef PK_NETWORK_PASSAGE_IO_H
#define PK_NETWORK_PASSAGE_IO_H

#include "net/loop.h"

struct passage;

struct passage *passage_new(struct net_loop *loop); /* returns owned */
void passage_free(struct passage *p);               /* NULL is allowed */
/* Begins a check, unless one is under way. A machine without iptables needs no rules. Failures are logged. */
void passage_repair(struct passage *p);

#endif
