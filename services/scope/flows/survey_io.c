#include "flows/survey_io.h"

#include <fcntl.h>
#include <linux/netlink.h>
#include <sched.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uthash.h>

#include "base/mem.h"
#include "flows/holders_io.h"

/* A namespace gets its addresses and its container's processes a moment after it appears. Later they are
 * read in one of so many surveys. */
#define YOUNG_SURVEYS 8

struct netns {
	uint32_t netns;
	int diag_fd, route_fd;        /* -1 if the probe cannot enter the namespace */
	uint32_t first_pid, last_pid; /* of its processes in this survey; 0 if it has none */
	uint64_t age;                 /* in regular surveys */
	bool is_new;
	UT_hash_handle hh;
};

struct surveyor {
	struct means means;
	uint32_t host_netns;
	DIR *proc;
	struct netns *namespaces; /* the probe's own first */
};

static void close_if_open(int fd)
{
	if (fd >= 0)
		close(fd);
}

/* Returns NULL if there are FLOW_NAMESPACES_MAX. */
static struct netns *namespace_of(struct surveyor *s, uint32_t netns)
{
	struct netns *n;

	HASH_FIND(hh, s->namespaces, &netns, sizeof(netns), n);
	if (!n && HASH_COUNT(s->namespaces) < FLOW_NAMESPACES_MAX) {
		n = pk_alloc(sizeof(*n));
		*n = (struct netns){
			.netns = netns, .diag_fd = -1, .route_fd = -1, .is_new = true
		};
		HASH_ADD(hh, s->namespaces, netns, sizeof(netns), n);
	}
	return n;
}

static void forget(struct surveyor *s, struct netns *n)
{
	PK_ASSERT(s->namespaces);
	HASH_DEL(s->namespaces, n);
	close_if_open(n->diag_fd);
	close_if_open(n->route_fd);
	free(n);
}

struct surveyor *surveyor_new(const struct means *means, uint32_t host_netns)
{
	struct surveyor *s = pk_alloc(sizeof(*s));

	s->means = *means;
	s->host_netns = host_netns;
	s->proc = opendir("/proc");
	namespace_of(s, host_netns);
	return s;
}

void surveyor_free(struct surveyor *s)
{
	struct netns *n, *next;

	HASH_ITER (hh, s->namespaces, n, next)
		forget(s, n);
	if (s->proc)
		closedir(s->proc);
	free(s);
}

static void find_namespaces(struct surveyor *s, struct findings *found)
{
	struct netns *n, *next;

	for (n = s->namespaces; n; n = n->hh.next)
		n->first_pid = n->last_pid = 0;
	holders_list_pids(s->proc, &found->pids);
	for (size_t i = 0; i < FINDINGS_COUNT(found->pids, uint32_t); i++) {
		uint32_t pid = *FINDINGS_AT(found->pids, uint32_t, i),
			 netns = holders_netns(s->proc, pid);

		if (netns == 0 || !(n = namespace_of(s, netns)))
			continue;
		n->first_pid = n->first_pid ? n->first_pid : pid;
		n->last_pid = pid;
	}
	HASH_ITER (hh, s->namespaces, n, next)
		if (n->first_pid == 0 && n->netns != s->host_netns)
			forget(s, n);
}

static void subscribe(uint32_t netns, enum netlink_feed feed, struct pk_buf *subscriptions)
{
	struct subscription one = { netlink_subscribe(feed), netns, feed };

	if (one.fd >= 0)
		pk_buf_add(subscriptions, &one, sizeof(one));
}

/* Runs inside the namespace. It subscribes before it dumps, so that nothing falls between the two. */
static void open_sockets(const struct surveyor *s, struct netns *n, struct findings *found,
			 struct pk_buf *subscriptions)
{
	n->diag_fd = netlink_open(NETLINK_SOCK_DIAG);
	n->route_fd = netlink_open(NETLINK_ROUTE);
	if (s->means.bpf != BPF_WORKS)
		subscribe(n->netns, NETLINK_FEED_DESTROYED, subscriptions);
	if (!s->means.has_conntrack)
		return;
	subscribe(n->netns, NETLINK_FEED_TRANSLATIONS, subscriptions);

	int fd = netlink_open(NETLINK_NETFILTER);

	pk_ignore(netlink_dump_translations(fd, n->netns, &found->translations),
		  "then old connections keep the addresses that their sockets have");
	close_if_open(fd);
}

/* Returns false if the process has left the namespace meanwhile, so that the next survey tries again. */
static bool visit(const struct surveyor *s, struct netns *n, struct findings *found,
		  struct pk_buf *subscriptions)
{
	char path[64];
	struct stat info;

	if (n->netns == s->host_netns) {
		open_sockets(s, n, found, subscriptions);
		return true;
	}
	if (!s->means.may_enter_namespaces)
		return true;
	snprintf(path, sizeof(path), "%u/ns/net", n->first_pid);

	int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	int there = openat(dirfd(s->proc), path, O_RDONLY | O_CLOEXEC);
	bool is_there = there >= 0 && fstat(there, &info) == 0 && info.st_ino == n->netns;

	/* The first call proves that the thread may come back. */
	if (is_there && home >= 0 && setns(home, CLONE_NEWNET) == 0 &&
	    setns(there, CLONE_NEWNET) == 0) {
		open_sockets(s, n, found, subscriptions);

		int rc = setns(home, CLONE_NEWNET);

		PK_ASSERT(rc == 0);
	}
	close_if_open(home);
	close_if_open(there);
	return is_there;
}

/* A pod's first process only holds its namespaces. */
static void find_member(const struct surveyor *s, const struct netns *n, struct flow_process *out)
{
	if (holders_describe(s->proc, n->first_pid, out) && strcmp(out->name, "/pause") != 0)
		return;
	if (!holders_describe(s->proc, n->last_pid, out))
		out->pid = 0;
}

static void survey_namespace(struct surveyor *s, struct netns *n, const struct survey_plan *plan,
			     struct findings *found, struct pk_buf *subscriptions)
{
	struct namespace_finding result = { .netns = n->netns };
	bool is_new = n->is_new, is_dumped = is_new || plan->is_regular;

	if (is_new)
		n->is_new = !visit(s, n, found, subscriptions);
	n->age += plan->is_regular;
	if (is_dumped &&
	    (n->age < YOUNG_SURVEYS || n->age % YOUNG_SURVEYS == 0 || n->netns == s->host_netns)) {
		if (n->netns != s->host_netns)
			find_member(s, n, &result.member);
		result.has_networks = netlink_dump_networks(n->route_fd, &result);
	}
	if (is_dumped)
		result.has_listeners = netlink_dump_listeners(n->diag_fd, n->netns,
							      &found->sockets);
	if (is_dumped &&
	    (is_new || plan->dumps_everything || numbers_find(&plan->busy, n->netns) >= 0))
		result.has_connections = netlink_dump_connections(n->diag_fd, n->netns,
								  &found->sockets);
	pk_buf_add(&found->namespaces, &result, sizeof(result));
}

void surveyor_run(struct surveyor *s, const struct survey_plan *plan, struct findings *found,
		  struct pk_buf *subscriptions)
{
	if (s->proc) {
		find_namespaces(s, found);
		holders_find(s->proc, &plan->inodes, found);
	}
	for (struct netns *n = s->namespaces; n; n = n->hh.next)
		survey_namespace(s, n, plan, found, subscriptions);
}
