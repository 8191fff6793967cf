/*
 * view/summary.h - a view and its nodes as Weave Scope's API writes them. Pure.
 */
#ifndef PK_VIEW_SUMMARY_H
#define PK_VIEW_SUMMARY_H

#include "view/view.h"

#define CHILDREN_MAX    5000 /* in one group of a node's details */
#define CONNECTIONS_MAX 5000 /* rows in one table of connections */

/* Writes {"nodes": {ID: summary}}. */
void summary_write_view(const struct view *v, struct pk_json *out);
/* Writes the members of a summary into the open object. Only details have the samples of their metrics. */
void summary_write_members(const struct view *v, const struct view_node *n, bool with_samples,
			   struct pk_json *out);
/* Writes a summary as an element of the open array. */
void summary_write(const struct view *v, const struct view_node *n, struct pk_json *out);
/* Writes the members of a table's template that describe its columns. */
void summary_write_columns(const Wire__Template *table, struct pk_json *out);

/* details.c: writes `children` and `connections` into the open object. The view must split addresses. */
void details_write_members(const struct view *v, const struct view_node *n, struct pk_json *out);
/* catalog.c: writes the list of all views, each with its figures under the query's options. */
PK_CHECKED int catalog_write(const struct graph *g, const struct view_query *q, struct pk_json *out,
			     struct pk_err *err);
/* export.c: writes the whole graph as one report in Scope's format. */
void export_write(const struct graph *g, const struct view_query *q, struct pk_json *out);
/* export.c: writes the list of plugins. A plugin that fails on any host is shown with that status. */
void export_write_plugins(const struct graph *g, const char *name, struct pk_json *out);
/* Returns the value as the query lets it be seen: whole, cut to its first word, or with a NULL pointer. */
struct pk_bytes summary_censor(const struct view_query *q, const char *key, const char *value);

#endif
