/* The report of `paddock adopt`, for people. */
#include <sys/param.h>

#include "base/utf8.h"
#include "cli/adopt/adopt.h"
#include "cli/table.h"

#define PLACES_MAX 3 /* that a remark names, unless all are wanted */

struct page {
	const json_t *report;
	bool all;
	struct pk_buf *out;
};

/* Appends one line. Control characters become blanks, because much of the text comes from the cluster. */
static void add_line(struct page *p, int indent, const char *fmt, ...) PK_PRINTF(3, 4);
static void add_line(struct page *p, int indent, const char *fmt, ...)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	pk_buf_printf(p->out, "%*s", indent, "");
	pk_utf8_add_line(p->out, pk_buf_bytes(&text));
	pk_buf_add_u8(p->out, '\n');
}

static void add_heading(struct page *p, const char *title)
{
	pk_buf_printf(p->out, "%s%s\n", p->out->len > 0 ? "\n" : "", title);
}

static size_t shown(const struct page *p, size_t count)
{
	return p->all ? count : MIN(count, ADOPT_ROWS_MAX);
}

static void add_omitted(struct page *p, size_t count)
{
	if (shown(p, count) < count)
		add_line(p, 2, "... and %zu more, which --all lists", count - shown(p, count));
}

/* ---- what is there ---- */

typedef void row_f(struct table *t, const json_t *item);

static void add_table(struct page *p, const json_t *list, const char *headings, row_f *row)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	size_t count = json_array_size(list);

	if (count == 0) {
		add_line(p, 2, "%s", list != NULL ? "none" : "not read");
		return;
	}
	struct table t = table_new(headings);
	for (size_t i = 0; i < shown(p, count); i++)
		row(&t, json_array_get(list, i));
	table_render(&t, &text);
	pk_strs_auto_t lines = pk_strs_split(pk_buf_str(&text), "\n");
	for (size_t i = 0; i < lines.count; i++)
		add_line(p, 2, "%s", lines.items[i]);
	add_omitted(p, count);
}

static void add_texts(struct table *t, const json_t *item, const char *members)
{
	pk_strs_auto_t names = pk_strs_split(members, " ");

	for (size_t i = 0; i < names.count; i++) {
		const json_t *value = value_at(item, names.items[i]);

		if (json_is_integer(value))
			table_cell(t, "%lld", json_integer_value(value));
		else
			table_text(t, value_str(item, names.items[i]));
	}
}

void adopt_format_counts(json_t *counts, struct pk_buf *out)
{
	DOC_MEMBERS (counts, name, count)
		pk_buf_printf(out, "%s%s %lld", out->len > 0 ? ", " : "", name,
			      json_integer_value(count));
}

static void store_row(struct table *t, const json_t *server)
{
	add_texts(t, server, "address program version mode znodes");
}

static void master_row(struct table *t, const json_t *master)
{
	add_texts(t, master, "address hostname program version");
	table_text(t, value_flag(master, "leads") ? "leader" : "standby");
	table_text(t, value_is(master, "takeover", "none") ? "" : value_str(master, "takeover"));
}

static void agent_row(struct table *t, const json_t *agent)
{
	add_texts(t, agent, "address hostname program version state tasks volumes");
}

static void framework_row(struct table *t, const json_t *framework)
{
	struct pk_buf roles = PK_BUF_INIT;

	add_texts(t, framework, "name id state tasks");
	table_text(t, value_flag(framework, "checkpoint") ? "yes" : "no");
	doc_join(value_at(framework, "roles"), &roles);
	table_take(t, &roles);
}

static void scheduler_row(struct table *t, const json_t *scheduler)
{
	struct pk_buf counts = PK_BUF_INIT;

	add_texts(t, scheduler, "kind path state storage_version");
	adopt_format_counts(value_at(scheduler, "counts"), &counts);
	table_take(t, &counts);
}

static void volume_row(struct table *t, const json_t *volume)
{
	add_texts(t, volume, "id role hostname");
	table_text(t, amount_size(value_real(volume, "size_mb")).text);
}

