/*
 * report/masking.h - masks the secrets in the definition of a task, an app or a pod, by the probe's rules. Pure.
 */
#ifndef PK_REPORT_MASKING_H
#define PK_REPORT_MASKING_H

#include "api/value.h"

/* Changes the strings in place. The depth of `definition` must be limited, as value_parse does. */
void mask_definition(json_t *definition);

#endif
