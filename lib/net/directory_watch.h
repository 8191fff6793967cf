/*
 * net/directory_watch.h - tells when the files of a directory may have changed, without waking an idle process often.
 *
 * The kernel's events give the news quickly. A call each second covers what they miss, such as the target of a symbolic
 * link or a directory that was replaced. Where the kernel has no watch to spare, the calls come five times a second.
 */
#ifndef PK_NET_DIRECTORY_WATCH_H
#define PK_NET_DIRECTORY_WATCH_H

#include "net/loop.h"

struct net_directory_watch;

/* Returns owned. `look` must find out for itself whether anything has changed. */
struct net_directory_watch *net_directory_watch_new(struct net_loop *l, const char *path,
						    net_call_f *look, void *owner);
void net_directory_watch_free(struct net_directory_watch *w); /* NULL is allowed */

#endif
