/* The rules of sim.h that need the whole picture. */
#include "tests/master/sim/sim.h"

void judge_start(struct sim *s, const struct job *j)
{
	int id = (int)(j - s->jobs), on_node = 0, on_port = 0, limited = 0;

	sim_require(s, j->starts == 1, "J1: t%d starts twice", id);
	sim_require(s, !j->written_off, "J1: t%d starts after it was called lost", id);
	for (const struct job *other = s->jobs; other < s->jobs + s->job_count; other++) {
		if (!other->runs || other->revocable)
			continue;
		on_node += other->node == j->node ? other->cpus : 0;
		on_port += other->node == j->node && other->port == j->port;
		limited += other->scheduler == 0 ? other->cpus : 0;
	}
	sim_require(s, on_node <= NODE_CPUS && (j->port == 0 || on_port == 1),
		    "J3: t%d takes what another has", id);
	sim_require(s, limited <= QUOTA_CPUS || s->agent_given_up, "J4: t%d exceeds the quota", id);
}

static void *decode(struct sim *s, const ProtobufCMessageDescriptor *kind, const struct row *r)
{
	return message_decode(kind, pk_buf_bytes(&r->value), &s->scratch, NULL);
}

static double sum(Mesos__Resource *const *all, size_t count)
{
	double total = 0;

	for (size_t i = 0; i < count; i++)
		total += all[i]->scalar->value;
	return total;
}

/* Returns whether it is the record of an agent that is there. */
static bool judge_agent(struct sim *s, const struct row *row)
{
	const Mesos__Registry__AgentRecord *stored = decode(
		s, &mesos__registry__agent_record__descriptor, row);
	const struct node *n = &s->nodes[atoi(stored->info->hostname)];
	double reserved = 0;

	if (stored->has_removed_ns)
		return false;
	sim_require(s, stored->n_places == 0, "J5: %s still has a place", row->name);
	for (const struct row *r = TAILQ_FIRST(&n->disk); r != NULL; r = TAILQ_NEXT(r, next)) {
		const Checkpoint__Record *own = decode(s, &checkpoint__record__descriptor, r);

		if (own->resources != NULL)
			reserved = sum(own->resources->resources, own->resources->n_resources);
	}
	sim_require(s, strcmp(agent_id(n->core), stored->info->id->value) == 0, "J5: %s is stale",
		    row->name);
	sim_require(s, reserved == sum(stored->checkpointed, stored->n_checkpointed),
		    "J5: %s has other reservations", row->name);
	return true;
}

static void judge_task(struct sim *s, const struct row *row)
{
	const Mesos__Registry__TaskRecord *stored = decode(
		s, &mesos__registry__task_record__descriptor, row);
	const struct job *j = sim_job(s, &(Mesos__TaskID){ .value = strrchr(row->name, '/') + 1 });

	sim_require(s, j->runs && stored->state == STATE(RUNNING), "J5: %s is stale", row->name);
}

void judge_end(struct sim *s)
{
	int tasks = 0, executors = 0, agents = NODES; /* that the store must have */

	judge_wants(s);
	for (int i = 0; i < s->job_count; i++) {
		const struct job *j = &s->jobs[i];

		sim_require(s, j->starts > 0 || j->written_off,
			    "J2: the launch of t%d was never answered", i);
		sim_require(s, j->seen == j->sent, "J2: an update of t%d never came", i);
		sim_require(s, !j->runs || !j->to_kill, "J2: t%d was never killed", i);
		sim_require(s, !j->preempted || j->heard_why, "J10: t%d ended without its reason",
			    i);
		tasks += j->runs;
	}
	for (const struct node *n = s->nodes; n < s->nodes + NODES; n++)
		for (const struct process *p = TAILQ_FIRST(&n->processes); p != NULL;
		     p = TAILQ_NEXT(p, next))
			executors += p->grouped;
	for (const struct row *r = TAILQ_FIRST(&s->table); r != NULL; r = TAILQ_NEXT(r, next)) {
		sim_require(s, r->name[0] != 'o', "J5: %s is stale", r->name);
		if (r->name[0] == 't')
			judge_task(s, r);
		tasks -= r->name[0] == 't';
		executors -= r->name[0] == 'x';
		agents -= r->name[0] == 'a' && judge_agent(s, r);
	}
	sim_require(s, tasks == 0 && executors == 0 && agents == 0,
		    "J5: the store lacks %d tasks, %d executors and %d agents", tasks, executors,
		    agents);
}
