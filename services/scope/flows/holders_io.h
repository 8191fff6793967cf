/* flows/holders_io.h - finds in /proc the processes that use a network namespace or a socket. It blocks. */
#ifndef PK_FLOWS_HOLDERS_IO_H
#define PK_FLOWS_HOLDERS_IO_H

#include <dirent.h>

#include "flows/findings.h"

/* Appends the pids of all processes, sorted. */
void holders_list_pids(DIR *proc, struct pk_buf *pids);
/* Returns the inode number of the process's network namespace, or 0 if it cannot be read. */
uint32_t holders_netns(DIR *proc, uint32_t pid);
/* Returns false if the process has ended. */
bool holders_describe(DIR *proc, uint32_t pid, struct flow_process *out);
/*
 * Fills found->holders for the sorted `inodes`, from the processes of found->pids. Of several processes
 * that share a socket it takes the one with the lowest pid, but process 1 only if there is no other.
 */
void holders_find(DIR *proc, const struct pk_buf *inodes, struct findings *found);

#endif
