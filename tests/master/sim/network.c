/* Connections between masters and their peers. */
#include "tests/master/sim/sim.h"

#include <stdio.h>

#define LATENCY_MS_MAX 60

void channel_send(struct sim *s, struct channel *c, const char *from, const void *message)
{
	struct packet *p = pk_alloc(sizeof(*p));

	p->kind = ((const ProtobufCMessage *)message)->descriptor;
	p->due_ms = sim_within(s, LATENCY_MS_MAX);
	snprintf(p->from, sizeof(p->from), "%s", from);
	message_encode(message, &p->body);
	STAILQ_INSERT_TAIL(&c->packets, p, next);
}

static void packet_free(struct packet *p)
{
	pk_buf_release(&p->body);
	free(p);
}

static struct packet *channel_take(struct channel *c, int64_t now_ms)
{
	struct packet *p = STAILQ_FIRST(&c->packets);

	if (p == NULL || p->due_ms > now_ms || c->stalled_until_ms > now_ms)
		return NULL;
	STAILQ_REMOVE_HEAD(&c->packets, next);
	return p;
}

void channel_clear(struct channel *c)
{
	for (struct packet *p; (p = channel_take(c, NEVER)) != NULL;)
		packet_free(p);
}

static void break_scheduler(struct sim *s, struct master_process *master, struct scheduler *f)
{
	if (f->master != master)
		return;
	f->master = NULL;
	f->acts_ms = sim_within(s, 500);
	if (master->core != NULL)
		master_stream_closed(master->core, f);
	channel_clear(&master->up[NODES + f->index]);
	channel_clear(&master->down[NODES + f->index]);
}

void network_break(struct sim *s, struct master_process *master, int peer, bool up)
{
	if (peer >= NODES) {
		break_scheduler(s, master, &s->schedulers[peer - NODES]);
		return;
	}
	struct node *n = &s->nodes[peer];
	sim_trace(s, n->pid, up ? "its link breaks" : "the link to it breaks", NULL);
	channel_clear(up ? &master->up[peer] : &master->down[peer]);
	if (up && n->core != NULL)
		agent_link_lost(n->core, master->pid);
	if (!up && master->core != NULL)
		master_link_lost(master->core, n->pid);
}

static void to_master(struct sim *s, struct master_process *master, int peer,
		      const struct packet *p, const void *message)
{
	struct pk_err err = PK_ERR_INIT;

	if (peer < NODES) {
		int rc = master_message(master->core, p->from, "master", p->kind->name,
					pk_buf_bytes(&p->body), &err);

		sim_require(s, rc == 0, "%s", err.text);
		return;
	}
	struct scheduler *f = &s->schedulers[peer - NODES];
	const Mesos__Scheduler__Call *call = message;
	unsigned status = call->subscribe != NULL
				  ? master_subscribe(master->core, call, NULL, f, f->stream_id,
						     &err)
				  : master_call(master->core, call, NULL, f->stream_id, &err);
	sim_require(s, status < 400, "%s", err.text);
}

static void deliver(struct sim *s, struct master_process *master, int peer, bool up,
		    const struct packet *p)
{
	const void *message = peer >= NODES || s->verbose
				      ? message_decode(p->kind, pk_buf_bytes(&p->body), &s->scratch,
						       NULL)
				      : NULL;
	struct pk_err err = PK_ERR_INIT;

	if (up ? master->core == NULL : peer < NODES && s->nodes[peer].core == NULL) {
		network_break(s, master, peer, up);
		return;
	}
	sim_trace(s,
		  up             ? master->pid
		  : peer < NODES ? s->nodes[peer].pid
				 : "scheduler",
		  p->kind->short_name, message);
	if (up)
		to_master(s, master, peer, p, message);
	else if (peer >= NODES)
		scheduler_event(s, &s->schedulers[peer - NODES], message);
	else
		sim_require(s,
			    agent_message(s->nodes[peer].core, p->from, p->kind->name,
					  pk_buf_bytes(&p->body), &err) != PK_EPROTO,
			    "%s", err.text);
}

static void deliver_due(struct sim *s, struct master_process *master, int peer, bool up)
{
	struct channel *c = up ? &master->up[peer] : &master->down[peer];

	for (struct packet *p; (p = channel_take(c, s->now_ms)) != NULL; packet_free(p))
		deliver(s, master, peer, up, p);
}

void network_step(struct sim *s)
{
	for (struct master_process *master = s->masters; master < s->masters + MASTERS; master++) {
		for (int peer = 0; peer < PEERS; peer++) {
			deliver_due(s, master, peer, true);
			deliver_due(s, master, peer, false);
		}
	}
}
