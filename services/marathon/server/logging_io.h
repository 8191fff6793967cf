/*
 * marathon/server/logging_io.h - /logging: the level of the process's one log, which Marathon calls ROOT.
 */
#ifndef PK_MARATHON_LOGGING_IO_H
#define PK_MARATHON_LOGGING_IO_H

#include "api/value.h"
#include "net/loop.h"

struct logging;

struct logging *logging_new(struct net_loop *loop); /* returns owned */
void logging_free(struct logging *l);               /* NULL is allowed */

json_t *logging_show(void); /* returns owned: {"ROOT": "INFO"} */
/* Applies a request {logger, level, durationSeconds}. After the duration, the level returns to the
 * last one that was set without a duration. Returns the owned answer, which repeats the request, or
 * NULL if the request is malformed. */
json_t *logging_change(struct logging *l, const json_t *wish);

#endif
