/*
 * mesos/apps.h - the scheduler's apps and pods as nodes, what has changed in them, and where they are reached. A core.
 */
#ifndef PK_MESOS_APPS_H
#define PK_MESOS_APPS_H

#include "cause/history.h"
#include "framework/vip.h"
#include "report/report.h"

struct apps {
	struct report *nodes; /* owned */
	char *framework_id;   /* owned; NULL until the first list */
	json_t *entrances; /* owned: "ADDRESS:PORT" of a VIP, or ":PORT" of a service port -> an entrance */
};

struct app_list {                  /* all borrowed */
	const json_t *apps, *pods; /* the arrays of /v2/apps and /v2/pods */
	const char *framework_id, *framework_name;
	struct vip_network vips;
	int64_t now_ms;
};

void apps_init(struct apps *a);
void apps_release(struct apps *a);
/* Replaces all apps, and tells the history what differs from the list before. The first list is no change. */
void apps_apply(struct apps *a, const struct app_list *list, struct history *h);

/* Returns the node of the app that a task belongs to, or NULL. */
struct map_node *apps_find_of_task(const struct apps *a, const struct map_node *task);

struct entrance {        /* borrowed until the next list */
	const char *app; /* the id of its node; NULL: there is none */
	const char *via; /* "the balancer", or "the VIP web.marathon.l4lb.thisdcos.directory" */
};
/* Finds the app that is reached at this address. A service port counts only on a balancer, since any program may use
 * the same number. */
struct entrance apps_find_entrance(const struct apps *a, const char *address, uint16_t port,
				   bool is_balancer);

#endif
