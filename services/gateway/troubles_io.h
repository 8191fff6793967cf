/*
 * gateway/troubles_io.h - GET /paddock/v1/troubles: asks the daemons for their verdicts, and answers with the list of
 * survey/troubles.h.
 *
 * The daemons are asked only while somebody reads the list, and once for all readers. A request waits a moment for new
 * answers, and then gets the latest ones. With ?fresh=true it waits for answers that are newer than itself.
 * With ?fresh=true&daemon_list=true, a cluster of machines adds the whole daemon list, so that one survey serves both.
 */
#ifndef PK_GATEWAY_TROUBLES_IO_H
#define PK_GATEWAY_TROUBLES_IO_H

#include "gateway/gateway_io.h"

#define TROUBLES_WAITING_MAX 1000 /* requests; more get 503 */

route_f troubles_get;                   /* its owner is the struct gateway */
void troubles_close(struct gateway *g); /* call it after net_http_close */

#endif
