/* Frameworks that launch tasks and groups, reserve, kill, acknowledge and reconcile. */
#include "tests/master/sim/sim.h"

#include <stdio.h>

#define REVOCABLE(name, value)                                                                     \
	"{'name':'" name "','type':'SCALAR','scalar':{'value':" value "},'revocable':{}}"

void scheduler_send(struct sim *s, const struct scheduler *f, const Mesos__Scheduler__Call *c)
{
	channel_send(s, &f->master->up[NODES + f->index], "scheduler", c);
}

static const Mesos__Resource *offered(const Mesos__Offer *o, const char *name, bool revocable)
{
	for (size_t i = 0; i < o->n_resources; i++)
		if (strcmp(o->resources[i]->name, name) == 0 &&
		    o->resources[i]->reservation == NULL &&
		    (o->resources[i]->revocable != NULL) == revocable)
			return o->resources[i];
	return NULL;
}

double offer_amount(const Mesos__Offer *o, const char *name, bool revocable)
{
	const Mesos__Resource *r = offered(o, name, revocable);

	return r != NULL ? r->scalar->value : 0;
}

int job_add(struct sim *s, const struct scheduler *f, const Mesos__Offer *o, int port)
{
	struct job *j = &s->jobs[s->job_count];

	*j = (struct job){ .scheduler = f->index,
			   .node = atoi(o->hostname),
			   .cpus = 1,
			   .port = port,
			   .forever = sim_one_in(s, 12) };
	snprintf(j->agent_id, sizeof(j->agent_id), "%s", o->agent_id->value);
	return s->job_count++;
}

static void add_task(struct sim *s, const struct scheduler *f, const Mesos__Offer *o, int port,
		     struct pk_buf *json)
{
	pk_buf_printf(json,
		      "{'name':'t'," TASK_IDS ",'command':{'value':'x'},'resources':[" SCALAR(
			      "cpus", "1") "," SCALAR("mem", "%d") "," PORTS("%d", "%d") "]}",
		      job_add(s, f, o, port), o->agent_id->value, JOB_MEM, port, port);
}

static void add_revocable_launch(struct sim *s, const struct scheduler *f, const Mesos__Offer *o,
				 struct pk_buf *json)
{
	int id = job_add(s, f, o, 0);

	s->jobs[id].revocable = true;
	pk_buf_printf(json,
		      "{'type':'LAUNCH','launch':{'task_infos':[{'name':'t'," TASK_IDS
		      ",'command':{'value':'x'},'resources':[" REVOCABLE("cpus", "1") "," REVOCABLE(
			      "mem", "%d") "]}]}}",
		      id, o->agent_id->value, JOB_MEM);
}

static void add_operation(struct sim *s, const struct scheduler *f, const Mesos__Offer *o,
			  const Mesos__Value__Range *ports, struct pk_buf *json)
{
	if (offer_amount(o, "disk", false) > 100 && sim_one_in(s, 10)) {
		pk_buf_printf(json,
			      "{'type':'RESERVE','id':{'value':'%s'},'reserve':{'resources':[{'"
			      "name':'disk','type':'SCALAR','scalar':{'value':1},'role':'r%d','"
			      "reservation':{}}]}}",
			      o->id->value, f->index);
	} else if (offer_amount(o, "cpus", false) >= 3 &&
		   offer_amount(o, "mem", false) >= 32 + 2 * JOB_MEM &&
		   offer_amount(o, "disk", false) >= 1 && ports->end > ports->begin &&
		   sim_one_in(s, 2)) {
		pk_buf_printf(
			json,
			"{'type':'LAUNCH_GROUP','launch_group':{'executor':{'type':'DEFAULT','"
			"executor_id':{'value':'x%d'},'resources':[" SCALAR("cpus", "1") "," SCALAR(
				"mem", "32") "," SCALAR("disk", "1") "]},'task_group':{'tasks':[",
			s->job_count);
		add_task(s, f, o, (int)ports->begin, json);
		pk_buf_add_str(json, ",");
		add_task(s, f, o, (int)ports->end, json);
		pk_buf_add_str(json, "]}}}");
	} else {
		pk_buf_add_str(json, "{'type':'LAUNCH','launch':{'task_infos':[");
		add_task(s, f, o, (int)ports->begin, json);
		pk_buf_add_str(json, "]}}");
	}
}

