#include "cli/local/up_map_io.h"

#include "cli/local/local_io.h"

static bool is_wanted(const struct remote *r)
{
	return !r->cli->set.no_map && cli_variable("NO_PADDOCK_MAP") == NULL;
}

void up_map_plan(struct cluster *c, struct remote *r)
{
	if (is_wanted(r))
		pk_ignore(daemons_add(c, DAEMON_SCOPE, 1, &r->err), "up_map_start reports it");
}

void up_map_start(struct cluster *c, struct remote *r, int64_t timeout_ms, size_t *started)
{
	uint16_t port_before = daemons_port(c, DAEMON_SCOPE);

	if (!is_wanted(r))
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
