/*
 * report/report.h - the nodes that one source knows, and what has changed in them. Pure.
 *
 * A probe keeps one report for itself and one for each plugin, and changes its nodes in place. It sends
 * report_write_whole to an app that has just connected, and report_write_changes to all apps afterwards.
 */
#ifndef PK_REPORT_REPORT_H
#define PK_REPORT_REPORT_H

#include "report/template.h"

#define REPORT_PLUGINS_MAX 64
#define REPORT_METRICS_MS  10000 /* unchanged metrics are repeated so often, for sparklines */

struct report;

struct report *report_new(void);
void report_free(struct report *r); /* NULL is allowed */

/* Returns the node, which is new if there was none. It keeps its address until it is removed. */
struct map_node *report_node(struct report *r, enum topology topology, const char *id);
struct map_node *report_find(const struct report *r, const char *id); /* or NULL */
void report_remove(struct report *r, const char *id);                 /* an unknown id is fine */
/* Frees a node without noting its removal. Use it for a report whose changes are never written. */
void report_delete(struct report *r, struct map_node *n);
size_t report_count(const struct report *r);
/* Returns the first node for NULL, else the one after `n`, in the order of their creation; NULL at the end. */
struct map_node *report_next(const struct report *r, const struct map_node *n);
/* Makes nodes and metrics of `r` equal to those of `from`, and adds its templates. Only what differs counts as changed. */
void report_assign(struct report *r, const struct report *from);

void report_put_template(struct report *r, const Wire__Template *t); /* copies */
const struct templates *report_templates(const struct report *r);

struct plugins { /* zero at first */
	Wire__Plugin **all;
	size_t count;
};

/* Adds a copy, or replaces the plugin with that id. Returns whether the list has changed. */
bool plugins_put(struct plugins *list, const Wire__Plugin *plugin);
void plugins_release(struct plugins *list);
void report_put_plugin(struct report *r, const Wire__Plugin *plugin);
void report_remove_plugin(struct report *r, const char *id);
const struct plugins *report_plugins(const struct report *r);

/*
 * Both append one Wire__ToApp. `part` is "" for the probe's own report, and else the plugin's id; the whole of
 * an empty report ends a part. `now_ms` is the wall clock.
 */
void report_write_whole(const struct report *r, const char *part, int64_t now_ms,
			struct pk_buf *out);
/* Forgets the changes, so call it also while no app is connected. Returns false if there were none; the
 * message then serves as a heartbeat. */
bool report_write_changes(struct report *r, const char *part, int64_t now_ms, struct pk_buf *out);

#endif
