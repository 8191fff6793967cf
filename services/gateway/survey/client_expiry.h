/*
 * survey/client_expiry.h - warns of the end of the certificates of `paddock client add`. Pure.
 */
#ifndef PK_SURVEY_CLIENT_EXPIRY_H
#define PK_SURVEY_CLIENT_EXPIRY_H

#include "api/value.h"

/* Adds a problem for each application whose last certificate has expired, or is in the last sixth of its life. The notice is
 * at least a day and at most 30. `trust` is the trust document or NULL, and `now_s` the time since 1970. */
void client_expiry_judge(json_t *daemon_list, const json_t *trust, int64_t now_s);

#endif
