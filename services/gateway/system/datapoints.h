/*
 * system/datapoints.h - an agent's figures in the form of DC/OS's metrics API. Pure.
 *
 * Each function returns owned. The documents are {"datapoints": [{name, value, unit, timestamp, tags}], "dimensions"}.
 */
#ifndef PK_SYSTEM_DATAPOINTS_H
#define PK_SYSTEM_DATAPOINTS_H

#include <jansson.h>

#include "base/bytes.h"

/* Takes two answers of the agent's /monitor/machine, because the use of cpus is a difference. */
json_t *datapoints_of_machine(const json_t *earlier, const json_t *later, json_t *dimensions,
			      int64_t now_ms);
/* These two take the agent's answer to GET_CONTAINERS. The second returns NULL if it has no figures of that container. */
json_t *datapoints_container_ids(const json_t *answer);
json_t *datapoints_of_container(const json_t *answer, const char *id, json_t *dimensions,
				int64_t now_ms);

#endif
