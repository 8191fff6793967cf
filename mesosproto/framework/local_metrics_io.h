/*
 * framework/local_metrics_io.h - GET /metrics/local: the metrics of one scheduler, which is never
 * forwarded. Only the leader has the core's metrics there, so a sum over all schedulers is right.
 */
#ifndef PK_FRAMEWORK_LOCAL_METRICS_IO_H
#define PK_FRAMEWORK_LOCAL_METRICS_IO_H

#include "framework/rest_io.h"
#include "trust/vitals_io.h"

struct local_metrics {
	const char
		*leader_gauge; /* the name of the metric that says whether this scheduler leads */
	bool leads;
	rest_f *core; /* is asked for /metrics/prometheus if this scheduler leads */
	void *owner;
	struct vitals vitals;
};

void local_metrics_serve(const struct local_metrics *m, const struct request *q);

#endif
