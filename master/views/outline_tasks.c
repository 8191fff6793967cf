/* One page of the list of tasks, and one task in full. */
#include <ctype.h>
#include <math.h>

#include "base/mem.h"
#include "master/views/brief.h"
#include "master/views/outline.h"
#include "mesosproto/json.h"

/* ---- columns --------------------------------------------------------------------------------- */

enum column {
	TASK,
	STATE,
	AGENT,
	FRAMEWORK,
	ROLE,
	TEXT_COLUMNS,
	CPU = TEXT_COLUMNS,
	MEMORY,
	AGE,
	COLUMNS
};

static const char *const column_names[COLUMNS] = { "task", "state", "agent",  "framework",
						   "role", "cpu",   "memory", "age" };

/* Returns COLUMNS if no column has that name. */
static enum column column_named(const char *name, size_t len)
{
	enum column c = 0;

	while (c < COLUMNS &&
	       (strlen(column_names[c]) != len || strncasecmp(column_names[c], name, len) != 0))
		c++;
	return c;
}

/* A completed task has left its agent, which the master may also have forgotten. */
static struct pk_bytes agent_name_of(const struct master *m, const struct brief *b)
{
	const struct agent *g = b->task->agent;

	if (g == NULL && b->agent_id.len > 0)
		HASH_FIND(hh, m->agents, b->agent_id.data, b->agent_id.len, g);
	return g != NULL ? pk_bytes_str(outline_agent_name(g)) : b->agent_id;
}

static struct pk_bytes text_of(const struct master *m, const struct brief *b, enum column c)
{
	const struct task *t = b->task;

	switch (c) {
	case TASK:
		return pk_bytes_str(t->id);
	case STATE:
		return pk_bytes_str(b->word);
	case AGENT:
		return agent_name_of(m, b);
	case FRAMEWORK:
		return pk_bytes_str(t->framework->info->name);
	default:
		return pk_bytes_str(t->usage.held ? t->usage.role->name : "");
	}
}

static double number_of(const struct task *t, enum column c)
{
	if (c == AGE)
		return t->started_s > 0 ? -t->started_s : -INFINITY;
	return t->usage.held
		       ? (double)resources_milli(&t->usage.resources, c == CPU ? "cpus" : "mem")
		       : 0;
}

/* ---- the filter ------------------------------------------------------------------------------ */

struct term {
	struct pk_bytes text;
	enum column column; /* COLUMNS: the text may stand anywhere in any column */
	bool negated;
};

/* Returns the number of terms, which is OUTLINE_TERMS_MAX + 1 if there are too many. They borrow from the filter. */
static size_t terms_parse(const char *filter, struct term *terms)
{
	size_t count = 0;

	for (const char *at = filter; at != NULL && *(at += strspn(at, " \t")) != '\0'; count++) {
		const char *end = at + strcspn(at, " \t");
		bool negated = *at == '-' && end - at > 1;
		const char *colon = memchr(at + negated, ':', (size_t)(end - at) - negated);
		enum column c = colon != NULL
					? column_named(at + negated, (size_t)(colon - at) - negated)
					: COLUMNS;
		const char *text = c < TEXT_COLUMNS ? colon + 1 : at + negated;

		if (count == OUTLINE_TERMS_MAX)
			return count + 1;
		if (*text == '/' && end - text > 1) /* the id of a service, as its API spells it */
			text++;
		terms[count] = (struct term){ pk_bytes(text, (size_t)(end - text)),
					      c < TEXT_COLUMNS ? c : COLUMNS, negated };
		at = end;
	}
	return count;
}

/* Ignores case. A slash also stands for the underscore that replaces it in the id of a service's task. */
static bool stands_at(const uint8_t *text, struct pk_bytes wanted)
{
	for (size_t i = 0; i < wanted.len; i++)
		if (tolower(text[i]) != tolower(wanted.data[i]) &&
		    !(wanted.data[i] == '/' && text[i] == '_'))
			return false;
	return true;
}

static bool holds(struct pk_bytes text, struct pk_bytes wanted, bool at_start)
{
	if (wanted.len == 0)
		return true;
	for (size_t at = 0; at + wanted.len <= text.len && (at == 0 || !at_start); at++)
		if (stands_at(text.data + at, wanted))
			return true;
	return false;
}

static bool term_matches(const struct master *m, const struct term *term, const struct brief *b)
{
	bool anywhere = term->column == COLUMNS;

	if ((anywhere || term->column == TASK) && holds(b->name, term->text, !anywhere))
		return true;
	for (enum column c = 0; c < TEXT_COLUMNS; c++)
		if ((anywhere || term->column == c) &&
		    holds(text_of(m, b, c), term->text, !anywhere))
			return true;
	return false;
}

/* ---- the list -------------------------------------------------------------------------------- */

struct row {
	const struct task *task;
	struct pk_bytes text; /* one of these two is the key of the order */
	double number;
};

struct listing {
	const struct master *master;
	const char *agent_id; /* NULL: all */
	struct term terms[OUTLINE_TERMS_MAX];
	size_t term_count;
	enum column order;
	struct pk_buf rows; /* the matching ones */
	size_t live, ended; /* whatever the filter */
};

static void consider(void *listing, const struct task *t)
{
	struct listing *l = listing;
	struct row row = { .task = t };
	struct brief b = { .task = t };

	if (l->agent_id != NULL &&
	    !pk_bytes_is(t->agent != NULL ? pk_bytes_str(t->agent->id) : brief_of(t).agent_id,
			 l->agent_id))
		return;
	(*(state_is_terminal(t->state) ? &l->ended : &l->live))++;
	if (l->term_count > 0 || l->order < TEXT_COLUMNS)
		b = brief_of(t);
	for (size_t i = 0; i < l->term_count; i++)
		if (term_matches(l->master, &l->terms[i], &b) == l->terms[i].negated)
			return;
	if (l->order < TEXT_COLUMNS)
		row.text = text_of(l->master, &b, l->order);
	else
		row.number = number_of(t, l->order);
	pk_buf_add(&l->rows, &row, sizeof(row));
}

