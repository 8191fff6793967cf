/* Templates, schemas, options and repositories. */
#include "../samples.h"

#include "base/base64.h"
#include "universe/json_schema.h"
#include "universe/lint.h"
#include "universe/mustache.h"
#include "universe/options.h"
#include "universe/render.h"
#include "universe/repository.h"

/* Returns the owned output, or the message of the failure. */
static char *expand(const char *template, const char *view_text)
{
	char *text = requoted(template);
	json_auto_t *view = sample(view_text);
	struct mustache_output out = { 0 };
	struct pk_err err = PK_ERR_INIT;
	struct faults f = { 0 };
	struct mustache *m = mustache_parse(pk_bytes_str(text), &err);
	bool rendered = m != NULL && mustache_render(m, view, &out, &f, &err) == 0;
	char *result = pk_strdup(!rendered     ? err.text
				 : f.count > 0 ? "a fault"
					       : pk_buf_str(&out.text));

	mustache_output_release(&out);
	faults_release(&f);
	mustache_free(m);
	free(text);
	return result;
}

static void test_templates_follow_the_json_around_a_value(void **state)
{
	static const char *const cases[][3] = {
		{ "'{{a.b}} {{{ a.b }}} {{&a.b}}{{! no }}'", "{'a': {'b': '<&>'}}",
		  "'<&> <&> <&>'" },
		{ "'{{x}}'", "{'x': 'a\\'b\\\\\\n'}", "'a\\'b\\\\\\n'" },
		{ "'\\'{{x}}' {{n}}", "{'x': '\\'', 'n': 0.1}", "'\\'\\'' 0.1" },
		{ "{{x}} '{{x}}'", "{'x': ['a', 1]}", "['a',1] '[\\'a\\',1]'" },
		{ "[{{#x}}{{.}},{{/x}}] '{{#x}}{{.}} {{/x}}'", "{'x': ['a', 'b']}",
		  "['a','b',] 'a b '" },
		{ "{{#a}}{{b}}{{c}}{{/a}}", "{'a': [{'b': 1}, {'b': 2}], 'c': 0}", "1020" },
		{ "{{#a}}1{{/a}}{{^a}}2{{/a}}{{#n}}3{{/n}}{{^z}}4{{/z}}", "{'a': '', 'n': 0}",
		  "234" },
		{ "{{x}} {{y}}", "{'x': '512', 'y': '[[\\'a\\']]'}", "512 [['a']]" },
		{ "{{x}}", "{'x': '1, \\'user\\': \\'root\\''}", "a fault" },
		{ "{{x}}", "{'x': '1], [2'}", "a fault" },
		{ "{{x}}", "{'x': '{\\'secret\\': 1}'}", "a fault" },
		{ "'\\{{x}}'", "{'x': '\\''}", "line 1: {{x}} follows a backslash" },
		{ "\n{{#a}}", "{}", "line 2: the section lacks its {{/a}}" },
		{ "{{#a}}{{/b}}", "{}", "line 1: {{/b}} stands where {{/a}} is due" },
		{ "{{a", "{}", "line 1: a tag lacks its closing braces" },
	};

	pk_ignore(state, "cmocka's");
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		char *got = expand(cases[i][0], cases[i][1]), *wanted = requoted(cases[i][2]);

		assert_string_equal(got, wanted);
		free(got);
		free(wanted);
	}
}

static void assert_nested_sections(int depth, const char *message)
{
	struct pk_buf template = PK_BUF_INIT;

	for (int i = 0; i < 2 * depth; i++)
		pk_buf_add_str(&template, i < depth ? "{{#a}}" : "{{/a}}");
	char *got = expand(pk_buf_str(&template), "{'a': [1, 2]}");
	assert_has(got, message);
	free(got);
	pk_buf_release(&template);
}

static void test_templates_have_limits(void **state)
{
	pk_ignore(state, "cmocka's");
	assert_nested_sections(MUSTACHE_DEPTH_MAX, "steps");
	assert_nested_sections(MUSTACHE_DEPTH_MAX + 1, "nested more than");
}

static int count_faults(const char *schema_text, const char *value_text)
{
	json_auto_t *schema = sample(schema_text), *value = sample(value_text);
	struct faults f = { 0 };
	int rc = json_schema_check(schema, value, &f, NULL), count = (int)f.count;

	faults_release(&f);
	return rc != 0 ? rc : count;
}

