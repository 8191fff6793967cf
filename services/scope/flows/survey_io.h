/*
 * flows/survey_io.h - makes the surveys that findings.h describes, and keeps netlink sockets in each
 * network namespace that a process uses. One thread at a time may use a surveyor.
 */
#ifndef PK_FLOWS_SURVEY_IO_H
#define PK_FLOWS_SURVEY_IO_H

#include "flows/means.h"
#include "flows/netlink_io.h"

struct surveyor;

struct subscription {
	int fd;
	uint32_t netns;
	enum netlink_feed feed;
};

struct surveyor *surveyor_new(const struct means *means, uint32_t host_netns); /* returns owned */
void surveyor_free(struct surveyor *s);

/*
 * Blocks, and enters other network namespaces for a moment, so it needs a thread of its own. For each namespace
 * that it has not seen before, it appends each struct subscription to `subscriptions`. The caller owns their
 * descriptors, and must close them when the namespace is missing from later findings.
 */
void surveyor_run(struct surveyor *s, const struct survey_plan *plan, struct findings *found,
		  struct pk_buf *subscriptions);

#endif
