/*
 * vips/name_files.h - what a task's /etc/hosts and /etc/resolv.conf say about a name. A core.
 *
 * The C library reads only the files of its own process, and a check needs those of a container.
 */
#ifndef PK_VIPS_NAME_FILES_H
#define PK_VIPS_NAME_FILES_H

#include "base/opt.h"

/* Returns the name's IPv4 address in the text of a hosts file, or 0. */
uint32_t name_files_host(const char *hosts, const char *name);
/* Returns owned: the first three name servers, as the C library takes them. */
struct pk_strs name_files_servers(const char *resolv_conf);
/* Returns owned: the names to ask for, in order. Those are the name itself and the name in each search domain. */
struct pk_strs name_files_candidates(const char *resolv_conf, const char *name);

#endif
