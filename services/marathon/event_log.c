#include "marathon/event_log.h"

#include "marathon/api/access.h"
#include "marathon/api/api.h"

#define CURSORS_PER_MS 1000
#define LIMIT_DEFAULT  100

struct entry {
	int64_t cursor;
	const char *kind;
	bool is_warning;
	char *id, *task_id, *text; /* owned; task_id may be NULL */
};

struct event_log {
	struct entry *ring;
	size_t capacity; /* in entries */
	size_t total;    /* of the entries that were ever added */
	int64_t cursor;
};

static void entry_release(struct entry *e)
{
	free(e->id);
	free(e->task_id);
	free(e->text);
}

static size_t entry_count(const struct event_log *log)
{
	return log->total < log->capacity ? log->total : log->capacity;
}

static struct entry *entry_at(const struct event_log *log, size_t number)
{
	return &log->ring[number % log->capacity];
}

/* Takes the entry's texts. The ring doubles until it has its full size. */
static void add(struct event_log *log, struct entry e)
{
	if (log->total >= log->capacity)
		entry_release(entry_at(log, log->total));
	else if ((log->total & (log->total - 1)) == 0)
		log->ring = pk_realloc(log->ring, (2 * log->total + 1) * sizeof(e));
	*entry_at(log, log->total++) = e;
}

static int64_t cursor_of(int64_t time_ms)
{
	return time_ms > 0 && time_ms < INT64_MAX / (2 * CURSORS_PER_MS) ? time_ms * CURSORS_PER_MS
									 : 1;
}

static int64_t next_cursor(struct marathon *m)
{
	m->event_log->cursor = most(m->event_log->cursor + 1, cursor_of(m->now_ms));
	return m->event_log->cursor;
}

void event_log_free(struct event_log *log)
{
	if (log == NULL)
		return;
	for (size_t k = 0; k < entry_count(log); k++)
		entry_release(&log->ring[k]);
	free(log->ring);
	free(log);
}

/* ---- the sentences ---- */

static char *start_text(const struct deployment *d, const struct change *c)
{
	if (c->to == NULL)
		return pk_strdup("The removal began.");
	if (c->from != NULL && c->from->configured_at == c->to->configured_at &&
	    c->from->instances != c->to->instances)
		return pk_asprintf("Scaling from %d to %d began.", c->from->instances,
				   c->to->instances);
	return pk_asprintf("The %s version %s began.",
			   d->rollback ? "rollback to" : "deployment of",
			   stamp_time(c->to->version).text);
}

/* The reason may tell of any service of the deployment, and a reader may see only one of them. */
static char *end_text(const struct deployment *d)
{
	if (d->state == DEPLOY_SUCCEEDED)
		return pk_strdup("The deployment finished.");
	if (d->change_count == 1 && d->reason != NULL)
		return pk_asprintf("The deployment failed. %.400s", d->reason);
	return pk_asprintf("The deployment %s failed.", d->id.text);
}

void event_log_deployment(struct marathon *m, const struct deployment *d)
{
	for (size_t k = 0; m->event_log != NULL && k < d->change_count; k++)
		add(m->event_log,
		    (struct entry){ next_cursor(m), "deployment", d->state == DEPLOY_FAILED,
				    pk_strdup(d->changes[k].id), NULL,
				    d->state < DEPLOY_SUCCEEDED ? start_text(d, &d->changes[k])
								: end_text(d) });
}

static char *task_text(const char *host, const char *verb, const char *message)
{
	return pk_asprintf("A task on %s %s%s%.400s", host, verb, *message != '\0' ? ": " : ".",
			   message);
}

void event_log_task(struct marathon *m, const struct instance *i, size_t task, const char *message)
{
	Mesos__TaskState state = i->tasks[task].state;
	bool is_warning = state != TASK(RUNNING) && i->goal == GOAL_RUN;
	const char *verb = state == TASK(RUNNING)       ? "is running"
			   : state == TASK(UNREACHABLE) ? "is unreachable"
			   : !calls_state_ended(state)  ? NULL
			   : !is_warning                ? "was stopped"
			   : state == TASK(KILLED)      ? "was killed"
			   : state == TASK(FINISHED)    ? "ended"
							: "failed";

	if (m->event_log != NULL && verb != NULL)
		add(m->event_log,
		    (struct entry){ next_cursor(m), "task", is_warning, pk_strdup(i->service->id),
				    pk_strdup(instance_task_id(i, task).text),
				    task_text(instance_host(i), verb, is_warning ? message : "") });
}

