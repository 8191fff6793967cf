/*
 * tests/fuzz/fuzz_kubernetes.c - the input as a kubeconfig file, and as a list of objects of any kind that come and go.
 */
#include "kubernetes/describe.h"
#include "kubernetes/kubeconfig.h"
#include "kubernetes/objects.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void settle(struct kube_objects *objects, const struct graph *g)
{
	while (kube_objects_flush(objects, 2))
		graph_check(g);
	for (enum kube_kind kind = 0; kind < KUBE_KINDS; kind++)
		PK_ASSERT(kube_kinds[kind].topology == TOPOLOGY_NONE ||
			  graph_count(g, kube_kinds[kind].topology) <=
				  kube_objects_count(objects, kind));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *input = value_parse(pk_bytes(data, size), &PK_ERR_INIT);
	struct graph *g = graph_new(NULL, 1);
	struct history history;
	struct kube_objects *objects = kube_objects_new(g, &history);
	struct kube_access access;
	json_t *object;
	size_t i;

	history_init(&history, 1);
	PK_ASSERT(kubeconfig_read(input, NULL, &access, &PK_ERR_INIT) != 0 ||
		  access.server != NULL);
	json_array_foreach (input, i, object) {
		enum kube_kind kind = (enum kube_kind)((uint64_t)value_int(object, "kind") %
						       KUBE_KINDS);

		if (value_flag(object, "gone"))
			kube_objects_remove(objects, kind, object);
		else
			kube_objects_put(objects, kind, object);
		kube_redact(object);
	}
	settle(objects, g);
	for (enum kube_kind kind = 0; kind < KUBE_KINDS; kind++) {
		kube_objects_begin_list(objects, kind);
		kube_objects_end_list(objects, kind);
		PK_ASSERT(kube_objects_count(objects, kind) == 0);
	}
	settle(objects, g);
	kube_objects_free(objects);
	history_release(&history);
	graph_free(g);
	return 0;
}
