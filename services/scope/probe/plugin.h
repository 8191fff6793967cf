/*
 * probe/plugin.h - what a plugin may say, by Weave Scope's protocol. Pure.
 */
#ifndef PK_PROBE_PLUGIN_H
#define PK_PROBE_PLUGIN_H

#include "api/value.h"
#include "report/report.h"

#define PLUGIN_ID_BYTES_MAX     64
#define PLUGIN_ANSWER_BYTES_MAX (2u << 20) /* of a report, and of the answer to a control */
#define PLUGIN_API_VERSION      "1"

/* Returns whether a socket's name without ".sock" is an id: letters, digits, and - _ . between them. */
bool plugin_id_is_valid(const char *id);

/*
 * Returns the owned report of the plugin `id`, which lists exactly that plugin. Its controls are named "ID~NAME", and
 * are left out unless `with_controls` is set and the plugin is a controller. NULL with a sentence for its status.
 */
struct report *plugin_read_report(const char *id, struct pk_bytes body, bool with_controls,
				  struct pk_err *err);

/*
 * Returns the owned answer for the app (report/control.h), or NULL if the plugin's answer is damaged. *shortcut becomes
 * the owned report that came with it, or NULL.
 */
json_t *plugin_read_answer(const char *id, struct pk_bytes body, struct report **shortcut,
			   struct pk_err *err);

#endif
