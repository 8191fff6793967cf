#include "master/views/metrics.h"

#include <ctype.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/mem.h"
#include "master/views/role_sums.h"
#include "master/views/state_evictions.h"
#include "master/views/view.h"

struct word {
	char text[64];
};

/* An enum's value as metrics spell it: in lower case, and with "slave" for "agent". */
static struct word word_of(const ProtobufCEnumDescriptor *kind, int value)
{
	static const char slave[] = { 's', 'l', 'a', 'v', 'e' };
	const char *name = message_enum_name(kind, value);
	struct word w = { "" };

	for (size_t i = 0; name[i] != '\0' && i < sizeof(w.text) - 1; i++)
		w.text[i] = (char)tolower((unsigned char)name[i]);
	char *agent = strstr(w.text, "agent");
	if (agent != NULL)
		memcpy(agent, slave, sizeof(slave));
	return w;
}

/* ---- timings --------------------------------------------------------------------------------- */

void timing_record(struct timing *t, double ms)
{
	t->ms[t->count++ % TIMING_SAMPLES] = ms;
}

void metrics_after_step(struct shell_metrics *s, const struct master *m, int64_t now_ms,
			int64_t due_ms)
{
	uint64_t runs = m->counts.counters[COUNT_ALLOCATION_RUNS];
	bool late = s->step_due_ms != 0 && now_ms > s->step_due_ms;

	if (runs > s->allocation_runs) {
		timing_record(&s->allocation, (double)m->counts.allocation_run_ms);
		timing_record(&s->allocation_latency, late ? (double)(now_ms - s->step_due_ms) : 0);
	}
	s->allocation_runs = runs;
	s->step_due_ms = due_ms;
}

static int compare_doubles(const void *left, const void *right)
{
	double a = *(const double *)left, b = *(const double *)right;

	return (a > b) - (a < b);
}

static void write_timing(const struct timing *t, const char *name, const struct gauges *out)
{
	static const struct {
		const char *name;
		double share;
	} ranks[] = { { "min", 0 },    { "p50", 0.5 },    { "p90", 0.9 },      { "p95", 0.95 },
		      { "p99", 0.99 }, { "p999", 0.999 }, { "p9999", 0.9999 }, { "max", 1 } };
	size_t count = t->count < TIMING_SAMPLES ? t->count : TIMING_SAMPLES;
	struct timing sorted = *t;

	if (count == 0)
		return;
	qsort(sorted.ms, count, sizeof(double), compare_doubles);
	gauges_add(out, t->ms[(t->count - 1) % TIMING_SAMPLES], "%s", name);
	gauges_add(out, (double)count, "%s/count", name);
	for (size_t i = 0; i < PK_COUNT(ranks); i++)
		gauges_add(out, sorted.ms[(size_t)(ranks[i].share * (double)(count - 1))], "%s/%s",
			   name, ranks[i].name);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static int64_t milli_of(const struct resources *r, const char *name, bool revocable)
{
	int64_t milli = 0;

	for (size_t i = 0; i < r->count; i++) {
		if (r->all[i].kind->revocable == revocable &&
		    strcmp(r->all[i].kind->name, name) == 0)
			milli += r->all[i].milli;
	}
	return milli;
}

static void write_resource(const struct master_counts *c, const char *name,
			   const struct gauges *out)
{
	int64_t held = resources_milli(&c->used, name) + resources_milli(&c->offered, name);
	char revocable[32];

	snprintf(revocable, sizeof(revocable), "%s_revocable", name);
	gauges_add_usage(out, "master", name, milli_of(&c->total, name, false),
			 milli_of(&c->used, name, false));
	gauges_add_usage(out, "master", revocable, milli_of(&c->total, name, true),
			 milli_of(&c->used, name, true));
	gauges_add(out, (double)resources_milli(&c->total, name) / 1000,
		   "allocator/mesos/resources/%s/total", name);
	gauges_add(out, (double)held / 1000, "allocator/mesos/resources/%s/offered_or_allocated",
		   name);
}

static void write_members(const char *kind, unsigned all, unsigned connected, unsigned active,
			  const struct gauges *out)
{
	gauges_add(out, connected, "master/%s_connected", kind);
	gauges_add(out, all - connected, "master/%s_disconnected", kind);
	gauges_add(out, active, "master/%s_active", kind);
	gauges_add(out, all - active, "master/%s_inactive", kind);
}

static void write_membership(const struct master *m, const struct gauges *out)
{
	struct agent_counts agents = view_count_agents(m);
	unsigned all = 0, connected = 0, active = 0;

	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		all += !f->removed;
		connected += f->connected;
		active += f->active;
	}
	write_members("frameworks", all, connected, active, out);
	write_members("slaves", agents.listed, agents.connected, agents.active, out);
	gauges_add(out, (double)m->counts.agents[AGENT_UNREACHABLE], "master/slaves_unreachable");
	gauges_add(out, HASH_COUNT(m->offers), "master/outstanding_offers");
}

