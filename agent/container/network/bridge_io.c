#include "container/network/bridge.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "api/prefix.h"
#include "api/value.h"
#include "container/network/network.h"
#include "container/sys.h"

#define OVERLAY_BRIDGE  "paddock-br" /* paddock-net restores it, but does not know its ports */
#define FORWARDING_FILE "/proc/sys/net/ipv4/ip_forward"
#define PORTS_WAIT_MS   3000 /* the kernel deletes the links of an ended namespace a moment later */
#define PORTS_POLL_MS   100

/* A container's place on a bridge, as its CNI plugin has reported it. */
struct bridge_port {
	const char *bridge, *link; /* `link` is the host's end */
	uint32_t gateway;          /* the bridge's address, in the host's byte order */
	unsigned bits;
	bool hairpin;
};

static struct ifreq request_for(const char *link)
{
	struct ifreq request = { 0 };

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", link);
	return request;
}

/* Returns the link's first IPv4 address, or 0. */
static uint32_t address_of(int fd, const char *link)
{
	struct ifreq request = request_for(link);
	struct sockaddr_in in = { 0 };

	if (ioctl(fd, SIOCGIFADDR, &request) == 0)
		memcpy(&in, &request.ifr_addr, sizeof(in));
	return ntohl(in.sin_addr.s_addr);
}

unsigned bridge_overlay_index(void)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_ready = fd >= 0 && address_of(fd, OVERLAY_BRIDGE) != 0;

	sys_close(fd);
	return is_ready ? if_nametoindex(OVERLAY_BRIDGE) : 0;
}

static bool set_address(int fd, unsigned long call, uint32_t address)
{
	struct ifreq request = request_for(BRIDGE_DEVICE);
	struct sockaddr_in in = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(address) };

	memcpy(&request.ifr_addr, &in, sizeof(in));
	return ioctl(fd, call, &request) == 0;
}

/* A bridge whose MAC address was never set takes that of a port, and so changes it when containers end. */
static bool make_builtin(int fd, const struct bridge_port *p)
{
	struct ifreq mac = request_for(BRIDGE_DEVICE);

	return (ioctl(fd, SIOCBRADDBR, mac.ifr_name) == 0 || errno == EEXIST) &&
	       ioctl(fd, SIOCGIFHWADDR, &mac) == 0 && ioctl(fd, SIOCSIFHWADDR, &mac) == 0 &&
	       set_address(fd, SIOCSIFADDR, p->gateway) &&
	       set_address(fd, SIOCSIFNETMASK, UINT32_MAX << (32 - p->bits));
}

static bool bring_up(int fd, const char *link)
{
	struct ifreq request = request_for(link);

	if (ioctl(fd, SIOCGIFFLAGS, &request) != 0)
		return false;
	if (request.ifr_flags & IFF_UP)
		return true;
	request.ifr_flags |= IFF_UP;
	return ioctl(fd, SIOCSIFFLAGS, &request) == 0;
}

static int restore_builtin(struct pk_arena *a, int fd, const struct bridge_port *p,
			   struct pk_err *err)
{
	const char *forwards = sys_read(a, FORWARDING_FILE, NULL);

	if ((address_of(fd, BRIDGE_DEVICE) == 0 && !make_builtin(fd, p)) ||
	    !bring_up(fd, BRIDGE_DEVICE))
		return pk_err_sys(err, errno, "Restore the bridge " BRIDGE_DEVICE);
	return forwards != NULL && forwards[0] == '0'
		       ? sys_write(FORWARDING_FILE, pk_bytes_str("1"), 0, err)
		       : 0;
}

/* The overlay's bridge may be missing still, or have another subnet by now. */
static int connect_port(struct pk_arena *a, int fd, const struct bridge_port *p, struct pk_err *err)
{
	struct ifreq request = request_for(p->bridge);

	request.ifr_ifindex = (int)if_nametoindex(p->link);
	if (request.ifr_ifindex == 0 || address_of(fd, p->bridge) != p->gateway)
		return 0;
	if (ioctl(fd, SIOCBRADDIF, &request) !=
	    0) /* EBUSY: the link has a bridge. EINVAL: it has just ended. */
		return errno == EBUSY || errno == EINVAL
			       ? 0
			       : pk_err_sys(err, errno, "Attach %s to %s", p->link, p->bridge);
	if (p->hairpin)
		pk_ignore(
			sys_write(arena_printf(a, "/sys/class/net/%s/brport/hairpin_mode", p->link),
				  pk_bytes_str("1"), 0, NULL),
			"only its way to itself through a VIP needs this");
	fprintf(stderr, "The container's link %s is attached to %s again.\n", p->link, p->bridge);
	return 0;
}

/* *p borrows from `config` and `result`. */
static bool read_port(struct pk_arena *a, struct bridge_port *p, const json_t *config,
		      const json_t *result)
{
	const json_t *ip = json_array_get(value_at(result, "ips"), 0);
	const char *bits = strchr(value_str(ip, "address"), '/');
	json_t *link;
	size_t i;

	*p = (struct bridge_port){ .bridge = value_str(config, "bridge"),
				   .hairpin = value_flag(config, "hairpinMode") };
	json_array_foreach (value_at(result, "interfaces"), i, link)
		if (value_at(link, "sandbox") == NULL && !value_is(link, "name", p->bridge))
			p->link = value_str(link, "name");
	return p->link != NULL && bits != NULL &&
	       prefix_parse_v4(arena_printf(a, "%s%s", value_str(ip, "gateway"), bits), &p->gateway,
			       &p->bits) &&
	       p->bits > 0;
}

int bridge_repair(struct pk_arena *a, const Ct__Attachment *at, struct pk_err *err)
{
	if (at->n_plugins == 0 || !text_set(at->result))
		return 0;
	json_auto_t *config = json_loads(at->plugins[0], 0, NULL),
		    *result = json_loads(at->result, 0, NULL);
	bool is_builtin = value_is(config, "bridge", BRIDGE_DEVICE);
	struct bridge_port p;

	if ((!is_builtin && !value_is(config, "bridge", OVERLAY_BRIDGE)) ||
	    !read_port(a, &p, config, result))
		return 0;
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int rc = fd < 0       ? pk_err_sys(err, errno, "Open a socket")
		 : is_builtin ? restore_builtin(a, fd, &p, err)
			      : 0;

	if (rc == 0)
		rc = connect_port(a, fd, &p, err);
	sys_close(fd);
	return rc;
}

int bridge_delete(struct pk_arena *a, struct pk_err *err)
{
	for (int waited_ms = 0; sys_list(a, "/sys/class/net/" BRIDGE_DEVICE "/brif").n_all > 0;
	     waited_ms += PORTS_POLL_MS) {
		if (waited_ms >= PORTS_WAIT_MS)
			return pk_err_set(err, PK_ESTATE,
					  "containers still use the bridge " BRIDGE_DEVICE);
		sys_sleep(PORTS_POLL_MS);
	}
	struct ifreq down = request_for(BRIDGE_DEVICE);
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), rc = 0;

	if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &down) != 0 ||
	    ioctl(fd, SIOCBRDELBR, down.ifr_name) != 0)
		rc = errno == ENODEV ? 0 : pk_err_sys(err, errno, "Delete the link " BRIDGE_DEVICE);
	sys_close(fd);
	return rc;
}