static void test_each_keyword_accepts_and_refuses(void **state)
{
	static const char *const cases[][3] = {
		{ "{'type': 'integer'}", "2.0", "2.5" },
		{ "{'type': ['number', 'null']}", "1", "'1'" },
		{ "{'enum': [1, 'a']}", "1.0", "'A'" },
		{ "{'minimum': 1}", "1", "0.9" },
		{ "{'maximum': 1, 'exclusiveMaximum': true}", "0.9", "1" },
		{ "{'multipleOf': 0.1}", "0.3", "0.35" },
		{ "{'maxLength': 2}", "'éé'", "'abc'" },
		{ "{'minLength': 1}", "7", "''" },
		{ "{'pattern': '^a+$'}", "'aa'", "'aa\\n'" },
		{ "{'items': {'type': 'string'}, 'minItems': 1}", "['a']", "['a', 1]" },
		{ "{'items': [{}], 'additionalItems': false}", "[1]", "[1, 2]" },
		{ "{'uniqueItems': true}", "[1, '1']", "[[1], [1]]" },
		{ "{'required': ['a'], 'maxProperties': 1}", "{'a': 1}", "{}" },
		{ "{'patternProperties': {'^x': {}}, 'additionalProperties': false}", "{'xa': 1}",
		  "{'a': 1}" },
		{ "{'dependencies': {'a': ['b']}}", "{'b': 1}", "{'a': 1}" },
		{ "{'dependencies': {'a': {'required': ['b']}}}", "{'a': 1, 'b': 1}", "{'a': 1}" },
		{ "{'allOf': [{'minimum': 1}, {'maximum': 2}]}", "2", "3" },
		{ "{'anyOf': [{'type': 'string'}, {'minimum': 1}]}", "1", "0" },
		{ "{'oneOf': [{'minimum': 1}, {'minimum': 2}]}", "1", "2" },
		{ "{'not': {'type': 'string'}}", "1", "'a'" },
		{ "{'items': {'$ref': '#/definitions/n'}, 'definitions': {'n': {'minimum': 1}}}",
		  "[1]", "[0]" },
	};

	pk_ignore(state, "cmocka's");
	for (size_t i = 0; i < PK_COUNT(cases); i++)
		if (count_faults(cases[i][0], cases[i][1]) != 0 ||
		    count_faults(cases[i][0], cases[i][2]) != 1)
			fail_msg("the schema %s", cases[i][0]);
}

static void test_schemas_have_limits(void **state)
{
	json_auto_t *endless = sample("{'properties': {'a': {'$ref': '#'}, 'b': {'$ref': '#'}}}");
	json_auto_t *defaults = options_defaults(endless), *listed = options_list(endless);

	pk_ignore(state, "cmocka's");
	assert_true(json_object_size(listed) <= 2 * OPTIONS_DEFAULTS_MAX);
	assert_true(json_is_object(defaults));
	assert_int_equal(count_faults("{'allOf': [{'$ref': '#'}]}", "1"), PK_ELIMIT);
	assert_int_equal(count_faults("{'$ref': '#'}", "1"), PK_EINVAL);
	assert_int_equal(count_faults("{'$ref': 'http://127.0.0.1/schema'}", "1"), PK_EINVAL);
	assert_int_equal(
		count_faults("{'pattern': '^(a|a)*$'}", "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab'"),
		PK_EINVAL);
}

#define SCHEMA                                                                                     \
	"{'properties': {'service': {'properties': {'name': {'type': 'string', 'default': 'db'}, " \
	"'cpus': {'type': 'number'}, 'on': {'type': 'boolean'}, 'env': {'type': 'object'}}}}}"

static json_t *package_with(const char *template)
{
	char *text = requoted(template);
	struct pk_buf encoded = PK_BUF_INIT;

	pk_base64_encode(pk_bytes_str(text), &encoded);
	json_t *package = json_pack("{ss ss so so s{ss}}", "name", "db", "version", "1", "config",
				    sample(SCHEMA), "resource", sample("{'image': 'ours'}"),
				    "marathon", "v2AppMustacheTemplate", pk_buf_str(&encoded));
	pk_buf_release(&encoded);
	free(text);
	return package;
}

