/*
 * Wake-ups of a loop by other threads, on an eventfd of their own. Not on uv_async_t: in libuv 1.44 the
 * loop spins until the sender has returned from its write, which a sender that the wake-up has just put
 * off its processor cannot do. Each write of the log would pay for that.
 */
#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "net/loop_impl.h"

#define ASYNC_MAGIC 0x4153594eu

struct net_async {
	struct net_handle h;
	struct net_loop *loop;
	net_call_f *call;
	void *owner;
	int fd;
	uv_poll_t uv;
};

static void on_closed(uv_handle_t *uv)
{
	free(PK_CONTAINER(uv, struct net_async, uv));
}

static void async_abandon(struct net_handle *h)
{
	struct net_async *a = PK_CONTAINER(h, struct net_async, h);

	PK_ASSERT(h->magic == ASYNC_MAGIC);
	h->magic = 0;
	uv_close((uv_handle_t *)&a->uv, on_closed);
	close(a->fd);
}

static void on_readable(uv_poll_t *uv, int status, int events)
{
	struct net_async *a = PK_CONTAINER(uv, struct net_async, uv);
	eventfd_t sends;

	(void)events;
	PK_ASSERT(a->h.magic == ASYNC_MAGIC && status == 0);
	if (eventfd_read(a->fd, &sends) != 0)
		return;
	loop_enter(a->loop);
	a->call(a->owner);
}

struct net_async *net_async_new(struct net_loop *l, net_call_f *call, void *owner,
				struct pk_err *err)
{
	struct net_async *a = pk_alloc(sizeof(*a));

	*a = (struct net_async){ .h = { ASYNC_MAGIC, async_abandon },
				 .loop = l,
				 .call = call,
				 .owner = owner,
				 .fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC) };
	int rc = a->fd >= 0 ? uv_poll_init(&l->uv, &a->uv, a->fd) : uv_translate_sys_error(errno);
	if (rc != 0) {
		net_err_uv(err, rc, "eventfd");
		if (a->fd >= 0)
			close(a->fd);
		free(a);
		return NULL;
	}
	a->uv.data = &a->h;
	rc = uv_poll_start(&a->uv, UV_READABLE, on_readable);
	PK_ASSERT(rc == 0);
	return a;
}

void net_async_send(struct net_async *a)
{
	PK_ASSERT(a->h.magic == ASYNC_MAGIC);
	int rc = eventfd_write(a->fd, 1);
	PK_ASSERT(rc == 0);
}

void net_async_free(struct net_async *a)
{
	if (a != NULL)
		async_abandon(&a->h);
}
