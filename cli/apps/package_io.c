/* paddock package search, describe, render, list and repo. */
#include "cli/apps/package_io.h"

#include <errno.h>

#include "base/encode.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/files_io.h"
#include "cli/gateway_io.h"
#include "cli/table.h"
#include "universe/options.h"
#include "yamldoc/yaml_doc.h"

#define ANSWER_MS         600000 /* the gateway limits downloads and uninstalls itself */
#define VALUE_BYTES_MAX   160
#define SUMMARY_BYTES_MAX 80

static void each_line(const char *text, void (*print)(const char *fmt, ...))
{
	pk_strs_auto_t lines = pk_strs_split(text, "\r\n");

	for (size_t i = 0; i < lines.count; i++)
		print("%s", lines.items[i]);
}

void package_say_lines(const char *text)
{
	each_line(text, cli_say);
}

void package_add_value(const json_t *value, struct pk_buf *out)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	value_format(value, &text);
	pk_buf_add_bytes(out, pk_utf8_cut(pk_buf_bytes(&text), VALUE_BYTES_MAX));
	pk_buf_add_str(out, text.len > VALUE_BYTES_MAX ? "..." : "");
}

int package_ask(struct remote *r, const char *path, json_t *body, json_t **answer)
{
	struct request q = { .target = path, .json = body, .timeout_ms = ANSWER_MS };
	int rc = remote_gateway(r, &q, answer);
	const char *message = value_text(*answer, "message");

	json_decref(body);
	DOC_EACH (warning, value_at(*answer, "warnings"))
		cli_note("warning: %s",
			 json_is_string(warning.at) ? json_string_value(warning.at) : "");
	if (rc == 0 || message == NULL || r->status == 401)
		return rc;
	/* The first line says what failed, and each further line names one cause. */
	size_t first = strcspn(message, "\n");
	each_line(message + first, cli_note);
	return pk_err_set(&r->err, rc, "%.*s", (int)first, message);
}

/* Values stay strings here. The gateway knows the schema, and gives them their types. */
static int add_setting(json_t *options, const char *setting, struct pk_err *err)
{
	const char *equals = strchr(setting, '=');
	struct pk_bytes name = pk_text_trim(pk_bytes(setting, strcspn(setting, "=")));

	if (equals == NULL || name.len == 0)
		return pk_err_set(err, PK_EINVAL,
				  "--set %s: write NAME=VALUE, such as service.name=db", setting);
	json_object_deln(options, (const char *)name.data, name.len); /* the last one must win */
	if (json_object_setn_new(options, (const char *)name.data, name.len,
				 json_string(equals + 1)) != 0)
		return pk_err_set(err, PK_EINVAL, "--set: the text is not UTF-8");
	return 0;
}

/* The gateway also decides whether True is a text. */
static json_t *parse_options(struct pk_bytes text, struct pk_err *err)
{
	return yaml_doc_parse_texts(text, (const char *[]){ NULL }, err);
}

static json_t *read_options(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *options = set->package_options != NULL ? file_read_with(set->package_options,
									     parse_options, &r->err)
							    : json_object();

	if (options != NULL && !json_is_object(options))
		pk_err_set(&r->err, PK_EINVAL,
			   "%s must hold an object, such as {\"service\": {\"name\": \"db\"}}",
			   set->package_options);
	if (!json_is_object(options))
		return NULL;
	for (size_t i = 0; i < set->package_unset.count; i++)
		json_object_set_new(options, set->package_unset.items[i], json_null());
	for (size_t i = 0; i < set->package_set.count; i++)
		if (add_setting(options, set->package_set.items[i], &r->err) != 0)
			return NULL;
	return json_incref(options);
}

json_t *package_request(struct remote *r)
{
	json_auto_t *options = read_options(r);

	if (options == NULL)
		return NULL;
	json_t *request = json_pack("{so so* so*}", "packageName",
				    value_string(r->cli->args.items[0]), "packageVersion",
				    value_string(r->cli->set.package_version), "appId",
				    value_string(r->cli->set.package_app_id));
	if (json_object_size(options) > 0)
		json_object_set(request, "options", options);
	return request;
}

/* ---- packages in the repositories ---- */

