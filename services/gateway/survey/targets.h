/*
 * survey/targets.h - what Prometheus should scrape: the daemons of a daemon list, and the tasks that ask
 * for it. Pure.
 *
 * A table is a JSON object. Its keys are "DAEMON/NAME", as in "store/10.0.0.1:2181" or "task/ID", and
 * its values have these members:
 *
 *     labels      the target's labels
 *     host, port  where the metrics are served
 *     path
 *     relayed     true if Prometheus must go through a gateway: the store and paddock-node take no
 *                 logins, and a task must never see Prometheus's login
 *     https       of a task
 *     problem     why a relayed target cannot be scraped, or absent
 *
 * Source: Prometheus, "Writing HTTP Service Discovery".
 */
#ifndef PK_SURVEY_TARGETS_H
#define PK_SURVEY_TARGETS_H

#include <jansson.h>

#include "base/bytes.h"

#define TARGETS_PATH      "/paddock/v1/targets" /* a relayed target is at TARGETS_PATH/KEY + path */
#define TARGETS_LINGER_MS (15 * 60000)
#define TARGETS_TASKS_MAX 20000 /* in one table */
#define TARGETS_LABEL     "PROMETHEUS_PORT"

/*
 * Updates a table of daemons from a concluded daemon list. A daemon that died has left its election, but
 * must stay a target, or no alert would fire. So it is kept for TARGETS_LINGER_MS, and for as long as
 * no master leads, because the daemon list is then incomplete.
 */
void targets_remember(json_t *daemons, const json_t *daemon_list, int64_t now_ms);

/* Return owned tables of tasks, from the answers of /v2/apps?embed=apps.tasks and /v2/pods/::status.
 * A task with unusable labels is listed with a problem, so that Prometheus shows the mistake. */
json_t *targets_of_apps(const json_t *answer);
json_t *targets_of_pods(const json_t *answer);

struct targets_view {
	const char *own_address; /* "HOST:PORT" by which Prometheus has reached this gateway */
	bool own_https;
	bool gateways_https, mesos_https, others_https; /* `mesos` stands for masters and agents */
};

/* Returns owned: the answer for Prometheus. tables[0] has the daemons; the others may be NULL. */
json_t *targets_document(json_t *const *tables, size_t count, const struct targets_view *v);

#endif
