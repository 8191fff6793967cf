#include "vips/nftables_io.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <nftables/libnftables.h>
#include <pthread.h>

#include "base/mem.h"
#include "net/proc.h"

/* The kernel announces each element of our own transactions too, and all of them at once. */
#define QUEUE_BYTES   (128 << 20)
#define MESSAGE_BYTES (64 << 10)

struct nftables {
	struct net_loop *loop;
	const char *table;
	struct nftables_owner out;
	struct mnl_socket *events;
	struct net_watch *watch;
	bool busy;
	/* The kernel does not say who made a change, so transactions are counted: one more than ours is foreign. */
	bool touched; /* by the transaction whose events are being read */
	size_t transactions;

	/* These belong to the pool's thread while a script runs. */
	struct pk_buf script;
	char *failure;
};

/* libnftables has global state. */
static pthread_mutex_t library = PTHREAD_MUTEX_INITIALIZER;

static void run_script(void *owner)
{
	struct nftables *n = owner;

	pthread_mutex_lock(&library);
	struct nft_ctx *nft = nft_ctx_new(NFT_CTX_DEFAULT);
	bool is_ready = nft != NULL && nft_ctx_buffer_output(nft) == 0 &&
			nft_ctx_buffer_error(nft) == 0;
	PK_ASSERT(is_ready);
	if (nft_run_cmd_from_buffer(nft, pk_buf_str(&n->script)) != 0) {
		const char *text = nft_ctx_get_error_buffer(nft);
		size_t first = strcspn(text, "\n");
		const char *command = text + first + (text[first] != '\0');

		n->failure = pk_asprintf("%.*s, at: %.*s", (int)first, text,
					 (int)strcspn(command, "\n"), command);
	}
	nft_ctx_free(nft);
	pthread_mutex_unlock(&library);
}

int nftables_run_now(struct pk_buf *script, struct pk_err *err)
{
	struct nftables n = { .script = *script };

	*script = PK_BUF_INIT;
	run_script(&n);
	int rc = n.failure != NULL ? pk_err_set(err, PK_EIO, "nftables: %s", n.failure) : 0;

	pk_buf_release(&n.script);
	free(n.failure);
	return rc;
}

static void take_event(struct nftables *n, const struct nlmsghdr *event)
{
	const struct nlattr *a;

	if (NFNL_MSG_TYPE(event->nlmsg_type) == NFT_MSG_NEWGEN) {
		n->transactions += n->touched;
		n->touched = false;
		return;
	}
	/* Tables, chains, rules, sets and elements all have the table's name in an attribute of this type. */
	mnl_attr_for_each(a, event,
			  sizeof(struct nfgenmsg)) if (mnl_attr_get_type(a) == NFTA_TABLE_NAME &&
						       mnl_attr_validate(a, MNL_TYPE_NUL_STRING) ==
							       0)
		n->touched |= strcmp(mnl_attr_get_str(a), n->table) == 0;
}

static void read_events(struct nftables *n)
{
	void *buffer = pk_alloc(MESSAGE_BYTES);

	for (;;) {
		int left = (int)mnl_socket_recvfrom(n->events, buffer, MESSAGE_BYTES);

		if (left < 0 && errno != ENOBUFS)
			break;
		if (left < 0) /* events were lost, and one of them may have been foreign */
			n->transactions += 2;
		for (const struct nlmsghdr *e = buffer; mnl_nlmsg_ok(e, left);
		     e = mnl_nlmsg_next(e, &left))
			take_event(n, e);
	}
	free(buffer);
}

static void on_events(void *owner, unsigned events)
{
	struct nftables *n = owner;

	pk_ignore(events, "only reading is wanted");
	read_events(n);
	/* The loop stops watching a socket that has reported an overflow. */
	net_watch_want(n->watch, 0);
	net_watch_want(n->watch, NET_READABLE);
	if (n->busy || n->transactions == 0)
		return;
	n->transactions = 0;
	n->out.disturbed(n->out.owner);
}

static void on_script_done(void *owner)
{
	struct nftables *n = owner;
	char *failure = n->failure;

	n->busy = false;
	n->failure = NULL;
	pk_buf_release(&n->script);
	read_events(n); /* the kernel has queued our own events before it answered */
	bool is_disturbed = n->transactions > (failure == NULL);
	n->transactions = 0;
	if (is_disturbed)
		n->out.disturbed(n->out.owner);
	n->out.done(n->out.owner, failure);
	free(failure);
}

bool nftables_is_busy(const struct nftables *n)
{
	return n->busy;
}

void nftables_run(struct nftables *n, struct pk_buf *script)
{
	PK_ASSERT(!n->busy);
	n->busy = true;
	n->script = *script;
	*script = PK_BUF_INIT;
	net_work_run(n->loop, run_script, on_script_done, n);
}

static int subscribe(struct nftables *n, struct pk_err *err)
{
	int bytes = QUEUE_BYTES;

	n->events = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (n->events == NULL ||
	    mnl_socket_bind(n->events, 1u << (NFNLGRP_NFTABLES - 1), MNL_SOCKET_AUTOPID) != 0)
		return pk_err_sys(err, errno,
				  "cannot follow nftables, which needs root with CAP_NET_ADMIN");
	int fd = mnl_socket_get_fd(n->events);
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) != 0)
		pk_ignore(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes)),
			  "a user namespace gets as much as the system allows");
	n->watch = net_watch_new(n->loop, fd, on_events, n, err);
	return n->watch != NULL ? 0 : err->code;
}

struct nftables *nftables_open(struct net_loop *l, const char *table,
			       const struct nftables_owner *o, struct pk_err *err)
{
	struct nftables *n = pk_alloc(sizeof(*n));

	*n = (struct nftables){ .loop = l, .table = table, .out = *o };
	if (subscribe(n, err) == 0)
		return n;
	nftables_close(n);
	return NULL;
}

void nftables_close(struct nftables *n)
{
	if (n == NULL)
		return;
	PK_ASSERT(!n->busy);
	net_watch_free(n->watch);
	if (n->events != NULL)
		mnl_socket_close(n->events);
	free(n);
}
