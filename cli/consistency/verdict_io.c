/* The verdict of a consistency test: what its judges found, as verdict.json, as a page and on the terminal. */
#include "base/file.h"
#include "base/mem.h"
#include "cli/consistency/test_impl.h"
#include "cli/table.h"

#define FAULTS_PROCESS   1000 /* the number of this command in the histories */
#define PROBLEMS_PRINTED 5
#define OPTIONS(...)     ((const char *const[]){ __VA_ARGS__ })

static int write_result(struct test *t, const char *name, const struct pk_buf *text)
{
	pk_text_auto_t *path = pk_asprintf("%s/%s", t->dir, name);

	return pk_file_replace(path, pk_buf_bytes(text), 0644, false, &t->remote->err);
}

/* The checker allows sessions to expire late during a fault. */
static int write_faults(struct test *t)
{
	static const char *const ends[][2] = { { "fault-begin", "begin_ns" },
					       { "fault-end", "end_ns" } };
	pk_buf_auto_t text = PK_BUF_INIT;
	int call = 0;

	DOC_EACH (fault, value_at(t->verdict, "faults")) {
		call++;
		for (size_t i = 0; i < PK_COUNT(ends); i++) {
			json_auto_t *event = json_pack(
				"{s:s, s:O, s:i, s:i, s:s}", "kind", ends[i][0], "time",
				value_at(fault.at, ends[i][1]), "process", FAULTS_PROCESS, "call",
				call, "name", value_str(fault.at, "name"));

			value_format(event, &text);
			pk_buf_add_str(&text, "\n");
		}
	}
	if (call == 0)
		return 0;
	pk_strs_printf(&t->histories, "%s/history-faults", t->dir);
	return write_result(t, "history-faults", &text);
}

/* Each of the two judges returns 0, 1 for a violation, or a negative code. */
static int judge_rules(struct test *t, json_t *problems)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	int status = test_judge_with(t, "paddock-rules", OPTIONS(NULL), &text);
	json_t *numbers = status >= 0 ? value_parse(pk_buf_bytes(&text), &t->remote->err) : NULL;

	if (numbers == NULL)
		return t->remote->err.code;
	json_object_set_new(t->verdict, "numbers", numbers);
	DOC_EACH (rule, value_at(numbers, "rules"))
		if (value_int(rule.at, "broken") > 0)
			json_array_append_new(problems, json_sprintf("VIOLATION %s: %s",
								     value_str(rule.at, "rule"),
								     value_str(rule.at, "first")));
	return status;
}

static int judge_history(struct test *t, json_t *problems)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	int status = test_judge_with(
		t, "paddock-check",
		OPTIONS("--peer", t->is_zookeeper ? "zookeeper" : "paddock", NULL), &text);
	pk_strs_auto_t lines = pk_strs_split(pk_buf_str(&text), "\n");

	for (size_t i = 0; i < lines.count; i++)
		if (pk_bytes_starts(pk_bytes_str(lines.items[i]), pk_bytes_str("VIOLATION")))
			json_array_append_new(problems, value_string(lines.items[i]));
	json_object_set_new(
		t->verdict, "check",
		json_pack("{s:i, s:o}", "status", status, "text", value_string(pk_buf_str(&text))));
	return status;
}

static int write_page(struct test *t)
{
	json_t *files = value_ensure(t->verdict, "files", json_pack("[s]", "verdict.json"));
	pk_buf_auto_t text = PK_BUF_INIT;

	for (size_t i = 0; i < t->histories.count; i++)
		json_array_append_new(files, value_string(basename(t->histories.items[i])));
	value_format(t->verdict, &text);
	int rc = write_result(t, "verdict.json", &text);
	return rc != 0 ? rc
		       : test_judge_with(t, "paddock-rules", OPTIONS("--page", t->dir, NULL), NULL);
}

static long long answered(const json_t *numbers)
{
	return value_int(numbers, "ok") + value_int(numbers, "refused");
}

static void say_result(const struct test *t, const char *word)
{
	const json_t *problems = value_at(t->verdict, "problems");
	const char *untested = strstr(value_str(t->verdict, "check.text"),
				      "Rules that judged nothing");
	size_t faults = value_count(t->verdict, "faults");

	for (size_t i = 0; i < json_array_size(problems) && i < PROBLEMS_PRINTED; i++)
		cli_say("%s", json_string_value(json_array_get(problems, i)));
	cli_say("%s: %lld reads and %lld writes with %zu fault%s, judged by %s promises", word,
		answered(value_at(t->verdict, "numbers.read")),
		answered(value_at(t->verdict, "numbers.write")), faults, plural(faults),
		t->is_zookeeper ? "ZooKeeper's" : "Paddock's");
	if (untested != NULL)
		cli_say("%.*s", (int)strcspn(untested, "\n"), untested);
	cli_say("The page with the plots is %s/verdict.html", t->dir);
}

int test_conclude(struct test *t, const char *failure)
{
	json_t *problems = value_ensure(t->verdict, "problems", json_array());
	int rules = 0, history = 0;

	if (write_faults(t) != 0 || (rules = judge_rules(t, problems)) < 0 ||
	    (history = judge_history(t, problems)) < 0)
		return failure != NULL ? pk_err_wrap(&t->remote->err, "%s; then", failure)
				       : t->remote->err.code;
	const char *conflict = value_str(t->verdict, "conflict");
	bool violated = rules + history > 0 || *conflict != '\0';

	if (*conflict != '\0')
		json_array_insert_new(problems, 0,
				      json_sprintf("VIOLATION servers-agree: %s", conflict));
	if (failure != NULL)
		json_array_append_new(problems, value_string(failure));
	json_object_update_new(t->verdict,
			       json_pack("{s:b, s:b}", "valid", !violated && failure == NULL,
					 "incomplete", !violated && failure != NULL));
	if (write_page(t) < 0)
		return t->remote->err.code;
	say_result(t, violated ? "INVALID" : failure != NULL ? "incomplete" : "valid");
	return violated ? CLI_FAILED : failure != NULL ? CLI_NO_ANSWER : CLI_OK;
}
