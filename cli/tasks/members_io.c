#include "cli/tasks/members_io.h"

#include "base/mem.h"
#include "cli/apps/app_group_io.h"
#include "cli/apps/app_io.h"
#include "framework/group_names.h"

#define NUMBERS_MS 2000

struct lookup {
	struct member member;
	json_t *app;           /* owned: the scheduler's app with its tasks, or NULL */
	struct pk_err silence; /* why the scheduler could not be asked; else its code is 0 */
	bool is_shadowed;      /* an app, a pod or a group has the member's path */
};

static bool has_tasks_of(const json_t *tasks, const char *app)
{
	DOC_EACH (task, tasks)
		if (task_is_of(task.at, app))
			return true;
	return false;
}

static void ask_scheduler(struct remote *r, struct lookup *l)
{
	const struct member *m = &l->member;
	pk_text_auto_t *path = pk_asprintf("%s-%d", m->app.text, m->number);
	struct pk_err before = r->err;
	json_auto_t *answer = NULL;
	int rc = app_get(r, m->app.text, "?embed=app.tasks", &answer);

	if (rc == 0)
		l->app = json_incref(value_at(answer, "app"));
	if (rc == 0 || rc == PK_ENOENT)
		l->is_shadowed = !m->is_full_name && app_check_exists(r, path) == 0;
	else
		l->silence = r->err;
	r->err = before;
}

/* Returns whether the word has the form of a member's name, for an app of which something is known. */
static bool look_up(struct remote *r, json_t *tasks, const char *word, struct lookup *l)
{
	if (!member_parse(word, &l->member) || task_word_has_match(tasks, word))
		return false;
	ask_scheduler(r, l);
	members_add_numbers(tasks, value_at(l->app, "tasks"));
	return l->app != NULL || member_pick(tasks, &l->member, false) != NULL ||
	       (l->silence.code != 0 && has_tasks_of(tasks, l->member.app.text));
}

static void add_wait(struct remote *r, const char *app, struct pk_buf *out)
{
	json_auto_t *queue = NULL;
	pk_buf_auto_t why = PK_BUF_INIT;

	pk_ignore(remote_scheduler(r, &(struct request){ .target = APP_QUEUE }, &queue),
		  "the message is then shorter");
	app_explain_wait(doc_find(value_at(queue, "queue"), "app.id", app), &why);
	if (why.len > 0)
		pk_buf_printf(out, ". %s", pk_buf_str(&why));
}

static void explain(struct remote *r, const struct lookup *l, const char *word, const json_t *last)
{
	pk_buf_auto_t why = PK_BUF_INIT;

	if (l->silence.code != 0) {
		pk_err_set(&r->err, l->silence.code,
			   "the master shows no live task of %s, and the scheduler cannot be "
			   "asked: %s",
			   word, l->silence.text);
		return;
	}
	if (member_explain(&l->member, l->app, last, &why))
		add_wait(r, l->member.app.text, &why);
	pk_err_set(&r->err, PK_ESTATE, "%s has no task: %s", word, pk_buf_str(&why));
}

static json_t *choose(struct remote *r, const json_t *tasks, const struct lookup *l,
		      const char *word, enum member_need need)
{
	const struct member *m = &l->member;
	json_t *task = member_pick(tasks, m, need == MEMBER_OUTPUT);

	if (l->is_shadowed) {
		json_auto_t *name = group_instance_name(m->app.text, m->number);

		if (task != NULL)
			pk_err_set(&r->err, PK_ENOENT,
				   "%s-%d has no task; for the member of %s, write %s", m->app.text,
				   m->number, m->app.text, json_string_value(name));
		return NULL;
	}
	if (task == NULL || (task_has_ended(task) && need == MEMBER_LIVE)) {
		explain(r, l, word, task);
		return NULL;
	}
	if (task_has_ended(task))
		cli_note("%s is not running; its last task has ended (%s)", word,
			 task_state_word(value_str(task, "state")).text);
	return task;
}

json_t *member_find(struct remote *r, json_t *tasks, const char *word, enum member_need need)
{
	struct lookup l = { .silence = PK_ERR_INIT };
	json_t *task = look_up(r, tasks, word, &l) ? choose(r, tasks, &l, word, need) : NULL;

	json_decref(l.app);
	return task;
}

void member_list(struct remote *r, json_t *tasks, const char *word, json_t *chosen)
{
	struct lookup l = { .silence = PK_ERR_INIT };
	bool is_member = look_up(r, tasks, word, &l) && !l.is_shadowed;

	DOC_EACH (task, is_member ? tasks : NULL)
		if (member_has_task(&l.member, task.at))
			json_array_append(chosen, task.at);
	json_decref(l.app);
}

void members_ask_numbers(struct remote *r, json_t *tasks)
{
	int64_t timeout_ms = r->timeout_ms;
	json_auto_t *answer = NULL;
	bool has_services = false;

	DOC_EACH (task, tasks)
		has_services = has_services || task_service(task.at).text[0] != '\0';
	if (!has_services)
		return;
	r->timeout_ms = NUMBERS_MS;
	pk_ignore(remote_scheduler(r, &(struct request){ .target = "/v2/tasks" }, &answer),
		  "the tasks' labels are then used");
	r->timeout_ms = timeout_ms;
	members_add_numbers(tasks, value_at(answer, "tasks"));
}
