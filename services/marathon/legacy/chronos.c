/* The state of Chronos. It stores no runs, so they are made from the tasks that the master knows. */
#include <ctype.h>

#include "legacy/reader.h"

#define TIME_MS_MOST  INT64_C(253402300799999) /* the end of the year 9999 */
#define ATTEMPTS_MOST 1000000

static json_t *read_job(struct legacy *l, const char *name, const char *id)
{
	struct pk_buf text = PK_BUF_INIT;
	json_t *job = legacy_unwrap(l, name, legacy_entry(l, name), &text)
			      ? legacy_parse(l, name, pk_buf_bytes(&text))
			      : NULL;

	pk_buf_release(&text);
	if (job == NULL)
		return NULL;
	if (!value_is(job, "name", id))
		legacy_problem(l, name, "its record is that of '%.200s'", value_str(job, "name"));
	return json_pack("{so sO* sO* sO* sI sI so s[]}", "id", value_string(id), "succeeded",
			 value_at(job, "successCount"), "failed", value_at(job, "errorCount"),
			 "failuresInARow", value_at(job, "errorsSinceLastSuccess"), "succeededAt",
			 (json_int_t)stamp_parse(value_str(job, "lastSuccess")), "failedAt",
			 (json_int_t)stamp_parse(value_str(job, "lastError")), "definition", job,
			 "runs");
}

/* Reads digits and the colon behind them, and moves *at past both. Returns -1 if they are not there. */
static int64_t take_number(const char **at, int64_t most)
{
	char *end;

	if (!isdigit((unsigned char)**at))
		return -1;
	long long number = strtoll(*at, &end, 10);
	*at = end + (*end == ':');
	return *end == ':' && number <= most ? number : -1;
}

/* Returns owned: an id in the form of the scheduler's own, which begins with the time in digits. */
static json_t *run_id(int64_t due_ms, size_t number)
{
	struct stamp due = stamp_time(due_ms), digits = { "" };
	size_t len = 0;

	for (const char *c = due.text; *c != '.' && *c != '\0'; c++)
		if (isdigit((unsigned char)*c))
			digits.text[len++] = *c;
	return json_sprintf("%sct%03zu", digits.text, number);
}

/* The task's id is ct:DUE:ATTEMPT:NAME:ARGUMENTS. Any other task is left for the scheduler to report. */
static void add_run(const json_t *jobs, const json_t *task)
{
	const char *at = value_str(task, "id");

	if (strncmp(at, "ct:", strlen("ct:")) != 0)
		return;
	at += strlen("ct:");
	json_int_t due_ms = take_number(&at, TIME_MS_MOST),
		   attempt = take_number(&at, ATTEMPTS_MOST);
	size_t name_len = strcspn(at, ":");
	json_t *runs = value_at(json_object_getn(jobs, at, name_len), "runs");
	if (due_ms < 0 || attempt < 0 || runs == NULL)
		return;
	const char *arguments = at + name_len + (at[name_len] == ':');
	json_array_append_new(runs,
			      json_pack("{so ss sI sI ss* sO sO* sO*}", "id",
					run_id(due_ms, json_array_size(runs)), "state", "active",
					"createdAt", due_ms, "failures", attempt, "arguments",
					*arguments != '\0' ? arguments : NULL, "taskId",
					value_at(task, "id"), "agentId", value_at(task, "agentId"),
					"agent", value_at(task, "agent")));
}

void legacy_read_chronos(struct legacy *l, json_t *document)
{
	json_auto_t *jobs = json_object();
	json_t *list = value_ensure(document, "jobs", json_array()), *value;
	const char *name, *id;
	size_t k;

	json_object_foreach (l->entries, name, value) {
		json_auto_t *job = (id = legacy_key(name, "J_")) != NULL ? read_job(l, name, id)
									 : NULL;

		if (job != NULL && json_object_set(jobs, id, job) == 0)
			json_array_append(list, job);
		if (legacy_key(name, "T_") != NULL)
			legacy_note(l, name,
				    "this task of Chronos 2 is left out; running tasks are taken "
				    "from the master");
		else if (id == NULL && strcmp(name, "frameworkId") != 0)
			legacy_problem(l, name,
				       "this kind of record is unknown in the state of Chronos");
	}
	json_array_foreach (value_at(document, "framework.tasks"), k, value)
		add_run(jobs, value);
}
