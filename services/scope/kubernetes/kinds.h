/*
 * kubernetes/kinds.h - the kinds of object that the app watches. Pure.
 */
#ifndef PK_KUBERNETES_KINDS_H
#define PK_KUBERNETES_KINDS_H

#include "report/node.h"

enum kube_kind {
	KUBE_NAMESPACE,
	KUBE_SERVICE,
	KUBE_DEPLOYMENT,
	KUBE_REPLICA_SET,
	KUBE_DAEMON_SET,
	KUBE_STATEFUL_SET,
	KUBE_CRON_JOB,
	KUBE_JOB,
	KUBE_POD,
	KUBE_KINDS
};

struct kube_kind_info {
	const char *name;       /* "Deployment" */
	const char *group;      /* "apps"; "" for the core */
	const char *resource;   /* "deployments" */
	const char *source;     /* of its nodes in the graph */
	enum topology topology; /* TOPOLOGY_NONE: it only links a pod to its deployment */
};

extern const struct kube_kind_info kube_kinds[KUBE_KINDS];

/* Appends the path of all objects of the kind, or with a name that of one. `namespace` may be NULL. */
void kube_kind_path(enum kube_kind kind, const char *namespace, const char *name,
		    struct pk_buf *out);

#endif
