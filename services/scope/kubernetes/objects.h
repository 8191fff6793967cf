/*
 * kubernetes/objects.h - the objects of a Kubernetes cluster, and their nodes in the graph. Pure.
 *
 * Only a summary of each object is kept (kubernetes/describe.h). A change marks the objects whose nodes it may
 * affect, and kube_objects_flush renews those nodes.
 */
#ifndef PK_KUBERNETES_OBJECTS_H
#define PK_KUBERNETES_OBJECTS_H

#include "api/value.h"
#include "cause/history.h"
#include "graph/graph.h"
#include "kubernetes/kinds.h"

#define KUBE_OBJECTS_MAX 300000 /* of one kind; Kubernetes itself supports 150,000 pods */

struct kube_objects;

/* Returns owned, and borrows both for life. The history hears of each new version of a deployment. */
struct kube_objects *kube_objects_new(struct graph *g, struct history *history);
void kube_objects_free(struct kube_objects *o); /* NULL is allowed */

/* Adds or replaces an object as the API server has sent it. Returns false if the limit has kept it out. */
bool kube_objects_put(struct kube_objects *o, enum kube_kind kind, const json_t *object);
void kube_objects_remove(struct kube_objects *o, enum kube_kind kind, const json_t *object);
/* The second call removes the objects that were not put since the first. */
void kube_objects_begin_list(struct kube_objects *o, enum kube_kind kind);
void kube_objects_end_list(struct kube_objects *o, enum kube_kind kind);
/* Renews at most so many nodes. Returns whether more are waiting. */
bool kube_objects_flush(struct kube_objects *o, size_t nodes_max);

size_t kube_objects_count(const struct kube_objects *o, enum kube_kind kind);
/* These two return a borrowed summary, or NULL. A node that is no object of Kubernetes has none. */
const json_t *kube_objects_of_node(const struct kube_objects *o, const char *node_id);
const json_t *kube_objects_owner(const struct kube_objects *o, const json_t *summary);
/* Returns the deployment or stateful set that the object is, or belongs to; or NULL. */
const json_t *kube_objects_scalable(const struct kube_objects *o, const json_t *summary);

#endif
