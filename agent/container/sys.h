/*
 * container/sys.h - files and child processes for programs that may block.
 *
 * Supervisor and runner keep all signals blocked. A pending SIGTERM means "destroy the container",
 * and ends the waits that are marked cancellable with PK_ECLOSED.
 */
#ifndef PK_CONTAINER_SYS_H
#define PK_CONTAINER_SYS_H

#include <sys/types.h>

#include "container/arena_text.h"

#define SYS_FILE_BYTES_MAX (64 << 20)
#define SYS_CANCELLED      "The container was destroyed during its launch"

void sys_close(int fd); /* a negative descriptor is allowed */
bool sys_exists(const char *path);
int64_t sys_now_ms(void); /* monotonic */

/* Returns the whole file as text, in the arena, or NULL with err. `err` may be NULL. */
char *sys_read(struct pk_arena *a, const char *path, struct pk_err *err);
/* Works like sys_read, for a file that a person wrote: a byte order mark is dropped. */
const char *sys_read_typed(struct pk_arena *a, const char *path, struct pk_err *err);
/* Writes all bytes, even to a non-blocking descriptor. Returns false with errno on failure. */
PK_CHECKED bool sys_send(int fd, struct pk_bytes bytes);
/* Overwrites a file in place. Mode 0 is for the kernel's files, which are neither created nor
 * truncated. */
PK_CHECKED int sys_write(const char *path, struct pk_bytes bytes, mode_t mode, struct pk_err *err);
/* Creates a directory and its missing parents. Nothing is synced. */
PK_CHECKED int sys_mkdirs(const char *path, mode_t mode, struct pk_err *err);
/* Returns the sorted names in a directory, or an empty list if it cannot be read. */
struct words sys_list(struct pk_arena *a, const char *path);
/* Removes as much of the tree as it can. It follows no link and enters no mount. */
void sys_remove(const char *path);
/* Creates the file if needed, and returns a descriptor that holds flock(how) on it, or a negative
 * code. */
PK_CHECKED int sys_lock(const char *path, int how, struct pk_err *err);

/*
 * Returns an O_PATH descriptor of `path`, resolved as if `root` were "/", so that no link leads
 * out. If `make` is S_IFDIR or S_IFREG, missing parts are created and given to the owner of `root`.
 */
PK_CHECKED int sys_open_in(const char *root, const char *path, mode_t make, struct pk_err *err);
/* Works like sys_open_in, for a root that is already open. */
PK_CHECKED int sys_open_at(int root, const char *path, mode_t make, struct pk_err *err);
/* Returns an O_PATH descriptor of a sandbox. A nested container's sandbox lies in its parent's, where
 * a task can replace any name, so no link in the path is followed. */
PK_CHECKED int sys_open_sandbox(const char *path, struct pk_err *err);
/* Works like sys_open_in, for a root that sys_open_sandbox opens. */
PK_CHECKED int sys_open_in_sandbox(const char *sandbox, const char *path, mode_t make,
				   struct pk_err *err);

/* The next four return a descriptor, or -1 with errno. They work on kernels without openat2 too. */
/* Opens `path` with O_PATH, as if `root` were "/". No link of /proc leads out. */
int sys_resolve_in(int root, const char *path);
/* Does the same without openat2. Unless `follows_links`, any link is refused with ELOOP. */
int sys_resolve_by_steps(int root, const char *path, bool follows_links);
/* Opens a directory with O_PATH, and refuses any link on the way. */
int sys_resolve_without_links(const char *path);
/* Opens the directory `name` for reading, unless it is a link or a mount point. */
int sys_open_same_mount(int above, const char *name);

const char *sys_fd_path(struct pk_arena *a, int fd); /* /proc/self/fd/N */

/* Returns the path of a program in one of the colon-separated `folders`, or NULL. If `folders` is
 * NULL, it searches beside this program, in PATH, and in the system's sbin and bin. */
const char *sys_program(struct pk_arena *a, const char *name, const char *folders);

/* Waits until `fd` is readable, which a negative descriptor never is. Returns PK_ETIMEDOUT after
 * timeout_ms; a negative timeout means no limit. */
PK_CHECKED int sys_wait(int fd, int timeout_ms, bool cancellable, struct pk_err *err);
void sys_sleep(int ms);
void sys_block_signals(bool blocked);
/* Forks a child that is killed when its parent ends. */
pid_t sys_fork(void);
/* Points the standard descriptors at /dev/null, so that the readers of our output see its end. */
void sys_drop_stdio(void);
/* Closes every descriptor from 3 on, except `fd`. */
void sys_keep_only(int fd);
void sys_keep_both(int fd, int other);
/* Starts a new session. A terminal on descriptor 0 becomes the controlling terminal. */
void sys_new_session(void);

struct sys_call {
	const char *const *argv; /* argv[0]: absolute, or a name for sys_program */
	const char *const *env;  /* added to our environment; may be NULL */
	const char *input;       /* may be NULL */
	bool pass_stderr;        /* if false, stderr is part of `output` */
	bool cancellable;
	int timeout_ms;     /* 0: no limit if the call is cancellable, else two minutes */
	const char *output; /* result; never NULL */
};
/* Runs a program to its end. If the program fails, it returns PK_EIO with the output in `err`. */
PK_CHECKED int sys_run(struct pk_arena *a, struct sys_call *call, struct pk_err *err);
#define SYS_ARGV(...) ((const char *const[]){ __VA_ARGS__, NULL })

#endif
