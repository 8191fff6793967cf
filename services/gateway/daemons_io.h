/*
 * gateway/daemons_io.h - GET /paddock/v1/daemons: every daemon of the cluster, and what is wrong.
 *
 * Requests that arrive while a survey runs share its result. The handlers' owner is the struct gateway.
 */
#ifndef PK_GATEWAY_DAEMONS_IO_H
#define PK_GATEWAY_DAEMONS_IO_H

#include "gateway/gateway_io.h"
#include "survey/survey_io.h"

#define DAEMONS_WAITING_MAX 256 /* requests; further ones get 503 */

route_f daemons_get;
route_f daemons_get_own; /* this gateway's version and ports, for the surveys of all */
/* Begins a survey, unless one runs. Its daemon list also goes to scraping_on_daemon_list. PK_EINVAL. */
PK_CHECKED int daemons_survey(struct gateway *g, struct pk_err *err);
void daemons_close(struct gateway *g); /* right after the ports close */

json_t *daemons_known(
	const struct gateway
		*g); /* returns an owned daemon list of the daemons that no election lists */
/* Begins a survey for somebody else, as survey_start does. The owner that `done` gets is the gateway. */
struct survey *daemons_start_survey(struct gateway *g, json_t *daemon_list, bool control_only,
				    survey_done_f *done, struct pk_err *err);

#endif
