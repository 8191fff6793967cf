/*
 * Stands in for a machine with SELinux, by LD_PRELOAD. It appends each label that a program sets to the file CALLS.
 */
#include <fcntl.h>
#include <limits.h>
#include <selinux/selinux.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef CALLS
#define CALLS "/dev/null"
#endif

static int note(const char *call, const char *subject, const char *label)
{
	int fd = open(CALLS, O_WRONLY | O_APPEND | O_CLOEXEC);

	dprintf(fd, "%s%s %s\n", call, subject, label);
	return close(fd);
}

int is_selinux_enabled(void)
{
	return 1;
}

int security_check_context(const char *con)
{
	return strstr(con, "unknown_t") != NULL ? -1 : 0;
}

int setexeccon(const char *con)
{
	return note("exec", "", con);
}

int setfilecon(const char *path, const char *con)
{
	char real[PATH_MAX];

	return realpath(path, real) != NULL ? note("file ", real, con) : -1;
}

int lsetfilecon(const char *path, const char *con)
{
	char dir[PATH_MAX], whole[2 * PATH_MAX];

	if (getcwd(dir, sizeof(dir)) == NULL)
		return -1;
	snprintf(whole, sizeof(whole), "%s/%s", dir, path);
	return note("file ", whole, con);
}

/* A kernel without a policy refuses the option `context`, which always comes last. */
int mount(const char *source, const char *target, const char *type, unsigned long flags,
	  const void *data)
{
	const char *context = data != NULL ? strstr(data, ",context=") : NULL;
	char *rest = context != NULL ? strndup(data, (size_t)(context - (const char *)data)) : NULL;

	if (context != NULL)
		note("mount ", type, context + 1);
	int rc = (int)syscall(SYS_mount, source, target, type, flags, rest != NULL ? rest : data);

	free(rest);
	return rc;
}
