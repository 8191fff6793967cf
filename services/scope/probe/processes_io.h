/*
 * probe/processes_io.h - the processes in /proc: their nodes, and the container that each is in.
 *
 * A process is in the container whose id its cgroup names, or else in that of its parent. The containers of Paddock
 * and containerd are found here too, by the process that supervises each. Kernel threads are left out.
 */
#ifndef PK_PROBE_PROCESSES_IO_H
#define PK_PROBE_PROCESSES_IO_H

#include "probe/inventory_io.h"

#define PROCESSES_MAX 32768

struct processes *processes_new(struct probe *p);
void processes_free(struct processes *ps); /* NULL is allowed */

/* Looks for processes that are new, young or gone, and with `with_figures` measures all processes and containers. A
 * long scan goes on in later turns, and no other begins meanwhile. */
void processes_scan(struct processes *ps, bool with_figures);
/* Has a scan without figures follow shortly, because a container has started. */
void processes_scan_soon(struct processes *ps);

/* Returns the container of a process, also of one that no scan has seen yet; or NULL. */
struct probe_container *processes_container_of(struct processes *ps, int pid);
/* Returns the owned id of the container of a process that may have ended, or NULL. `cgroup` is the last part of the
 * process's cgroup, or "". */
char *processes_container_id(struct processes *ps, int pid, int parent, const char *cgroup);

#endif
