/*
 * report/template.h - a set of templates, which say how the keys of nodes are shown. Pure.
 *
 * A latest value or a set without a template is searched, but not shown. The app knows the templates of
 * report/templates.tbl by itself; plugins and Weave Scope's probes send theirs.
 */
#ifndef PK_REPORT_TEMPLATE_H
#define PK_REPORT_TEMPLATE_H

#include "report/node.h"
#include "report/wire.pb-c.h"

#define TEMPLATES_MAX      4096 /* in one set */
#define TEMPLATE_BYTES_MAX 8192 /* of one template, encoded */

struct templates { /* zero at first; sorted by topology, kind, priority and id */
	Wire__Template **all;
	size_t count;
};

/* Adds a copy, or replaces the template of that topology, kind and id. Returns whether the set has changed; it
 * does not at a limit, or for an unknown topology. */
bool templates_put(struct templates *set, const Wire__Template *t);
void templates_add_built_in(struct templates *set);
void templates_release(struct templates *set);

/* Both borrow from the set until it changes. */
struct templates templates_of(const struct templates *set, enum topology topology,
			      Wire__Template__Kind kind);
const Wire__Template *templates_find(const struct templates *set, enum topology topology,
				     Wire__Template__Kind kind, const char *id);

#endif
