/*
 * make coverage includes this file in every source of agent/container. gcov saves a process's counts in exit(), but the
 * helpers of a container end with _exit(), or move into a root in which the build directory does not exist.
 */
#ifndef PK_TESTS_SAVE_COUNTS_H
#define PK_TESTS_SAVE_COUNTS_H

#include <errno.h>
#include <gcov.h>
#include <sys/syscall.h>
#include <unistd.h>

/* COUNTS_FILE is the absolute path of one file of counts. Where gcov cannot write, it would print errors. */
static inline void save_counts(void)
{
	int saved_errno = errno;

	if (access(COUNTS_FILE, W_OK) == 0) {
		__gcov_dump();
		__gcov_reset();
	}
	errno = saved_errno;
}

static inline _Noreturn void save_counts_and_exit(int status)
{
	save_counts();
	_exit(status);
}

#define _exit save_counts_and_exit
#undef SYS_pivot_root
#define SYS_pivot_root (save_counts(), __NR_pivot_root)

#endif
