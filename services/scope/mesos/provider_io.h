/*
 * mesos/provider_io.h - which controls a task, its container or its app offers, and what follows from them.
 */
#ifndef PK_MESOS_PROVIDER_IO_H
#define PK_MESOS_PROVIDER_IO_H

#include "controls/provider_io.h"

extern const struct control_provider task_controls; /* its owner is a struct mesos_cluster */

#endif
