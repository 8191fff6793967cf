/*
 * kubernetes/provider_io.h - the controls of pods, their containers and their controllers. All go through the API server.
 */
#ifndef PK_KUBERNETES_PROVIDER_IO_H
#define PK_KUBERNETES_PROVIDER_IO_H

#include <sys/queue.h>

#include "controls/provider_io.h"
#include "kubernetes/rights_io.h"
#include "kubernetes/watcher_io.h"

struct kubernetes {
	struct hub *hub;
	struct kube_server server;
	struct kube_objects *objects; /* NULL: the app runs without --kubernetes */
	struct kube_watcher watchers[KUBE_KINDS];
	struct kube_rights rights;
	struct net_timer *flush;
	LIST_HEAD(, kube_action) actions;
	size_t action_count;
};

/* One control that is under way. It has a call until that is answered, and may have a pipe afterwards. */
struct kube_action {
	LIST_ENTRY(kube_action) link;
	struct kubernetes *kubernetes;
	struct control_call *call;
	struct pipe *pipe;
	struct net_http_call *request;
	struct net_websocket *socket;
	struct net_timer *deadline;
	struct pk_buf target; /* the path of the object */
	char *container;      /* its name in the pod; NULL for other objects */
	struct pk_buf out, errors;
	unsigned conflicts;
	bool is_terminal, is_truncated;
};

extern const struct control_provider kube_provider; /* its owner is the struct kubernetes */

/* Ends the action and frees it. A call that is still open is refused with this status and sentence. */
void kube_action_end(struct kube_action *a, unsigned status, const char *reason);
void kube_exec(struct kube_action *a); /* runs CONTROL_EXEC and CONTROL_RUN; in exec_io.c */

#endif
