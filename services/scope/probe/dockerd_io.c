#include "probe/dockerd_io.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/queue.h>
#include <sys/un.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "probe/describe.h"
#include "probe/docker_controls_io.h"
#include "probe/processes_io.h"
#include "probe/tasks_io.h"

#define SEEK_MS         1000 /* no event tells that an Engine has begun to answer */
#define PING_MS         5000
#define PING_TIMEOUT_MS 10000
#define INSPECT_TIMEOUT_MS                                                                         \
	60000               /* an inspection waits while the Engine starts or stops the container */
#define INSPECTIONS_MAX   8 /* under way at once */
#define CONTROL_CONNS_MAX 128
#define EVENT_BYTES_MAX   (1u << 20)

struct inspection {
	struct dockerd *d;
	char *id;
	struct net_http_call *call; /* NULL while it waits */
	inspected_f *done;          /* or NULL */
	void *owner;
	TAILQ_ENTRY(inspection) entry;
};

TAILQ_HEAD(inspections, inspection);

struct dockerd {
	struct probe *probe;
	const char *socket;
	struct net_http_client *watching, *controlling;
	struct net_timer *timer;             /* seeks the Engine, or pings it */
	struct net_timer *pump;              /* starts the inspections that wait */
	struct net_http_call *events, *poll; /* `poll` is the list of containers, or a ping */
	struct pk_buf lines;
	bool is_connected;
	struct inspections waiting, running;
	size_t running_count;
	json_t *stale; /* the set of ids that wait without an owner */
};

static void lose_engine(struct dockerd *d, const char *reason);

void dockerd_add_words(const struct net_http_answer *a, struct pk_buf *out)
{
	json_auto_t *body = value_parse(a->body, &PK_ERR_INIT);
	const char *message = value_text(body, "message");
	struct pk_bytes words = message != NULL ? pk_bytes_str(message) : a->body;

	if (words.len > 0)
		pk_utf8_add_line(out, pk_utf8_cut(pk_text_trim(words), 1000));
	else
		pk_buf_printf(out, "The Docker Engine answers %u.", a->status);
}

/* ---- inspections ----------------------------------------------------------------------------- */

static void renew(struct dockerd *d, const char *id, const json_t *inspected)
{
	struct probe *p = d->probe;
	struct probe_container *c = inventory_add(p->inventory, RUNTIME_DOCKER, id);
	uint64_t generation = inventory_generation(p->inventory);
	struct map_node draft;

	if (c == NULL)
		return;
	inventory_draft(c, &draft);
	mask_release(&c->mask);
	tasks_describe_docker(c, inspected, &draft);
	describe_docker_container(&draft, inspected, &c->mask);
	c->is_running = draft.started_ms != 0;
	c->memory_limit_bytes = (uint64_t)value_int(inspected, "HostConfig.Memory");
	c->cpu_limit_milli = (uint64_t)value_int(inspected, "HostConfig.NanoCpus") / 1000000;
	if (c->oom_events == 0 && value_flag(inspected, "State.OOMKilled"))
		c->oom_events = 1;
	if (p->options.controls && !c->is_task)
		docker_controls_offer(&draft);
	inventory_describe(p->inventory, c, &draft);
	if (generation != inventory_generation(p->inventory))
		processes_scan_soon(p->processes);
}

static void finish_inspection(struct inspection *i, const json_t *inspected, const char *problem)
{
	if (i->done != NULL)
		i->done(i->owner, inspected, problem);
	free(i->id);
	free(i);
}

static void note_change(struct dockerd *d, const char *id)
{
	if (id != NULL && strlen(id) == CONTAINER_ID_BYTES &&
	    strspn(id, "0123456789abcdef") == CONTAINER_ID_BYTES && value_set_add(d->stale, id))
		dockerd_inspect(d, id, NULL, NULL);
}