/* Rows with equal keys are ordered by id, so that they keep their places from one answer to the next. */
static int compare_rows(const void *left, const void *right)
{
	const struct row *a = left, *b = right;

	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	int by_text = pk_bytes_cmp(a->text, b->text);
	return by_text != 0 ? by_text : strcmp(a->task->id, b->task->id);
}

static void write_resources(struct pk_json *j, const Mesos__Task *task)
{
	static const char *const names[] = { "cpus", "mem", "disk", "gpus" };
	const Mesos__Resource *first = task->n_resources > 0 ? task->resources[0] : NULL;
	bool is_persistent = false;

	pk_json_object(j, "resources");
	for (size_t k = 0; k < PK_COUNT(names); k++) {
		double sum = 0;

		for (size_t i = 0; i < task->n_resources; i++) {
			const Mesos__Resource *r = task->resources[i];

			if (r->scalar != NULL && strcmp(r->name, names[k]) == 0)
				sum += r->scalar->value;
			is_persistent |= r->disk != NULL && r->disk->persistence != NULL;
		}
		if (sum > 0)
			pk_json_real(j, names[k], sum);
	}
	pk_json_end(j);
	pk_json_bool(j, "persistent", is_persistent);
	pk_json_str(j, "role",
		    first != NULL && first->allocation_info != NULL &&
				    first->allocation_info->role != NULL
			    ? first->allocation_info->role
			    : "");
}

static void write_row(const struct master *m, const struct task *t, const Mesos__Task *described,
		      struct pk_json *j)
{
	const struct brief b = brief_of(t);

	pk_json_str(j, "id", t->id);
	pk_json_bytes(j, "name", b.name);
	pk_json_str(j, "mark", b.mark);
	pk_json_str(j, "word", b.word);
	pk_json_bool(j, "ended", state_is_terminal(t->state));
	pk_json_str(j, "frameworkId", t->framework->id);
	pk_json_str(j, "framework", t->framework->info->name);
	pk_json_bool(j, "detached", outline_is_detached(t->framework));
	pk_json_bytes(j, "agentId", b.agent_id);
	pk_json_bytes(j, "agent", agent_name_of(m, &b));
	pk_json_real(j, "started", round(t->started_s * 1000));
	write_resources(j, described);
}

static enum column order_of(const struct outline_query *q)
{
	if (q->order == NULL || q->order[0] == '\0')
		return AGE;
	const char *name = q->order + (q->order[0] == '-');
	return column_named(name, strlen(name));
}

const char *outline_query_fault(const struct outline_query *q)
{
	struct term terms[OUTLINE_TERMS_MAX];

	if (terms_parse(q->filter, terms) > OUTLINE_TERMS_MAX)
		return "The filter has more than 16 terms. Use fewer.";
	if (order_of(q) == COLUMNS)
		return "The order must be one of task, state, agent, framework, role, cpu, memory "
		       "and age, with a minus before it for descending.";
	return NULL;
}

void outline_write_tasks(const struct view *v, const struct outline_query *q, struct document *d)
{
	struct listing l = { .master = v->master, .agent_id = q->agent_id, .order = order_of(q) };
	bool descending = q->order != NULL && q->order[0] == '-';

	PK_ASSERT(outline_query_fault(q) == NULL);
	l.term_count = terms_parse(q->filter, l.terms);
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;)
		if (q->framework_id == NULL || strcmp(q->framework_id, f->id) == 0)
			view_each_task(v, f, TASKS_ALL, consider, &l);
	struct row *rows = (void *)l.rows.data;
	size_t count = l.rows.len / sizeof(*rows);

	if (count > 0)
		qsort(rows, count, sizeof(*rows), compare_rows);
	pk_json_uint(&d->json, "live", l.live);
	pk_json_uint(&d->json, "ended", l.ended);
	pk_json_uint(&d->json, "matched", count);
	pk_json_array(&d->json, "tasks");
	for (size_t i = q->offset; i < count && i - q->offset < q->limit; i++) {
		const struct task *t = rows[descending ? count - 1 - i : i].task;

		pk_json_object(&d->json, NULL);
		write_row(v->master, t, task_describe(t, &d->scratch), &d->json);
		pk_json_end(&d->json);
		document_flush(d);
	}
	pk_json_end(&d->json);
	pk_buf_release(&l.rows);
}

/* ---- one task -------------------------------------------------------------------------------- */

static const struct task *find_visible(const struct view *v, const struct outline_query *q)
{
	const struct task *completed = NULL;

	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		if (q->framework_id != NULL && strcmp(q->framework_id, f->id) != 0)
			continue;
		const struct task *t = task_find(f, q->task_id);
		if (t != NULL && view_shows_task(v, t))
			return t;
		t = task_find_completed(f, q->task_id);
		if (t != NULL && view_shows_task(v, t))
			completed = t;
	}
	return completed;
}

void outline_write_task(const struct view *v, const struct outline_query *q, struct document *d)
{
	const struct task *t = q->task_id != NULL ? find_visible(v, q) : NULL;

	if (t == NULL) {
		pk_json_null(&d->json, "task");
		return;
	}
	const Mesos__Task *described = task_describe(t, &d->scratch);
	pk_json_object(&d->json, "task");
	write_row(v->master, t, described, &d->json);
	pk_json_str(&d->json, "path", t->path != NULL ? t->path : "/");
	message_to_json(described, &d->json, "raw");
	pk_json_end(&d->json);
}
