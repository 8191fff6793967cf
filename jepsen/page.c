#include "jepsen/page.h"

#include "api/value.h"
#include "jepsen/check.h"

static const char style[] =
	"body { font: 14px/1.45 sans-serif; color: #222; max-width: 1240px; margin: 24px auto; "
	"padding: 0 12px; }\n"
	"h1 { font-size: 20px; } h2 { font-size: 16px; margin-top: 28px; }\n"
	".valid { color: #2a7f62; } .invalid, .incomplete { color: #b3261e; }\n"
	"td, th { text-align: left; padding: 2px 14px 2px 0; vertical-align: top; }\n"
	"pre { background: #f6f6f4; padding: 10px; overflow-x: auto; font-size: 12px; }\n"
	"img { width: 100%; border: 1px solid #ddd; }\n";

static const char model[] =
	"<h2>The consistency model</h2><p>The test checks ZooKeeper's model, <b>ordered sequential "
	"consistency</b>. Writes are <b>linearizable</b>, and so is a read that follows a sync. "
	"Other reads are <b>sequentially consistent</b>: they may be stale, but a session sees its "
	"own writes and never goes back in time. A request without an answer may have happened "
	"once, or not at all.</p>\n"
	"<p>Each reply names its place in the order of writes, the zxid, so the checker replays "
	"that order and needs no search. The verdict covers only the faults and the rules that "
	"this run exercised. For a second opinion, <code>paddock-check --edn register --path "
	"/register/0 history-*</code> writes the history for Knossos, and <code>--edn "
	"rw-register</code> writes it for Elle.</p>\n";

void page_escape(const char *text, struct pk_buf *out)
{
	for (; text != NULL && *text != '\0'; text++) {
		if (strchr("&<>'\"", *text) != NULL)
			pk_buf_printf(out, "&#%d;", *text);
		else
			pk_buf_add(out, text, 1);
	}
}

static void element(const char *tag, const char *text, struct pk_buf *out)
{
	pk_buf_printf(out, "<%s>", tag);
	page_escape(text, out);
	pk_buf_printf(out, "</%s>", tag);
}

static void add_operations(const json_t *verdict, struct pk_buf *out)
{
	static const char *const kinds[] = { "read", "write" };
	static const char *const counts[][2] = {
		{ "numbers.watch_events", "watch events" },
		{ "numbers.connects", "connections" },
		{ "numbers.expired", "sessions expired" },
		{ "numbers.closed", "sessions closed" },
		{ "numbers.abandoned", "sessions left silent" },
		{ "packets_dropped", "packets dropped between hosts" },
		{ "digests", "digests compared" },
		{ "heals", "damaged servers healed by themselves" },
	};

	pk_buf_add_str(out, "<h2>Operations</h2><table><tr><th><th>ok<th>refused<th>unknown outcome"
			    "<th>median ms<th>p99 ms<th>longest ms");
	for (size_t i = 0; i < PK_COUNT(kinds); i++) {
		const json_t *n = value_at(value_at(verdict, "numbers"), kinds[i]);

		pk_buf_printf(out, "<tr><td>%ss<td>%.0f<td>%.0f<td>%.0f<td>%.1f<td>%.1f<td>%.1f",
			      kinds[i], value_real(n, "ok"), value_real(n, "refused"),
			      value_real(n, "unknown"), value_real(n, "median_ms"),
			      value_real(n, "p99_ms"), value_real(n, "most_ms"));
	}
	pk_buf_add_str(out, "</table><p>");
	for (size_t i = 0; i < PK_COUNT(counts); i++)
		if (value_at(verdict, counts[i][0]) != NULL)
			pk_buf_printf(out, "%s%.0f %s", i > 0 ? "; " : "",
				      value_real(verdict, counts[i][0]), counts[i][1]);
	pk_buf_add_str(out, "</p>\n<p><img src='timeline.svg' alt='timeline'></p>"
			    "<p><img src='latency.svg' alt='latency'></p>\n");
}

static void add_faults(const json_t *verdict, struct pk_buf *out)
{
	const json_t *row;
	size_t i;

	pk_buf_add_str(out,
		       "<h2>Faults</h2><table><tr><th>at s<th>for s<th>fault<th>what was done");
	json_array_foreach (value_at(verdict, "faults"), i, row) {
		double begin_ns = value_real(row, "begin_ns");

		pk_buf_printf(out, "<tr><td>%.1f<td>%.1f",
			      (begin_ns - value_real(verdict, "begin_ns")) / 1e9,
			      (value_real(row, "end_ns") - begin_ns) / 1e9);
		element("td", value_str(row, "name"), out);
		element("td", value_str(row, "what"), out);
	}
	pk_buf_add_str(out, "</table>\n");
	if (value_count(verdict, "faults") == 0)
		element("p", "The test caused no fault.", out);
}