static void on_inspected(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct inspection *i = owner;
	struct dockerd *d = i->d;
	struct probe_container *c = inventory_find(d->probe->inventory, pk_bytes_str(i->id));
	json_auto_t *inspected = a != NULL && a->status == 200 ? value_parse(a->body, &PK_ERR_INIT)
							       : NULL;
	struct pk_buf problem = PK_BUF_INIT;

	TAILQ_REMOVE(&d->running, i, entry);
	d->running_count--;
	if (inspected != NULL)
		renew(d, i->id, inspected);
	else if (a == NULL)
		pk_buf_printf(&problem, "The Docker Engine does not answer: %s.", err->text);
	else if (a->status != 404)
		dockerd_add_words(a, &problem);
	else if (c != NULL)
		inventory_remove(d->probe->inventory, c);
	if (problem.len > 0)
		LOG_WARN("docker.inspect", "container=%s error=\"%s\"", i->id,
			 pk_buf_str(&problem));
	if (a == NULL && err->code == PK_ETIMEDOUT)
		note_change(d, i->id);
	finish_inspection(i, inspected, problem.len > 0 ? pk_buf_str(&problem) : NULL);
	pk_buf_release(&problem);
	net_timer_start(d->pump, 0, 0);
	if (a == NULL &&
	    err->code != PK_ETIMEDOUT) /* the list at its return makes up for this one */
		lose_engine(d, err->text);
}

static bool is_being_inspected(const struct dockerd *d, const char *id)
{
	const struct inspection *i;

	TAILQ_FOREACH (i, &d->running, entry)
		if (strcmp(i->id, id) == 0)
			return true;
	return false;
}

static void start_inspections(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_inspected };
	struct dockerd *d = owner;

	for (struct inspection *i = TAILQ_FIRST(&d->waiting), *next;
	     i != NULL && d->running_count < INSPECTIONS_MAX; i = next) {
		next = TAILQ_NEXT(i, entry);
		if (is_being_inspected(d, i->id))
			continue;
		char *target = pk_asprintf("/containers/%s/json", i->id);
		const struct net_http_ask ask = { .target = target,
						  .timeout_ms = INSPECT_TIMEOUT_MS };

		json_object_del(d->stale, i->id);
		TAILQ_REMOVE(&d->waiting, i, entry);
		TAILQ_INSERT_TAIL(&d->running, i, entry);
		d->running_count++;
		i->call = net_http_call(d->watching, &ask, &ops, i);
		free(target);
	}
}

struct inspection *dockerd_inspect(struct dockerd *d, const char *id, inspected_f *done,
				   void *owner)
{
	struct inspection *i = pk_alloc(sizeof(*i));

	*i = (struct inspection){ .d = d, .id = pk_strdup(id), .done = done, .owner = owner };
	if (done != NULL) /* somebody waits for it */
		TAILQ_INSERT_HEAD(&d->waiting, i, entry);
	else
		TAILQ_INSERT_TAIL(&d->waiting, i, entry);
	net_timer_start(d->pump, 0, 0);
	return i;
}

void dockerd_forget_inspection(struct inspection *i)
{
	if (i != NULL)
		i->done = NULL;
}

static void fail_inspections(struct inspections *list)
{
	for (struct inspection *i = TAILQ_FIRST(list), *next; i != NULL; i = next) {
		next = TAILQ_NEXT(i, entry);
		if (i->call != NULL)
			net_http_call_cancel(i->call);
		finish_inspection(i, NULL, "The Docker Engine has gone away.");
	}
	TAILQ_INIT(list);
}

/* ---- events and the list --------------------------------------------------------------------- */

static void take_event(struct dockerd *d, struct pk_bytes line)
{
	static const char *const idle[] = {
		"exec_", "attach", "detach", "resize", "top", "archive-"
	};
	json_auto_t *event = value_parse(line, &PK_ERR_INIT);
	const char *action = value_str(event, "Action"), *id = value_str(event, "Actor.ID");

	if (value_is(event, "Type", "network"))
		note_change(d, value_text(event, "Actor.Attributes.container"));
	if (!value_is(event, "Type", "container"))
		return;
	for (size_t i = 0; i < PK_COUNT(idle); i++)
		if (strncmp(action, idle[i], strlen(idle[i])) == 0)
			return;
	struct probe_container *c = inventory_find(d->probe->inventory, pk_bytes_str(id));

	if (c != NULL && strcmp(action, "oom") == 0)
		c->oom_events++;
	note_change(d, id);
}

