/* Frameworks of a high priority. Each waits for one service at a time, and says so with REQUEST. */
#include "tests/master/sim/sim.h"

#include <stdio.h>

#define WANT_RESOURCES "[" SCALAR("cpus", "%d") "," SCALAR("mem", "%d.%03d") "]"

bool scheduler_asks(const struct sim *s, const struct scheduler *f)
{
	return s->ranked && f->index != BATCH;
}

static void send_request(struct sim *s, const struct scheduler *f)
{
	const struct want *w = &s->wants[f->want];

	scheduler_send(s, f,
		       CALL(s, f,
			    "'type':'REQUEST','request':{'requests':[{'resources':" WANT_RESOURCES
			    "}]}",
			    w->cpus, JOB_MEM, f->want));
}

void asker_step(struct sim *s, struct scheduler *f)
{
	if (f->want == 0 && !s->calm && s->want_count + 1 < WANTS_MAX) {
		f->want = ++s->want_count;
		s->wants[f->want] = (struct want){ .open = true,
						   .cpus = (int)pk_rng_range(&s->rng, 1, 2) };
	}
	if (f->want != 0)
		send_request(s, f);
}

void asker_offer(struct sim *s, struct scheduler *f, const Mesos__Offer *o)
{
	struct want *w = &s->wants[f->want];
	struct pk_buf json = PK_BUF_INIT;

	if (f->want != 0 && offer_amount(o, "cpus", false) >= w->cpus &&
	    offer_amount(o, "mem", false) > JOB_MEM + 1) {
		int id = job_add(s, f, o, 0);

		s->jobs[id].cpus = w->cpus;
		pk_buf_printf(&json,
			      "{'type':'LAUNCH','launch':{'task_infos':[{'name':'t'," TASK_IDS
			      ",'command':{'value':'x'},'resources':" WANT_RESOURCES "}]}}",
			      id, o->agent_id->value, w->cpus, JOB_MEM, f->want);
		w->open = false;
		f->want = 0;
	}
	scheduler_send(s, f,
		       CALL(s, f,
			    "'type':'ACCEPT','accept':{'offer_ids':[{'value':'%s'}],'operations':[%"
			    "s],'filters':{'refuse_seconds':%d}}",
			    o->id->value, pk_buf_str(&json), sim_one_in(s, 2) ? 1000 : 1));
	pk_buf_release(&json);
}
