#include "agent/volumes/helper_io.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/sys.h"
#include "net/proc.h"

#define PIECE_BYTES  (256 << 10) /* of output in one turn, and of input that waits */
#define SOCKET_BYTES (1 << 20)

struct helper {
	const struct helper_ops *ops;
	void *owner;
	struct net_proc *process;
	struct transfer_report *report;
	int socket;
	struct net_watch *watch;
	struct pk_buf input;
	bool paused, owes_drain, input_ends, output_ended, exited, failed;
};

void helper_free(struct helper *h)
{
	if (h == NULL)
		return;
	if (h->process != NULL && !h->exited)
		pk_ignore(net_proc_kill(h->process, SIGKILL, NULL), "it may have just ended");
	net_proc_free(h->process);
	net_watch_free(h->watch);
	sys_close(h->socket);
	if (h->report != MAP_FAILED)
		munmap(h->report, sizeof(*h->report));
	pk_buf_release(&h->input);
	free(h);
}

/* The socket of a process that has ended is always readable, which brings the turn for on_end. */
static void update_watch(struct helper *h)
{
	bool reads = h->output_ended ? h->exited : !h->paused;

	net_watch_want(h->watch, (reads ? NET_READABLE : 0u) |
					 (h->input.len > 0 || h->input_ends ? NET_WRITABLE : 0u));
}

/* Input that the process will never read is dropped, and its exit tells why. */
static void write_input(struct helper *h)
{
	ssize_t sent = send(h->socket, h->input.data, h->input.len, MSG_NOSIGNAL);

	pk_buf_drop(&h->input, sent >= 0 ? (size_t)sent : errno == EAGAIN ? 0 : h->input.len);
	if (h->input.len == 0 && h->input_ends) {
		shutdown(h->socket, SHUT_WR);
		h->input_ends = false;
	}
}

static void read_output(struct helper *h)
{
	static char piece[PIECE_BYTES];
	ssize_t got = read(h->socket, piece, sizeof(piece));

	if (got < 0 && errno == EAGAIN)
		return;
	h->output_ended = got <= 0;
	update_watch(h);
	if (h->ops->on_output != NULL)
		h->ops->on_output(h->owner, pk_bytes(piece, got > 0 ? (size_t)got : 0));
}

static void on_ready(void *owner, unsigned events)
{
	struct helper *h = owner;

	if (h->exited && h->output_ended) {
		struct pk_err err = h->report->err;

		net_watch_want(h->watch, 0);
		h->ops->on_end(h->owner, h->failed ? &err : NULL);
		return;
	}
	if ((events & NET_WRITABLE) != 0)
		write_input(h);
	update_watch(h);
	if (h->owes_drain && h->input.len == 0) {
		h->owes_drain = false;
		h->ops->on_drain(h->owner);
	} else if ((events & NET_READABLE) != 0 && !h->output_ended) {
		read_output(h);
	}
}

static void on_process_exit(void *owner, int64_t status, int signum)
{
	struct helper *h = owner;

	h->exited = true;
	h->failed = status != 0 || signum != 0;
	if (signum != 0 || (h->failed && h->report->err.code == 0))
		pk_err_set(&h->report->err, PK_ECLOSED, TRANSFER_PROGRAM " has ended with %s %d",
			   signum != 0 ? "signal" : "status", signum != 0 ? signum : (int)status);
	update_watch(h);
}

static void spawn(struct helper *h, struct net_loop *l, const char *name,
		  const struct transfer_job *job, struct net_proc_opts opts, struct pk_err *err)
{
	struct pk_arena a = { 0 };

	opts.argv = SYS_ARGV(sys_program(&a, TRANSFER_PROGRAM, NULL), name, job->volume,
			     job->scratch, arena_printf(&a, "%" PRIu32, job->first_id),
			     arena_printf(&a, "%" PRId64, job->tenant_bytes_max));
	if (opts.argv[0] == NULL)
		pk_err_set(err, PK_EIO, TRANSFER_PROGRAM " is not installed beside the agent");
	else
		h->process = net_proc_spawn(l, &opts, on_process_exit, h, err);
	pk_arena_release(&a);
}

struct helper *helper_start(struct net_loop *l, const char *name, const struct transfer_job *job,
			    const struct helper_ops *ops, void *owner, struct pk_err *err)
{
	struct helper *h = pk_alloc(sizeof(*h));
	int report = memfd_create("transfer", MFD_CLOEXEC), ends[2] = { -1, -1 };

	*h = (struct helper){ .ops = ops, .owner = owner, .report = MAP_FAILED };
	if (report >= 0 && ftruncate(report, sizeof(*h->report)) == 0)
		h->report = mmap(NULL, sizeof(*h->report), PROT_READ | PROT_WRITE, MAP_SHARED,
				 report, 0);
	if (h->report == MAP_FAILED ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		pk_err_sys(err, errno, "start " TRANSFER_PROGRAM);
	else if ((h->watch = net_watch_new(l, ends[0], on_ready, h, err)) != NULL)
		spawn(h, l, name, job,
		      (struct net_proc_opts){ .stdin_fd = ends[1],
					      .stdout_fd = ends[1],
					      .extra_fd = report,
					      .detached = true },
		      err);
	for (size_t i = 0; i < PK_COUNT(ends) && h->process != NULL; i++)
		pk_ignore(setsockopt(ends[i], SOL_SOCKET, SO_SNDBUF, &(int){ SOCKET_BYTES },
				     sizeof(int)),
			  "it is only faster");
	h->socket = ends[0];
	sys_close(ends[1]);
	sys_close(report);
	if (h->process != NULL)
		return h;
	helper_free(h);
	return NULL;
}

bool helper_write(struct helper *h, struct pk_bytes piece)
{
	pk_buf_add_bytes(&h->input, piece);
	h->owes_drain |= h->input.len >= PIECE_BYTES;
	update_watch(h);
	return !h->owes_drain;
}

void helper_end_input(struct helper *h)
{
	h->input_ends = true;
	update_watch(h);
}

void helper_pause_output(struct helper *h, bool paused)
{
	h->paused = paused;
	update_watch(h);
}

const struct transfer_report *helper_report(const struct helper *h)
{
	return h->report;
}
