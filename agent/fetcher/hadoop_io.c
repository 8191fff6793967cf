/* Downloads by the hadoop command, which knows the cluster's name nodes and its Kerberos settings. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "fetcher/fetcher_impl.h"

#define NOT_FOUND_STATUS 127
#define PIECE_BYTES      65536
#define TAIL_BYTES       4096

/* The command runs as the task's user, who can read its environment. So it gets only a part of ours. */
static void limit_environment(void)
{
	static const char *const kept[] = { "PATH=", "LANG=", "LC_", "JAVA_", "HADOOP_", "KRB5" };
	char **next = environ;

	for (char **variable = environ; *variable != NULL; variable++) {
		bool keep = false;

		for (size_t i = 0; i < PK_COUNT(kept); i++)
			keep |= strncmp(*variable, kept[i], strlen(kept[i])) == 0;
		if (keep)
			*next++ = *variable;
	}
	*next = NULL;
}

/* The command runs outside the container. So it leaves the sandbox, where a relative entry of its PATH or its
 * class path would find files that the task has fetched. */
static PK_NORETURN void exec_hadoop(const char *program, const char *uri, int out, int messages)
{
	int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	setpgid(0, 0);
	limit_environment();
	if (chdir("/") == 0 && dup2(nothing, STDIN_FILENO) >= 0 && dup2(out, STDOUT_FILENO) >= 0 &&
	    dup2(messages, STDERR_FILENO) >= 0)
		execlp(program, program, "fs", "-cat", uri, (char *)NULL);
	dprintf(messages,
		"%s cannot be run (%s): install Hadoop's client, or set the agent's "
		"--hadoop_home\n",
		program, strerror(errno));
	_exit(NOT_FOUND_STATUS);
}

static int copy_output(int from, int to, int64_t stall_ms, struct pk_err *err)
{
	char piece[PIECE_BYTES];

	for (;;) {
		if (poll(&(struct pollfd){ .fd = from, .events = POLLIN }, 1, (int)stall_ms) == 0)
			return pk_err_set(
				err, PK_ETIMEDOUT,
				"hadoop has sent nothing for %g s (--fetcher_stall_timeout)",
				(double)stall_ms / 1000);
		ssize_t len = read(from, piece, sizeof(piece));

		if (len <= 0)
			return len == 0 ? 0 : pk_err_sys(err, errno, "read from hadoop");
		for (ssize_t done = 0, written; done < len; done += written)
			if ((written = write(to, piece + done, (size_t)(len - done))) < 0)
				return pk_err_sys(err, errno, "write");
	}
}

/* Reports the last line that the command has printed. Warnings of the JVM come before it. */
static int report_failure(int messages, struct pk_err *err)
{
	char tail[TAIL_BYTES];
	off_t size = lseek(messages, 0, SEEK_END);
	ssize_t len = pread(messages, tail, sizeof(tail),
			    size > TAIL_BYTES ? size - TAIL_BYTES : 0);
	struct pk_bytes text = pk_text_trim(pk_bytes(tail, len > 0 ? (size_t)len : 0));

	if (text.len == 0)
		return pk_err_set(err, PK_EIO, "hadoop has failed without a message");
	const uint8_t *line_end = memrchr(text.data, '\n', text.len);
	const uint8_t *line = line_end != NULL ? line_end + 1 : text.data;

	return pk_err_set(err, PK_EIO, "hadoop: %.*s", (int)(text.data + text.len - line), line);
}

int hadoop_download(const struct uri_plan *p, int64_t stall_ms, int to, struct pk_err *err)
{
	const char *home = p->hadoop_home != NULL ? p->hadoop_home : getenv("HADOOP_HOME");
	int output[2], status = 0, rc;

	if (pipe2(output, O_CLOEXEC) != 0)
		return pk_err_sys(err, errno, "start hadoop");
	char *program = home != NULL && *home != 0 ? pk_asprintf("%s/bin/hadoop", home)
						   : pk_strdup("hadoop");
	int messages = memfd_create("hadoop", MFD_CLOEXEC);
	pid_t child = messages >= 0 ? fork() : -1;

	if (child == 0)
		exec_hadoop(program, p->source, output[1], messages);
	rc = child < 0 ? pk_err_sys(err, errno, "start hadoop") : 0;
	close(output[1]);
	if (rc == 0 && (rc = copy_output(output[0], to, stall_ms, err)) != 0)
		kill(-child, SIGKILL);
	if (child > 0 && (waitpid(child, &status, 0) != child || status != 0) && rc == 0)
		rc = report_failure(messages, err);
	close(output[0]);
	if (messages >= 0)
		close(messages);
	free(program);
	return rc;
}
