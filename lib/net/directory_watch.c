#include "net/directory_watch.h"

#include <limits.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/mem.h"
#include "net/proc.h"

#define GATHER_MS        100 /* a writer may replace several files that belong together */
#define POLL_MS          1000
#define BLIND_POLL_MS    200
#define EVENTS           (IN_MOVED_TO | IN_CLOSE_WRITE | IN_DELETE | IN_ATTRIB)
#define EVENTS_EACH_READ 16

struct net_directory_watch {
	int fd; /* of inotify, or -1 */
	struct net_watch *events;
	struct net_timer *soon, *regular;
};

static void on_events(void *owner, unsigned ready)
{
	struct net_directory_watch *w = owner;
	char events[EVENTS_EACH_READ * (sizeof(struct inotify_event) + NAME_MAX + 1)];

	pk_ignore(ready, "readable is all that was asked for");
	if (read(w->fd, events, sizeof(events)) > 0 && !net_timer_active(w->soon))
		net_timer_start(w->soon, GATHER_MS, 0);
}

struct net_directory_watch *net_directory_watch_new(struct net_loop *l, const char *path,
						    net_call_f *look, void *owner)
{
	struct net_directory_watch *w = pk_alloc(sizeof(*w));

	w->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (w->fd >= 0 && inotify_add_watch(w->fd, path, EVENTS) >= 0)
		w->events = net_watch_new(l, w->fd, on_events, w, NULL);
	w->soon = net_timer_new(l, look, owner);
	w->regular = net_timer_new(l, look, owner);
	net_timer_every(w->regular, w->events != NULL ? POLL_MS : BLIND_POLL_MS);
	return w;
}

void net_directory_watch_free(struct net_directory_watch *w)
{
	if (w == NULL)
		return;
	net_watch_free(w->events);
	if (w->fd >= 0)
		pk_ignore(close(w->fd), "nothing was written to it");
	net_timer_free(w->soon);
	net_timer_free(w->regular);
	free(w);
}
