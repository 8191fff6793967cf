/*
 * jepsen/plot.h - the two pictures of a run, as SVG. Pure.
 *
 * Marks that fall on one pixel are drawn once, so memory and pictures stay small for any number of operations.
 */
#ifndef PK_JEPSEN_PLOT_H
#define PK_JEPSEN_PLOT_H

#include "api/value.h"

#define PLOT_CLIENTS_MAX 256 /* further clients get no lane of their own */

enum plot_outcome { PLOT_OK, PLOT_REFUSED, PLOT_UNKNOWN, PLOT_OUTCOMES };

struct plot_operation {
	int64_t begin_ns, end_ns;
	uint32_t client;
	bool is_write;
	enum plot_outcome outcome;
};

struct plot;

/* Borrows a verdict (jepsen/page.h) until plot_free. */
struct plot *plot_new(const json_t *verdict);
void plot_free(struct plot *p); /* NULL is allowed */
void plot_add(struct plot *p, const struct plot_operation *op);
/* Appends a picture with a lane for each server and each client, and the rate of operations. */
void plot_timeline(const struct plot *p, struct pk_buf *out);
/* Appends a picture with a dot for each operation: when it ended, and how long it took. */
void plot_latency(const struct plot *p, struct pk_buf *out);

#endif
