/* paddock package lint. It needs no cluster. */
#include "cli/cmd.h"
#include "cli/doc.h"
#include "cli/table.h"
#include "universe/folder_io.h"
#include "universe/lint.h"

struct tally {
	json_t *findings, *versions; /* the second is a set of "NAME VERSION" */
	size_t revisions, errors;
};

static json_t *findings_of(struct tally *t, const json_t *package, const struct pk_err *fault)
{
	if (package == NULL)
		return json_pack("[{ss so}]", "level", "error", "message",
				 value_string(fault->text));
	json_t *findings = lint_package(package);
	json_auto_t *version = json_sprintf("%s %s", value_str(package, "name"),
					    value_str(package, "version"));

	if (!value_set_add(t->versions, json_string_value(version)))
		json_array_append_new(
			findings,
			json_pack("{ss ss ss}", "level", "warning", "file", "package.json",
				  "message",
				  "an earlier revision has this version too, and is hidden"));
	return findings;
}

static int visit(void *owner, const char *where, const json_t *package, const struct pk_err *fault,
		 struct pk_err *err)
{
	struct tally *t = owner;
	json_auto_t *findings = findings_of(t, package, fault);

	pk_ignore(err, "every revision is looked at");
	t->revisions++;
	DOC_EACH (each, findings) {
		json_object_set_new(each.at, "folder", value_string(where));
		t->errors += value_is(each.at, "level", "error");
	}
	json_array_extend(t->findings, findings);
	return 0;
}

int cmd_package_lint(const struct cli *c)
{
	json_auto_t *findings = json_array(), *versions = json_object();
	struct tally t = { .findings = findings, .versions = versions };
	struct pk_err err = PK_ERR_INIT;

	if (folder_walk(c->args.items[0], false, visit, &t, &err) != 0)
		return cli_fail(c, CLI_FAILED, "%s", err.text);
	size_t warnings = json_array_size(findings) - t.errors;
	DOC_EACH (each, c->set.json ? NULL : findings)
		cli_say("%s%s%s: %s: %s", value_str(each.at, "folder"),
			value_at(each.at, "file") != NULL ? "/" : "", value_str(each.at, "file"),
			value_str(each.at, "level"), value_str(each.at, "message"));
	if (c->set.json)
		doc_print(findings);
	else
		cli_say("%zu revision%s: %zu error%s, %zu warning%s", t.revisions,
			plural(t.revisions), t.errors, plural(t.errors), warnings,
			plural(warnings));
	return t.errors > 0 ? CLI_FAILED : CLI_OK;
}