static void test_options_are_read_as_people_write_them(void **state)
{
	json_auto_t *schema = sample(SCHEMA);
	json_auto_t *given = sample(
		"{'service': {'name': 7, 'env': {'A.B': '1'}}, 'service.cpus': ' 0.5', "
		"'service.on': 'Yes', 'colour': 1, 'cpus': 1, 'service.nmae': 'x'}");
	struct faults f = { .warnings = json_array() };
	json_auto_t *tidy = options_tidy(schema, given, NULL, &f);

	pk_ignore(state, "cmocka's");
	assert_json(value_at(tidy, "service"),
		    "{'name': '7', 'env': {'A.B': '1'}, 'cpus': 0.5, 'on': true, 'nmae': 'x'}");
	assert_int_equal(f.count, 2);
	assert_json_has(f.details, "did you mean 'service.cpus'");
	assert_json_has(f.warnings, "/colour");
	faults_release(&f);
}

static void test_an_update_keeps_marked_options(void **state)
{
	json_auto_t *before = sample(
		"{'properties': {'port': {'default': 1}, 'size': {'default': 1}, 'host': "
		"{'default': 'a'}, 'zone': {'default': 'a', 'keptOnUpdate': true}}}");
	json_auto_t *after = sample(
		"{'properties': {'port': {'default': 2, 'keptOnUpdate': true}, 'size': {'default': "
		"2}, "
		"'host': {'default': 'a', 'keptOnUpdate': true}, 'zone': {'default': 'b'}, "
		"'image': {'type': 'string', 'keptOnUpdate': true}, "
		"'closed': {'type': 'boolean', 'default': true, 'keptOnUpdate': true}}}");
	json_auto_t *given = sample("{'host': 'mine', 'size': 3}");
	json_auto_t *kept = options_kept(before, given, after);

	pk_ignore(state, "cmocka's");
	assert_json(kept, "{'port': 1, 'host': 'mine', 'zone': 'a', 'image': '', 'closed': false}");
}

static void test_values_in_lists_get_their_types(void **state)
{
	json_auto_t *schema = sample("{'properties': {'rules': {'items': {'properties': "
				     "{'on': {'type': 'boolean'}, 'name': {'type': 'string'}}}}}}");
	json_auto_t *given = sample("{'rules': [{'on': 'True', 'name': 'FALSE'}]}");
	struct faults f = { 0 };
	json_auto_t *tidy = options_tidy(schema, given, NULL, &f);

	pk_ignore(state, "cmocka's");
	assert_json(tidy, "{'rules': [{'on': true, 'name': 'FALSE'}]}");
	faults_release(&f);
}

static void test_a_whole_number_loses_its_point_and_null_is_named(void **state)
{
	json_auto_t *schema = sample(
		"{'properties': {'a': {'type': 'integer'}, 'b': {'type': 'integer'}, 'c': {}}}");
	json_auto_t *given = sample("{'a': 80.0, 'b': '81.0', 'c': null}");
	struct faults f = { .warnings = json_array() };
	json_auto_t *tidy = options_tidy(schema, given, NULL, &f);

	pk_ignore(state, "cmocka's");
	assert_json(tidy, "{'a': 80, 'b': 81, 'c': null}");
	assert_json(f.warnings, "['/c: has no value, so its default is used']");
	faults_release(&f);
}

/* Returns owned: the definition, the faults, or the message about the package. */
static json_t *render(const char *template, const char *options_text, const char *id, int code)
{
	json_auto_t *package = package_with(template), *options = sample(options_text);
	const struct render_request request = { .package = package, .options = options, .id = id };
	struct pk_err err = PK_ERR_INIT;
	struct faults f = { 0 };
	struct rendering out;

	assert_int_equal(render_package(&request, &out, &f, &err), code);
	json_t *result = code == PK_ECORRUPT ? json_string(err.text)
					     : json_incref(code == 0 ? out.definition : f.details);
	rendering_release(&out);
	faults_release(&f);
	return result;
}

static void test_a_template_learns_its_final_id(void **state)
{
	json_auto_t *app = render(
		"{'id': '{{service.name}}', 'a': '{{paddock.dnsName}} {{paddock.znode}} "
		"{{paddock.group}} {{resource.image}}', 'paddock': {'notes': 'x'}}",
		"{'resource': {'image': 'theirs'}, 'paddock': {'znode': '/'}}", "shop//db/", 0);

	pk_ignore(state, "cmocka's");
	assert_json(app, "{'id': '/shop/db', 'a': 'db-shop /dcos-service-shop__db shop ours'}");
}

