/*
 * system/logs_io.h - the routes of logs. Their owner is the struct system.
 *
 * A task's log is a file in its sandbox. A daemon's log is its machine's journal, or on a machine without
 * paddock-node the file that a master or an agent serves.
 */
#ifndef PK_SYSTEM_LOGS_IO_H
#define PK_SYSTEM_LOGS_IO_H

#include "system/pending_request_io.h"

#define JOURNAL_LINES_MAX 10000 /* in one answer of paddock-node */

route_f system_get_task_log;   /* {task}, and the file's name as the rest of the path */
route_f system_get_leader_log; /* the unit is the rest of the path, which may be empty */
route_f system_get_agent_log;  /* the same, below {agent} */

#endif
