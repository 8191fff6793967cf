#include "cli/tasks/utilisation.h"

#include <math.h>
#include <stdio.h>

#include "cli/tasks/state.h"

#define EVICTIONS_SHOWN 10
#define PLACES_SHOWN    5
#define VICTIMS_SHOWN   3

static const char *const resources[] = { "cpus", "mem" };

static json_t *amounts_of(const json_t *agent, const json_t *used, const char *name)
{
	const json_t *total = value_at(agent, "resources"),
		     *allocated = value_at(agent, "used_resources");
	char revocable[sizeof("cpus_revocable")];

	snprintf(revocable, sizeof(revocable), "%s_revocable", name);
	bool is_empty = value_real(allocated, name) + value_real(allocated, revocable) == 0;

	return json_pack("{s:f, s:f, s:o, s:f, s:f}", "total", value_real(total, name), "allocated",
			 value_real(allocated, name), "used",
			 used != NULL || is_empty ? json_real(value_real(used, name)) : json_null(),
			 "revocable_total", value_real(total, revocable), "revocable_allocated",
			 value_real(allocated, revocable));
}

json_t *utilisation_of(const json_t *agents, const json_t *used)
{
	json_t *list = json_array();

	DOC_EACH (agent, agents) {
		const char *id = value_str(agent.at, "id");
		json_t *row = json_pack("{s:s, s:s}", "id", id, "name", agent_name(agent.at));

		for (size_t i = 0; i < PK_COUNT(resources); i++)
			json_object_set_new(
				row, resources[i],
				amounts_of(agent.at, json_object_get(used, id), resources[i]));
		json_array_append_new(list, row);
	}
	return list;
}

bool utilisation_has_revocable(const json_t *list)
{
	DOC_EACH (row, list) {
		if (value_real(row.at, "cpus.revocable_total") > 0 ||
		    value_real(row.at, "mem.revocable_total") > 0)
			return true;
	}
	return false;
}

static void add_row(struct table *t, const json_t *row)
{
	table_text(t, value_str(row, "name"));
	for (size_t i = 0; i < PK_COUNT(resources); i++) {
		const char *name = resources[i];
		const json_t *of = value_at(row, name);
		double used = round(value_real(of, "used") * 100) / 100;

		table_text(t, amount_of(name, value_real(of, "total")).text);
		table_text(t, amount_of(name, value_real(of, "allocated")).text);
		table_text(t,
			   json_is_number(value_at(of, "used")) ? amount_of(name, used).text : "");
		table_cell(t, "%s/%s", amount_of(name, value_real(of, "revocable_allocated")).text,
			   amount_of(name, value_real(of, "revocable_total")).text);
	}
}

static void add_to_sum(json_t *sum, json_t *amounts)
{
	DOC_MEMBERS (amounts, key, value)
		json_object_set_new(sum, key,
				    json_real(value_real(sum, key) + json_number_value(value)));
}

struct table utilisation_table(const json_t *list)
{
	struct table t = table_new("agent cpus cpus-allocated cpus-used cpus-revocable "
				   "mem mem-allocated mem-used mem-revocable");
	json_auto_t *sum = json_pack("{s:s, s:{}, s:{}}", "name", "all", "cpus", "mem");

	DOC_EACH (row, list) {
		add_row(&t, row.at);
		for (size_t i = 0; i < PK_COUNT(resources); i++)
			add_to_sum(value_at(sum, resources[i]), value_at(row.at, resources[i]));
	}
	if (json_array_size(list) > 1)
		add_row(&t, sum);
	return t;
}

struct table evictions_table(const json_t *evictions, const json_t *agents, double now_s)
{
	struct table t = table_new("evicted ago agent cause message");

	DOC_EACH (e, value_at(evictions, "evictions")) {
		const json_t *agent = doc_find(agents, "id", value_str(e.at, "agent_id"));

		if (e.index == EVICTIONS_SHOWN)
			break;
		table_text(&t, value_str(e.at, "task_id"));
		table_text(&t, amount_age(now_s - value_real(e.at, "time")).text);
		table_text(&t, agent != NULL ? agent_name(agent) : value_str(e.at, "hostname"));
		table_members(&t, e.at, "cause message");
	}
	return t;
}

/* ---- why a launch waits ---- */

bool slack_explain(const json_t *wanted, const json_t *agents, struct pk_strs *lines)
{
	json_auto_t *list = utilisation_of(agents, NULL);
	double most[PK_COUNT(resources)] = { 0 };
	bool possible = false;

	DOC_EACH (row, list) {
		bool fits = true;

		for (size_t i = 0; i < PK_COUNT(resources); i++) {
			const json_t *of = value_at(row.at, resources[i]);
			double total = value_real(of, "revocable_total");

			most[i] = fmax(most[i], total - value_real(of, "revocable_allocated"));
			fits &= value_real(wanted, resources[i]) <= total;
		}
		possible |= fits;
	}
	if (utilisation_has_revocable(list))
		pk_strs_printf(lines, "the most free slack of an agent is %s cpus and %s mem",
			       amount_of("cpus", most[0]).text, amount_of("mem", most[1]).text);
	else
		pk_strs_printf(lines, "no agent offers slack: that needs --paddock.oversubscribe, "
				      "and tasks that have run for its window");
	return possible;
}

static void explain_place(const json_t *place, bool is_ours, struct pk_strs *lines)
{
	size_t victims = value_count(place, "victims");
	pk_buf_auto_t line = PK_BUF_INIT;

	pk_buf_printf(&line, "%s keeps %s for ", value_str(place, "hostname"),
		      value_str(place, "resources"));
	if (is_ours)
		pk_buf_add_str(&line, "this task");
	else
		pk_buf_printf(&line, "the role %s", value_str(place, "role"));
	DOC_EACH (victim, value_at(place, "victims")) {
		if (victim.index < VICTIMS_SHOWN)
			pk_buf_printf(&line, "%s %s", victim.index == 0 ? ", and is evicting" : ",",
				      value_str(victim.at, "task_id"));
	}
	if (victims > VICTIMS_SHOWN)
		pk_buf_printf(&line, " and %zu more", victims - VICTIMS_SHOWN);
	pk_strs_add(lines, pk_buf_bytes(&line));
}

void places_explain(const json_t *places, const char *framework_id, struct pk_strs *lines)
{
	size_t shown = 0;

	for (int ours = 1; ours >= 0; ours--) {
		DOC_EACH (place, places) {
			if (value_is(place.at, "framework_id", framework_id) == (ours == 1) &&
			    shown++ < PLACES_SHOWN)
				explain_place(place.at, ours == 1, lines);
		}
	}
}
