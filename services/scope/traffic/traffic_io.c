#include "traffic/traffic_io.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/log.h"
#include "base/mem.h"

#define RENAMED_EACH_STEP 2000
#define COMPLAIN_EVERY_MS 60000

static_assert((int)FLOW_REFUSED == LINK_REFUSED && (int)FLOW_TIMEOUT == LINK_TIMEOUT &&
		      (int)FLOW_UNREACHABLE == LINK_UNREACHABLE,
	      "the causes of failures have equal numbers");

struct traffic {
	struct hub *hub;
	struct links *links;
	struct net_timer *step;
	const struct link *next_to_rename; /* NULL unless a round is under way */
	bool wants_renaming;
	uint64_t refused_messages;
	int64_t complain_from_ms;

	struct map_link link; /* the latest result of traffic_map_link */
	struct pk_arena texts;
	struct pk_buf text;
};

/* Returns the text that was built in t->text, and empties that. */
static const char *take_text(struct traffic *t)
{
	const char *text = pk_arena_text(&t->texts, pk_buf_bytes(&t->text));

	pk_buf_clear(&t->text);
	return text;
}

static const char *address_text(struct traffic *t, const struct flow_ip *ip)
{
	char text[FLOW_IP_TEXT_BYTES];

	return pk_arena_text(&t->texts, pk_bytes_str(flow_ip_text(ip, text)));
}

static struct map_end map_end_of(struct traffic *t, const struct link_end *end)
{
	struct map_end out = { .host = end->host[0] ? end->host : NULL,
			       .address = address_text(t, &end->address) };

	if (end->container[0]) {
		map_text_add(&t->text, pk_bytes_str(end->container), true);

		char *id = map_id(TOPOLOGY_CONTAINER, take_text(t));

		out.container = pk_arena_text(&t->texts, pk_bytes_str(id));
		free(id);
	}
	if (end->pid != 0) {
		pk_buf_add_bytes(&t->text, map_id_name(end->host));
		pk_buf_printf(&t->text, ";%" PRIu32, end->pid);
		out.process = take_text(t);
		map_text_add(&t->text, pk_bytes_str(end->name), true);
		out.name = take_text(t);
	}
	return out;
}

static const struct map_link *map_link_of(struct traffic *t, const struct link *link)
{
	pk_arena_reset(&t->texts);
	t->link = (struct map_link){ .port = link->port,
				     .is_udp = link->protocol == FLOW_UDP,
				     .failure = (enum link_failure)link->failure,
				     .count = link->window.connections,
				     .failed = link->window.failed,
				     .bytes_sent = link->window.bytes_sent,
				     .bytes_received = link->window.bytes_received,
				     .retransmits = link->window.retransmits,
				     .rtt_us = link->rtt_us,
				     .server_retransmits = link->server_retransmits,
				     .server_rtt_us = link->server_rtt_us };
	t->link.from = map_end_of(t, &link->from);
	t->link.to = map_end_of(t, &link->to);
	if (link->dialled_port != link->port || !flow_ip_eq(&link->dialled, &link->to.address)) {
		t->link.dialled = address_text(t, &link->dialled);
		t->link.dialled_port = link->dialled_port;
	}
	hub_name_link(t->hub, &t->link);
	return &t->link;
}

static void on_link_changed(void *owner, const struct link *link, bool is_gone)
{
	struct traffic *t = owner;
	char set[32];

	if (is_gone && link == t->next_to_rename)
		t->next_to_rename = links_next(link);
	snprintf(set, sizeof(set), "link;%" PRIu64, link->id);
	graph_set_links(t->hub->graph, set, is_gone ? NULL : map_link_of(t, link), !is_gone);
}

static void on_step(void *owner)
{
	struct traffic *t = owner;

	bool is_busy = links_step(t->links, net_now_ms(t->hub->loop), on_link_changed, t);
	if (t->wants_renaming && !t->next_to_rename) {
		t->next_to_rename = links_first(t->links);
		t->wants_renaming = false;
	}
	for (size_t i = 0; i < RENAMED_EACH_STEP && t->next_to_rename; i++) {
		on_link_changed(t, t->next_to_rename, false);
		t->next_to_rename = links_next(t->next_to_rename);
	}
	net_timer_every(t->step,
			is_busy || t->next_to_rename ? LINKS_STEP_MS : LINKS_QUIET_STEP_MS);
}

static void on_flows(void *owner, const struct graph_probe *probe, struct pk_bytes flows)
{
	struct traffic *t = owner;
	struct pk_err err = PK_ERR_INIT;
	int rc = probe && probe->host_id
			 ? links_apply(t->links, probe->host_id, flows, &err)
			 : pk_err_set(&err, PK_EPROTO, "the probe has reported no host");

	net_timer_every(t->step, LINKS_STEP_MS);
	if (rc == 0)
		return;
	t->refused_messages++;
	if (net_now_ms(t->hub->loop) >= t->complain_from_ms) {
		LOG_WARN("flows.refused", "probe=%s reason=\"%s\"", probe ? probe->id : "",
			 err.text);
		t->complain_from_ms = net_now_ms(t->hub->loop) + COMPLAIN_EVERY_MS;
	}
}

static bool is_on_the_map(void *graph, const char *host)
{
	return graph_find(graph, host) != NULL;
}

static void on_tick(void *owner)
{
	struct traffic *t = owner;

	links_keep_only(t->links, is_on_the_map, t->hub->graph);
}

static void write_metrics(void *owner, struct pk_buf *out)
{
	const struct traffic *t = owner;

	pk_buf_printf(out,
		      "# HELP scope_flow_messages_refused_total Messages about flows that were "
		      "damaged or above a limit.\n"
		      "# TYPE scope_flow_messages_refused_total counter\n"
		      "scope_flow_messages_refused_total %" PRIu64 "\n",
		      t->refused_messages);
}

static int open_part(struct hub *h, void **owner, struct pk_err *err)
{
	struct traffic *t = pk_alloc(sizeof(*t));

	(void)err;
	t->hub = h;
	t->links = link_table_new();
	t->step = net_timer_new(h->loop, on_step, t);
	net_timer_every(t->step, LINKS_STEP_MS);
	*owner = t;
	return 0;
}

static void close_part(void *owner)
{
	struct traffic *t = owner;

	net_timer_free(t->step);
	link_table_free(t->links);
	pk_arena_release(&t->texts);
	pk_buf_release(&t->text);
	free(t);
}

const struct hub_part traffic_part = { .name = "traffic",
				       .open = open_part,
				       .close = close_part,
				       .on_tick = on_tick,
				       .on_flows = on_flows,
				       .write_metrics = write_metrics };

const struct links *traffic_links(const struct hub *h)
{
	const struct traffic *t = hub_owner(h, &traffic_part);

	return t->links;
}

const struct map_link *traffic_map_link(struct hub *h, const struct link *link)
{
	return map_link_of(hub_owner(h, &traffic_part), link);
}

void traffic_rename_links(struct hub *h)
{
	struct traffic *t = hub_owner(h, &traffic_part);

	t->wants_renaming = true;
}
