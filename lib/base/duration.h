/*
 * base/duration.h - reads lengths of time as people, Go and Mesos write them: "1m30s", "500ms", "1.5 secs".
 *
 * The units are ns, us, ms, s or secs, m or mins, h or hrs, d or days, and w or weeks, in any case.
 */
#ifndef PK_BASE_DURATION_H
#define PK_BASE_DURATION_H

#include "base/bytes.h"

#define PK_NS_PER_MS 1000000

/* Both parse one or more numbers with a unit each, and round the sum up. They return false if the text is
 * malformed or negative, or if the result is above 2^62. */
bool pk_duration_parse_ms(const char *text, int64_t *ms);
bool pk_duration_parse_ns(const char *text, int64_t *ns);
/* Returns the length of the unit with this name, or 0 if there is none. */
int64_t pk_duration_unit_ns(struct pk_bytes name);

#endif