static void write_task_state(const struct master_counts *c, int state, const struct gauges *out)
{
	struct word name = word_of(&mesos__task_state__descriptor, state);

	gauges_add(out, (double)c->tasks[state], "master/tasks_%s", name.text + strlen("task_"));
	for (int source = 0; source < TASK_SOURCES; source++) {
		for (int reason = 0; reason < TASK_REASONS; reason++) {
			uint64_t count = c->task_reasons[state][source][reason];

			if (count > 0)
				gauges_add(out, (double)count, "master/%s/%s/%s", name.text,
					   word_of(&mesos__task_status__source__descriptor, source)
						   .text,
					   word_of(&mesos__task_status__reason__descriptor, reason)
						   .text);
		}
	}
}

static void write_operation_states(const uint64_t *counts, const char *prefix,
				   const struct gauges *out)
{
	uint64_t total = 0;

	for (int state = MESOS__OPERATION_STATE__OPERATION_PENDING;
	     state < MESOS__OPERATION_STATE__OPERATION_UNKNOWN; state++) {
		struct word name = word_of(&mesos__operation_state__descriptor, state);

		gauges_add(out, (double)counts[state], "%s/%s", prefix,
			   name.text + strlen("operation_"));
		total += counts[state];
	}
	gauges_add(out, (double)total, "%s/total", prefix);
}

static void write_operations(const struct master_counts *c, const struct gauges *out)
{
	const ProtobufCEnumDescriptor *kind = &mesos__offer__operation__type__descriptor;
	uint64_t sums[OPERATION_STATES] = { 0 };
	char prefix[128];

	for (unsigned i = 1; i < kind->n_values; i++) {
		int type = kind->values[i].value;

		if (type == MESOS__OFFER__OPERATION__TYPE__LAUNCH ||
		    type == MESOS__OFFER__OPERATION__TYPE__LAUNCH_GROUP)
			continue;
		snprintf(prefix, sizeof(prefix), "master/operations/%s", word_of(kind, type).text);
		write_operation_states(c->operations[type], prefix, out);
		for (size_t state = 0; state < OPERATION_STATES; state++)
			sums[state] += c->operations[type][state];
	}
	write_operation_states(sums, "master/operations", out);
}

static void write_counters(const struct master_counts *c, const struct shell_metrics *s,
			   const struct gauges *out)
{
	static const char *const names[MASTER_COUNTERS] = {
#define COUNTER(id, name) [COUNT_##id] = (name),
#include "master/counters.tbl"
	};
	/* Queues, a cache and shutdowns that this master does not have; exporters expect the names. */
	static const char *const zeros[] = {
		"allocator/event_queue_dispatches", "allocator/mesos/event_queue_dispatches",
		"master/event_queue_dispatches",    "master/event_queue_http_requests",
		"master/http_cache_hits",           "master/slave_shutdowns_canceled",
		"master/slave_shutdowns_completed", "master/slave_shutdowns_scheduled",
	};

	for (size_t i = 0; i < MASTER_COUNTERS; i++)
		gauges_add(
			out,
			(double)(c->counters[i] + (i == COUNT_DROPPED ? s->dropped_messages : 0)),
			"%s", names[i]);
	for (size_t i = 0; i < PK_COUNT(zeros); i++)
		gauges_add(out, 0, "%s", zeros[i]);
}

/* ---- roles and frameworks -------------------------------------------------------------------- */

static void write_quota(const struct role_sum *r, const char *resource, const char *measure,
			double value, const struct gauges *out)
{
	gauges_add(out, value, "allocator/mesos/quota/roles/%s/resources/%s/%s", r->name, resource,
		   measure);
}

static void write_role(const struct master *m, const struct role_sum *r, const struct gauges *out)
{
	const Mesos__Quota__QuotaConfig *quota = r->quota;

	if (r->members != NULL) {
		gauges_add(out, allocator_share(m->allocator, r->name),
			   "allocator/mesos/roles/%s/shares/dominant", r->name);
		gauges_add(out, (double)allocator_filter_count(m->allocator, r->name),
			   "allocator/mesos/offer_filters/roles/%s/active", r->name);
	}
	for (const struct role_amount *n = r->amounts; n != NULL; n = n->next) {
		if (n->scalar && n->milli[ROLE_CONSUMED] > 0)
			write_quota(r, n->name, "consumed", (double)n->milli[ROLE_CONSUMED] / 1000,
				    out);
	}
	for (size_t i = 0; i < quota->n_guarantees; i++)
		write_quota(r, quota->guarantees[i]->key, "guarantee",
			    quota->guarantees[i]->value->value, out);
	for (size_t i = 0; i < quota->n_limits; i++)
		write_quota(r, quota->limits[i]->key, "limit", quota->limits[i]->value->value, out);
}

