/*
 * cli/apps/template_view.h - the addresses of an app, as the template of `paddock template` sees them. Pure.
 */
#ifndef PK_CLI_APPS_TEMPLATE_VIEW_H
#define PK_CLI_APPS_TEMPLATE_VIEW_H

#include <jansson.h>

/*
 * `app` is as in /v2/apps/ID, with its tasks and their readiness. Returns an owned array, ordered by id, of the tasks
 * that run and pass their checks:
 *
 *     {"id", "host", "port", "address", "addresses": {PORT_NAME: "HOST:PORT"}}
 *
 * The first three are those of the first port. A port that the host does not map has the container's address.
 */
json_t *template_tasks(const json_t *app);

#endif
