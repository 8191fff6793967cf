#include "cli/apps/app_preview_io.h"

#include <stdio.h>

#include "api/difference.h"
#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/apps/masking.h"
#include "cli/apps/package_io.h"
#include "cli/table.h"

#define LINES_SHOWN_MAX 20

static void show_line(const struct cli *c, const char *sign, const char *path, const char *text)
{
	fputs(cli_colour(c, strchr(sign, '-') != NULL ? CLI_RED : CLI_GREEN), stdout);
	cli_say("%s %s: %s", sign, path, text);
	fputs(cli_colour(c, CLI_PLAIN), stdout);
}

void app_show_value(const struct cli *c, const char *sign, const char *path, const json_t *value)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (value == NULL)
		return;
	package_add_value(value, &text);
	show_line(c, sign, path, pk_buf_str(&text));
}

/* Prints the lines of `text` that `other` lacks, and returns their number. */
static size_t show_own_lines(const struct cli *c, const char *sign, const char *path,
			     const char *text, const char *other)
{
	pk_strs_auto_t lines = pk_strs_split(text, "\n"), others = pk_strs_split(other, "\n");
	json_auto_t *seen = json_object();
	size_t count = 0;

	for (size_t i = 0; i < others.count; i++)
		value_set_add(seen, others.items[i]);
	for (size_t i = 0; i < lines.count && count <= LINES_SHOWN_MAX; i++)
		if (value_set_add(seen, lines.items[i]))
			show_line(c, sign, path,
				  ++count > LINES_SHOWN_MAX ? "..." : lines.items[i]);
	return count;
}

/* Returns owned: the definition without its versions, and with its files by their paths. */
static json_t *comparable(const json_t *definition)
{
	json_t *copy = json_deep_copy(definition), *files = json_object();
	json_t *holder = value_at(copy, "run") != NULL ? value_at(copy, "run") : copy;

	json_object_del(copy, "version");
	json_object_del(copy, "versionInfo");
	DOC_EACH (file, value_at(holder, "files"))
		json_object_set(files, value_str(file.at, "path"),
				json_object_size(file.at) == 2 &&
						value_at(file.at, "content") != NULL
					? value_at(file.at, "content")
					: file.at);
	json_object_del(holder, "files");
	json_object_update_new(copy, files);
	return copy;
}

void app_show_difference(const struct cli *c, const json_t *from, const json_t *to)
{
	json_auto_t *before = comparable(from), *after = comparable(to),
		    *fields = difference_of(before, after);

	DOC_EACH (field, fields) {
		const char *path = value_str(field.at, "path"),
			   *old = value_str(field.at, "before"),
			   *new = value_str(field.at, "after");
		size_t shown = 0;

		if (strchr(old, '\n') != NULL && strchr(new, '\n') != NULL) {
			shown += show_own_lines(c, "    -", path, old, new);
			shown += show_own_lines(c, "    +", path, new, old);
		}
		if (shown > 0)
			continue;
		app_show_value(c, "    -", path, value_at(field.at, "before"));
		app_show_value(c, "    +", path, value_at(field.at, "after"));
	}
}

static void show_new(const char *id, const json_t *to)
{
	size_t count = (size_t)(value_int(to, "instances") + value_int(to, "scaling.instances"));
	double limit = value_real(to, "resourceLimits.mem");
	pk_buf_auto_t size = PK_BUF_INIT;

	if (value_at(to, "mem") != NULL)
		pk_buf_printf(&size, " with %g cpus and %g MiB of memory", value_real(to, "cpus"),
			      value_real(to, "mem"));
	if (limit > value_real(to, "mem"))
		pk_buf_printf(&size, ", and a limit of %g MiB", limit);
	cli_say("+ %s starts: %zu instance%s%s", id, count, plural(count), pk_buf_str(&size));
}

