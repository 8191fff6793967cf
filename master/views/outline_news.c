/* The master's verdicts (api/trouble.h), and the changes of the last hour. Both fold the tasks of one name. */
#include <math.h>

#include "api/trouble.h"
#include "base/mem.h"
#include "master/views/brief.h"
#include "master/views/outline.h"

#define CHANGES_MAX 8

/* ---- folding --------------------------------------------------------------------------------- */

struct fold {
	UT_hash_handle hh;
	struct brief newest;
	enum brief_owner owner;
	size_t count;
	char key[]; /* the label, a NUL, and the word or the mark */
};

struct folding {
	double since_s;
	bool only_troubles;
	struct fold *all;
	size_t task_count;
	struct pk_buf key;
};

static void fold_task(void *folding, const struct task *t)
{
	struct folding *f = folding;
	const struct brief b = brief_of(t);
	bool is_unhealthy = strcmp(b.mark, "warn") == 0, is_recent = b.changed_s >= f->since_s;
	struct fold *fold;

	if (f->only_troubles ? !is_unhealthy && !(is_recent && strcmp(b.mark, "bad") == 0)
			     : !is_recent)
		return;
	pk_buf_clear(&f->key);
	enum brief_owner owner = brief_add_label(&b, &f->key);
	pk_buf_add_u8(&f->key, '\0');
	/* Tasks of different groups must not fold, since a reader may see only one of them. */
	pk_buf_add_str(&f->key, t->path != NULL ? t->path : "/");
	pk_buf_add_u8(&f->key, '\0');
	pk_buf_add_str(&f->key, f->only_troubles ? b.mark : b.word);
	HASH_FIND(hh, f->all, f->key.data, f->key.len, fold);
	if (fold == NULL) {
		fold = pk_alloc(sizeof(*fold) + f->key.len);
		memcpy(fold->key, f->key.data, f->key.len);
		fold->owner = owner;
		HASH_ADD_KEYPTR(hh, f->all, fold->key, f->key.len, fold);
	}
	if (fold->count++ == 0 || b.changed_s > fold->newest.changed_s)
		fold->newest = b;
	f->task_count++;
}

static int newest_first(const struct fold *a, const struct fold *b)
{
	return (a->newest.changed_s < b->newest.changed_s) -
	       (a->newest.changed_s > b->newest.changed_s);
}

static struct folding folding_of(const struct view *v, const struct outline_query *q,
				 bool only_troubles)
{
	struct folding folding = { .since_s = q->now_s - OUTLINE_RECENT_S,
				   .only_troubles = only_troubles };

	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;)
		view_each_task(v, f, TASKS_ALL, fold_task, &folding);
	HASH_SORT(folding.all, newest_first);
	return folding;
}

static void folding_release(struct folding *f)
{
	struct fold *fold = f->all;

	HASH_CLEAR(hh, f->all);
	for (struct fold *next; fold != NULL; fold = next) {
		next = fold->hh.next;
		free(fold);
	}
	pk_buf_release(&f->key);
}

/* An agent chooses the time of a status, so the number may be anything. */
static int64_t milliseconds(double seconds)
{
	return seconds > 0 && seconds < 1e12 ? (int64_t)round(seconds * 1000) : 0;
}

void outline_write_changes(const struct view *v, const struct outline_query *q, struct document *d)
{
	struct folding folding = folding_of(v, q, false);
	struct pk_json *j = &d->json;
	size_t written = 0;

	pk_json_uint(j, "tasks", folding.task_count);
	pk_json_array(j, "changes");
	for (const struct fold *f = folding.all; f != NULL && written++ < CHANGES_MAX;
	     f = f->hh.next) {
		pk_json_object(j, NULL);
		pk_json_str(j, "name", f->key);
		pk_json_str(j, "mark", f->newest.mark);
		pk_json_str(j, "word", f->newest.word);
		pk_json_uint(j, "count", f->count);
		pk_json_int(j, "time", milliseconds(f->newest.changed_s));
		pk_json_str(j, "id", f->newest.task->id);
		pk_json_str(j, "frameworkId", f->newest.task->framework->id);
		pk_json_end(j);
	}
	pk_json_end(j);
	folding_release(&folding);
}

/* ---- verdicts -------------------------------------------------------------------------------- */

static void write_verdict(struct pk_json *j, const struct trouble *t)
{
	pk_json_object(j, NULL);
	trouble_write(j, t);
	pk_json_end(j);
}

