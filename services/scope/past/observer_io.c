/*
 * The observer tells the history, once a second, which connects have failed and which have succeeded since the second before.
 */
#include "base/mem.h"
#include "past/lives.h"
#include "past/parties.h"
#include "past/recorder_io.h"
#include "traffic/traffic_io.h"

/* A link's totals at the last tick. Links are walked in the order of their ids, so these need no table. */
struct counted {
	uint64_t id, failed, connections;
};

struct observer {
	struct hub *hub;
	struct recorder *recorder;
	struct lives lives;
	struct pk_buf counted, counting; /* arrays of struct counted */
	struct pk_buf from_label, to_label;
	json_t *listeners; /* within one tick: party's id -> protocol -> ports; NULL until it is needed */
};

/* A container keeps the party that it had while it ran, so that its end does not rename a link. */
static struct party party_of(const struct observer *o, const struct map_end *end,
			     const char *service, struct pk_buf *label)
{
	struct party p;

	if (service == NULL && lives_find_party(&o->lives, end->container, &p) &&
	    (strcmp(p.view, "services") == 0 || graph_find(o->hub->graph, end->container) == NULL))
		return p;
	return party_of_end(o->hub->graph, end, service, label);
}

static void tell(struct observer *o, const struct link *link, uint64_t failed, uint64_t succeeded)
{
	const struct map_link *l = traffic_map_link(o->hub, link);
	const struct sighting s = {
		.from = party_of(o, &l->from, l->from_service, &o->from_label),
		.to = party_of(o, &l->to, l->service, &o->to_label),
		.to_host = l->to.host,
		.protocol = flow_protocol_name(link->protocol),
		.port = l->port,
		.via = l->via,
		.failed = failed,
		.succeeded = succeeded,
		.failure = link_failure_name(l->failure),
	};

	o->recorder->failed += failed;
	history_see(&o->recorder->history, &s, graph_now_ms(o->hub->graph));
}

static void observe_links(struct observer *o)
{
	size_t count = o->counted.len / sizeof(struct counted), at = 0;
	const struct counted *all = (const struct counted *)(const void *)o->counted.data;
	struct pk_buf last = o->counted;

	pk_buf_clear(&o->counting);
	for (const struct link *l = links_first(traffic_links(o->hub)); l != NULL;
	     l = links_next(l)) {
		const struct counted now = { l->id, l->total.failed, l->total.connections };

		while (at < count && all[at].id < l->id)
			at++;
		const struct counted before = at < count && all[at].id == l->id
						      ? all[at]
						      : (struct counted){ 0 };
		/* A link that is new to us may bring failures that have left its window already. */
		uint64_t failed = l->failure != FLOW_NO_FAILURE ? now.failed - before.failed : 0;
		uint64_t succeeded = now.connections - before.connections;

		if (failed > 0 || (succeeded > 0 && history_is_watching(&o->recorder->history)))
			tell(o, l, failed, succeeded);
		pk_buf_add(&o->counting, &now, sizeof(now));
	}
	o->counted = o->counting;
	o->counting = last;
}

static void add_port(json_t *ports, uint16_t port)
{
	size_t at = 0;

	while (at < json_array_size(ports) && json_integer_value(json_array_get(ports, at)) < port)
		at++;
	if (json_integer_value(json_array_get(ports, at)) != port)
		json_array_insert_new(ports, at, json_integer(port));
}

static void on_listener(void *owner, const struct link_listener *listener)
{
	struct observer *o = owner;
	char *container = *listener->end.container != '\0'
				  ? map_id(TOPOLOGY_CONTAINER, listener->end.container)
				  : NULL;

	/* Only a container's ports belong together: two programs of one name may be unrelated. */
	if (graph_find(o->hub->graph, container) != NULL) {
		struct party p = party_of(o, &(struct map_end){ .container = container }, NULL,
					  &o->to_label);
		json_t *protocols = json_object_get(o->listeners, p.id);

		if (protocols != NULL)
			add_port(value_ensure(protocols, flow_protocol_name(listener->protocol),
					      json_array()),
				 listener->port);
	}
	free(container);
}

/* One walk over all listeners serves all open incidents. */
static void gather_listeners(struct observer *o)
{
	const char *key;
	json_t *link;

	o->listeners = json_object();
	json_object_foreach (o->recorder->history.open, key, link)
		json_object_set_new(o->listeners, value_str(link, "to.id"), json_object());
	links_each_listener(traffic_links(o->hub), NULL, on_listener, o);
}

static json_t *listens(void *owner, const char *party_id, const char *protocol)
{
	struct observer *o = owner;

	if (o->listeners == NULL)
		gather_listeners(o);
	return json_incref(json_object_get(json_object_get(o->listeners, party_id), protocol));
}

static void on_tick(void *owner)
{
	struct observer *o = owner;
	struct history *history = &o->recorder->history;

	lives_observe(&o->lives, o->hub->graph, history);
	observe_links(o);
	recorder_note(o->recorder, history_tick(history, graph_now_ms(o->hub->graph), listens, o));
	json_decref(o->listeners);
	o->listeners = NULL;
}

static int open_part(struct hub *h, void **owner, struct pk_err *err)
{
	struct observer *o = *owner = pk_alloc(sizeof(*o));

	pk_ignore(err, "nothing can fail");
	*o = (struct observer){ .hub = h, .recorder = hub_owner(h, &past_part) };
	return 0;
}

static void close_part(void *owner)
{
	struct observer *o = owner;

	lives_release(&o->lives);
	pk_buf_release(&o->counted);
	pk_buf_release(&o->counting);
	pk_buf_release(&o->from_label);
	pk_buf_release(&o->to_label);
	free(o);
}

const struct hub_part observer_part = {
	.name = "observer",
	.open = open_part,
	.close = close_part,
	.on_tick = on_tick,
};
