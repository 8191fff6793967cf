/*
 * container/enter.h - a container, as an executor sees it: start its command, run others beside it,
 * reach its network, learn why it died. The same for plain processes, images and Docker.
 *
 * `dir` is container_dir(); a monitor finds it in its environment.
 */
#ifndef PK_CONTAINER_ENTER_H
#define PK_CONTAINER_ENTER_H

#include "container/container.h"

#define CONTAINER_DIR_ENV "PADDOCK_CONTAINER_DIR"

struct container_process;

struct container_process_opts {
	/* NULL starts the container's own command, which runs only once. Any other command is a
	 * check or an exec. It gets the container's user, and its environment on top of the
	 * container's. */
	const Mesos__CommandInfo *command;
	const char *variable; /* "NAME=value" for the command's environment, or NULL */
	/* Standard input, output and error; 0 means /dev/null. The caller closes its copies. A
	 * terminal as input becomes the controlling terminal. */
	int stdio[3];
	/* Called when the process runs and the container's addresses are known, which is the time
	 * for TASK_RUNNING. May be NULL. */
	void (*started)(void *owner);
	/* Called once. `end` also reports a failure to start, an OOM kill and a disk over its
	 * quota, each with a message. */
	void (*ended)(void *owner, const struct container_end *end);
	void *owner;
};

/*
 * Starts a process inside the container, in a session of its own. Returns owned, or NULL with err.
 */
struct container_process *container_process_start(struct net_loop *loop, const char *dir,
						  const struct container_process_opts *opts,
						  struct pk_err *err);
/* Sends the signal to the whole process group. */
void container_process_signal(struct container_process *p, int signum);
/* Kills what is left of the process group and frees `p`; no callback follows. It may be called from
 * a callback, and with NULL. */
void container_process_free(struct container_process *p);

/*
 * Moves this thread into the container's network, where 127.0.0.1 is the task, until
 * container_net_leave(*saved). HTTP and TCP checks create their sockets between the two calls.
 */
PK_CHECKED int container_net_enter(const char *dir, int *saved, struct pk_err *err);
void container_net_leave(int saved);

#endif
