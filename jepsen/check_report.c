#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "base/mem.h"
#include "jepsen/check.h"

static const struct {
	const char *name, *text;
} rules[CHECK_RULES] = {
#define RULE(ident, name_, text_) [CHECK_##ident] = { .name = (name_), .text = (text_) },
#include "jepsen/check_rules.tbl"
#undef RULE
};

const char *check_rule_name(enum check_rule rule)
{
	PK_ASSERT(rule < CHECK_RULES);
	return rules[rule].name;
}

const char *check_rule_text(enum check_rule rule)
{
	PK_ASSERT(rule < CHECK_RULES);
	return rules[rule].text;
}

void check_report_release(struct check_report *r)
{
	for (uint32_t i = 0; i < r->list_count; i++)
		free(r->list[i].text);
	free(r->list);
	*r = (struct check_report){ 0 };
}

/* The counts, once for both forms. */
#define COUNTS(X)                                                                                  \
	X(operations, "operations")                                                                \
	X(writes, "writes answered")                                                               \
	X(writes_judged, "  judged")                                                               \
	X(writes_unjudged, "  not judged")                                                         \
	X(unknown, "writes of unknown outcome")                                                    \
	X(unknown_happened, "  found to have happened")                                            \
	X(reads, "reads answered")                                                                 \
	X(reads_judged, "  judged")                                                                \
	X(reads_unjudged, "  not judged")                                                          \
	X(zxids, "zxids of answered writes")                                                       \
	X(gaps, "zxids between them that no answer had")                                           \
	X(events, "watch events")                                                                  \
	X(events_judged, "  judged")                                                               \
	X(events_unjudged, "  not judged")                                                         \
	X(sessions, "sessions")                                                                    \
	X(sessions_ended, "  ended")                                                               \
	X(nodes, "nodes, ever")                                                                    \
	X(faults, "faults")                                                                        \
	X(outages, "outages and new leaders seen")

static void add_untested(const struct check_report *r, struct pk_buf *out)
{
	size_t count = 0;

	for (int i = 0; i < CHECK_RULES; i++)
		if (r->judged[i] == 0 && r->by_rule[i] == 0)
			pk_buf_printf(out, "%s%s",
				      count++ == 0 ? "\nRules that judged nothing: " : ", ",
				      rules[i].name);
	if (count > 0)
		pk_buf_add_str(out, "\n");
}

bool check_report_read(const char *text, enum check_rule rule, uint64_t *judged,
		       uint64_t *violations)
{
	char *start = pk_asprintf("\n%-20s ", check_rule_name(rule));
	const char *row = strstr(text, start);
	bool found = row != NULL &&
		     sscanf(row + strlen(start), "%" SCNu64 " %" SCNu64, judged, violations) == 2;

	free(start);
	return found;
}

void check_report_text(const struct check_report *r, struct pk_buf *out)
{
	for (uint32_t i = 0; i < r->list_count; i++)
		pk_buf_printf(out, "VIOLATION %s: %s\n", rules[r->list[i].rule].name,
			      r->list[i].text);
	if (r->violations > r->list_count)
		pk_buf_printf(out, "... and %" PRIu64 " more\n", r->violations - r->list_count);
	if (r->list_count > 0)
		pk_buf_add_str(out, "\n");
#define X(field, text) pk_buf_printf(out, "%-40s %12" PRIu64 "\n", text, r->field);
	COUNTS(X)
#undef X
	pk_buf_printf(out, "\n%-20s %12s %12s\n", "rule", "judged", "violations");
	for (int i = 0; i < CHECK_RULES; i++)
		pk_buf_printf(out, "%-20s %12" PRIu64 " %12" PRIu64 "\n", rules[i].name,
			      r->judged[i], r->by_rule[i]);
	add_untested(r, out);
	if (r->violations == 0)
		pk_buf_printf(out, "\nvalid: %" PRIu64 " operations, no violation\n",
			      r->operations);
	else
		pk_buf_printf(out, "\nINVALID: %" PRIu64 " violations\n", r->violations);
}

void check_report_json(const struct check_report *r, struct pk_buf *out)
{
	struct pk_json j = { .out = out };

	pk_json_object(&j, NULL);
	pk_json_bool(&j, "valid", r->violations == 0);
	pk_json_uint(&j, "violations", r->violations);
	pk_json_int(&j, "span_ns", r->span_ns);
#define X(field, text) pk_json_uint(&j, #field, r->field);
	COUNTS(X)
#undef X
	pk_json_object(&j, "rules");
	for (int i = 0; i < CHECK_RULES; i++) {
		pk_json_object(&j, rules[i].name);
		pk_json_uint(&j, "judged", r->judged[i]);
		pk_json_uint(&j, "violations", r->by_rule[i]);
		pk_json_end(&j);
	}
	pk_json_end(&j);
	pk_json_array(&j, "list");
	for (uint32_t i = 0; i < r->list_count; i++) {
		const struct check_violation *v = &r->list[i];

		pk_json_object(&j, NULL);
		pk_json_str(&j, "rule", rules[v->rule].name);
		pk_json_int(&j, "time_ns", v->time_ns);
		pk_json_int(&j, "zxid", v->zxid);
		if (v->process != UINT32_MAX)
			pk_json_uint(&j, "process", v->process);
		pk_json_str(&j, "text", v->text);
		pk_json_end(&j);
	}
	pk_json_end(&j);
	pk_json_end(&j);
	pk_buf_add_u8(out, '\n');
}