static void add_summary(struct table *t, const char *text)
{
	struct pk_bytes line = pk_text_line(pk_bytes_str(text));
	struct pk_bytes shown = pk_utf8_cut(line, SUMMARY_BYTES_MAX);

	table_cell(t, "%.*s%s", (int)shown.len, text, shown.len < line.len ? "..." : "");
}

int cmd_package_search(struct remote *r)
{
	pk_buf_auto_t query = PK_BUF_INIT;
	json_auto_t *answer = NULL;

	for (size_t i = 0; i < r->cli->args.count; i++)
		pk_buf_printf(&query, "%s ", r->cli->args.items[i]);
	int rc = package_ask(r, "/package/search",
			     json_pack("{so}", "query", value_string(pk_buf_str(&query))), &answer);
	if (rc == 0 && r->cli->set.json)
		doc_print(value_at(answer, "packages"));
	if (rc != 0 || r->cli->set.json)
		return rc;
	struct table t = table_new("name version description");
	DOC_EACH (package, value_at(answer, "packages")) {
		table_members(&t, package.at, "name currentVersion");
		add_summary(&t, value_str(package.at, "description"));
	}
	table_print(&t, "no package matches; paddock package repo lists the repositories");
	return 0;
}

static void print_options(const json_t *schema)
{
	json_auto_t *options = options_list(schema);

	DOC_MEMBERS (options, name, option) {
		pk_buf_auto_t line = PK_BUF_INIT;

		pk_buf_printf(&line, "%s (%s", name, value_text_or(option, "type", "any type"));
		if (value_at(option, "default") != NULL) {
			pk_buf_add_str(&line, ", default ");
			package_add_value(value_at(option, "default"), &line);
		}
		if (value_at(option, "enum") != NULL) {
			pk_buf_add_str(&line, ", one of ");
			package_add_value(value_at(option, "enum"), &line);
		}
		cli_say("  %s)", pk_buf_str(&line));
		if (value_text(option, "description") != NULL)
			cli_say("      %s", value_str(option, "description"));
	}
}

static void print_package(const json_t *package, json_t *versions)
{
	pk_buf_auto_t list = PK_BUF_INIT;

	DOC_KEYS (versions, version)
		pk_buf_printf(&list, "%s%s", list.len > 0 ? ", " : "", version);
	cli_say("%s %s", value_str(package, "name"), value_str(package, "version"));
	package_say_lines(value_str(package, "description"));
	package_say_lines(value_str(package, "preInstallNotes"));
	cli_say("%s", "");
	cli_say("versions: %s", pk_buf_str(&list));
	if (value_text(package, "website") != NULL)
		cli_say("website: %s", value_str(package, "website"));
	if (value_at(package, "config") != NULL)
		cli_say("options, for --set NAME=VALUE:");
	print_options(value_at(package, "config"));
}

int cmd_package_describe(struct remote *r)
{
	json_auto_t *answer = NULL, *versions = NULL;
	int rc = package_ask(r, "/package/describe", package_request(r), &answer);
	const json_t *package = value_at(answer, "package");

	if (rc == 0 && r->cli->set.json)
		doc_print(package);
	if (rc != 0 || r->cli->set.json)
		return rc;
	json_auto_t *request = json_pack("{ss}", "packageName", value_str(package, "name"));
	rc = remote_gateway(
		r, &(struct request){ .target = "/package/list-versions", .json = request },
		&versions);
	if (rc == 0)
		print_package(package, value_at(versions, "results"));
	return rc;
}

int cmd_package_render(struct remote *r)
{
	json_auto_t *answer = NULL;
	json_t *request = package_request(r);
	int rc = request != NULL ? package_ask(r, "/package/render", request, &answer) : PK_EINVAL;

	if (rc == 0)
		doc_print(value_at(answer, "marathonJson"));
	return rc;
}

/* ---- installed packages ---- */

static void add_state(struct table *t, const json_t *apps)
{
	int64_t good = 0, wanted = 0;
	bool deploying = false;

	DOC_EACH (app, apps) {
		good += value_int(app.at, value_flag(app.at, "hasHealthChecks") ? "tasksHealthy"
										: "tasksRunning");
		wanted += value_int(app.at, "instances");
		deploying |= value_flag(app.at, "deploying");
	}
	table_cell(t, "%lld of %lld tasks ready%s", (long long)good, (long long)wanted,
		   deploying ? ", deploying" : "");
}

