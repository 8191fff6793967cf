#include "master/views/exposition.h"

#include "master/model.h"

/* clang-format off */
const struct gauge_alias master_aliases[] = {
	{ "master/uptime_secs", 1, { "mesos_master_uptime_seconds", "gauge", "Time since the process started." } },
	{ "master/slaves_active", 1, { "mesos_master_agents_active", "gauge", "Agents whose resources are offered." } },
	{ "master/slaves_inactive", 1, { "mesos_master_agents_inactive", "gauge", "Registered agents whose resources are not offered." } },
};
/* clang-format on */
const size_t master_alias_count = PK_COUNT(master_aliases);

static void expose_counts(const struct master_counts *c, struct pk_buf *out)
{
	pk_expose_counter(out, "mesos_master_offers_sent_total", "Offers sent to frameworks.",
			  (double)c->offers_sent);
	pk_expose_counter(out, "mesos_master_offers_accepted_total",
			  "Offers that frameworks accepted.", (double)c->offers_accepted);
	pk_expose_counter(out, "mesos_master_offers_declined_total",
			  "Offers that frameworks declined.", (double)c->offers_declined);
	pk_expose_counter(out, "mesos_master_offers_rescinded_total",
			  "Offers that the master took back.", (double)c->offers_rescinded);
	pk_expose_counter(out, "mesos_master_tasks_launched_total", "Tasks sent to agents.",
			  (double)c->tasks_launched);
	pk_expose_counter(out, "mesos_master_framework_disconnections_total",
			  "Frameworks that lost their connection without a teardown.",
			  (double)c->framework_disconnections);
	pk_expose_counter(out, "mesos_master_agent_disconnections_total",
			  "Registered agents that lost their connection.",
			  (double)c->agent_disconnections);
}

void master_expose(const struct master *m, const struct shell_metrics *s, struct pk_buf *out)
{
	static const struct master_counts none;

	expose_counts(m != NULL ? &m->counts : &none, out);
	pk_expose_counter(out, "mesos_master_messages_received_total",
			  "Messages and scheduler calls that the master has handled.",
			  (double)s->messages.count);
	pk_expose_summary(out, "mesos_master_messages_processing_latency_seconds",
			  "Time that the master spends on one message or scheduler call.",
			  &s->messages);
	pk_expose_gauge(out, "paddock_page_state_seconds",
			"Time in which the master last wrote the cluster's state for a web page.",
			(double)s->page_state_us / 1e6);
}
