/*
 * jepsen/page.h - the page of a run, from its verdict. Pure.
 *
 * `jepsen/run` and `paddock consistency` write the verdict as verdict.json. Missing members count as empty.
 *
 *     {"title", "when", "valid", "incomplete", "problems": [TEXT], "begin_ns", "end_ns",
 *      "numbers": the output of paddock-rules, "check": {"text": the output of paddock-check},
 *      "faults": [{"name", "what", "begin_ns", "end_ns"}], "states": {SERVER: [{"ns", "state"}]},
 *      "final": {SERVER: {NAME: TEXT}}, "files": [NAME], "packets_dropped", "digests", "heals"}
 */
#ifndef PK_JEPSEN_PAGE_H
#define PK_JEPSEN_PAGE_H

#include "api/value.h"

/* Appends HTML that refers to timeline.svg and latency.svg beside it. */
void page_write(const json_t *verdict, struct pk_buf *out);
/* Appends text so that HTML and XML show it as text, also in an attribute. NULL is empty. */
void page_escape(const char *text, struct pk_buf *out);

#endif