int cmd_package_list(struct remote *r)
{
	json_auto_t *answer = NULL;
	int rc = package_ask(r, "/package/list", json_object(), &answer);

	if (rc == 0 && r->cli->set.json)
		doc_print(answer);
	if (rc != 0 || r->cli->set.json)
		return rc;
	struct table t = table_new("service package version state");
	DOC_EACH (each, value_at(answer, "packages")) {
		table_members(&t, each.at,
			      "appId packageInformation.packageDefinition.name "
			      "packageInformation.packageDefinition.version");
		add_state(&t, value_at(each.at, "apps"));
	}
	DOC_EACH (each, value_at(answer, "uninstalled")) {
		table_members(&t, each.at, "appId name version");
		table_text(&t, value_is(each.at, "state", "kept")
				       ? value_flag(each.at, "hasVolumes")
						 ? "uninstalled, volumes kept"
						 : "uninstalled, data deleted"
				       : "partly uninstalled: run uninstall again");
	}
	table_print(&t, "no package is installed; paddock package search lists what there is");
	return 0;
}

/* ---- repositories ---- */

/* Returns an owned URL, or NULL with *err. A path that exists here becomes a file URL. */
static json_t *url_of(const char *word, struct pk_err *err)
{
	pk_text_auto_t *path = strstr(word, "://") == NULL ? realpath(word, NULL) : NULL;
	pk_buf_auto_t url = PK_BUF_INIT;

	/* A word with a colon may be a URL such as builtin:paddock, which the server judges. */
	if (path == NULL && strchr(word, ':') == NULL) {
		pk_err_set(err, PK_ESTATE, "%s: %s; a repository is a directory, a file or a URL",
			   word, strerror(errno));
		return NULL;
	}
	if (path == NULL)
		return value_string(word);
	pk_buf_add_str(&url, "file://");
	pk_percent_encode(path, PK_PERCENT_UNRESERVED "/", &url);

	return json_string(pk_buf_str(&url));
}

static void print_repositories(const json_t *repositories)
{
	struct table t = table_new("name url packages trouble");

	DOC_EACH (each, repositories) {
		table_members(&t, each.at, "name uri");
		if (value_at(each.at, "packages") != NULL)
			table_cell(&t, "%lld", (long long)value_int(each.at, "packages"));
		else
			table_text(&t, "");
		table_text(&t, value_text_or(each.at, "error", value_str(each.at, "warning")));
	}
	table_print(&t, "no repositories; paddock package repo add paddock builtin:paddock brings "
			"Paddock's own back");
}

static int add_repository(struct remote *r, const char *name, const char *place, json_t **answer)
{
	int index = r->cli->set.repo_index;
	json_t *url = url_of(place, &r->err);

	if (url == NULL)
		return r->err.code;
	return package_ask(r, "/package/repository/add",
			   json_pack("{so so so*}", "name", value_string(name), "uri", url, "index",
				     index >= 0 ? json_integer(index) : NULL),
			   answer);
}

int cmd_package_repo(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	const char *verb = args->count > 0 ? args->items[0] : "list";
	int index = r->cli->set.repo_index;
	json_auto_t *answer = NULL;
	int rc;

	if (strcmp(verb, "add") == 0 && args->count == 3)
		rc = add_repository(r, args->items[1], args->items[2], &answer);
	else if (index >= 0)
		rc = pk_err_set(&r->err, PK_EINVAL, "--index is for: repo add NAME URL");
	else if ((strcmp(verb, "rm") == 0 || strcmp(verb, "remove") == 0) && args->count == 2)
		rc = package_ask(r, "/package/repository/delete",
				 json_pack("{so}", "name", value_string(args->items[1])), &answer);
	else if (strcmp(verb, "list") == 0 && args->count <= 1)
		rc = package_ask(r, "/package/repository/list", json_object(), &answer);
	else
		rc = pk_err_set(&r->err, PK_EINVAL,
				"write repo list, repo add NAME URL or repo rm NAME");
	if (rc == 0 && r->cli->set.json)
		doc_print(value_at(answer, "repositories"));
	else if (rc == 0)
		print_repositories(value_at(answer, "repositories"));
	return rc;
}