static void on_event_bytes(void *owner, struct pk_bytes piece)
{
	struct dockerd *d = owner;
	const uint8_t *end;
	size_t at = 0;

	pk_buf_add_bytes(&d->lines, piece);
	while (at < d->lines.len && (end = memchr(d->lines.data + at, '\n', d->lines.len - at))) {
		size_t len = (size_t)(end - d->lines.data) - at;

		take_event(d, pk_bytes(d->lines.data + at, len));
		at += len + 1;
	}
	pk_buf_drop(&d->lines, d->lines.len - at > EVENT_BYTES_MAX ? d->lines.len : at);
}

static void on_listed(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct dockerd *d = owner;
	json_auto_t *list = a != NULL ? value_parse(a->body, &PK_ERR_INIT) : NULL;
	const struct inventory *v = d->probe->inventory;
	json_t *item;
	size_t i;

	d->poll = NULL;
	if (!json_is_array(list)) {
		lose_engine(d, a == NULL ? err->text : "it does not list its containers");
		return;
	}
	LOG_INFO("docker.connected", "socket=%s containers=%zu", d->socket, json_array_size(list));
	d->is_connected = true;
	probe_clear_blind_spot(d->probe, BLIND_DOCKER);
	json_array_foreach (list, i, item)
		note_change(d, value_text(item, "Id"));
	/* Those that were removed meanwhile go when their inspections fail. */
	for (const struct probe_container *c = NULL; (c = inventory_next(v, c)) != NULL;)
		if (c->runtime == RUNTIME_DOCKER)
			note_change(d, c->id);
	net_timer_start(d->timer, PING_MS, PING_MS);
}

static void on_event_head(void *owner, const struct net_http_answer *a)
{
	static const struct net_http_call_ops ops = { .on_done = on_listed };
	const struct net_http_ask ask = { .target = "/containers/json?all=1",
					  .timeout_ms = INSPECT_TIMEOUT_MS };
	struct dockerd *d = owner;

	if (a->status == 200)
		d->poll = net_http_call(d->watching, &ask, &ops, d);
}

static void on_events_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct dockerd *d = owner;

	d->events = NULL;
	lose_engine(d, a == NULL          ? err->text
		       : a->status == 200 ? "it has ended its events"
					  : "it refuses to send events");
}

/* ---- the connection -------------------------------------------------------------------------- */

static void drop_calls(struct dockerd *d)
{
	if (d->events != NULL)
		net_http_call_cancel(d->events);
	if (d->poll != NULL)
		net_http_call_cancel(d->poll);
	d->events = d->poll = NULL;
	d->is_connected = false;
	fail_inspections(&d->running);
	fail_inspections(&d->waiting);
	d->running_count = 0;
	json_object_clear(d->stale);
	pk_buf_release(&d->lines);
}

static void lose_engine(struct dockerd *d, const char *reason)
{
	const struct inventory *v = d->probe->inventory;

	LOG_DEBUG("docker.lost", "reason=\"%s\"", reason);
	drop_calls(d);
	for (const struct probe_container *c = NULL; (c = inventory_next(v, c)) != NULL;) {
		if (c->runtime != RUNTIME_DOCKER || map_node_get(c->node, "silent_since") != NULL)
			continue;
		map_node_set(c->node, "silent_since", stamp_time(net_wall_ms()).text);
		map_node_clear(c->node, FACTS_CONTROLS, "");
	}
	probe_set_blind_spot(d->probe, BLIND_DOCKER,
			     "The Docker Engine at %s does not answer, so the state of its "
			     "containers is unknown; start it.",
			     d->socket);
	probe_changed(d->probe);
	net_timer_start(d->timer, SEEK_MS, SEEK_MS);
}

