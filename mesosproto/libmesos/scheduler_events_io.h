/*
 * libmesos/scheduler_events_io.h - turns v1 events into the callbacks of org.apache.mesos.Scheduler.
 */
#ifndef PK_LIBMESOS_SCHEDULER_EVENTS_IO_H
#define PK_LIBMESOS_SCHEDULER_EVENTS_IO_H

#include "libmesos/binding_io.h"

extern const struct binding_kind mesos_scheduler_driver;

#endif
