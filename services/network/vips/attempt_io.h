/*
 * vips/attempt_io.h - resolves names and connects from within a task's network.
 *
 * The calling thread enters the task's network namespace and must end afterwards. Nothing is started in the
 * container, so its image needs no tools. All functions block.
 */
#ifndef PK_VIPS_ATTEMPT_IO_H
#define PK_VIPS_ATTEMPT_IO_H

#include "vips/path_check.h"

/* Enters the network of the way's instance, and returns the pid of one of its processes. Returns PK_ENOENT if
 * the instance does not run on this machine, and another negative code if the kernel refuses. */
int attempt_enter(const struct path_check *w, struct pk_err *err);
/* Resolves the way's name by the process's /etc/hosts and /etc/resolv.conf. Sets the target, or name_failure. */
void attempt_resolve(struct path_check *w, int pid);
/* Gives the thread's sockets the id of a task on the host's network, by which strict policies know that task. */
void attempt_take_id(struct path_check *w, int pid);
/* Makes all of the way's tries at once, and sets their results. */
void attempt_connect(struct path_check *w);

#endif