static void test_a_failure_names_the_option_or_the_package(void **state)
{
	json_auto_t *option = render("{'id': 'a', 'cpus': {{service.cpus}} }", "{}", NULL,
				     PK_EINVAL);
	json_auto_t *id = render("{'id': 'a'}", "{}", "a/../b", PK_EINVAL);
	json_auto_t *unknown = render("{'id': 'a', 'mem': {{mem}} }", "{}", NULL, PK_ECORRUPT);
	json_auto_t *comma = render("{'id': 'a',}", "{}", NULL, PK_ECORRUPT);

	pk_ignore(state, "cmocka's");
	assert_json_has(option, "/service/cpus");
	assert_json_has(id, "is no name for a service");
	assert_json_has(unknown, "{{mem}} has no value");
	assert_json_has(comma, "its output is not JSON");
}

static void test_lint_tries_each_switch(void **state)
{
	json_auto_t *package = package_with(
		"{'id': '{{service.name}}' {{#service.on}},{{/service.on}} }");
	json_auto_t *findings = lint_package(package);

	pk_ignore(state, "cmocka's");
	assert_json_has(findings, "with service.on set, the package has a mistake");
}

static void test_the_highest_revision_is_the_newest(void **state)
{
	char *text = requoted(
		"{'packages': [{'name': 'db', 'version': '10', 'releaseVersion': 1}, "
		"{'name': 'db', 'version': '9', 'releaseVersion': 2, 'tags': ['SQL']}, "
		"{'name': 'db'}, {'name': 'web', 'version': '1', 'description': 'no sql'}]}");
	struct repository *r = repository_parse(pk_bytes_str(text), NULL);
	json_auto_t *newest = repository_get(r, "db", NULL), *both = json_object(),
		    *one = json_object();

	pk_ignore(state, "cmocka's");
	assert_string_equal(value_str(newest, "version"), "9");
	assert_true(repository_has(r, "db", "10"));
	assert_has(repository_warning(r), "packages(2)");
	repository_search(r, "sql", both);
	repository_search(r, "s*l", one);
	assert_int_equal(json_object_size(both), 2);
	assert_int_equal(json_object_size(one), 1);
	repository_free(r);
	free(text);
}

static void test_a_deep_revision_is_left_out(void **state)
{
	json_t *deep = json_array();

	pk_ignore(state, "cmocka's");
	for (int i = 0; i < PK_JSON_DEPTH_MAX; i++)
		deep = json_pack("[o]", deep);
	json_auto_t *document = json_pack("{s[{ss ss so}]}", "packages", "name", "db", "version",
					  "1", "tags", deep);
	char *text = json_dumps(document, 0);
	struct repository *r = repository_parse(pk_bytes_str(text), NULL);
	assert_has(repository_warning(r), "nested deeper than");
	repository_free(r);
	free(text);
}

static void test_lint_names_a_revision_that_is_too_large(void **state)
{
	json_auto_t *package = package_with("{'id': 'a'}");

	pk_ignore(state, "cmocka's");
	json_object_update_new(package,
			       json_pack("{ss ss so}", "name", "a", "version", "1", "description",
					 json_sprintf("%*s", (int)PACKAGE_BYTES_MAX, "")));
	json_auto_t *findings = lint_package(package);
	assert_json_has(findings, "a repository leaves it out");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_templates_follow_the_json_around_a_value),
		cmocka_unit_test(test_templates_have_limits),
		cmocka_unit_test(test_each_keyword_accepts_and_refuses),
		cmocka_unit_test(test_schemas_have_limits),
		cmocka_unit_test(test_options_are_read_as_people_write_them),
		cmocka_unit_test(test_an_update_keeps_marked_options),
		cmocka_unit_test(test_values_in_lists_get_their_types),
		cmocka_unit_test(test_a_whole_number_loses_its_point_and_null_is_named),
		cmocka_unit_test(test_a_template_learns_its_final_id),
		cmocka_unit_test(test_a_failure_names_the_option_or_the_package),
		cmocka_unit_test(test_lint_tries_each_switch),
		cmocka_unit_test(test_the_highest_revision_is_the_newest),
		cmocka_unit_test(test_a_deep_revision_is_left_out),
		cmocka_unit_test(test_lint_names_a_revision_that_is_too_large),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