void event_log_health(struct marathon *m, const struct instance *i, const char *failure)
{
	if (m->event_log != NULL)
		add(m->event_log,
		    (struct entry){
			    next_cursor(m), "health", failure != NULL, pk_strdup(i->service->id),
			    pk_strdup(instance_task_id(i, 0).text),
			    failure != NULL ? task_text(instance_host(i), "is unhealthy", failure)
					    : task_text(instance_host(i), "is healthy", "") });
}

/* ---- a new leader ---- */

static void add_stored(struct event_log *log, const struct deployments *list)
{
	const struct deployment *d;

	TAILQ_FOREACH (d, list, next)
		for (size_t k = 0; k < d->change_count && log->total < log->capacity; k++)
			add(log, (struct entry){ cursor_of(d->version), "deployment", false,
						 pk_strdup(d->changes[k].id), NULL,
						 start_text(d, &d->changes[k]) });
}

static int by_cursor(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;

	return (a->cursor > b->cursor) - (a->cursor < b->cursor);
}

void event_log_begin(struct marathon *m)
{
	struct event_log *log = m->event_log = pk_alloc(sizeof(*log));

	log->capacity = (size_t)m->options->event_log_max;
	for (struct service *s = NULL; (s = service_below(m, "/", s)) != NULL;) {
		const json_t *f = s->last_failure;

		if (f != NULL && log->total < log->capacity)
			add(log, (struct entry){ cursor_of(stamp_parse(value_str(f, "timestamp"))),
						 "task", true, pk_strdup(s->id),
						 pk_strdup(value_str(f, "taskId")),
						 task_text(value_str(f, "host"), "failed",
							   value_str(f, "message")) });
	}
	add_stored(log, &m->running);
	add_stored(log, &m->ended);
	if (log->total == 0)
		return;
	qsort(log->ring, log->total, sizeof(*log->ring), by_cursor);
	log->cursor = log->ring[log->total - 1].cursor;
}

/* ---- the route ---- */

/* Leaves *out alone if the parameter is absent. Returns false after it has answered 400. */
static bool read_count(struct api_call *c, const char *name, int64_t *out)
{
	const char *text = rest_param(c->request, name);

	if (text == NULL)
		return true;
	if (*text == '\0' || text[strspn(text, "0123456789")] != '\0') {
		rest_error(c->reply, 400, "%s must be a whole number, 0 or more.", name);
		return false;
	}
	*out = strtoll(text, NULL, 10);
	return true;
}

static bool is_shown(const struct api_call *c, const struct entry *e)
{
	return (strcmp(e->id, c->id) == 0 || id_is_below(e->id, c->id)) &&
	       access_sees(c->caller, e->id);
}

static void write_entry(struct pk_json *j, const struct entry *e)
{
	pk_json_object(j, NULL);
	pk_json_int(j, "cursor", e->cursor);
	stamp_write(j, "time", e->cursor / CURSORS_PER_MS);
	pk_json_str(j, "id", e->id);
	pk_json_str(j, "kind", e->kind);
	pk_json_bool(j, "warning", e->is_warning);
	pk_json_str(j, "text", e->text);
	if (e->task_id != NULL)
		pk_json_str(j, "taskId", e->task_id);
	pk_json_end(j);
}

void api_event_log(struct api_call *c)
{
	const struct event_log *log = c->m->event_log;
	const char *id = rest_param(c->request, "id");
	int64_t after = 0, limit = LIMIT_DEFAULT;
	size_t first = log->total;

	if (!read_count(c, "after", &after) || !read_count(c, "limit", &limit))
		return;
	free(c->id);
	c->id = id_resolve("/", id != NULL ? id : "");
	while (limit > 0 && log->total - first < entry_count(log) &&
	       entry_at(log, first - 1)->cursor > after)
		limit -= is_shown(c, entry_at(log, --first));
	pk_json_object(c->j, NULL);
	pk_json_int(c->j, "cursor", log->cursor);
	pk_json_array(c->j, "events");
	for (; first < log->total; first++)
		if (is_shown(c, entry_at(log, first)))
			write_entry(c->j, entry_at(log, first));
	pk_json_end(c->j);
	pk_json_end(c->j);
}