static void on_offer(struct sim *s, const struct scheduler *f, const Mesos__Offer *o)
{
	const Mesos__Resource *ports = offered(o, "ports", false);
	struct pk_buf json = PK_BUF_INIT;

	if (s->calm || s->job_count + 2 > JOBS_MAX - WANTS_MAX)
		return;
	if (offer_amount(o, "cpus", true) >= 1 && offer_amount(o, "mem", true) >= JOB_MEM)
		add_revocable_launch(s, f, o, &json);
	else if (ports != NULL && offer_amount(o, "cpus", false) >= 1 &&
		 offer_amount(o, "mem", false) >= JOB_MEM)
		add_operation(s, f, o, ports->ranges->range[0], &json);
	scheduler_send(
		s, f,
		CALL(s, f,
		     "'type':'ACCEPT','accept':{'offer_ids':[{'value':'%s'}],'operations':[%s],'"
		     "filters':{'refuse_seconds':0}}",
		     o->id->value, pk_buf_str(&json)));
	pk_buf_release(&json);
}

static void on_update(struct sim *s, const struct scheduler *f, const Mesos__TaskStatus *status)
{
	struct job *j = sim_job(s, status->task_id);
	const char *id = status->task_id->value;
	Mesos__TaskState state = status->state;

	j->heard_why |= state == STATE(KILLED) && status->has_reason &&
			status->reason == MESOS__TASK_STATUS__REASON__REASON_CONTAINER_PREEMPTED;
	if (status->source == MESOS__TASK_STATUS__SOURCE__SOURCE_EXECUTOR) {
		int number = state == STATE(RUNNING) ? 1 : 2;

		sim_require(s, number == j->seen || number == j->seen + 1,
			    "J2: update %d of %s came after %d", number, id, j->seen);
		j->seen = number;
	} else if (j->starts > 0 && state == j->outcome) {
		sim_require(s, !j->runs, "J2: %s is said to have ended", id);
	} else if (state != STATE(STAGING) && state != STATE(RUNNING) &&
		   state != STATE(UNREACHABLE) && j->seen < 2 &&
		   (j->starts == 0 || !j->heard_why)) {
		sim_require(s, j->starts == 0 && state != STATE(ERROR), "J1: %s is called lost: %s",
			    id, status->message);
		j->written_off = true;
	}
	if (!status->has_uuid)
		return;
	Mesos__Scheduler__Call *c = CALL(
		s, f, "'type':'ACKNOWLEDGE','acknowledge':{" TASK_IDS ",'uuid':''}",
		(int)(j - s->jobs), j->agent_id);
	c->acknowledge->uuid = status->uuid;
	scheduler_send(s, f, c);
}

static void on_operation(struct sim *s, const struct scheduler *f,
			 const Mesos__OperationStatus *status)
{
	if (status->uuid == NULL)
		return;
	Mesos__Scheduler__Call *c = CALL(
		s, f,
		"'type':'ACKNOWLEDGE_OPERATION_STATUS','acknowledge_operation_status':{'operation_"
		"id':{'value':'%s'},'uuid':''}",
		status->operation_id->value);
	c->acknowledge_operation_status->uuid = status->uuid->value;
	scheduler_send(s, f, c);
}

void scheduler_event(struct sim *s, struct scheduler *f, const Mesos__Scheduler__Event *e)
{
	for (size_t i = 0; e->offers != NULL && i < e->offers->n_offers; i++) {
		if (scheduler_asks(s, f))
			asker_offer(s, f, e->offers->offers[i]);
		else
			on_offer(s, f, e->offers->offers[i]);
	}
	if (e->update != NULL)
		on_update(s, f, e->update->status);
	if (e->update_operation_status != NULL)
		on_operation(s, f, e->update_operation_status->status);
}

static void look_after(struct sim *s, const struct scheduler *f, int job)
{
	struct job *j = &s->jobs[job];

	if (j->scheduler != f->index || j->written_off || j->seen == 2 || j->heard_why)
		return;
	j->to_kill |= !s->calm && sim_one_in(s, 15);
	if (j->to_kill)
		scheduler_send(s, f,
			       CALL(s, f, "'type':'KILL','kill':{" TASK_IDS "}", job, j->agent_id));
	else
		scheduler_send(s, f,
			       CALL(s, f,
				    "'type':'RECONCILE','reconcile':{'tasks':[{" TASK_IDS "}]}",
				    job, j->agent_id));
}

void scheduler_step(struct sim *s, struct scheduler *f)
{
	if (s->now_ms < f->acts_ms || (f->master == NULL && s->leader == NULL))
		return;
	f->acts_ms = sim_within(s, 6000);
	if (f->master == NULL) {
		f->master = s->leader;
		scheduler_send(
			s, f,
			CALL(s, f,
			     "'type':'SUBSCRIBE','subscribe':{'framework_info':{'id':{'value':'f%"
			     "d'},'role':'r%d','user':'u','name':'n','checkpoint':true,'failover_"
			     "timeout':1000,'capabilities':[{'type':'PARTITION_AWARE'},{'type':'"
			     "REVOCABLE_RESOURCES'}]}}",
			     f->index, f->index));
	}
	for (int job = 0; job < s->job_count; job++)
		look_after(s, f, job);
	if (scheduler_asks(s, f))
		asker_step(s, f);
}
