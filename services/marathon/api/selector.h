/*
 * marathon/api/selector.h - label selectors: "tier==web, env in (prod, test), owner".
 *
 * Terms are joined by commas and must all hold. A term is a key alone, key==value, key!=value,
 * key in (a, b) or key notin (a, b); each needs the label to exist. A backslash quotes a character.
 * Source: Marathon 1.11, the description of GET /v2/apps.
 */
#ifndef PK_MARATHON_SELECTOR_H
#define PK_MARATHON_SELECTOR_H

#include "api/value.h"

json_t *selector_parse(const char *text); /* returns owned; NULL: malformed */
bool selector_matches(const json_t *selector, const json_t *labels);

#endif
