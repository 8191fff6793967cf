/*
 * kubernetes/rights_io.h - asks the API server which controls the app's login may use, so that no other is offered.
 */
#ifndef PK_KUBERNETES_RIGHTS_IO_H
#define PK_KUBERNETES_RIGHTS_IO_H

#include "kubernetes/server_io.h"

enum kube_right {
	KUBE_MAY_READ,
	KUBE_MAY_LOG,
	KUBE_MAY_EXEC,
	KUBE_MAY_DELETE,
	KUBE_MAY_SCALE,
	KUBE_RIGHTS
};

struct kube_rights {     /* zero at first, which allows nothing */
	unsigned held;   /* a bit for each enum kube_right */
	json_t *missing; /* a list of texts such as "get pods/log"; NULL before the first answers */

	/* The asker's own. */
	struct kube_server *server;
	struct net_timer *timer;
	size_t asked;
	unsigned refused;
	json_t *refusals;
};

/* Asks now, and again from time to time. Borrows the server, which must be closed before the rights are stopped. */
void kube_rights_start(struct kube_rights *r, struct kube_server *server);
void kube_rights_stop(struct kube_rights *r); /* also for rights that are all zero */
bool kube_rights_hold(const struct kube_rights *r, enum kube_right right);

#endif
