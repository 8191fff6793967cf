#include "app/parts_io.h"

#include "traffic/traffic_io.h"

/* If two routes fit a request, the earlier one serves it. */
/* clang-format off */
const struct hub_part *const app_parts[] = {
	&traffic_part,
	&hub_sessions_part,
	&app_reports_part,
	&app_views_part,
	&app_about_part,
};
/* clang-format on */

const size_t app_part_count = PK_COUNT(app_parts);
