/*
 * probe/shell_io.h - shells on the host, each on a terminal of its own. They need --host_shell.
 */
#ifndef PK_PROBE_SHELL_IO_H
#define PK_PROBE_SHELL_IO_H

#include "probe/calls_io.h"

struct shells *shells_new(struct probe *p);
void shells_free(struct shells *all); /* after their pipes have closed; NULL is allowed */
/* Takes the call, and answers with a pipe. The shell is hung up when the pipe closes. */
void shells_open(struct shells *all, struct call *c);

#endif