/* One metric for each value of the enum but UNKNOWN, and their sum. */
static void write_by_type(const uint64_t *counts, const ProtobufCEnumDescriptor *kind,
			  const char *prefix, const char *group, const struct gauges *out)
{
	uint64_t total = 0;

	for (unsigned i = 1; i < kind->n_values; i++) {
		int type = kind->values[i].value;

		gauges_add(out, (double)counts[type], "%s/%s/%s", prefix, group,
			   word_of(kind, type).text);
		total += counts[type];
	}
	gauges_add(out, (double)total, "%s/%s", prefix, group);
}

static const char *framework_prefix(const struct framework *f, struct pk_buf *out)
{
	pk_buf_add_str(out, "master/frameworks/");
	pk_percent_encode(f->info->name, "-._!*'()", out);
	pk_buf_printf(out, "/%s", f->id);
	return pk_buf_str(out);
}

static void write_framework(const struct framework *f, const struct shell_metrics *s,
			    const struct gauges *out)
{
	struct framework_counts c = f->counts;
	struct pk_buf text = PK_BUF_INIT;
	const char *prefix = framework_prefix(f, &text);

	if (f->stream != NULL)
		c.events[MESOS__SCHEDULER__EVENT__TYPE__HEARTBEAT] = s->heartbeats(f->stream);
	gauges_add(out, f->connected, "%s/subscribed", prefix);
	write_by_type(c.calls, &mesos__scheduler__call__type__descriptor, prefix, "calls", out);
	write_by_type(c.events, &mesos__scheduler__event__type__descriptor, prefix, "events", out);
	write_by_type(c.operations, &mesos__offer__operation__type__descriptor, prefix,
		      "operations", out);
	gauges_add(out, (double)c.offers_sent, "%s/offers/sent", prefix);
	gauges_add(out, (double)c.offers_accepted, "%s/offers/accepted", prefix);
	gauges_add(out, (double)c.offers_declined, "%s/offers/declined", prefix);
	gauges_add(out, (double)c.offers_rescinded, "%s/offers/rescinded", prefix);
	for (int state = 0; state < TASK_STATES; state++)
		gauges_add(out, (double)c.tasks[state], "%s/tasks/%s/%s", prefix,
			   state_is_terminal((Mesos__TaskState)state) ? "terminal" : "active",
			   word_of(&mesos__task_state__descriptor, state).text);
	for (size_t i = 0; i < f->role_count; i++) {
		if (!f->roles[i]->left)
			gauges_add(out, f->roles[i]->suppressed, "%s/roles/%s/suppressed", prefix,
				   f->roles[i]->name);
	}
	pk_buf_release(&text);
}

/* ---- all of it ------------------------------------------------------------------------------- */

static void write_shell(const struct shell_metrics *s, bool leads, int64_t now_ms,
			const struct gauges *out)
{
	gauges_add(out, leads, "master/elected");
	gauges_add(out, (double)(now_ms - s->start_ms) / 1000, "master/uptime_secs");
	gauges_add(out, (double)s->subscribers, "master/operator_event_stream_subscribers");
	gauges_add(out, (double)s->queued_messages, "master/event_queue_messages");
	gauges_add(out, (double)s->logins, "master/messages_authenticate");
	gauges_add(out, (double)(s->watched_writes + s->unwatched_writes),
		   "registrar/queued_operations");
	/* No master has a replica to catch up: these say that it is fit to lead. */
	gauges_add(out, 1, "registrar/log/recovered");
	gauges_add(out, 1, "registrar/log/ensemble_size");
	if (!leads)
		return;
	gauges_add(out, (double)s->fetched_bytes, "registrar/registry_size_bytes");
	gauges_add(out, s->fetch_ms, "registrar/state_fetch_ms");
	gauges_add(out, s->fetch_ms / 1000, "master/recovery_time_secs");
	write_timing(&s->store, "registrar/state_store_ms", out);
	write_timing(&s->allocation, "allocator/mesos/allocation_run_ms", out);
	write_timing(&s->allocation_latency, "allocator/mesos/allocation_run_latency_ms", out);
}

void metrics_write(const struct master *m, const struct shell_metrics *s, int64_t now_ms,
		   const struct gauges *out)
{
	static const char *const resources[] = { "cpus", "gpus", "mem", "disk" };
	static const struct master empty;
	struct role_sums roles;

	write_shell(s, m != NULL, now_ms, out);
	if (m == NULL)
		m = &empty;
	write_counters(&m->counts, s, out);
	write_membership(m, out);
	evictions_write_metrics(m, out);
	write_operations(&m->counts, out);
	for (size_t i = 0; i < PK_COUNT(resources); i++)
		write_resource(&m->counts, resources[i], out);
	for (int state = 0; state < MESOS__TASK_STATE__TASK_UNKNOWN; state++)
		write_task_state(&m->counts, state, out);
	role_sums_init(&roles, m);
	for (const struct role_sum *r = roles.all; r != NULL; r = r->hh.next)
		write_role(m, r, out);
	role_sums_release(&roles);
	for (const struct framework *f = m->frameworks; s->per_framework && f != NULL;
	     f = f->hh.next)
		write_framework(f, s, out);
}
