/*
 * net/work.h - work on the pool that may outlive its owner.
 */
#ifndef PK_NET_WORK_H
#define PK_NET_WORK_H

#include "net/loop.h"

/* Works like net_work_run, but `done` is also called from within net_loop_free. It must then only free memory. */
void net_work_run_to_end(struct net_loop *l, net_call_f *work, net_call_f *done, void *owner);

#endif
