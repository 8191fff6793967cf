/*
 * view/internet.h - tells the addresses of the internet from all others. Pure.
 */
#ifndef PK_VIEW_INTERNET_H
#define PK_VIEW_INTERNET_H

#include "graph/graph.h"

struct known_networks { /* zero at first; the hosts' networks are read when they are first needed */
	struct prefix *all;
	size_t count;
	bool is_read;
};

/* Returns whether the address is neither private nor in the local_networks of a host. */
bool is_internet(struct known_networks *known, const struct graph *g, const char *address);
void known_networks_release(struct known_networks *known);

#endif
