#include "kubernetes/kinds.h"

#include "base/encode.h"

#define KIND(name, group, resource, topology)                                                      \
	{                                                                                          \
		name, group, resource, "kubernetes " resource, TOPOLOGY_##topology                 \
	}

const struct kube_kind_info kube_kinds[KUBE_KINDS] = {
	[KUBE_NAMESPACE] = KIND("Namespace", "", "namespaces", NAMESPACE),
	[KUBE_SERVICE] = KIND("Service", "", "services", SERVICE),
	[KUBE_DEPLOYMENT] = KIND("Deployment", "apps", "deployments", DEPLOYMENT),
	[KUBE_REPLICA_SET] = KIND("ReplicaSet", "apps", "replicasets", NONE),
	[KUBE_DAEMON_SET] = KIND("DaemonSet", "apps", "daemonsets", DAEMON_SET),
	[KUBE_STATEFUL_SET] = KIND("StatefulSet", "apps", "statefulsets", STATEFUL_SET),
	[KUBE_CRON_JOB] = KIND("CronJob", "batch", "cronjobs", CRON_JOB),
	[KUBE_JOB] = KIND("Job", "batch", "jobs", JOB),
	[KUBE_POD] = KIND("Pod", "", "pods", POD),
};

static void add_segment(const char *text, struct pk_buf *out)
{
	pk_buf_add_str(out, "/");
	pk_percent_encode(text, PK_PERCENT_UNRESERVED, out);
}

void kube_kind_path(enum kube_kind kind, const char *namespace, const char *name,
		    struct pk_buf *out)
{
	const struct kube_kind_info *k = &kube_kinds[kind];

	pk_buf_printf(out, "/api%s%s/v1", *k->group != '\0' ? "s/" : "", k->group);
	if (namespace != NULL && *namespace != '\0') {
		add_segment("namespaces", out);
		add_segment(namespace, out);
	}
	add_segment(k->resource, out);
	if (name != NULL)
		add_segment(name, out);
}