static void add_inventory(struct page *p)
{
	static const char store_headings[] = "server program version mode znodes";
	const json_t *agents = value_at(p->report, "agents");
	pk_buf_auto_t tasks = PK_BUF_INIT;

	add_heading(p, "Store");
	add_table(p, value_at(p->report, "store"), store_headings, store_row);
	if (value_at(p->report, "new_store.servers") != NULL) {
		add_heading(p, "New store");
		add_table(p, value_at(p->report, "new_store.servers"), store_headings, store_row);
	}
	add_heading(p, "Masters");
	add_table(p, value_at(p->report, "masters"), "address hostname program version role copy",
		  master_row);
	add_heading(p, "Agents");
	if (json_array_size(agents) > ADOPT_ROWS_MAX)
		add_line(p, 2, "%zu in all: %zu of Mesos, %zu of Paddock, %zu without an answer",
			 json_array_size(agents), adopt_count(agents, "mesos"),
			 adopt_count(agents, ADOPT_PADDOCK), adopt_count(agents, NULL));
	add_table(p, agents, "address hostname program version state tasks volumes", agent_row);
	add_heading(p, "Frameworks");
	add_table(p, value_at(p->report, "frameworks"), "name id state tasks checkpoint roles",
		  framework_row);
	add_heading(p, "Stored state of Marathon, Metronome and Chronos");
	add_table(p, value_at(p->report, "schedulers"), "kind path state version holds",
		  scheduler_row);
	add_heading(p, "Tasks");
	adopt_format_counts(value_at(p->report, "tasks"), &tasks);
	add_line(p, 2, "%s",
		 tasks.len > 0                          ? pk_buf_str(&tasks)
		 : value_at(p->report, "tasks") != NULL ? "none"
							: "not read");
	add_heading(p, "Persistent volumes");
	add_table(p, value_at(p->report, "volumes"), "id role hostname size", volume_row);
}

/* ---- remarks and steps ---- */

static void add_places(struct page *p, const json_t *where)
{
	size_t count = json_array_size(where), named = p->all ? count : MIN(count, PLACES_MAX);
	pk_buf_auto_t list = PK_BUF_INIT;

	for (size_t i = 0; i < named; i++)
		pk_buf_printf(&list, "%s%s", i > 0 ? ", " : "",
			      json_string_value(json_array_get(where, i)));
	if (named < count)
		pk_buf_printf(&list, " and %zu more", count - named);
	if (count > 0)
		add_line(p, 4, "(%s)", pk_buf_str(&list));
}

static void add_remarks(struct page *p, const char *name, const char *title)
{
	const json_t *list = value_at(p->report, name);

	add_heading(p, title);
	if (json_array_size(list) == 0)
		add_line(p, 2, "nothing");
	for (size_t i = 0; i < shown(p, json_array_size(list)); i++) {
		add_line(p, 2, "- %s", value_str(json_array_get(list, i), "text"));
		add_places(p, value_at(json_array_get(list, i), "where"));
	}
	add_omitted(p, json_array_size(list));
}

static void add_steps(struct page *p)
{
	bool is_done = true;

	add_heading(p, "Steps");
	DOC_EACH (step, value_at(p->report, "steps")) {
		is_done = is_done && value_is(step.at, "state", "done");
		add_line(p, 2, "%zu. %s [%s]: %s", step.index + 1, value_str(step.at, "name"),
			 value_str(step.at, "state"), value_str(step.at, "summary"));
		DOC_EACH (action, value_at(step.at, "actions")) {
			add_line(p, 5, "%s", value_str(action.at, "text"));
			DOC_EACH (command, value_at(action.at, "commands"))
				add_line(p, 9, "%s", json_string_value(command.at));
		}
	}
	add_heading(p, is_done ? "All steps are done."
			       : "Nothing was changed. The manual's page moving/mesos.md explains "
				 "each step, and the way back.");
}

void adopt_format(const json_t *report, bool all, struct pk_buf *out)
{
	struct page p = { report, all, out };

	add_inventory(&p);
	add_remarks(&p, ADOPT_REFUSED, "Paddock would refuse");
	add_remarks(&p, ADOPT_DIFFERENT, "Paddock would treat differently");
	add_remarks(&p, ADOPT_UNREAD, "Could not be read");
	add_steps(&p);
}
