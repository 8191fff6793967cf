#include "network/kernel_io.h"

#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <unistd.h>

#include "network/rtnetlink.h"

#define ANSWER_BYTES      32768 /* the largest datagram of a dump */
#define READ_ATTEMPTS_MAX 20
#define ROUNDS_MAX        6 /* delete, create, set up, entries, and one for a late failure */
#define FORWARDING_FILE   "/proc/sys/net/ipv4/ip_forward"

static struct mnl_socket *socket_open(void)
{
	struct mnl_socket *s = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);

	if (s != NULL && mnl_socket_bind(s, 0, MNL_SOCKET_AUTOPID) == 0)
		return s;
	int error = errno;

	if (s != NULL)
		mnl_socket_close(s);
	errno = error;
	return NULL;
}

static int on_message(const struct nlmsghdr *m, void *state)
{
	rtnetlink_read(state, m);
	return MNL_CB_OK;
}

/* Sends a request and reads its whole answer, into *k unless that is NULL. Returns 0 or an errno. */
static int exchange(struct mnl_socket *s, const struct nlmsghdr *request, struct kernel_state *k)
{
	_Alignas(uint32_t) uint8_t answer[ANSWER_BYTES];
	int rc = mnl_socket_sendto(s, request, request->nlmsg_len) < 0 ? MNL_CB_ERROR : MNL_CB_OK;

	while (rc == MNL_CB_OK) {
		ssize_t len = mnl_socket_recvfrom(s, answer, sizeof(answer));

		rc = len < 0 ? MNL_CB_ERROR
			     : mnl_cb_run(answer, (size_t)len, 0, 0, k != NULL ? on_message : NULL,
					  k);
	}
	return rc == MNL_CB_ERROR ? errno : 0;
}

/* Returns 0 or an errno, which is EINTR if a table changed while the kernel listed it. */
static int read_once(struct kernel_state *k)
{
	struct mnl_socket *s = socket_open();
	struct rtnetlink_request request;
	int error = 0;

	if (s == NULL)
		return errno;
	pk_buf_clear(&k->links);
	pk_buf_clear(&k->entries);
	for (unsigned i = 0; i < RTNETLINK_DUMPS && error == 0; i++)
		error = exchange(s, rtnetlink_dump(&request, i), k);
	mnl_socket_close(s);
	return error;
}

int kernel_read(struct kernel_state *k, struct pk_err *err)
{
	int error = EINTR;

	for (unsigned i = 0; i < READ_ATTEMPTS_MAX && error == EINTR; i++)
		error = read_once(k);
	if (error == 0)
		return 0;
	kernel_state_release(k);
	return pk_err_sys(err, error, "read the kernel's links and routes");
}

static int explain(const struct kernel_change *c, int error, struct pk_err *err)
{
	struct pk_buf what = PK_BUF_INIT;
	bool is_wireguard = c->action == LINK_CREATE && c->link.kind == LINK_WIREGUARD;
	const char *cure = error == EPERM        ? ": run paddock-net as root"
			   : is_wireguard        ? ": load the kernel module wireguard, or run "
						   "wireguard-go " OVERLAY_WIREGUARD
			   : error == EOPNOTSUPP ? ": load the kernel modules vxlan and bridge"
			   : error == EADDRINUSE ? ": another program has the UDP port, so set "
						   "another --overlay_port on every node"
						 : "";

	kernel_change_describe(c, &what);
	pk_err_sys(err, error, "%s", pk_buf_str(&what));
	pk_buf_release(&what);
	struct pk_err cause = *err;

	return pk_err_set(err, PK_EIO, "%s%s", cause.text, cure);
}

/* Reports the first failure. Returns the number of changes that were made. */
static size_t apply(const struct pk_buf *changes, struct pk_err *err)
{
	struct mnl_socket *s = socket_open();
	struct rtnetlink_request request;
	size_t made = 0;

	if (s == NULL) {
		pk_err_sys(err, errno, "open a netlink socket");
		return 0;
	}
	KERNEL_EACH (struct kernel_change, c, changes) {
		int error = exchange(s, rtnetlink_change(&request, c), NULL);

		made += error == 0;
		if (error != 0 && err->code == 0)
			explain(c, error, err);
	}
	mnl_socket_close(s);
	return made;
}

/* Reads first, so that a daemon whose /proc/sys is read-only works where forwarding is on already. */
static int enable_forwarding(size_t *changed, struct pk_err *err)
{
	char value = '0';
	int fd = open(FORWARDING_FILE, O_RDONLY | O_CLOEXEC), rc = 0;
	bool is_on = fd >= 0 && read(fd, &value, 1) == 1 && value != '0';

	if (fd >= 0)
		close(fd);
	if (is_on)
		return 0;
	fd = open(FORWARDING_FILE, O_WRONLY | O_CLOEXEC);
	if (fd < 0 || write(fd, "1", 1) != 1)
		rc = pk_err_sys(err, errno, "set net.ipv4.ip_forward to 1");
	if (fd >= 0)
		close(fd);
	*changed += rc == 0;
	return rc;
}

int kernel_converge(struct kernel_state *k, const struct lease *self, const struct leases *leases,
		    size_t *changed, struct pk_err *err)
{
	struct pk_buf changes = PK_BUF_INIT;
	struct pk_err failure = PK_ERR_INIT;
	int rc;

	for (unsigned round = 0;; round++) {
		pk_buf_clear(&changes);
		if ((rc = kernel_read(k, err)) != 0 ||
		    (rc = kernel_plan(&changes, k, self, leases, err)) != 0 || changes.len == 0)
			break;
		if (round == ROUNDS_MAX) {
			rc = pk_err_set(err, PK_EIO, "%s",
					failure.code != 0 ? failure.text
							  : "another program keeps changing the "
							    "overlay's links or routes");
			break;
		}
		failure = PK_ERR_INIT;
		*changed += apply(&changes, &failure);
	}
	pk_buf_release(&changes);
	return rc != 0 ? rc : enable_forwarding(changed, err);
}

int kernel_add_wireguard(struct pk_err *err)
{
	struct kernel_change c = { LINK_CREATE,
				   .link = { .name = OVERLAY_WIREGUARD, .kind = LINK_WIREGUARD } };
	struct pk_buf changes = PK_BUF_INIT;

	pk_buf_add(&changes, &c, sizeof(c));
	size_t made = apply(&changes, err);

	pk_buf_release(&changes);
	return made == 1 ? 0 : err->code;
}

static int remove_by(void (*plan)(struct pk_buf *, const struct kernel_state *), struct pk_err *err)
{
	struct kernel_state k = { 0 };
	struct pk_buf changes = PK_BUF_INIT;

	if (kernel_read(&k, err) == 0) {
		plan(&changes, &k);
		apply(&changes, err);
	}
	pk_buf_release(&changes);
	kernel_state_release(&k);
	return err->code;
}

int kernel_remove(struct pk_err *err)
{
	return remove_by(kernel_plan_removal, err);
}

int kernel_remove_wireguard(struct pk_err *err)
{
	return remove_by(kernel_plan_wireguard_removal, err);
}
