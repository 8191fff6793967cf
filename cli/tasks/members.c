#include "cli/tasks/members.h"

#include <stdio.h>

#include "base/mem.h"
#include "framework/group_names.h"
#include "mesosproto/group_path.h"

#define DIGITS            "0123456789"
#define NAME_CHARACTERS   "abcdefghijklmnopqrstuvwxyz" DIGITS "-_./"
#define NUMBER_DIGITS_MAX 9
#define DOMAIN_END        "." GROUP_NAMES_DOMAIN

/* ---- names ---- */

/* Returns MEMBER_NONE unless the `len` bytes are a number without a leading zero. */
static int read_number(const char *text, size_t len)
{
	if (len == 0 || len > NUMBER_DIGITS_MAX || strspn(text, DIGITS) != len ||
	    (text[0] == '0' && len > 1))
		return MEMBER_NONE;
	return (int)strtol(text, NULL, 10);
}

/* Reads the path "/shop/db-1". */
static bool read_path(const char *path, struct member *out)
{
	const char *dash = strrchr(path, '-');

	if (dash == NULL || (size_t)(dash - path) >= sizeof(out->app.text))
		return false;
	snprintf(out->app.text, sizeof(out->app.text), "%.*s", (int)(dash - path), path);
	out->number = read_number(dash + 1, strlen(dash + 1));
	return out->number != MEMBER_NONE && dash[-1] != '/' && group_path_is_valid(out->app.text);
}

/* Reads the first `len` bytes of a DNS name, in which "_" stands for a dot of the id. */
static bool read_name(const char *name, size_t len, struct member *out)
{
	pk_buf_auto_t path = PK_BUF_INIT;

	for (const char *end = name + len; end > name;) {
		const char *dot = memrchr(name, '.', (size_t)(end - name));

		pk_buf_add_u8(&path, '/');
		for (const char *c = dot != NULL ? dot + 1 : name; c < end; c++)
			pk_buf_add_u8(&path, *c == '_' ? '.' : (uint8_t)*c);
		end = dot != NULL ? dot : name;
	}

	return name[0] != '.' && read_path(pk_buf_str(&path), out);
}

bool member_parse(const char *word, struct member *out)
{
	const char *domain = strstr(word, DOMAIN_END);
	const char *rest = domain != NULL ? domain + strlen(DOMAIN_END) : NULL;

	*out = (struct member){ .is_full_name = rest != NULL &&
						(*rest == '\0' || strcmp(rest, ".") == 0) };
	if (word[strspn(word, NAME_CHARACTERS)] != '\0')
		return false;
	if (strchr(word, '/') == NULL &&
	    read_name(word, out->is_full_name ? (size_t)(domain - word) : strlen(word), out))
		return true;
	pk_text_auto_t *path = pk_asprintf("/%s", word + strspn(word, "/"));

	return !out->is_full_name && read_path(path, out);
}

/* ---- numbers ---- */

static const char *label_of(const json_t *task, const char *key)
{
	const char *value = NULL;

	DOC_EACH (label, value_at(task, "labels"))
		if (value_is(label.at, "key", key))
			value = value_str(label.at, "value");
	return value;
}

/* Any framework can imitate an id and a number, but the master of a secure cluster checks the path. */
static int labelled_number(const json_t *task)
{
	const char *number = label_of(task, GROUP_NUMBER_LABEL);
	const char *path = label_of(task, GROUP_PATH_LABEL);

	if (number == NULL || task_service(task).text[0] == '\0' ||
	    (path != NULL && !task_is_of(task, path)))
		return MEMBER_NONE;
	return read_number(number, strlen(number));
}

int member_number(const json_t *task)
{
	return value_at(task, "number") != NULL ? (int)value_int(task, "number")
						: labelled_number(task);
}

/* Returns the length of the instance's id in a task's id. All tasks that use the same volumes share that part. */
static size_t instance_len(const char *id)
{
	const char *end = strstr(id, "._app.");

	return end != NULL ? (size_t)(end - id) : strlen(id);
}

