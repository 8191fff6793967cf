#include "app/parts_io.h"

#include "controls/provider_io.h"
#include "kubernetes/kubernetes_io.h"
#include "mesos/cluster_io.h"
#include "past/past_io.h"
#include "saved_views/routes_io.h"
#include "traffic/traffic_io.h"

/* If two routes fit a request, the earlier one serves it. */
/* clang-format off */
const struct hub_part *const app_parts[] = {
	&controls_part, /* before the parts that provide controls */
	&traffic_part,
	&past_part,
	&saved_views_part,
	&mesos_part,
	&kubernetes_part,
	&observer_part, /* after all parts that give containers their services */
	&hub_sessions_part,
	&app_reports_part,
	&app_views_part,
	&app_about_part,
};
/* clang-format on */

const size_t app_part_count = PK_COUNT(app_parts);
