/*
 * tests/lib/emulator.h - for the few tests that need a real kernel, which make arm64-check does not give them.
 */
#ifndef PK_TESTS_LIB_EMULATOR_H
#define PK_TESTS_LIB_EMULATOR_H

#include <stdbool.h>
#include <sys/prctl.h>

/* qemu-user has no subreapers, and it makes up a process's own /proc/PID/stat. */
static inline bool test_runs_in_qemu_user(void)
{
	int is_subreaper;

	return prctl(PR_GET_CHILD_SUBREAPER, &is_subreaper) != 0;
}

#endif
