/* Runs that wait for secrets, and the secret files of active runs. */
#include "jobs/engine.h"

static struct task_secrets secrets_of(const struct jobs *all, const struct job *j,
				      const json_t *uses)
{
	return (struct task_secrets){ all->o.secret, all->o.owner, j->path, uses };
}

json_t *job_secret_uses(const struct job *j)
{
	const json_t *task = value_at(j->plan, "task");
	json_t *uses = json_array();

	task_secret_uses(task, task, 0, uses);
	if (j->dialect == DIALECT_CHRONOS)
		task_secret_url_uses(task, uses);
	return uses;
}

bool run_has_secrets(struct jobs *all, struct run *r)
{
	struct task_secrets secrets = secrets_of(all, r->job, r->job->secrets);
	char *missing = task_secrets_missing(&secrets,
					     all->now_ms - most(r->created_at, r->retry_at), NULL);
	char *message = missing != NULL ? pk_asprintf("It waits for %s.", missing) : NULL;

	if (missing != NULL || r->lacks_secret)
		run_set_text(&r->message, message);
	all->revive |= r->lacks_secret && missing == NULL;
	r->lacks_secret = missing != NULL;
	free(message);
	free(missing);
	return !r->lacks_secret;
}

void run_note_secret_files(struct jobs *all, struct run *r)
{
	struct task_secrets secrets = secrets_of(all, r->job, r->job->secrets);

	json_decref(r->secrets);
	r->secrets = json_incref(r->job->secrets);
	r->files = secret_files_at_launch(&secrets, 0);
}

/* A run keeps the secrets of the definition that it began with. After a failover, only the present one is known. */
static size_t update_files(struct jobs *all, struct run *r)
{
	struct task_secrets secrets = secrets_of(all, r->job,
						 r->secrets != NULL ? r->secrets : r->job->secrets);

	if (!secret_files_are_due(&r->files, &secrets, 0, all->now_ms) || r->state != RUN_ACTIVE)
		return 0;
	return secret_files_send(
		&r->files, &secrets,
		&(struct secret_files_place){ 0, r->task_id, r->task_id, r->agent_id }, &all->calls,
		all->now_ms);
}

bool jobs_review_secrets(struct jobs *all)
{
	size_t sent = 0;
	struct run *r;

	TAILQ_FOREACH (r, &all->queue, next_queued)
		run_has_secrets(all, r);
	for (r = all->by_task; r != NULL && sent < SECRET_FILES_TURN_BYTES; r = r->hh.next)
		sent += update_files(all, r);
	return sent >= SECRET_FILES_TURN_BYTES;
}

void jobs_take_message(struct jobs *all, const Mesos__Scheduler__Event__Message *e)
{
	struct secret_files_answer answer;
	struct run *r;

	if (!secret_files_answer_read(e, &answer))
		return;
	HASH_FIND_STR(all->by_task, answer.task_id, r);
	if (r != NULL && strcmp(r->agent_id, e->agent_id->value) != 0)
		r = NULL;
	if (r != NULL && answer.error != NULL) {
		char *note = pk_asprintf("task=%s error=\"%s\"", answer.task_id, answer.error);

		all->o.note(all->o.owner, PK_LOG_WARN, "secret.not_updated", note);
		free(note);
	}
	secret_files_answered(r != NULL ? &r->files : NULL, &answer);
}
