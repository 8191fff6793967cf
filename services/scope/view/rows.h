/*
 * view/rows.h - writes the rows of metadata and metrics in a summary. Pure.
 *
 * Most of a large view is the constant text of these rows, so that text is made once for each template.
 */
#ifndef PK_VIEW_ROWS_H
#define PK_VIEW_ROWS_H

#include "base/json.h"
#include "report/template.h"

struct row_texts;

/* The templates are borrowed, and must not change. */
struct row_texts *row_texts_new(const struct templates *set);
void row_texts_free(struct row_texts *all);

/* Both append one JSON object. `t` points into the set; for rows_add_metadata, it may also be any other
 * template if `all` is NULL. */
void rows_add_metadata(struct row_texts *all, Wire__Template *const *t, struct pk_bytes value,
		       struct pk_buf *out);
void rows_add_metric(struct row_texts *all, Wire__Template *const *t, const struct map_metric *m,
		     bool with_samples, struct pk_buf *out);

/* Writes a number with at most four decimals, which is much faster than pk_json_real. */
void rows_write_number(struct pk_json *out, const char *name, double value);
void rows_write_samples(struct pk_json *out, const char *name, const struct map_metric *m);

#endif
