#include "vips/reach_io.h"

#include <errno.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "net/proc.h"
#include "net/work.h"
#include "vips/flows_io.h"

#define ROUND_MS       250
#define EMPTY_ROUND_MS 1000 /* while no VIP has a task */
#define CONNECT_MS     1200 /* TCP repeats a lost SYN after a second */
#define PROBES_MAX     256  /* connections at a time, and pings in a round */
#define PING_ID        0x706b

struct connection {
	struct endpoint at;
	int fd;
	int64_t until_ms;
};

struct prober {
	struct net_loop *loop;
	struct reach *reach; /* NULL once freed */
	net_call_f *changed;
	void *owner;
	struct net_timer *timer;
	struct connection connections[PROBES_MAX];
	size_t connection_count;
	int icmp; /* 0 until the first ping; -1 if it cannot be opened */
	struct net_watch *icmp_watch;
	bool is_listing;
	struct pk_buf unanswered; /* belongs to the pool's thread while is_listing */
};

static struct sockaddr_in address_of(struct endpoint at)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
				     .sin_port = htons(at.port),
				     .sin_addr.s_addr = htonl(at.address) };
}

/* ---- connections ---- */

/* Begins to connect, or asks how far that has come. Returns false at its end. */
static bool advance(struct prober *p, const struct connection *c)
{
	const struct sockaddr_in to = address_of(c->at);
	bool accepted = connect(c->fd, (const struct sockaddr *)&to, sizeof(to)) == 0;

	if (!accepted && (errno == EINPROGRESS || errno == EALREADY) &&
	    net_now_ms(p->loop) < c->until_ms)
		return true;
	reach_result(p->reach, c->at, accepted);
	close(c->fd);
	return false;
}

static void begin_connection(struct prober *p, struct endpoint at)
{
	const struct connection c = {
		at, socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
		net_now_ms(p->loop) + CONNECT_MS
	};

	if (c.fd < 0) /* that is no fault of the backend */
		reach_result(p->reach, at, true);
	else if (advance(p, &c))
		p->connections[p->connection_count++] = c;
}

/* ---- pings, whose sequence number is the backend's port, or 0 for all ports ---- */

static void on_icmp(void *owner, unsigned events)
{
	struct prober *p = owner;
	struct {
		struct iphdr ip;
		struct icmphdr icmp;
	} packet;

	pk_ignore(events, "only reading is wanted");
	for (int k = 0;
	     k < PROBES_MAX && recv(p->icmp, &packet, sizeof(packet), 0) == sizeof(packet); k++) {
		const struct endpoint at = { ntohl(packet.ip.saddr), packet.icmp.un.echo.sequence,
					     IPPROTO_UDP };

		if (packet.icmp.type == ICMP_ECHOREPLY && packet.icmp.un.echo.id == PING_ID)
			reach_result(p->reach, at.port != 0 ? at : endpoint_whole(at), true);
	}
}

static void open_icmp(struct prober *p)
{
	/* A ping to a dead neighbour occupies the send buffer for seconds, and must not keep the others out. */
	const int buffer_bytes = 8 << 20;

	p->icmp = socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMP);
	if (p->icmp < 0) {
		LOG_WARN("vips.no_pings",
			 "error=\"%s\" note=\"UDP backends that this node cannot reach stay in "
			 "their VIPs\"",
			 strerror(errno));
		return;
	}
	pk_ignore(setsockopt(p->icmp, SOL_SOCKET, SO_SNDBUFFORCE, &buffer_bytes,
			     sizeof(buffer_bytes)),
		  "the default suffices for hundreds");
	p->icmp_watch = net_watch_new(p->loop, p->icmp, on_icmp, p, &PK_ERR_INIT);
}

static void ping(struct prober *p, struct endpoint at)
{
	const struct sockaddr_in to = address_of(at);
	uint32_t sum = (uint32_t)htons(ICMP_ECHO << 8) + PING_ID + at.port; /* RFC 1071 */
	const struct icmphdr echo = { .type = ICMP_ECHO,
				      .checksum = (uint16_t) ~(sum + (sum >> 16)),
				      .un.echo = { PING_ID, at.port } };

	if (p->icmp == 0)
		open_icmp(p);
	if (p->icmp > 0)
		pk_ignore(sendto(p->icmp, &echo, sizeof(echo), 0, (const struct sockaddr *)&to,
				 sizeof(to)),
			  "it counts as missed");
}

/* ---- rounds ---- */

static void probe(struct prober *p)
{
	const struct endpoint *suspects = (const void *)p->unanswered.data;
	struct endpoint due[PROBES_MAX];

	for (size_t k = 0; k < p->unanswered.len / sizeof(*suspects); k++)
		reach_suspect(p->reach, suspects[k]);
	size_t count = reach_begin_probes(p->reach, net_now_ms(p->loop), due,
					  PROBES_MAX - p->connection_count);

	for (size_t k = 0; k < count; k++) {
		if (due[k].protocol != IPPROTO_TCP)
			ping(p, due[k]);
		else
			begin_connection(p, due[k]);
	}
	for (size_t k = p->connection_count; k-- > 0;)
		if (!advance(p, &p->connections[k]))
			p->connections[k] = p->connections[--p->connection_count];
	if (reach_conclude(p->reach))
		p->changed(p->owner);
}

static void list_unanswered(void *owner)
{
	flows_list_unanswered(&((struct prober *)owner)->unanswered);
}

static void on_listed(void *owner)
{
	struct prober *p = owner;

	p->is_listing = false;
	if (p->reach != NULL)
		probe(p);
	pk_buf_release(&p->unanswered);
	if (p->reach == NULL)
		free(p);
}

static void begin_round(void *owner)
{
	struct prober *p = owner;

	if (p->is_listing)
		return;
	p->is_listing = p->reach->backends.len > 0;
	net_timer_every(p->timer, p->is_listing ? ROUND_MS : EMPTY_ROUND_MS);
	if (p->is_listing)
		net_work_run_to_end(p->loop, list_unanswered, on_listed, p);
	else
		probe(p);
}

struct prober *prober_new(struct net_loop *l, struct reach *reach, net_call_f *changed, void *owner)
{
	struct prober *p = pk_alloc(sizeof(*p));

	*p = (struct prober){ .loop = l,
			      .reach = reach,
			      .changed = changed,
			      .owner = owner,
			      .timer = net_timer_new(l, begin_round, p) };
	net_timer_every(p->timer, ROUND_MS);
	return p;
}

void prober_free(struct prober *p)
{
	if (p == NULL)
		return;
	net_timer_free(p->timer);
	net_watch_free(p->icmp_watch);
	if (p->icmp > 0)
		close(p->icmp);
	for (size_t k = 0; k < p->connection_count; k++)
		close(p->connections[k].fd);
	p->reach = NULL;
	if (!p->is_listing)
		free(p);
}