/* Returns 0 if an Engine of our PID namespace listens, EXDEV if one outside does, or the errno of the connect. */
static int knock(const struct dockerd *d)
{
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct ucred peer;
	socklen_t len = sizeof(peer);

	if (fd < 0)
		return errno;
	snprintf(to.sun_path, sizeof(to.sun_path), "%s", d->socket);
	bool answers = connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 &&
		       getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0;
	int result = !answers ? errno : peer.pid == 0 ? EXDEV : 0;

	close(fd);
	return result;
}

static void seek_engine(struct dockerd *d)
{
	static const struct net_http_call_ops ops = { .on_head = on_event_head,
						      .on_bytes = on_event_bytes,
						      .on_done = on_events_done };
	int error = knock(d);

	if (error == EACCES)
		probe_set_blind_spot(d->probe, BLIND_DOCKER,
				     "The probe may not open %s, so it cannot see Docker's "
				     "containers; run it as root or in the socket's group.",
				     d->socket);
	else if (error == EXDEV)
		probe_set_blind_spot(
			d->probe, BLIND_DOCKER,
			"The Docker Engine at %s runs outside the probe's PID namespace, "
			"so its containers are left out; run the probe with --pid=host.",
			d->socket);
	if (error != 0)
		return;
	/* The Engine answers a moment before it subscribes us, which `since` makes up for. */
	char *target = pk_asprintf("/events?since=%" PRId64 ".%03d000000", net_wall_ms() / 1000,
				   (int)(net_wall_ms() % 1000));
	const struct net_http_ask ask = { .target = target, .timeout_ms = INSPECT_TIMEOUT_MS };

	d->events = net_http_call(d->watching, &ask, &ops, d);
	free(target);
}

static void on_pong(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct dockerd *d = owner;

	d->poll = NULL;
	if (a == NULL)
		lose_engine(d, err->text);
}

static void on_timer(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_pong };
	const struct net_http_ask ping = { .target = "/_ping", .timeout_ms = PING_TIMEOUT_MS };
	struct dockerd *d = owner;

	if (d->events == NULL)
		seek_engine(d);
	else if (d->is_connected && d->poll == NULL)
		d->poll = net_http_call(d->watching, &ping, &ops, d);
}

const char *dockerd_socket(const struct dockerd *d)
{
	return d->socket;
}

struct net_http_client *dockerd_client(const struct dockerd *d)
{
	return d->controlling;
}

bool dockerd_is_connected(const struct dockerd *d)
{
	return d->is_connected;
}

struct dockerd *dockerd_new(struct probe *p)
{
	const char *socket = p->options.docker_socket;

	if (socket[0] == '\0')
		return NULL;
	struct dockerd *d = pk_alloc(sizeof(*d));
	/* The events and a ping each have a connection beside those of the inspections. */
	struct net_http_client_opts opts = { .host = socket[0] == '/' ? socket
								      : socket + strlen("unix://"),
					     .conns_max = INSPECTIONS_MAX + 2 };

	*d = (struct dockerd){ .probe = p,
			       .socket = opts.host,
			       .watching = net_http_client_new(p->loop, &opts),
			       .timer = net_timer_new(p->loop, on_timer, d),
			       .pump = net_timer_new(p->loop, start_inspections, d),
			       .stale = json_object() };
	opts.conns_max = CONTROL_CONNS_MAX;
	d->controlling = net_http_client_new(p->loop, &opts);
	TAILQ_INIT(&d->waiting);
	TAILQ_INIT(&d->running);
	net_timer_start(d->timer, SEEK_MS, SEEK_MS);
	seek_engine(d);
	return d;
}

void dockerd_free(struct dockerd *d)
{
	if (d == NULL)
		return;
	drop_calls(d);
	net_http_client_free(d->watching);
	net_http_client_free(d->controlling);
	net_timer_free(d->timer);
	net_timer_free(d->pump);
	json_decref(d->stale);
	free(d);
}
