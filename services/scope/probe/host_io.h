/*
 * probe/host_io.h - the facts and figures of the host's own node.
 */
#ifndef PK_PROBE_HOST_IO_H
#define PK_PROBE_HOST_IO_H

#include "probe/probe_io.h"

struct host_sampler *host_sampler_new(struct probe *p);
void host_sampler_free(struct host_sampler *h); /* NULL is allowed */
/* Renews the host's node, and the probe's `cpus` and `memory_bytes`. */
void host_sampler_read(struct host_sampler *h);

#endif