static bool is_listed(const json_t *volumes, const json_t *app, const char *name)
{
	const char *id = value_str(app, "id"), *set = value_text(app, "volumeName");
	int group_len = strrchr(id, '/') != NULL ? (int)(strrchr(id, '/') - id) : 0;
	pk_text_auto_t *path = set == NULL || *set == '/'
				       ? pk_strdup(set != NULL ? set : id)
				       : pk_asprintf("%.*s/%s", group_len, id, set);

	DOC_EACH (each, volumes)
		if (value_is(each.at, "set", path) && value_is(each.at, "path", name))
			return true;
	return false;
}

static void show_volumes(const json_t *from, const json_t *to, const json_t *volumes)
{
	bool is_pod = value_at(to, "containers") != NULL;
	const char *list = is_pod ? "volumes" : "container.volumes",
		   *key = is_pod ? "name" : "containerPath";

	DOC_EACH (volume, value_at(to, list)) {
		const char *name = value_str(volume.at, key);
		int size = (int)value_int(volume.at, "persistent.size");

		if (size > 0)
			cli_say("    the volume %s (%d MiB) %s", name, size,
				doc_find(value_at(from, list), key, name) != NULL ? "keeps its data"
				: is_listed(volumes, to, name)                    ? "is taken over"
										  : "is new");
	}
}

static bool restarts(const json_t *preview, const char *id)
{
	DOC_EACH (step, value_at(preview, "steps"))
		DOC_EACH (action, value_at(step.at, "actions"))
			if ((value_is(action.at, "app", id) &&
			     value_is(action.at, "action", "RestartApplication")) ||
			    (value_is(action.at, "pod", id) &&
			     value_is(action.at, "action", "RestartPod")))
				return true;
	return false;
}

static const char *describe_restart(const json_t *to)
{
	if (value_at(to, "upgradeStrategy") == NULL ||
	    value_real(to, "upgradeStrategy.maximumOverCapacity") > 0)
		return "restarts";
	return value_int(to, "instances") > 1 &&
			       value_real(to, "upgradeStrategy.minimumHealthCapacity") == 0
		       ? "restarts, and all old instances stop first"
		       : "restarts, and an old instance stops first";
}

static void show_job(const struct cli *c, const json_t *change)
{
	const json_t *from = value_at(change, "from"), *to = value_at(change, "to");
	const char *id = value_str(change, "id");

	if (to == NULL) {
		cli_say("- the job %s is removed", id);
	} else if (from == NULL) {
		cli_say("+ the job %s is added, with %g cpus and %g MiB", id,
			value_real(to, "run.cpus"), value_real(to, "run.mem"));
	} else {
		cli_say("~ the job %s changes", id);
		app_show_difference(c, from, to);
	}
}

void app_show_preview(const struct cli *c, const json_t *preview, const json_t *volumes)
{
	DOC_EACH (change, value_at(preview, "changes")) {
		const json_t *from = value_at(change.at, "from"), *to = value_at(change.at, "to");
		const char *id = value_str(change.at, "id");

		if (to == NULL) {
			cli_say("- %s is removed", id);
		} else if (from == NULL) {
			show_new(id, to);
		} else {
			cli_say("~ %s %s", id,
				value_at(preview, "steps") == NULL ? "changes"
				: restarts(preview, id)            ? describe_restart(to)
								   : "changes without a restart");
			app_show_difference(c, from, to);
		}
		if (to == NULL && doc_find(value_at(preview, "keptVolumes"), "owner", id) != NULL)
			show_volumes(from, from, volumes);
		else
			show_volumes(from, to, volumes);
	}
	DOC_EACH (change, value_at(preview, "jobs"))
		show_job(c, change.at);
}

void app_print_plan(struct remote *r, json_t *preview)
{
	masking_hide_changes(NULL, preview);
	if (r->cli->set.json) {
		doc_print(preview);
		return;
	}
	json_auto_t *volumes = app_peek(r, "/v2/volumes");

	if (value_count(preview, "changes") + value_count(preview, "jobs") == 0)
		cli_say("no app or pod would change");
	app_show_preview(r->cli, preview, value_at(volumes, "persistent"));
}
