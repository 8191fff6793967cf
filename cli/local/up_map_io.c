#include "cli/local/up_map_io.h"

#include "cli/local/local_io.h"

void up_map_start(struct cluster *c, struct remote *r, int64_t timeout_ms, size_t *started)
{
	uint16_t port_before = daemons_port(c, DAEMON_SCOPE);

	if (r->cli->set.no_map || cli_variable("NO_PADDOCK_MAP") != NULL)
		return;
	int rc = daemons_add(c, DAEMON_SCOPE, 1, &r->err);

	if (rc == 0)
		rc = daemons_up_kind(c, DAEMON_SCOPE, r, timeout_ms, started);
	/* These two were told the app's port when they started. */
	if (daemons_port(c, DAEMON_SCOPE) != port_before) {
		daemons_stop_kind(c, DAEMON_PROBE);
		daemons_stop_kind(c, DAEMON_GATEWAY);
	}
	if (rc == 0)
		rc = daemons_add(c, DAEMON_PROBE, 1, &r->err);
	if (rc == 0)
		rc = daemons_up_kind(c, DAEMON_PROBE, r, timeout_ms, started);
	if (rc == 0)
		return;
	cli_note("the map is left out: %s", r->err.text);
	local_show_logs(c, true);
}
