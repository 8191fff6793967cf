#include "flows/flows_io.h"

#include <linux/capability.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "flows/bpf_io.h"
#include "flows/survey_io.h"
#include "net/proc.h"

#define INITIAL_PID_NAMESPACE  0xEFFFFFFCU
/* Regular surveys take at most one part in SURVEY_COST_SHARE of a core, within these intervals. */
#define SURVEY_COST_SHARE      200
#define SURVEY_EVERY_MS_MIN    1000
#define SURVEY_EVERY_MS_MAX    5000
#define URGENT_COST_SHARE      20
#define FULL_DUMP_EVERY_MS     60000 /* with BPF, this finds the sockets of other cgroups */
#define CONVERSATIONS_EVERY_MS 500
/* After events have woken the loop, further ones wait for so long. Without root their buffer is small. */
#define QUIET_STEP_MS          CONVERSATIONS_EVERY_MS /* between two steps while no event comes */
#define REST_MS                20
#define REST_MS_UNPRIVILEGED   2
#define READY_MAX              256

struct feed {
	struct subscription subscription;
	LIST_ENTRY(feed) link;
};

struct flows {
	struct net_loop *loop;
	struct flows_config config;
	struct means means;
	struct pk_buf names, blind_spots;
	struct tracker *tracker;
	struct hooks *hooks; /* NULL without BPF */
	struct net_timer *step, *rest;
	int64_t conversations_due_ms;

	LIST_HEAD(, feed) feeds;
	int epoll_fd; /* over the feeds and the ring of BPF */
	struct net_watch *watch;
	uint64_t lost_by_closed_feeds;

	pthread_t
		thread; /* makes the surveys; it is not one of the pool's, because it changes its namespace */
	sem_t planned;
	struct net_async *surveyed;
	atomic_bool is_closing;
	/* The thread owns these while `is_surveying`. */
	struct surveyor *surveyor;
	struct survey_plan plan;
	struct findings found;
	struct pk_buf subscriptions;
	int64_t survey_cost_us;

	bool is_surveying;
	int64_t regular_due_ms, urgent_due_ms, full_dump_due_ms;
	uint64_t lost_at_full_dump;
};

/* ---- events ------------------------------------------------------------------------------- */

/* BPF comes first, because conntrack has reported a connection before BPF calls it established. */
static void read_events(struct flows *f)
{
	struct epoll_event ready[READY_MAX];

	tracker_set_time(f->tracker, net_now_fresh_us() / 1000);
	if (f->hooks)
		hooks_read_events(f->hooks, f->tracker);

	int count = epoll_wait(f->epoll_fd, ready, READY_MAX, 0);

	for (int i = 0; i < count; i++) {
		const struct subscription *s = ready[i].data.ptr;

		if (s)
			netlink_read_feed(s->fd, s->feed, s->netns, f->tracker);
	}
}

static void on_events(void *owner, unsigned events)
{
	struct flows *f = owner;

	(void)events;
	read_events(f);
	net_timer_every(f->step, TRACKER_STEP_MS);
	net_watch_want(f->watch, 0);
	net_timer_start(f->rest, f->means.may_use_conntrack ? REST_MS : REST_MS_UNPRIVILEGED, 0);
}

static void on_rested(void *owner)
{
	struct flows *f = owner;

	net_watch_want(f->watch, NET_READABLE);
}

static void watch(struct flows *f, int fd, struct subscription *subscription)
{
	struct epoll_event wanted = { .events = EPOLLIN, .data.ptr = subscription };

	pk_ignore(epoll_ctl(f->epoll_fd, EPOLL_CTL_ADD, fd, &wanted),
		  "a feed that is not read overflows, and that is counted");
}

static void close_feed(struct flows *f, struct feed *feed)
{
	int fd = feed->subscription.fd;

	f->lost_by_closed_feeds += netlink_lost(fd);
	/* A child that has not yet called exec would keep a closed descriptor in the set. */
	pk_ignore(epoll_ctl(f->epoll_fd, EPOLL_CTL_DEL, fd, NULL), "it may never have been added");
	close(fd);
	LIST_REMOVE(feed, link);
	free(feed);
}

static void adopt_feeds(struct flows *f)
{
	for (size_t i = 0; i < FINDINGS_COUNT(f->subscriptions, struct subscription); i++) {
		struct feed *feed = pk_alloc(sizeof(*feed));

		feed->subscription = *FINDINGS_AT(f->subscriptions, struct subscription, i);
		LIST_INSERT_HEAD(&f->feeds, feed, link);
		watch(f, feed->subscription.fd, &feed->subscription);
	}
	pk_buf_release(&f->subscriptions);
}

