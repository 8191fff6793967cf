/*
 * cli/apps/app_balancer_io.h - tells an app's owner why the balancer leaves the app out.
 */
#ifndef PK_CLI_APP_BALANCER_IO_H
#define PK_CLI_APP_BALANCER_IO_H

#include "cli/remote_io.h"

/* Prints a note for each problem that a balancer has with the app. It prints nothing for an app without labels for
 * the balancer, or if no gateway leads to a balancer. */
void app_note_balancer_problems(struct remote *r, const json_t *definition);
/* Waits a few seconds for the gateway's balancer to serve the app. PK_EEXIST: it cannot open one of its ports. */
PK_CHECKED int app_check_balancer_ports(struct remote *r, const json_t *definition);

#endif
