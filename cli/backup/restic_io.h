/*
 * cli/backup/restic_io.h - runs the program restic on one repository, one call at a time.
 *
 * restic encrypts, removes duplicate data, and speaks S3. It gets its secrets in its environment.
 */
#ifndef PK_CLI_RESTIC_IO_H
#define PK_CLI_RESTIC_IO_H

#include "cli/remote_io.h"

#define RESTIC_ARGS(...) ((const char *const[]){ __VA_ARGS__, NULL })

struct restic {
	struct remote *r; /* borrowed, for its loop and r->err */
	const json_t
		*settings; /* borrowed: {repository, passphrase, s3}, as in gateway/backups.h */
	/* A callback of the loop may set this error. The running call and all later ones then fail with it. */
	struct pk_err stop;
};

/* Returns owned settings, from the first argument, --s3-credentials or the environment, and --password-file; or NULL
 * with r->err. A new passphrase is asked for twice. */
json_t *restic_settings_read(struct remote *r, bool is_new);

/* Runs restic, and appends its output to `out`, which may be NULL. PK_EAUTH: the passphrase is wrong.
 * PK_ECORRUPT: the repository has lost data. */
PK_CHECKED int restic_run(const struct restic *x, const char *const *args, struct pk_buf *out);

/* Returns owned: the text `name` of the last line of JSON that has one; or NULL. */
json_t *restic_last_member(const char *output, const char *name);

/* Writes to or reads from the borrowed pipe `fd`, up to the end. The pipe does not block, and the loop must
 * run meanwhile. It leaves a failure in r->err. */
typedef int restic_stream_f(const struct restic *x, const void *arg, int fd);
enum restic_pipe { RESTIC_INPUT, RESTIC_OUTPUT };
/* Runs restic while `stream` writes its input or reads its output. If `stream` fails, restic is ended before it sees the
 * end of the pipe. `out` is as for restic_run. */
PK_CHECKED int restic_run_piped(const struct restic *x, const char *const *args,
				enum restic_pipe piped, restic_stream_f *stream, const void *arg,
				struct pk_buf *out);

/* Waits a moment for POLLIN or POLLOUT on a stream's pipe, and runs the loop. It fails if x->stop is set. */
PK_CHECKED int restic_await_pipe(const struct restic *x, int fd, short events);

#endif
