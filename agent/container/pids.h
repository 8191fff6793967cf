/*
 * container/pids.h - processes that need not be our children, and trees of them, from /proc.
 */
#ifndef PK_CONTAINER_PIDS_H
#define PK_CONTAINER_PIDS_H

#include "container/arena_text.h"

Ct__Process *pid_identify(struct pk_arena *a, int pid); /* NULL: no such process */
/* These functions accept NULL, and never mistake a later process with the same pid for `p`. */
int pid_open(const Ct__Process *p);      /* a pidfd; -1: it has ended */
int pid_open_root(const Ct__Process *p); /* its root folder, O_PATH; or -1 */
bool pid_alive(const Ct__Process *p);
bool pid_is_of_earlier_boot(const Ct__Process *p);
bool pid_signal(const Ct__Process *p, int signum, int value); /* as sigqueue; false: it has ended */
void pid_await(const Ct__Process *p, int timeout_ms);
/* Moves this thread into the namespaces of `p`. `kinds` is a set of CLONE_NEW* flags. */
PK_CHECKED int pid_join(const Ct__Process *p, unsigned kinds, struct pk_err *err);
/* Moves this thread into the network namespace of `p`. Returns the descriptor to pass to
 * pid_net_leave. */
PK_CHECKED int pid_net_enter(const Ct__Process *p, struct pk_err *err);
void pid_net_leave(int saved);

enum pid_namespace { PID_OURS, PID_JOINED, PID_NEW };
/*
 * Forks into our PID namespace, that of `other`, or a new one. The child calls `body`, which returns
 * only with an error. Returns that error, or the child's pid once it has executed a program or
 * closed the descriptor `ready`.
 */
PK_CHECKED int pid_spawn(enum pid_namespace where, const Ct__Process *other,
			 int (*body)(void *arg, int ready, struct pk_err *err), void *arg,
			 struct pk_err *err);

struct pid_usage {
	uint64_t processes, threads, user_ticks, system_ticks, rss_pages;
};

struct pid_table { /* all processes at one moment; zero at first */
	struct pk_buf rows;
};
void pid_table_read(struct pid_table *t);
void pid_table_release(struct pid_table *t);
/* Adds up the descendants of `root`, and sends each `signum` unless that is 0. */
void pid_table_walk(const struct pid_table *t, int root, int signum, struct pid_usage *sum);

/* Returns whether the descendants of `root` together hold more than `limit_bytes` of memory. Pages
 * that they share count once, and pages of files, which the kernel can drop, do not count. */
bool pid_tree_exceeds(const Ct__Process *root, uint64_t limit_bytes);

/* Kills p, which may be NULL, with its descendants. */
void pid_kill_tree(const Ct__Process *p);
/* Kills and reaps children until the caller, which is a subreaper, has none. */
void pid_kill_children(void);

#endif