/* Returns owned: the rules of both judges, in the form of paddock-rules. */
static json_t *all_rules(const json_t *verdict)
{
	json_t *all = json_array();

	for (enum check_rule rule = 0; rule < CHECK_RULES; rule++) {
		uint64_t judged = 0, broken = 0;

		pk_ignore(
			check_report_read(value_str(verdict, "check.text"), rule, &judged, &broken),
			"a checker that has failed has judged nothing");
		json_array_append_new(all,
				      json_pack("{ss ss sI sI}", "rule", check_rule_name(rule),
						"promise", check_rule_text(rule), "checked",
						(json_int_t)judged, "broken", (json_int_t)broken));
	}
	json_array_extend(all, value_at(verdict, "numbers.rules"));
	return all;
}

static bool is_untested(const json_t *rule)
{
	return value_int(rule, "checked") == 0 && value_int(rule, "broken") == 0;
}

static void add_untested(const json_t *rules, struct pk_buf *out)
{
	struct pk_buf names = PK_BUF_INIT;
	const json_t *rule;
	size_t i, count = 0;

	json_array_foreach (rules, i, rule)
		if (is_untested(rule))
			pk_buf_printf(&names, "%s%s", count++ > 0 ? ", " : ": ",
				      value_str(rule, "rule"));
	pk_buf_printf(out, "<p>%zu of the %zu rules judged nothing in this run", count,
		      json_array_size(rules));
	page_escape(pk_buf_str(&names), out);
	pk_buf_add_str(out, ".</p>\n");
	pk_buf_release(&names);
}

static void add_rules(const json_t *rules, struct pk_buf *out)
{
	const json_t *rule;
	size_t i;

	pk_buf_add_str(out, "<h2>Rules</h2><table><tr><th>rule<th>promise<th>judged<th>broken<th>");
	json_array_foreach (rules, i, rule) {
		pk_buf_add_str(out,
			       value_int(rule, "broken") > 0 ? "<tr class='invalid'>" : "<tr>");
		element("td", value_str(rule, "rule"), out);
		element("td", value_str(rule, "promise"), out);
		if (is_untested(rule))
			pk_buf_add_str(out, "<td><b>nothing</b><td>");
		else
			pk_buf_printf(out, "<td>%.0f<td>%.0f", value_real(rule, "checked"),
				      value_real(rule, "broken"));
		element("td", value_str(rule, "first"), out);
	}
	pk_buf_add_str(out, "</table>\n");
}

static void add_servers_and_files(const json_t *verdict, struct pk_buf *out)
{
	const char *server, *name;
	json_t *facts, *value;
	size_t i;

	pk_buf_add_str(out, "<h2>Servers at the end</h2><table>");
	json_object_foreach (value_at(verdict, "final"), server, facts) {
		pk_buf_add_str(out, "<tr>");
		element("th", server, out);
		json_object_foreach (facts, name, value) {
			pk_buf_add_str(out, "<td>");
			page_escape(name, out);
			pk_buf_add_str(out, "=");
			page_escape(json_string_value(value), out);
		}
	}
	pk_buf_add_str(out, "</table>\n<h2>Files</h2><p>");
	json_array_foreach (value_at(verdict, "files"), i, value) {
		pk_buf_add_str(out, "<a href='./");
		page_escape(json_string_value(value), out);
		pk_buf_add_str(out, "'>");
		page_escape(json_string_value(value), out);
		pk_buf_add_str(out, "</a> ");
	}
	pk_buf_add_str(out, "</p>\n");
}

void page_write(const json_t *verdict, struct pk_buf *out)
{
	const char *failure = value_flag(verdict, "incomplete") ? "incomplete" : "invalid";
	const char *word = value_flag(verdict, "valid") ? "valid" : failure;
	json_auto_t *rules = all_rules(verdict);
	const json_t *problem;
	size_t i;

	pk_buf_add_str(out, "<!doctype html><meta charset='utf-8'>");
	element("title", value_str(verdict, "title"), out);
	pk_buf_printf(out, "<style>%s</style>\n<h1><span class='%s'>%s</span>: ", style, word,
		      word);
	page_escape(value_str(verdict, "title"), out);
	pk_buf_add_str(out, "</h1>");
	element("p", value_str(verdict, "when"), out);
	add_untested(rules, out);
	if (value_count(verdict, "problems") > 0)
		pk_buf_add_str(out, "<h2 class='invalid'>What is wrong</h2>");
	json_array_foreach (value_at(verdict, "problems"), i, problem)
		element("pre", json_string_value(problem), out);
	pk_buf_add_str(out, model);
	add_operations(verdict, out);
	add_faults(verdict, out);
	add_rules(rules, out);
	element("h2", "The checker", out);
	element("pre", value_str(verdict, "check.text"), out);
	add_servers_and_files(verdict, out);
}