/* Closes the feeds of all namespaces that the findings lack. */
static void close_feeds_except(struct flows *f, const struct findings *found)
{
	struct pk_buf alive = PK_BUF_INIT;

	for (size_t i = 0; i < FINDINGS_COUNT(found->namespaces, struct namespace_finding); i++)
		numbers_add(&alive,
			    FINDINGS_AT(found->namespaces, struct namespace_finding, i)->netns);
	numbers_sort(&alive);
	for (struct feed *feed = LIST_FIRST(&f->feeds), *next; feed; feed = next) {
		next = LIST_NEXT(feed, link);
		if (numbers_find(&alive, feed->subscription.netns) < 0)
			close_feed(f, feed);
	}
	pk_buf_release(&alive);
}

/* ---- surveys ------------------------------------------------------------------------------ */

static int64_t thread_cpu_us(void)
{
	struct timespec t = { 0 };

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static void *survey_until_closed(void *owner)
{
	struct flows *f = owner;

	net_thread_block_signals();
	for (;;) {
		if (sem_wait(&f->planned) != 0)
			continue;
		if (f->is_closing)
			return NULL;

		int64_t begin_us = thread_cpu_us();

		surveyor_run(f->surveyor, &f->plan, &f->found, &f->subscriptions);
		f->survey_cost_us = thread_cpu_us() - begin_us;
		net_async_send(f->surveyed);
	}
}

static int64_t interval_ms(int64_t cost_us, int64_t share, int64_t least_ms)
{
	int64_t ms = cost_us * share / 1000;

	return ms < least_ms ? least_ms : ms > SURVEY_EVERY_MS_MAX ? SURVEY_EVERY_MS_MAX : ms;
}

static void on_surveyed(void *owner)
{
	struct flows *f = owner;
	int64_t now_ms = net_now_ms(f->loop);

	f->is_surveying = false;
	net_timer_every(f->step, TRACKER_STEP_MS);
	adopt_feeds(f);
	read_events(f);
	tracker_take_findings(f->tracker, &f->plan, &f->found);
	close_feeds_except(f, &f->found);
	if (f->plan.is_regular)
		f->regular_due_ms = now_ms + interval_ms(f->survey_cost_us, SURVEY_COST_SHARE,
							 SURVEY_EVERY_MS_MIN);
	f->urgent_due_ms = now_ms + (f->plan.is_regular ? 0
							: interval_ms(f->survey_cost_us,
								      URGENT_COST_SHARE, 0));
	survey_plan_release(&f->plan);
	findings_release(&f->found);
}

static void survey_if_due(struct flows *f)
{
	int64_t now_ms = net_now_ms(f->loop);
	bool is_regular = now_ms >= f->regular_due_ms;

	if (f->is_surveying ||
	    !(is_regular || (tracker_needs_survey(f->tracker) && now_ms >= f->urgent_due_ms)))
		return;
	f->plan = (struct survey_plan){ .is_regular = is_regular, .dumps_everything = !f->hooks };
	if (f->hooks && is_regular &&
	    (now_ms >= f->full_dump_due_ms || hooks_lost(f->hooks) != f->lost_at_full_dump)) {
		f->plan.dumps_everything = true;
		f->full_dump_due_ms = now_ms + FULL_DUMP_EVERY_MS;
		f->lost_at_full_dump = hooks_lost(f->hooks);
	}
	tracker_plan_survey(f->tracker, &f->plan);
	f->is_surveying = true;
	sem_post(&f->planned);
}

static void on_step(void *owner)
{
	struct flows *f = owner;
	struct pk_buf update = PK_BUF_INIT;

	read_events(f);
	if (f->hooks && net_now_ms(f->loop) >= f->conversations_due_ms) {
		f->conversations_due_ms = net_now_ms(f->loop) + CONVERSATIONS_EVERY_MS -
					  TRACKER_STEP_MS / 2;
		hooks_read_conversations(f->hooks, f->tracker);
	}
	tracker_step(f->tracker, &update);
	survey_if_due(f);
	bool is_quiet = f->watch != NULL && !tracker_has_pending(f->tracker) &&
			!tracker_needs_survey(f->tracker);

	net_timer_every(f->step, is_quiet ? QUIET_STEP_MS : TRACKER_STEP_MS);
	if (update.len > 0)
		f->config.changed(f->config.owner, pk_buf_bytes(&update));
	pk_buf_release(&update);
}

/* ---- start and end ------------------------------------------------------------------------ */

static uint32_t own_namespace(const char *path)
{
	struct stat info;

	return stat(path, &info) == 0 ? (uint32_t)info.st_ino : 0;
}

static bool has_capability(unsigned capability)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = { 0 };

	return syscall(SYS_capget, &header, sets) == 0 &&
	       (sets[CAP_TO_INDEX(capability)].effective & CAP_TO_MASK(capability));
}

