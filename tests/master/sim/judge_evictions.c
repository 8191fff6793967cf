/* The rules J7 to J10 of sim.h. */
#include "tests/master/sim/sim.h"

#include <math.h>
#include <stdio.h>

/* Returns the number of the want whose memory the text names, as in "cpus:1; mem:100.007". */
static int want_in(const char *text)
{
	return (int)lround(1000 * (strtod(strstr(text, "mem:") + strlen("mem:"), NULL) - JOB_MEM));
}

/* The log of the leader tells which victims belong to one decision, and for which want it is. */
void judge_note(struct sim *s, const char *event, const char *text)
{
	if (strcmp(event, "master.lead") == 0 || strcmp(event, "place.end") == 0)
		s->deciding_for = 0;
	if (strcmp(event, "place.keep") == 0) {
		s->deciding_for = want_in(text);
		s->decisions++;
	}
	if (strcmp(event, "task.evict") != 0 || strstr(text, "cause=priority") == NULL ||
	    s->deciding_for == 0)
		return;
	struct job *j = sim_job(
		s, &(Mesos__TaskID){ .value = strstr(text, "task=") + strlen("task=") });
	j->evicted_for_want = s->deciding_for;
	j->decision = s->decisions;
}

static void judge_victim(struct sim *s, const struct row *row)
{
	const Mesos__Registry__TaskRecord *stored = message_decode(
		&mesos__registry__task_record__descriptor, pk_buf_bytes(&row->value), &s->scratch,
		NULL);
	struct job *j = sim_job(s, &(Mesos__TaskID){ .value = strrchr(row->name, '/') + 1 });

	if (stored->evicted_for == NULL)
		return;
	j->victim = true;
	sim_require(s,
		    s->schedulers[atoi(stored->evicted_for + 1)].priority >
			    s->schedulers[j->scheduler].priority,
		    "J7: %s is evicted for %s, which ranks no higher", row->name,
		    stored->evicted_for);
}

static void judge_places(struct sim *s, const struct row *row)
{
	const Mesos__Registry__AgentRecord *stored = message_decode(
		&mesos__registry__agent_record__descriptor, pk_buf_bytes(&row->value), &s->scratch,
		NULL);

	for (const struct scheduler *f = s->schedulers; f < s->schedulers + SCHEDULERS; f++) {
		struct want *w = &s->wants[f->want];
		bool kept = false;

		for (size_t i = 0; f->want != 0 && i < stored->n_places; i++)
			kept |= stored->places[i]->evicted &&
				want_in(stored->places[i]->request) == f->want;
		if (kept)
			snprintf(w->place, sizeof(w->place), "%s", row->name);
		sim_require(s, kept || strcmp(w->place, row->name) != 0 || s->agent_given_up,
			    "J8: want %d still waits, and its place on %s is gone", f->want,
			    row->name);
	}
}

void judge_store(struct sim *s)
{
	uint64_t judged = s->judged_serial;

	for (const struct row *r = TAILQ_FIRST(&s->table); r != NULL && r->serial > judged;
	     r = TAILQ_NEXT(r, next)) {
		if (r->serial > s->judged_serial)
			s->judged_serial = r->serial;
		if (r->name[0] == 't')
			judge_victim(s, r);
		else if (r->name[0] == 'a')
			judge_places(s, r);
	}
}

void judge_kill(struct sim *s, struct job *j)
{
	struct want *w = &s->wants[j->evicted_for_want];
	int id = (int)(j - s->jobs);

	if (j->to_kill)
		return;
	sim_require(s, j->victim, "J7: nobody asked to kill t%d, and it is no stored victim", id);
	sim_require(s, w->decision == 0 || w->decision == j->decision || s->agent_given_up,
		    "J9: want %d evicts for the second time, now t%d", j->evicted_for_want, id);
	w->decision = j->decision;
	s->evicted_by_priority += j->runs && !j->preempted;
	j->preempted |= j->runs;
}

void judge_wants(struct sim *s)
{
	for (int i = 1; i <= s->want_count; i++)
		sim_require(s, !s->wants[i].open || s->wants[i].decision == 0 || s->agent_given_up,
			    "J8: tasks were evicted for want %d, and it never got its place", i);
}
