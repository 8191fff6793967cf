/*
 * kubernetes/describe.h - the summary that is kept of an object, and the facts of its node. Pure.
 *
 * A summary has `kind` (an enum kube_kind), `uid`, `name`, `namespace`, `labels`, `annotations`, `facts` (the node's
 * latest values) and, where they exist, `owner` (a uid), a service's `selector`, a controller's `replicas`, a
 * deployment's `revision` and `pod_labels`, and a
 * pod's `host` and `containers` ({name, id, restarts, runs}; the default container comes first).
 */
#ifndef PK_KUBERNETES_DESCRIBE_H
#define PK_KUBERNETES_DESCRIBE_H

#include "api/value.h"
#include "graph/graph.h"
#include "kubernetes/kinds.h"

#define KUBE_CONTAINER_KEY "kubernetes_container_name"

json_t *kube_summary(enum kube_kind kind, const json_t *object); /* returns owned */
enum kube_kind kube_summary_kind(const json_t *summary);

void kube_describe(const json_t *summary, struct map_node *n); /* all but the parents */
void kube_describe_container(const json_t *pod, const json_t *container, struct map_node *n);
void kube_add_templates(struct graph *g);
/* Prepares a whole object for readers, in place: it masks secrets, and drops the records of who changed what. */
void kube_redact(json_t *object);

#endif