static void find_means(struct flows *f, uint32_t pid_namespace)
{
	struct means *m = &f->means;

	m->may_use_conntrack = has_capability(CAP_NET_ADMIN);
	m->may_see_all_users = has_capability(CAP_SYS_PTRACE) &&
			       (has_capability(CAP_DAC_READ_SEARCH) ||
				has_capability(CAP_DAC_OVERRIDE));
	m->may_enter_namespaces = has_capability(CAP_SYS_ADMIN) && m->may_see_all_users;
	m->has_diag = netlink_has_diag();
	m->has_conntrack = m->may_use_conntrack && netlink_has_conntrack();
	if (f->config.without_bpf)
		m->bpf = BPF_TURNED_OFF;
	else
		f->hooks = hooks_open(pid_namespace, &m->bpf, &m->bpf_error);
	means_write_names(m, &f->names);
	means_write_blind_spots(m, &f->blind_spots);
	pk_buf_add_u8(&f->names, '\0');
	pk_buf_add_u8(&f->blind_spots, '\0');
}

struct flows *flows_open(struct net_loop *loop, const struct flows_config *config)
{
	struct flows *f = pk_alloc(sizeof(*f));
	uint32_t pid_namespace = own_namespace("/proc/self/ns/pid");
	uint32_t host_netns = own_namespace("/proc/self/ns/net");

	f->loop = loop;
	f->config = *config;
	find_means(f, pid_namespace);
	f->tracker = tracker_new(&(struct tracker_config){
		.window_ms = config->window_ms,
		.host_netns = host_netns,
		.uid = geteuid(),
		.has_bpf = f->hooks != NULL,
		.sees_all_users = f->means.may_see_all_users,
		.sees_all_processes = pid_namespace == INITIAL_PID_NAMESPACE,
		.container_of = config->container_of,
		.owner = config->owner });
	f->surveyor = surveyor_new(&f->means, host_netns);
	f->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (f->hooks)
		watch(f, hooks_fd(f->hooks), NULL);
	/* Without the watch, events are still read at each step. */
	f->watch = f->epoll_fd >= 0 ? net_watch_new(loop, f->epoll_fd, on_events, f, NULL) : NULL;
	f->rest = net_timer_new(loop, on_rested, f);
	f->step = net_timer_new(loop, on_step, f);
	net_timer_every(f->step, TRACKER_STEP_MS);
	f->surveyed = net_async_new(loop, on_surveyed, f);
	sem_init(&f->planned, 0, 0);

	int rc = pthread_create(&f->thread, NULL, survey_until_closed, f);

	PK_ASSERT(rc == 0);
	survey_if_due(f);
	return f;
}

void flows_close(struct flows *f)
{
	if (!f)
		return;
	f->is_closing = true;
	sem_post(&f->planned);
	pthread_join(f->thread, NULL);
	sem_destroy(&f->planned);
	net_async_free(f->surveyed);
	net_timer_free(f->step);
	net_timer_free(f->rest);
	net_watch_free(f->watch);
	hooks_close(f->hooks);
	tracker_free(f->tracker);
	pk_buf_release(&f->names);
	pk_buf_release(&f->blind_spots);
	adopt_feeds(f);
	close_feeds_except(f, &(struct findings){ 0 });
	if (f->epoll_fd >= 0)
		close(f->epoll_fd);
	surveyor_free(f->surveyor);
	survey_plan_release(&f->plan);
	findings_release(&f->found);
	free(f);
}

void flows_write_whole(struct flows *f, struct pk_buf *out)
{
	tracker_write_whole(f->tracker, out);
}

const char *flows_means(const struct flows *f)
{
	return (const char *)f->names.data;
}

const char *flows_blind_spots(const struct flows *f)
{
	return (const char *)f->blind_spots.data;
}

uint64_t flows_lost_events(const struct flows *f)
{
	uint64_t lost = f->lost_by_closed_feeds + tracker_lost(f->tracker);
	const struct feed *feed;

	LIST_FOREACH (feed, &f->feeds, link)
		lost += netlink_lost(feed->subscription.fd);
	return lost + (f->hooks ? hooks_lost(f->hooks) : 0);
}

void flows_each_listening(const struct flows *f, flow_ports_f *each, void *owner)
{
	tracker_each_listening(f->tracker, each, owner);
}
