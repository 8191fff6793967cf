/*
 * report/decode.h - reads a report in Weave Scope's own format, as its probes and plugins send it. Pure.
 *
 * Any part of a report may be missing or null, and unknown members are skipped. A member of the wrong type makes
 * the whole report damaged. Bytes that are not UTF-8 become U+FFFD. `latestControls` and the latest value
 * `active_controls` both become FACTS_CONTROLS.
 */
#ifndef PK_REPORT_DECODE_H
#define PK_REPORT_DECODE_H

#include "base/err.h"
#include "report/report.h"

#define REPORT_BYTES_MAX  (64u << 20) /* unpacked */
#define REPORT_VALUES_MAX 3000000     /* each costs about 150 bytes while it is decoded */

enum report_format { REPORT_JSON, REPORT_MSGPACK };

/*
 * Returns the owned report. `control_prefix` is put before the id of every control: "" for a probe, "ID~" for a
 * plugin. NULL with PK_EINVAL (the text names the member) or PK_ELIMIT.
 */
struct report *report_decode(enum report_format format, struct pk_bytes in,
			     const char *control_prefix, struct pk_err *err);

#endif
