/*
 * mesos/join.h - puts tasks, frameworks and apps into the graph, and makes them the parents of their containers. A core.
 */
#ifndef PK_MESOS_JOIN_H
#define PK_MESOS_JOIN_H

#include "graph/graph.h"
#include "mesos/apps.h"
#include "mesos/tasks.h"

#define JOIN_ENDED_MS  900000 /* how long the app of a container that has gone is remembered */
#define JOIN_ENDED_MAX 4096

struct join {                 /* zero at first */
	struct joined *live;  /* the containers that have parents from us */
	struct joined *ended; /* the former containers of apps, oldest first */
	uint64_t round;
	uint64_t endings; /* counts the containers that have entered `ended` */
};

void join_release(struct join *j);
/* Brings the graph up to date. It walks over all tasks and containers, and writes only what has changed. */
void join_run(struct join *j, struct tasks *t, struct apps *a, struct graph *g);
/*
 * Names the app behind a link that goes to a VIP or to a balancer's service port, and the apps of ends whose containers
 * have ended. The texts are borrowed until the next list of apps, or the next join_run.
 */
void join_name_link(struct join *j, const struct apps *a, const struct graph *g,
		    struct map_link *link);

#endif
