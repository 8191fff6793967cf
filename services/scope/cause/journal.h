/*
 * cause/journal.h - the history as lines of JSON. Pure.
 *
 *     {"format":1}
 *     {"change":{"time":1769846400250,"kind":"version","party":{...},"from":"17","to":"18"}}
 *     {"incident":{"id":"1769846402000-1","since":1769846402000,...}}
 *
 * Lines are appended. A later line about the same incident or change replaces the earlier one.
 */
#ifndef PK_CAUSE_JOURNAL_H
#define PK_CAUSE_JOURNAL_H

#include "cause/history.h"

#define JOURNAL_FORMAT    1
#define JOURNAL_BYTES_MAX (64u << 20)

/*
 * Reads a journal into an empty history. Returns how many lines were torn or damaged, and left out. PK_EFOREIGN: a
 * later version of Paddock wrote it.
 */
PK_CHECKED int journal_load(struct history *h, struct pk_bytes text, struct pk_err *err);
/* Both append, and empty h->unsaved. The first writes what is new, and the second a whole journal. */
void journal_add_unsaved(struct history *h, struct pk_buf *out);
void journal_add_all(struct history *h, struct pk_buf *out);

#endif