static void write_agent_verdict(struct pk_json *j, const struct agent *g)
{
	bool is_lost = g->state == AGENT_UNREACHABLE;
	const char *text = "It is disconnected from the master, and gets no new tasks.";

	if (is_lost)
		text = "Lost: it did not answer the master's pings. Bring it back, or mark it as "
		       "gone.";
	else if (g->state == AGENT_RECOVERED)
		text = "It has not reported to the new leading master, and gets no new tasks.";
	write_verdict(j, &(struct trouble){ .kind = "agent",
					    .id = g->id,
					    .name = outline_agent_name(g),
					    .is_bad = is_lost,
					    .word = is_lost ? "lost" : "disconnected",
					    .text = text,
					    .since_ms = is_lost ? g->removed_ns / 1000000 : 0 });
}

/* Each of these three returns how many verdicts it has left out. */

static size_t write_agent_verdicts(const struct master *m, struct pk_json *j)
{
	size_t count = 0;

	for (int pass = 0; pass < 2; pass++) /* the lost ones first */
		for (const struct agent *g = m->agents; g != NULL; g = g->hh.next)
			if ((pass == 0 ? g->state == AGENT_UNREACHABLE
				       : g->alloc != NULL && !g->connected) &&
			    count++ < OUTLINE_VERDICTS_MAX)
				write_agent_verdict(j, g);
	return count > OUTLINE_VERDICTS_MAX ? count - OUTLINE_VERDICTS_MAX : 0;
}

static size_t write_framework_verdicts(const struct view *v, struct pk_json *j)
{
	size_t count = 0;

	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		if (f->removed || f->connected || outline_is_detached(f) ||
		    count++ >= OUTLINE_VERDICTS_MAX)
			continue;
		write_verdict(j,
			      &(struct trouble){
				      .kind = "framework",
				      .id = f->id,
				      .name = f->info->name,
				      .word = "disconnected",
				      .text = "The framework is disconnected. Tasks that end are "
					      "not replaced." });
	}
	return count > OUTLINE_VERDICTS_MAX ? count - OUTLINE_VERDICTS_MAX : 0;
}

static void write_task_verdict(struct pk_json *j, const struct fold *f)
{
	static const char *const owners[] = {
		[BRIEF_ALONE] = "", [BRIEF_OF_SERVICE] = "service", [BRIEF_OF_JOB] = "job"
	};
	const struct task *t = f->newest.task;
	struct pk_buf text = PK_BUF_INIT, message = PK_BUF_INIT;
	bool has_ended = state_is_terminal(t->state);

	if (has_ended) {
		pk_buf_printf(&text, "%zu failure%s in the last hour.", f->count,
			      f->count == 1 ? "" : "s");
		pk_buf_add_bytes(&message, f->newest.message);
		trouble_quote("", pk_buf_str(&message), &text);
	} else {
		pk_buf_add_str(&text, "It runs, but fails its health check.");
	}
	pk_json_object(j, NULL);
	trouble_write(j, &(struct trouble){ .kind = "task",
					    .id = t->id,
					    .name = f->key,
					    .path = t->path,
					    .is_bad = has_ended && f->count > 1,
					    .word = has_ended ? "failed" : "unhealthy",
					    .text = pk_buf_str(&text),
					    .since_ms = milliseconds(f->newest.changed_s) });
	pk_json_str(j, "frameworkId", t->framework->id);
	pk_json_str(j, "owner", owners[f->owner]);
	pk_json_end(j);
	pk_buf_release(&text);
	pk_buf_release(&message);
}

/* The tasks of services and jobs have a limit of their own, and are not counted: their scheduler reports them too. */
static size_t write_task_verdicts(const struct view *v, const struct outline_query *q,
				  struct pk_json *j)
{
	struct folding folding = folding_of(v, q, true);
	size_t alone = 0, owned = 0;

	for (const struct fold *f = folding.all; f != NULL; f = f->hh.next)
		if ((f->owner == BRIEF_ALONE ? alone++ : owned++) < OUTLINE_VERDICTS_MAX)
			write_task_verdict(j, f);
	folding_release(&folding);
	return alone > OUTLINE_VERDICTS_MAX ? alone - OUTLINE_VERDICTS_MAX : 0;
}

void outline_write_verdicts(const struct view *v, const struct outline_query *q, struct document *d)
{
	pk_json_array(&d->json, "verdicts");
	size_t more = v->caller == NULL ? write_agent_verdicts(v->master, &d->json) : 0;
	more += write_framework_verdicts(v, &d->json);
	more += write_task_verdicts(v, q, &d->json);
	pk_json_end(&d->json);
	pk_json_uint(&d->json, "more", more);
	pk_json_str(&d->json, "cluster", v->cluster != NULL ? v->cluster : "");
	outline_write_counts(v, &d->json);
}