void members_add_numbers(json_t *tasks, const json_t *listed)
{
	json_auto_t *by_instance = json_object();

	DOC_EACH (each, listed) {
		const char *id = value_str(each.at, "id");

		json_object_setn(by_instance, id, instance_len(id), each.at);
	}
	DOC_EACH (task, tasks) {
		const char *id = value_str(task.at, "id");
		const json_t *present = json_object_getn(by_instance, id, instance_len(id));
		bool has_label = labelled_number(task.at) != MEMBER_NONE;

		if (has_label && !value_is(present, "id", id))
			continue;
		if (value_at(present, "number") != NULL)
			json_object_set(task.at, "number", value_at(present, "number"));
		else if (has_label) /* an unreachable task has lost its number to a replacement */
			json_object_set_new(task.at, "number", json_integer(MEMBER_NONE));
	}
}

bool member_has_task(const struct member *m, const json_t *task)
{
	return member_number(task) == m->number && task_is_of(task, m->app.text);
}

struct service_name member_label(const json_t *task)
{
	struct service_name label = task_label(task);

	if (member_number(task) != MEMBER_NONE)
		snprintf(label.text, sizeof(label.text), "%.300s-%d", task_service(task).text,
			 member_number(task));
	return label;
}

void member_add_cell(struct table *t, int number)
{
	if (number != MEMBER_NONE)
		table_cell(t, "%d", number);
	else
		table_text(t, "");
}

/* ---- a member's task ---- */

/* A later value is a better choice. */
enum rank { NO_TASK, NEVER_STARTED, NO_OUTPUT_YET, ENDED, UNREACHABLE, LIVE };

static enum rank rank_of(const json_t *task, bool wants_output)
{
	if (value_is(task, "state", "TASK_ERROR") || value_is(task, "state", "TASK_DROPPED"))
		return wants_output ? NEVER_STARTED : ENDED;
	if (task_has_ended(task))
		return ENDED;
	if (value_is(task, "state", "TASK_UNREACHABLE"))
		return UNREACHABLE;
	return wants_output && value_is(task, "state", "TASK_STAGING") ? NO_OUTPUT_YET : LIVE;
}

json_t *member_pick(const json_t *tasks, const struct member *m, bool wants_output)
{
	enum rank best_rank = NO_TASK;
	json_t *best = NULL;

	DOC_EACH (task, tasks) {
		enum rank rank = rank_of(task.at, wants_output);

		if (!member_has_task(m, task.at) || rank < best_rank ||
		    (rank == best_rank && task_started_s(task.at) < task_started_s(best)))
			continue;
		best = task.at;
		best_rank = rank;
	}
	return best;
}

/* Returns the scheduler's task with that number that has not ended, or NULL. */
static const json_t *listed_task(const json_t *app, int number)
{
	DOC_EACH (task, value_at(app, "tasks"))
		if (member_number(task.at) == number && !task_has_ended(task.at))
			return task.at;
	return NULL;
}

bool member_explain(const struct member *m, const json_t *app, const json_t *last,
		    struct pk_buf *out)
{
	const json_t *listed = listed_task(app, m->number);
	const char *id = m->app.text;
	int size = (int)value_int(app, "instances");

	if (app == NULL) {
		pk_buf_printf(out, "the app %s has been removed", id);
	} else if (!value_flag(app, "numbered")) {
		pk_buf_printf(out, "the instances of %s have no numbers; see paddock app show %s",
			      id, id);
	} else if (size == 0) {
		pk_buf_printf(out, "%s is scaled to 0", id);
	} else if (m->number >= size) {
		pk_buf_printf(out, "the highest number of %s is %d", id, size - 1);
	} else if (listed != NULL) {
		pk_buf_printf(out,
			      "the scheduler has it as %s on %s, and the master does not list it",
			      task_state_word(value_str(listed, "state")).text,
			      value_str(listed, "host"));
	} else {
		if (last != NULL)
			pk_buf_printf(out, "its last task has ended (%s), and ",
				      task_state_word(value_str(last, "state")).text);
		pk_buf_add_str(out, "it waits for a launch");
		return true;
	}
	return false;
}
