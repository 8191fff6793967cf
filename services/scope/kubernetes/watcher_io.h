/*
 * kubernetes/watcher_io.h - keeps the objects of one kind up to date.
 *
 *     LISTING (page by page) ──> WATCHING (again and again, from the last version)
 *        ^──────── after a pause ──┴── any failure, or a version that is too old
 */
#ifndef PK_KUBERNETES_WATCHER_IO_H
#define PK_KUBERNETES_WATCHER_IO_H

#include "base/backoff.h"
#include "kubernetes/objects.h"
#include "kubernetes/server_io.h"

struct kube_watcher {
	/* Set these, which are borrowed for life, and call kube_watcher_start. */
	enum kube_kind kind;
	struct kube_server *server;
	struct kube_objects *objects;
	struct graph *graph;
	net_call_f *on_change; /* of the objects */
	void *owner;

	bool is_current; /* the list is complete, and the watch runs */
	char *problem;   /* a sentence, or NULL */

	/* The watcher's own. */
	struct net_http_call *call;
	struct net_timer *timer;
	struct pk_backoff backoff;
	char *version, *next_page; /* each may be NULL */
	unsigned status;           /* of the running watch */
	struct pk_buf unread;
	bool is_full;
};

void kube_watcher_start(struct kube_watcher *w);
void kube_watcher_stop(struct kube_watcher *w); /* also for one that is all zero */

#endif
