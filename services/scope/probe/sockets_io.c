#include "probe/sockets_io.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "base/mem.h"
#include "flows/findings.h"
#include "flows/flows_io.h"
#include "probe/processes_io.h"
#include "probe/uplinks_io.h"
#include "report/wire.h"

#define COMPLAIN_EVERY_MS 60000

struct sockets {
	struct probe *probe;
	struct flows *flows;
	struct pk_buf listening; /* the pids whose nodes show ports */
	uint64_t lost_when_logged;
	int64_t complain_from_ms;
};

static void on_changed(void *owner, struct pk_bytes update)
{
	struct sockets *s = owner;
	struct pk_buf message = PK_BUF_INIT;

	/* The app would take a process that it does not know yet for one that has ended. */
	if (net_timer_active(s->probe->send_soon))
		probe_send_changes(s->probe);
	wire_add_flows(&message, update);
	uplinks_send(s->probe->uplinks, pk_buf_bytes(&message));
	pk_buf_release(&message);
}

static void find_container(void *owner, struct flow_process *process, char id[FLOW_NAME_BYTES])
{
	struct sockets *s = owner;
	char *found = processes_container_id(s->probe->processes, (int)process->pid,
					     (int)process->ppid, process->cgroup);

	snprintf(id, FLOW_NAME_BYTES, "%s", found ? found : "");
	free(found);

	const struct probe_container *c = inventory_find(s->probe->inventory, pk_bytes_str(id));
	struct pk_buf masked = PK_BUF_INIT;

	mask_arguments(c ? &c->mask : NULL, pk_bytes_str(process->name), &masked);
	snprintf(process->name, sizeof(process->name), "%s", pk_buf_str(&masked));
	pk_buf_release(&masked);
}

struct sockets *sockets_new(struct probe *p)
{
	struct sockets *s = pk_alloc(sizeof(*s));

	s->probe = p;
	s->flows = flows_open(p->loop,
			      &(struct flows_config){ .without_bpf = !p->options.bpf,
						      .window_ms = p->options.flow_window_ms,
						      .changed = on_changed,
						      .container_of = find_container,
						      .owner = s });
	map_node_set(p->host_node, "flows_means", flows_means(s->flows));
	if (flows_blind_spots(s->flows)[0] != '\0')
		probe_set_blind_spot(p, BLIND_FLOWS, "%s", flows_blind_spots(s->flows));
	return s;
}

void sockets_free(struct sockets *s)
{
	if (!s)
		return;
	flows_close(s->flows);
	pk_buf_release(&s->listening);
	free(s);
}

static void set_ports(struct probe *p, uint32_t pid, const char *ports)
{
	char *id = pk_asprintf("%s;%" PRIu32, p->hostname, pid);

	if (report_find(p->report, id))
		map_node_set(report_node(p->report, TOPOLOGY_PROCESS, id), "listening_ports",
			     ports);
	free(id);
}

static void on_listening(void *owner, uint32_t pid, const char *ports)
{
	struct sockets *s = owner;

	numbers_add(&s->listening, pid);
	set_ports(s->probe, pid, ports);
}

static void show_listening_ports(struct sockets *s)
{
	struct pk_buf before = s->listening;

	s->listening = PK_BUF_INIT;
	flows_each_listening(s->flows, on_listening, s);
	numbers_sort(&s->listening);
	for (size_t i = 0; i < FINDINGS_COUNT(before, uint32_t); i++) {
		uint32_t pid = *FINDINGS_AT(before, uint32_t, i);

		if (numbers_find(&s->listening, pid) < 0)
			set_ports(s->probe, pid, NULL);
	}
	pk_buf_release(&before);
}

void sockets_update_report(struct sockets *s)
{
	uint64_t lost = flows_lost_events(s->flows);
	int64_t now_ms = net_now_ms(s->probe->loop);

	show_listening_ports(s);
	map_node_printf(s->probe->host_node, "flows_lost_events", "%" PRIu64, lost);
	if (lost == s->lost_when_logged || now_ms < s->complain_from_ms)
		return;
	LOG_WARN("flows.lost",
		 "events=%" PRIu64 " note=\"a buffer was full, so some counts are too low\"",
		 lost - s->lost_when_logged);
	s->lost_when_logged = lost;
	s->complain_from_ms = now_ms + COMPLAIN_EVERY_MS;
}

void sockets_write_whole(struct sockets *s, probe_send_f *send, void *arg)
{
	struct pk_buf update = PK_BUF_INIT, message = PK_BUF_INIT;

	flows_write_whole(s->flows, &update);
	wire_add_flows(&message, pk_buf_bytes(&update));
	send(arg, pk_buf_bytes(&message));
	pk_buf_release(&message);
	pk_buf_release(&update);
}
