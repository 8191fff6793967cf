/*
 * tests/store/crash/slow_syncs.c - for LD_PRELOAD: each sync takes as many more milliseconds as the file
 * that SLOW_SYNCS names has bytes.
 */
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static void delay(void)
{
	const char *file = getenv("SLOW_SYNCS");
	struct stat st;

	if (file != NULL && stat(file, &st) == 0 && st.st_size > 0)
		usleep((useconds_t)st.st_size * 1000);
}

int fsync(int fd)
{
	delay();
	return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	delay();
	return (int)syscall(SYS_fdatasync, fd);
}

ssize_t pwritev2(int fd, const struct iovec *parts, int count, off_t offset, int flags)
{
	if (flags & RWF_DSYNC)
		delay();
	return syscall(SYS_pwritev2, fd, parts, count, offset, 0, flags);
}
