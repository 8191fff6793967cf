/*
 * probe/files_io.h - lists and sends the files of a running container, as its own processes see them.
 *
 * The kernel resolves each path inside the container's root, so neither ".." nor a link leads out of it. Only
 * regular files are opened, and none of /proc or /sys, which the probe would read with its own rights.
 * Directories and files are read on the loop's pool. Both functions take the call, whose argument is `path`.
 */
#ifndef PK_PROBE_FILES_IO_H
#define PK_PROBE_FILES_IO_H

#include "probe/calls_io.h"
#include "probe/inventory_io.h"

void container_files_list(struct call *c, const struct probe_container *container);
void container_files_read(struct call *c, const struct probe_container *container);

#endif
