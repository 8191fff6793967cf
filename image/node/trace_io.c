/* The node's own tracer. Its flags win over the seed's keys trace.*, which the other daemons get as flags. */
#include "base/log.h"
#include "net/tracer.h"
#include "node/node_impl.h"

static const char *or_key(const char *flag, const json_t *seed, const char *key)
{
	return flag != NULL || seed == NULL ? flag : seed_text(seed, key);
}

/* A node must run even without its tracer, because only a running node can be given better settings. */
void node_open_tracer(const struct node *n)
{
	const struct pk_trace_flags *own = &n->trace_flags;
	const struct pk_trace_flags flags = {
		.trace_otlp = or_key(own->trace_otlp, n->seed, "trace.otlp"),
		.trace_zipkin = or_key(own->trace_zipkin, n->seed, "trace.zipkin"),
		.trace_sample = or_key(own->trace_sample, n->seed, "trace.sample"),
		.trace_headers = or_key(own->trace_headers, n->seed, "trace.headers"),
		.trace_ca_file = or_key(own->trace_ca_file, n->seed, "trace.ca_file"),
	};
	struct pk_err err = PK_ERR_INIT;

	if (net_tracer_open("paddock-node", &flags, &err) != 0)
		LOG_ERROR("trace.off", "error=\"%s\"", err.text);
}
