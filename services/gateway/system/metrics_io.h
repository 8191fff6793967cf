/*
 * system/metrics_io.h - the routes below /system/v1/agent/{agent}/metrics/v0. Their owner is the struct system.
 */
#ifndef PK_SYSTEM_METRICS_IO_H
#define PK_SYSTEM_METRICS_IO_H

#include "system/pending_request_io.h"

route_f system_get_node_metrics, system_get_containers, system_get_container_metrics,
	system_get_app_metrics;

#endif
